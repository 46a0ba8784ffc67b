// A claim is a row of the inbox with a negative `duplicates`. Its `message_type` names its holder, and `processed_at`
// is the time of its last renewal. When the work is done, the row becomes an ordinary record.

import type { Handle } from '../run.js';

export interface InboxKey {
  readonly id: string;
  readonly consumer: string;
}

/** A row as long as it has this `message_type`. */
export interface NotedKey extends InboxKey {
  readonly note: string;
}

export interface InboxEntry {
  readonly isClaim: boolean;
  readonly note: string;
  /** The time since `processed_at`, by the database's clock. */
  readonly ageMs: number;
}

/** Each method is one statement, which commits by itself. */
export interface ClaimStore {
  /** Whether a claim can have the key of its record, without `withInbox` of any release taking it for that record. */
  readonly sharesKey: boolean;
  /** Resolves to false if the key is taken. */
  insert(handle: Handle, claim: NotedKey): Promise<boolean>;
  find(handle: Handle, key: InboxKey): Promise<InboxEntry | null>;
  renew(handle: Handle, claim: NotedKey): Promise<unknown>;
  /** Turns a claim into the record with this id. Resolves to false if the claim is gone. */
  finish(handle: Handle, claim: NotedKey, id: string, note: string | null): Promise<boolean>;
  /** Deletes a claim, or a record, that has not changed hands. */
  remove(handle: Handle, row: NotedKey, isClaim: boolean): Promise<unknown>;
  countDuplicate(handle: Handle, record: InboxKey): Promise<unknown>;
}
