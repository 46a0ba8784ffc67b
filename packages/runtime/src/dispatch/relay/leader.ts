/** Leader election: decides which of several relays publishes. The implementations are in `leaders/`. */
export interface Leader {
  /** Whether this relay is the leader, now and for the duration of one batch. Returns false if that is unknown. */
  isMine(): Promise<boolean>;
  /** Lets another relay lead at once. */
  end(): Promise<void>;
}

export interface LeadTimes {
  /** A leader that has died is replaced after this time. */
  readonly leaseMs: number;
  /** The longest that a batch may take. */
  readonly batchMs: number;
}
