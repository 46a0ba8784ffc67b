// Sends claimed rows through the relay's engine, and records each answer whenever it comes.
import { isOutOfMemory } from '../../brokers/redis/errors.js';
import {
  BrokerDown,
  BrokerFault,
  DestinationFull,
  onConnection,
  reasonOf,
  Undeliverable,
} from '../../brokers/shared/publisher.js';
import { settlesWithin } from '../../common/clock.js';
import type { Delivery } from '../../message/delivery.js';
import { maxInlineBytes } from '../../store/shared/claimed-row.js';
import type { ClaimedRow, UnsentRow } from '../../store/shared/claimed-row.js';
import { decryptColumn } from '../../store/shared/payload-cipher.js';
import { isUnconfirmed, readNote, writeNote } from '../../store/shared/row-notes.js';
import { publishBatch } from '../engine/batch.js';
import type { BatchParts, BatchResult, Rejection } from '../engine/batch.js';
import { Breaker } from '../engine/breaker.js';
import { publishInOrder } from '../engine/by-key.js';
import { findDestinations } from '../engine/destinations.js';
import type { Destination } from '../engine/destinations.js';
import { findWornOut, toRetry } from '../engine/retry.js';
import { hasKey } from './choose-rows.js';
import { toWaiting } from './claim.js';
import type { Claims } from './claim.js';
import { ClientPublisher, findOrder, NoClient } from './clients.js';
import type { Host } from './host.js';
import type { Settings } from './options.js';
import type { RecoveredRoute } from './routes.js';

/** After this time a batch goes on without an answer. Its client may still hold the message, so the row stays claimed. */
const answerMs = 3_000;
/** A batch that goes key by key begins no further round after this time. */
const roundsMs = 1_000;
/** Once a message has caused an outage-like error while the broker works, such errors count as rejections for this long. */
const provenMs = 3_000;

class NoAnswer extends BrokerDown {}

export interface Batch {
  readonly rows: readonly ClaimedRow[];
  /** If true, the first row is sent alone. If it fails, the others are sent to see whether the broker is down. */
  readonly hasWitness: boolean;
  readonly claims: Claims;
  readonly settings: Settings;
}

/** Sends the batches of one lane. */
export class RowSender {
  /** The error of each row in the last batch. */
  readonly faults = new Map<string, unknown>();
  /** Each resolves when a send that had no answer in time is recorded. */
  readonly lateAnswers = new Set<Promise<void>>();
  sentCount = 0;
  private readonly publisher: ClientPublisher;
  private readonly unanswered = new Set<string>();
  private provenAt = -Infinity;

  private readonly host: Host;
  private readonly onLateAnswer: (result: BatchResult) => void;

  constructor(host: Host, name: string, onLateAnswer: (result: BatchResult) => void) {
    this.host = host;
    this.onLateAnswer = onLateAnswer;
    this.publisher = new ClientPublisher(host.routes, host.clock, name);
  }

  /** Rejects only if the database does. */
  async send(batch: Batch): Promise<BatchResult> {
    const { rows, claims, settings } = batch;
    const routes = Array.from(new Set(rows.map(({ type }) => type))).flatMap(
      (type): RecoveredRoute | never[] => this.host.routes.get(type) ?? [],
    );
    this.faults.clear();
    const result = await this.publish(batch, routes);
    // A witness may have cut the connection, so the first row's last error need not be the one in doubt.
    const suspects = batch.hasWitness && result.faulty.length > 0 ? rows : result.faulty.map(({ row }) => row);
    if (result.sent.length > 0 && suspects.some(({ id }) => isDoubtful(this.faults.get(id)))) this.trustBroker();
    const done = new Set([...result.sent, ...result.faulty.map(({ row }) => row)].map(({ id }) => id));
    const open = rows.filter(({ id }) => !done.has(id));
    const silent = open.filter(({ id }) => this.faults.get(id) instanceof NoAnswer);
    const unsent = open.filter((row) => !silent.includes(row));
    await Promise.all([
      claims.markStuck(silent.filter(({ id }) => this.unanswered.has(id))),
      claims.release([
        ...result.faulty.map((rejection) => toSteppedAside(rejection, settings)),
        ...unsent.map((row) => toWaiting(row, settings, this.faults.get(row.id))),
      ]),
      claims.marked,
    ]);
    return result;
  }

