// What `send` asks about a row whose commit it has not seen.

/** What has become of the transaction that inserted a row. A row that is `gone` was rolled back, or has been deleted since. */
export type RowState = 'committed' | 'open' | 'gone';

/** A row whose commit is in question. */
export interface StoredRow {
  /** On PostgreSQL it may be empty, for a store that has no row. */
  readonly id: string;
  /** Empty on other databases than PostgreSQL. */
  readonly transactionId: string;
}
