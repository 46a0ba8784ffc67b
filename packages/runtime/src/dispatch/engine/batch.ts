// Publishes one batch of claimed rows, and sorts them by outcome: sent, rejected, or stopped by an outage. Both the
// relay and recovery call it.

import { BrokerFault, DestinationFull, reasonOf, Undeliverable, within } from '../../brokers/shared/publisher.js';
import type { Publisher } from '../../brokers/shared/publisher.js';
import { isEmptied } from '../../store/shared/claimed-row.js';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import { decryptColumn } from '../../store/shared/payload-cipher.js';
import { toTypeKey } from './breaker.js';
import type { Breaker } from './breaker.js';
import { destinationOf } from './destinations.js';
import type { Destination } from './destinations.js';

/** A row that failed because of its message, and not because of an outage. */
export interface Rejection {
  readonly row: ClaimedRow;
  readonly reason: string;
  /** No further attempt can help. */
  readonly isFinal?: boolean;
}

/** The outcome of a batch. A row that is in none of the lists stays as it was. */
export interface BatchResult {
  readonly sent: readonly ClaimedRow[];
  readonly faulty: readonly Rejection[];
  /** Rows whose type has no route here. A newer relay may have one. */
  readonly unknown: readonly ClaimedRow[];
  readonly answered: readonly string[];
  readonly down: readonly { readonly broker: string; readonly publisher: Publisher; readonly reason: string }[];
  /** Rows whose queue or stream had no room. They stay as they were. */
  readonly full?: readonly { readonly row: ClaimedRow; readonly reason: string }[];
  /** Low-priority rows that are marked as sent without being published. */
  readonly dropped?: readonly ClaimedRow[];
  /** How many rows were held back because a single row was sent first, as a probe. */
  readonly heldBack: number;
}

interface Item {
  readonly row: ClaimedRow;
  /** The row in plain text. */
  readonly message: ClaimedRow;
  readonly destination: Destination;
}

type Answer = Item &
  ({ readonly kind: 'sent' } | { readonly kind: 'message' | 'broker' | 'full'; readonly error: unknown });

/** After this many consecutive broker failures, a second message is tried, in case the first one is the cause. */
const doubtAfter = 3;

/** What a batch is published with. */
export interface BatchParts {
  readonly destinations: ReadonlyMap<string, Destination>;
  readonly breaker: Breaker;
  /** How long the broker may take to confirm. With `Infinity`, the destination sees to that. */
  readonly timeoutMs: number;
  /** Sends retried messages together instead of one by one, because similar ones have succeeded. */
  readonly trustsRetries?: boolean;
  /** Makes the first row go alone. If it fails, the others are tried only if this returns true for the error. */
  readonly doubts?: ((error: unknown) => boolean) | undefined;
}

/** Publishes a batch all at once, so that the broker confirms its messages together. */
export async function publishBatch(rows: readonly ClaimedRow[], parts: BatchParts): Promise<BatchResult> {
  const { timeoutMs } = parts;
  const { items, unknown, refused, heldBack } = sortOut(rows, parts);
  const answers = await Promise.all(items.map((item) => publishOne(item, timeoutMs)));
  const doubted =
    heldBack.length === 0 ? [answers] : await Promise.all(answers.map((answer) => doubt(answer, heldBack, parts)));
  const summary = summarise(doubted.flat());
  return { ...summary, faulty: [...summary.faulty, ...refused], unknown, heldBack: heldBack.length };
}

function sortOut(rows: readonly ClaimedRow[], { destinations, breaker, trustsRetries = false, doubts }: BatchParts) {
  const items: Item[] = [];
  const unknown: ClaimedRow[] = [];
  const refused: Rejection[] = [];
  const heldBack: Item[] = [];
  const tried = new Set<string>();
  const probes = findProbes(rows, breaker);
  for (const row of rows) {
    if (isEmptied(row)) {
      refused.push({ row, reason: 'its message was removed when it was first sent', isFinal: true });
      continue;
    }
    let destination: Destination | undefined;
    let message: ClaimedRow;
    try {
      message = decryptRow(row);
      destination = destinationOf(destinations, message);
    } catch (error) {
      refused.push({ row, reason: reasonOf(error) });
      continue;
    }
    if (destination === undefined) {
      unknown.push(row);
    } else if (tried.has(destination.broker) || (probes.get(row.type) ?? row) !== row) {
      heldBack.push({ row, message, destination });
    } else {
      items.push({ row, message, destination });
      const isSuspect = doubts !== undefined || (row.attempts > 0 && !trustsRetries);
      if (isSuspect || breaker.failures(destination.broker) > 0) tried.add(destination.broker);
    }
  }
  return { items, unknown, refused, heldBack };
}

