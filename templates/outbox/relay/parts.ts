import type { OptionalParts } from './optional-parts.js';

/**
 * Optional features, such as ordering or leader election.
 * `outboxify relay --with <part>` adds one.
 */
export const parts: OptionalParts = {};