  /** Records that the broker works, although a message has failed as if it did not. */
  trustBroker(at = this.host.clock.now()): void {
    this.provenAt = Math.max(this.provenAt, at);
  }

  /** Gives the clients back. */
  async rest(isForGood = false): Promise<void> {
    await (isForGood ? this.publisher.close() : this.publisher.reset());
  }

  private publish(batch: Batch, routes: readonly RecoveredRoute[]): Promise<BatchResult> {
    const { rows, hasWitness } = batch;
    const parts: BatchParts = {
      destinations: this.findDestinations(batch, routes),
      // The lane has chosen the rows by its own breaker already.
      breaker: new Breaker(0, 0),
      timeoutMs: Infinity,
      trustsRetries: true,
      doubts: hasWitness ? (error) => mayTest(rows, error) : undefined,
    };
    const orders = routes.map(findOrder);
    if (hasWitness || orders.every((order) => order === 'connection')) return publishBatch(rows, parts);
    const isOneByOne = orders.includes(undefined);
    const keyed = rows.map((row) => ({ ...row, aggregate: isOneByOne && !hasKey(row) ? '' : row.aggregateId }));
    return publishInOrder(keyed, (heads) => publishBatch(heads, parts), roundsMs, this.host.clock);
  }

  private findDestinations(batch: Batch, routes: readonly RecoveredRoute[]): ReadonlyMap<string, Destination> {
    const rows = new Map(batch.rows.map((row) => [row.id, row] as const));
    const publishers = routes.map(({ route: { connection } }) =>
      connection === undefined ? this.publisher : onConnection(connection, this.publisher),
    );
    const found = findDestinations(
      {},
      publishers,
      routes.map(({ route }) => route),
    );
    const watch = (destination: Destination): Destination => ({
      ...destination,
      broker: this.publisher.brokerOfCaptured(),
      publisher: this.publisher,
      deliver: (message) => this.deliver(rows.get(message.id) as ClaimedRow, batch, () => destination.deliver(message)),
    });
    return new Map(Array.from(found, ([type, destination]) => [type, watch(destination)] as const));
  }

  private async deliver(row: ClaimedRow, batch: Batch, send: () => Promise<void>): Promise<void> {
    try {
      assertSendable(row, batch.settings);
      // A second send would only wait for the first.
      if (this.unanswered.has(row.id)) throw new NoAnswer('its client has not answered');
      const sending = send().then(() => {
        this.sentCount += 1;
        batch.claims.markSent(row);
      });
      if (await settlesWithin(this.host.clock, answerMs, sending)) return await sending;
      this.awaitAnswer(row, batch, sending);
      throw new NoAnswer('its client has not answered');
    } catch (error) {
      this.faults.set(row.id, error);
      throw judge(row, error, this.host.clock.now() - this.provenAt < provenMs || isTooLarge(row, error, batch));
    }
  }

  private awaitAnswer(row: ClaimedRow, { claims, settings }: Batch, sending: Promise<void>): void {
    const sentBefore = this.sentCount;
    const onFailure = async (error: unknown): Promise<BatchResult> => {
      const fault = judge(row, error, this.sentCount > sentBefore);
      const reason = reasonOf(fault);
      if (fault instanceof BrokerFault) {
        await claims.release([toWaiting(row, settings, error)]);
        return {
          ...noResult,
          down: [{ broker: this.publisher.brokerOfCaptured(), publisher: this.publisher, reason }],
        };
      }
      const rejection = { row, reason, isFinal: fault instanceof Undeliverable };
      await claims.release([toSteppedAside(rejection, settings)]);
      return { ...noResult, faulty: [rejection] };
    };
    const onSent = async (): Promise<BatchResult> => {
      await claims.marked;
      return { ...noResult, sent: [row], answered: [this.publisher.brokerOfCaptured()] };
    };
    this.unanswered.add(row.id);
    const forget = (): void => void this.unanswered.delete(row.id);
    sending.then(forget, forget);
    const answer: Promise<void> = sending
      .then(onSent, onFailure)
      // A row whose release has failed is due again when its claim ends.
      .then(this.onLateAnswer, (): undefined => undefined)
      .then((): void => void this.lateAnswers.delete(answer));
    this.lateAnswers.add(answer);
  }
}

