// An optional part of the relay: it drops a share of the low-priority messages that have waited too long.

import { createHash } from 'crypto';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import type { RelayOptions } from './options.js';

/** Whether to drop a row. Only its own age counts, so one stuck row drops no others. The id decides, so all relays agree. */
export function isDropped(
  { id, type, attempts, occurredAt }: ClaimedRow,
  { lowPriorityTypes = [], lowPriorityLagMs = Infinity, lowPriorityRate = 1 }: RelayOptions,
): boolean {
  const isSampled = attempts === 0 && lowPriorityTypes.includes(type) && Date.now() - occurredAt > lowPriorityLagMs;
  return isSampled && createHash('sha256').update(id).digest().readUInt32BE(0) / 2 ** 32 >= lowPriorityRate;
}

/** Throws for a type without a route: a misspelt one would go unnoticed until the relay is behind. */
export function assertLowPriorityTypes({ lowPriorityTypes = [] }: RelayOptions, routed: readonly string[]): void {
  const unknown = lowPriorityTypes.find((type) => !routed.includes(type));
  if (unknown !== undefined)
    throw new Error(
      `The outbox relay does not start. OUTBOX_LOW_PRIORITY_TYPES has '${unknown}', which has no route. Give message types, separated by commas.`,
    );
}

/** The optional part for `OUTBOX_LOW_PRIORITY_TYPES`. It drops a share of those messages once they have waited too long. */
export const lowPriority = { isDropped, assertTypes: assertLowPriorityTypes };
