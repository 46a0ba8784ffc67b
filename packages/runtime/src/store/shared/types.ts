/// <reference lib="es2020" />
/** The result of a SQL statement. */
export interface Result<Row> {
  readonly rows: readonly Row[];
  /** Rows that the statement changed. */
  readonly affected: number;
}

/** One event as a row of the outbox. */
export interface OutboxRow {
  readonly id: string;
  readonly aggregateType: string;
  readonly aggregateId: string;
  readonly type: string;
  /** JSON text. */
  readonly payload: string;
  /** The trace context. If it is missing, the row gets that of the insert. */
  readonly traceparent?: string | null;
  /** JSON text of a `Delivery`. A row without one goes where its route says. */
  readonly delivery?: string;
  /** The initial `last_error`, which says that the direct publish is not confirmed. */
  readonly note?: string;
  /** If true, its insert fails for a user who may not update the table. Recovery would send such a row again later. */
  readonly mustBeMarkable?: boolean;
}