const noResult: BatchResult = { sent: [], faulty: [], unknown: [], answered: [], down: [], heldBack: 0 };

/** Whether an error looks like an outage, although the message may be its cause. */
export function isDoubtful(error: unknown): boolean {
  return error instanceof BrokerFault && !(error instanceof BrokerDown) && !(error instanceof DestinationFull);
}

/**
 * Whether to send the witness. In a certain outage, only another key may succeed, for example on another partition. A
 * client that has not answered may still send the first row.
 */
function mayTest([first, witness, ...further]: readonly ClaimedRow[], error: unknown): boolean {
  if (first === undefined || witness === undefined || error instanceof NoAnswer) return false;
  return isDoubtful(error) || (further.length === 0 && hasKey(first) && first.aggregateId !== witness.aggregateId);
}

/**
 * Whether Redis lacks the memory for a first row that is much larger than a witness. No witness can show that: Redis keeps
 * the refused value in the client's input buffer for two seconds, and meanwhile refuses small ones too.
 */
function isTooLarge({ id, bytes = 0 }: ClaimedRow, error: unknown, { rows, hasWitness }: Batch): boolean {
  if (!hasWitness || id !== rows[0]?.id || !isOutOfMemory(error)) return false;
  return bytes > maxInlineBytes && rows.some((other) => 2 * (other.bytes ?? 0) < bytes);
}

/** Returns a `BrokerFault` if the row keeps its place. Any other error counts an attempt, and lets later rows overtake it. */
function judge(row: ClaimedRow, error: unknown, worksForOthers: boolean): unknown {
  if (error instanceof DestinationFull) {
    // Each attempt at an exchange reaches its other queues again.
    return row.attempts > 0 && hasOtherQueues(row) ? new Undeliverable(error.message) : new Error(error.message);
  }
  const hasSteppedAside = row.attempts > 0 && readNote(row.lastError)?.kind === 'failure';
  const isOwnFault = isDoubtful(error) && !(error instanceof NoClient) && (worksForOthers || hasSteppedAside);
  return isOwnFault ? new Error(reasonOf(error)) : error;
}

function hasOtherQueues({ storedDelivery }: ClaimedRow): boolean {
  const { destination, name } = Object(JSON.parse(decryptColumn(String(storedDelivery)))) as Partial<Delivery>;
  return name !== undefined && destination !== '';
}

function assertSendable(row: ClaimedRow, settings: Settings): void {
  const wornOut = findWornOut(row, settings);
  if (wornOut !== null) throw new Undeliverable(wornOut.reason);
  // Such a row may have come with a restored dump. A retry, a rejection and an error that the code did not get leave another note.
  const isUntried = !settings.isRelay && readNote(row.lastError)?.kind === 'unconfirmed';
  if (!isUntried || Date.now() - row.occurredAt <= settings.maxAgeMs) return;
  const hours = settings.maxAgeMs / 3_600_000;
  throw new Undeliverable(`it is older than ${hours} hours. If it is still wanted, run 'outboxify ops retry'`);
}

/** Schedules the retry of a rejected row. Its new `last_error` removes it from its backlog. */
function toSteppedAside(rejection: Rejection, settings: Settings): UnsentRow {
  const { row, reason } = rejection;
  const note = writeNote({ kind: 'failure', reason, isUnconfirmed: isUnconfirmed(readNote(row.lastError)) });
  return { ...toRetry(rejection, settings), reason: note };
}
