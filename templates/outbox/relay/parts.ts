import type { OptionalParts } from '../dispatch/relay/options.js';

/**
 * Optional features, such as ordering or leader election.
 * `outboxify relay --with <part>` adds one.
 */
export const parts: OptionalParts = {};
