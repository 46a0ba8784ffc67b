import type { Database, Transaction } from '../database.js';
import type { BatchResult } from './batch.js';
import type { ClaimedRow, ClaimLimits, RowInOrder } from './claimed-row.js';
import type { Leader, LeadTimes } from './leader.js';
import type { RelayOptions } from './options.js';

/** The code behind the settings that are off by default. */
export interface OptionalParts {
  readonly ordering?: {
    claim(
      transaction: Transaction,
      limits: ClaimLimits,
      heldUp: Map<string, number>,
      afterFailed: 'block' | 'skip',
    ): Promise<readonly RowInOrder[]>;
    headsOf(rows: readonly RowInOrder[]): readonly RowInOrder[];
    publish(rows: readonly RowInOrder[], publish: Publish, limitMs: number): Promise<BatchResult>;
  };
  /** Applies if `OUTBOX_ORDER` is not set. */
  readonly defaultOrder?: 'none' | 'aggregate';
  /** False if the service had recovery from the start. Without `OUTBOX_CUT_OVER_AT`, every pending row is then sent. */
  readonly needsCutOver?: boolean;
  /** By the value of `OUTBOX_LEADER`. */
  readonly leaders?: readonly (readonly [string, (url: string, times: LeadTimes, database: Database) => Leading])[];
  readonly listen?: (url: string, wake: () => void) => () => Promise<void>;
  readonly lowPriority?: {
    isDropped(row: ClaimedRow, options: RelayOptions): boolean;
    assertTypes(options: RelayOptions, routed: readonly string[]): void;
  };
}

type Publish = (rows: readonly ClaimedRow[]) => Promise<BatchResult>;

/** `takeIn` is for a lead that is held in the transaction of each claim. */
export type Leading = Leader & { takeIn?(transaction: Transaction): Promise<boolean> };

export function partsOf({ parts }: Pick<RelayOptions, 'parts'>): OptionalParts {
  return parts ?? {};
}
