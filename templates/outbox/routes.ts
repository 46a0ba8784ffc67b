import type { Route } from './message/route-types.js';

/**
 * Where the relay sends each type of event that is saved with `store`.
 * Those of `withOutbox` are in routes/.
 */
export const routes = {} satisfies Record<string, Route>;
