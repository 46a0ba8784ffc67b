import type { CapturedRoute } from '../delivery.js';
import type { CapturedOutboxMessage } from '../relay/publisher.js';

/** Repeats a stored message on one kind of client. */
export interface Resender {
  /** Whether the message was sent through a client like this one. By default, any client of its name will do. */
  fits?(client: unknown, message: CapturedOutboxMessage): boolean | Promise<boolean>;
  /** If two clients of one name differ in this value, nothing tells which one a message is for. */
  identify?(client: unknown): unknown;
  /** Tells an outage by the broker's own errors. A lost connection is known without this. */
  isOutage?(error: unknown): boolean;
  /**
   * Which sends may start together. With `connection` all do, because the client keeps their order. With `key`, one for each
   * key does. Without it, messages that have no key are sent one by one.
   */
  readonly order?: 'connection' | 'key';
  /** Resolves when the broker has the message. */
  send(client: unknown, message: CapturedOutboxMessage, route: CapturedRoute): Promise<unknown>;
}

/** Which pending rows are due. */
export interface DueRows {
  readonly types: readonly string[];
  /** How long a row must have been available. */
  readonly graceMs: number;
  /** False: only rows whose send was never confirmed. */
  readonly isAll: boolean;
}

export interface Claim extends DueRows {
  /** Rows of a backlog. Without it, no row of a backlog is claimed. */
  readonly ids?: readonly string[];
  readonly limit: number;
  /** For how long the rows are unavailable afterwards. */
  readonly holdMs: number;
}

export interface RecoveredRow {
  readonly id: string;
  readonly type: string;
  readonly aggregateId: string;
  readonly payload: string;
  readonly storedDelivery: string | null;
  readonly traceparent?: string | null;
  /** The column `last_error`. */
  readonly note: string | null;
  /** Before this claim, which counts one more. */
  readonly attempts: number;
  readonly ageSeconds: number;
}

export interface BacklogRow {
  readonly id: string;
  readonly type: string;
  /** False while a process is sending it. */
  readonly isDue: boolean;
}

/** Why rows were not sent. */
export interface Obstacle {
  readonly reason: string;
  /** False if this process could not send them even to a broker that works. */
  readonly isOutage: boolean;
}

/** What becomes of a row that was claimed and not sent. */
export interface Postponed {
  readonly id: string;
  readonly status: 'pending' | 'failed';
  readonly note: string | null;
  readonly attempts: number;
  readonly delayMs: number;
}

/** How rows are closed. */
export interface Closing {
  /** The new `last_error`. A row whose send cannot be confirmed keeps saying so. */
  readonly note: string | null;
  /** Whether payload and delivery are emptied. */
  readonly clears: boolean;
}
