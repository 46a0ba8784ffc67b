// The relay and the self-test run without the application, so they open the database themselves.

/** A database connection that the relay has opened for itself, with the function that closes it. */
export interface OpenDatabase<Database> {
  /** The connected pool, client or data source. */
  readonly database: Database;
  /** Closes its connections when the relay stops. */
  readonly close: () => Promise<void>;
}

export type Join = <Pool>(pool: Pool) => Pool;

export interface Opened<Database> {
  readonly database: Database;
  close(): Promise<unknown>;
}
