/** What differs between projects. The package's build replaces this file with one that reads what `configure` was given. */
export interface RuntimeSettings {
  /** Instances of the runtime that have the same name share their state within a process. */
  readonly name: string;
  /** The name of the outbox table. */
  readonly outbox: string;
  /** The name of the inbox table. */
  readonly inbox: string;
  /** The schema of both tables. If it is empty, the connection resolves their names. */
  readonly schema: string;
  /** For the `mongodb` driver: the database of both collections, if it is not that of the connection string. */
  readonly database?: string;
  /** The outbox's columns that Debezium knows by other names. */
  readonly columns: Readonly<Record<'aggregateType' | 'aggregateId' | 'messageType', string>>;
  /** True if the outbox has the column `traceparent`. */
  readonly traceparent: boolean;
  /**
   * In a transaction that `transaction` has opened, `store` only remembers, and one insert precedes the commit. Leave it out
   * if such a transaction reads its own outbox rows, or rolls back to a savepoint across a `store`.
   */
  readonly insertsAtCommit?: boolean;
}

export const settings: RuntimeSettings = {
  name: 'outbox',
  outbox: 'outbox',
  inbox: 'inbox',
  schema: '',
  columns: { aggregateType: 'aggregate_type', aggregateId: 'aggregate_id', messageType: 'message_type' },
  traceparent: false,
};
