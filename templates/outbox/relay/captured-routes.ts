// `outboxify relay` and `outboxify update` write this file from the files in routes/. Edits are overwritten.

import type { CapturedRoute } from '../delivery.js';

/** The routes whose rows carry their own delivery. */
export const capturedRoutes: readonly CapturedRoute[] = [];