function decryptRow(row: ClaimedRow): ClaimedRow {
  const payload = decryptColumn(row.payload);
  if (payload === row.payload) return row;
  const stored = row.storedDelivery ?? 'null';
  const delivery = decryptColumn(typeof stored === 'string' ? stored : Buffer.from(stored).toString());
  return { ...row, payload, storedDelivery: delivery === 'null' ? null : delivery };
}

/**
 * Returns the one row that tests for room, for each type whose destination was full. Each rejected message is duplicated in the
 * other queues of its exchange, so the rest wait. It is the oldest row, but after a while every second probe is the newest,
 * because the oldest may never fit.
 */
function findProbes(rows: readonly ClaimedRow[], breaker: Breaker): ReadonlyMap<string, ClaimedRow> {
  const probes = new Map<string, ClaimedRow>();
  for (const row of rows) {
    const failures = breaker.failures(toTypeKey(row.type));
    const takesNewest = failures >= doubtAfter && failures % 2 === 1;
    if (failures > 0 && (takesNewest || !probes.has(row.type))) probes.set(row.type, row);
  }
  return probes;
}

/**
 * A message that makes the broker drop the connection, or never gets a response, looks like an outage. If another
 * message succeeds and this one then fails again, this one counts as rejected.
 */
async function doubt(
  answer: Answer,
  heldBack: readonly Item[],
  { breaker, timeoutMs, doubts }: BatchParts,
): Promise<readonly Answer[]> {
  if (answer.kind !== 'broker') return [answer];
  const { broker, publisher } = answer.destination;
  const others = heldBack.filter((item) => item.destination.broker === broker);
  const other = others.find((item) => item.row.type !== answer.row.type) ?? others[0];
  const isInDoubt = doubts?.(answer.error) ?? (answer.row.attempts > 0 || breaker.failures(broker) >= doubtAfter);
  if (!isInDoubt || other === undefined) return [answer];
  await publisher.reset(broker).catch((): undefined => undefined);
  const witnesses = doubts === undefined ? [other] : others;
  const answers = await Promise.all(witnesses.map((item) => publishOne(item, timeoutMs)));
  // Recovery would choose a rejected row again, so its rejection counts there. The relay tries it in a later batch.
  const counted = answers.filter(({ kind }) => kind !== 'broker' && (kind !== 'message' || doubts !== undefined));
  if (counted.every(({ kind }) => kind === 'message')) return [answer, ...counted];
  const again = await publishOne(answer, timeoutMs); // the broker may have come back in between
  return [again.kind === 'broker' ? { ...again, kind: 'message' } : again, ...counted];
}

async function publishOne({ row, message, destination }: Item, timeoutMs: number): Promise<Answer> {
  try {
    const delivery = destination.deliver(message);
    await (timeoutMs === Infinity ? delivery : within(timeoutMs, delivery, 'the confirmation of the broker'));
    return { row, message, destination, kind: 'sent' };
  } catch (error) {
    const kind = error instanceof DestinationFull ? 'full' : error instanceof BrokerFault ? 'broker' : 'message';
    return { row, message, destination, kind, error };
  }
}

function summarise(answers: readonly Answer[]): Omit<BatchResult, 'unknown' | 'heldBack'> {
  const sent: ClaimedRow[] = [];
  const faulty: Rejection[] = [];
  const full: { row: ClaimedRow; reason: string }[] = [];
  const down = new Map<string, BatchResult['down'][number]>();
  for (const answer of answers) {
    const { broker, publisher } = answer.destination;
    const { row } = answer;
    if (answer.kind === 'sent') {
      sent.push(row);
      continue;
    }
    const reason = reasonOf(answer.error);
    if (answer.kind === 'full') full.push({ row, reason });
    else if (answer.kind === 'broker') down.set(broker, { broker, publisher, reason });
    else faulty.push({ row, reason, ...(answer.error instanceof Undeliverable ? { isFinal: true } : {}) });
  }
  const answered = new Set(answers.map((answer) => answer.destination.broker).filter((broker) => !down.has(broker)));
  return { sent, faulty, full, answered: [...answered], down: [...down.values()] };
}
