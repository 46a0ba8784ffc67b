import type { Reason } from '../core/outcome.js';

/** What is to publish the outbox from now on: the relay, which polls the table, or a connector that follows the database's log. */
export type Deliverer = 'polling' | 'cdc';

/** The database's log, and what is known of the connector that follows it. */
export interface FollowedLog {
  /** SQL: when the oldest transaction that is open began; now, if none is. */
  readonly oldest: string;
  /** What stands against the one that is to publish, and does not pass by waiting. */
  obstacles(to: Deliverer): Promise<readonly Reason[]>;
  /** Takes the end of the log as it is now. The function that it answers says what the connector has not read up to there; null: nothing. */
  untilNow(): Promise<() => Promise<string | null>>;
}
