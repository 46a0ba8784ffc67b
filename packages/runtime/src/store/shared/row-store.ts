// The types of each database's `row-store`, which has the queries that the relay and recovery share.
import type { Result } from './types.js';

/** Runs a statement on the caller's connection. */
export type RunStatement = <Row>(statement: string, values: readonly unknown[]) => Promise<Result<Row>>;

/** How rows are marked as sent. */
export interface SentMark {
  /** The new `last_error`. With the note of the service's own send, a row whose send cannot be confirmed keeps saying so. */
  readonly note: string | null;
  /** Whether the message is removed: `payload` becomes `{}`, and `delivery` keeps only its commit note. */
  readonly clears?: boolean;
  /** The relay's lease. Only rows that still have it are marked, and the attempt that it has counted is taken back. */
  readonly lease?: string | null;
}
