// The relay and the self-test run without the application, so they open the database themselves.

/** A connection that belongs to the relay alone. */
export interface OpenDatabase<Database> {
  readonly database: Database;
  readonly close: () => Promise<void>;
}

export type Join = <Pool>(pool: Pool) => Pool;

export interface Opened<Database> {
  readonly database: Database;
  close(): Promise<unknown>;
}
