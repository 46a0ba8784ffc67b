/** A change of a table, and the way back. Statements without `;`. */
export interface TableChange {
  readonly up: readonly string[];
  readonly down: readonly string[];
  /** What becomes of rows that are there, for people; absent: they stay as they are. */
  readonly rows?: string;
}
