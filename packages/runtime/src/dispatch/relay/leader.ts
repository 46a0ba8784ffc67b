/** Tells which of several relays works, where the outbox itself does not. */
export interface Leader {
  /** Whether this relay leads, as of now, and for as long as it publishes a batch. False, too, while that can't be told. */
  isMine(): Promise<boolean>;
  /** Lets another relay lead at once. */
  end(): Promise<void>;
}

export interface LeadTimes {
  /** After so long a relay that died is replaced. */
  readonly leaseMs: number;
  /** The longest that a batch may take. */
  readonly batchMs: number;
}
