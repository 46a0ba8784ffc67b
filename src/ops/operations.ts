import type { TableRole } from '../sql/tables.js';
import type { BatchOptions } from './batches.js';
import type { Backlog, CutOverOrder, CutOverPlan, CutOverRequest, CutOverResult } from './cut-over.js';
import type { FailedMessage, FailedSelection, Retryable, RetrySelection } from './failed.js';
import type { Figures } from './figures.js';
import type { NamedType } from './message-name.js';
import type { ParityWindow, Sighting, StoredEvent, StoredEvents } from './parity.js';
import type { Purged } from './purge.js';
import type { Receipt, StoredMessage } from './show.js';
import type { Trend } from './trend.js';

/** What `status` and `ops` do in a database, by SQL or in MongoDB. `types` limits figures and cut-over to one service's rows. */
export interface Operations {
  /** Without the password, for messages. */
  readonly address: string;
  readFigures(types?: readonly string[]): Promise<Figures>;
  has(role: TableRole): Promise<boolean>;
  /** These two throw if the table is missing. */
  outbox(types?: readonly string[]): Promise<OutboxOperations>;
  inbox(): Promise<InboxOperations>;
}

interface Retention {
  countOld(days: number): Promise<Purged>;
  purge(days: number, options: BatchOptions): Promise<Purged>;
}

export interface OutboxOperations extends Retention {
  listFailed(
    selection: FailedSelection,
  ): Promise<{ readonly messages: readonly FailedMessage[]; readonly hasMore: boolean }>;
  countRetryable(selection: RetrySelection): Promise<Retryable>;
  retryFailed(selection: RetrySelection, options: BatchOptions): Promise<number>;
  listPendingNames(): Promise<readonly NamedType[]>;
  readTrend(): Promise<Trend>;
  readMessage(id: string): Promise<StoredMessage | null>;
  readEvents(window: ParityWindow): Promise<StoredEvents>;
  markedInstant(): Promise<string | null>;
  readBacklog(): Promise<Backlog>;
  planCutOver(request: CutOverRequest): Promise<CutOverPlan>;
  cutOver(order: CutOverOrder, options: BatchOptions): Promise<CutOverResult>;
}

export interface InboxOperations extends Retention {
  readReceipts(id: string): Promise<readonly Receipt[]>;
  readSightings(events: readonly StoredEvent[]): Promise<readonly Sighting[]>;
}
