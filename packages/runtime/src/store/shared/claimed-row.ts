// The types and limits of the queries that claim and mark rows, for every database.

import type { OutboxMessage } from '../../message/outbox-message.js';

/** A row that this relay alone may publish: it is locked, or leased. */
export interface ClaimedRow extends OutboxMessage {
  /** The JSON in the column `delivery`, as text or as UTF-8. Missing if the table has no such column. */
  readonly storedDelivery?: string | Uint8Array | null;
  /** The size of the payload. Above `maxInlineBytes` a claim leaves `payload` empty, and `readPayloads` gets it. */
  readonly bytes?: number;
  /** Publishes so far that were begun and not confirmed. */
  readonly attempts: number;
  /** When it was stored, in milliseconds since 1970. */
  readonly occurredAt: number;
}

/** A claim reads no larger payload, so that a backlog of large messages does not fill the memory. */
export const maxInlineBytes = 32_000;

/** Whether a row lost its message when it was marked as sent. Any other row with an empty object as its body has a destination. */
export function isEmptied({ payload, storedDelivery }: Pick<ClaimedRow, 'payload' | 'storedDelivery'>): boolean {
  return payload === '{}' && !Buffer.from((storedDelivery ?? '') as string).includes('"destination"');
}

export type StoredPayload = Pick<ClaimedRow, 'id' | 'payload'>;

/** A row's id and aggregate, as `readOrder` lists them. */
export interface PlaceInOrder {
  readonly id: string;
  readonly aggregate: string;
}

/** A row that waits for those before it. */
export interface RowInOrder extends ClaimedRow, PlaceInOrder {
  /** Milliseconds until it is due; 0: now. */
  readonly waitMs: number;
}

/** Rows that are published after the transaction that took them. */
export interface Lease {
  readonly rows: readonly ClaimedRow[];
  /** The lease's token. An update of the rows must present it. */
  readonly until: string;
}

/** The update for a row that was not sent. */
export interface UnsentRow {
  readonly id: string;
  /** Null: nothing was wrong with the message. */
  readonly reason: string | null;
  /** Milliseconds until the next attempt; null: no further attempt, the row is `failed`. */
  readonly retryInMs: number | null;
  readonly attempts: number;
}

/** What the relay reads of the table from time to time, for its metrics. Counts stop at the sample's limit. */
export interface Sample {
  readonly pendingSeconds: number;
  readonly pendingCount: number;
  readonly failedCount: number;
  /** Pending rows from before the cut-over: never published. */
  readonly beforeCutOver: number;
}

/** A type whose rows wait, and for which this relay has no route. It may be another service's. */
export interface Unrouted {
  readonly type: string;
  /** Age of its oldest pending row. */
  readonly seconds: number;
}

/** The row by which relays agree on who leads, unless they name one for their service. */
export const usualLeadId = '00000000-0000-0000-0000-000000000000';

/** Counts stop at this many rows, because counting a very large table could overload the database. */
export const sampleLimit = 20_000;

/** What the relay may take at once. */
export interface ClaimLimits {
  /** Rows from before are left alone. */
  readonly from: Date;
  readonly batchSize: number;
  /** The message types of this relay: other services may store theirs in the same table. Missing: all. */
  readonly types?: readonly string[];
  /** Message types whose broker is down, or that have no route. */
  readonly exceptTypes: readonly string[];
  /** Leaves out messages that were tried before. */
  readonly isFirstTry: boolean;
  /** An unconfirmed row is left to its service until this long after `available_at`. Missing: it is due like any other. */
  readonly graceMs?: number | undefined;
}

/** Which rows `readOrder` considers. */
export interface OrderLimits {
  readonly cutOverAt: Date;
  readonly exceptAggregates: readonly string[];
  /** Whether the later messages of an aggregate wait for a failed one. */
  readonly afterFailed: 'block' | 'skip';
}
