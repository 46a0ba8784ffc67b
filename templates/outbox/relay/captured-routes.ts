// `outboxify relay` and `outboxify update` write this file from the files in
// routes/. Edits are overwritten.

import type { CapturedRoute } from '../message/delivery.js';

/** The relay publishes the events of these routes, and those of routes.ts. */
export const capturedRoutes: readonly CapturedRoute[] = [];
