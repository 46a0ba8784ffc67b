import type { Binding } from '../check/schema/connection.js';
import { closedByService, cutOverMark, droppedMark } from './figures.js';
import { databaseNow, fromUuid, placeholders, toIso, toUuid, type OperatedTable } from './table.js';

/** An event that the relay has to deliver. Times are milliseconds since 1970. */
export interface StoredEvent {
  readonly id: string;
  readonly type: string;
  readonly status: string;
  readonly occurredAt: number;
}

/** What one inbox knows of an event. */
export interface Sighting {
  readonly id: string;
  readonly consumer: string;
  /** Copies that were turned away. */
  readonly duplicates: number;
  /** When the first or a later copy came last. */
  readonly seenAt: number;
}

/** How the events of one type reached one consumer, of those that the relay has sent since its inbox knows the type. */
export interface ConsumerParity {
  readonly consumer: string;
  /** ISO time. */
  readonly since: string;
  /** Came by both paths: a copy was turned away. */
  readonly twice: number;
  /** Came by one path: the other lost it. */
  readonly once: number;
  /** Came by neither. */
  readonly never: number;
}

/** The events of one type on both paths. */
export interface TypeParity {
  readonly type: string;
  /** ISO time of the oldest that was looked at. */
  readonly since: string;
  readonly stored: number;
  readonly sent: number;
  readonly pending: number;
  readonly failed: number;
  /** Those that have received the type at all. */
  readonly consumers: readonly ConsumerParity[];
}

export interface ParityWindow {
  /** How far to look back. */
  readonly days: number;
  /** Null: every type. */
  readonly type: string | null;
  /** Newest events of each status that are looked at. */
  readonly limit: number;
}

export interface StoredEvents {
  /** ISO time up to which events are looked at: what is younger may still be on its way. */
  readonly until: string;
  readonly events: readonly StoredEvent[];
  /** Whether there were more within the window. */
  readonly isCapped: boolean;
}

/** Both copies of an event have this long to arrive, in milliseconds. */
export const settleTime = 60_000;
const day = 24 * 60 * 60 * 1000;

/** The events since the cut-over, newest first. */
export async function readEvents(table: OperatedTable, { days, type, limit }: ParityWindow): Promise<StoredEvents> {
  const { connection, name, words } = table;
  const now = await databaseNow(table);
  const events: StoredEvent[] = [];
  let isCapped = false;
  for (const status of ['sent', 'pending', 'failed']) {
    const uncopied = [droppedMark, ...(status === 'sent' ? closedByService : [])].map((note) => `'${note}'`);
    const rows = await connection.query<{ readonly id: unknown; readonly type: string; readonly at: number }>(
      `SELECT id, message_type AS type, ${words.milliseconds('occurred_at')} AS at FROM ${name}
        WHERE status = '${status}' AND occurred_at >= ${words.moment} AND COALESCE(sent_at, occurred_at) < ${words.moment}
          AND (last_error IS NULL OR (last_error NOT LIKE '${cutOverMark}%' AND last_error NOT IN (${uncopied.join(', ')})))${type === null ? '' : ' AND message_type = ?'} ORDER BY occurred_at DESC LIMIT ?`,
      [now - days * day, now - settleTime, ...(type === null ? [] : [type]), limit],
    );
    isCapped ||= rows.length === limit;
    events.push(...rows.map((row) => ({ id: toUuid(row.id), type: row.type, status, occurredAt: Number(row.at) })));
  }
  return { until: toIso(now - settleTime), events, isCapped };
}

export const idsAtOnce = 1000;

/** What an inbox, in whichever database, knows of these events. */
export async function readSightings(
  table: OperatedTable,
  events: readonly StoredEvent[],
): Promise<readonly Sighting[]> {
  const { connection, name, words } = table;
  const sightings: Sighting[] = [];
  for (let start = 0; start < events.length; start += idsAtOnce) {
    const ids: readonly Binding[] = events.slice(start, start + idsAtOnce).map(({ id }) => fromUuid(table, id));
    const rows = await connection.query<{
      readonly id: unknown;
      readonly consumer: string | Buffer;
      readonly duplicates: number;
      readonly at: number;
    }>(
      `SELECT event_id AS id, consumer, duplicates, ${words.milliseconds('COALESCE(last_duplicate_at, processed_at)')} AS at FROM ${name} WHERE duplicates >= 0 AND event_id IN (${placeholders(ids)})`,
      ids,
    );
    sightings.push(
      ...rows.map((row) => ({
        id: toUuid(row.id),
        consumer: String(row.consumer),
        duplicates: row.duplicates,
        seenAt: Number(row.at),
      })),
    );
  }
  return sightings;
}

/** Compares what was stored with what arrived, by type and consumer. */
export function compareParity(events: readonly StoredEvent[], sightings: readonly Sighting[]): readonly TypeParity[] {
  const byId = Map.groupBy(sightings, ({ id }) => id);
  const types = [...Map.groupBy(events, ({ type }) => type)].sort(([a], [b]) => (a < b ? -1 : 1));
  return types.map(([type, stored]) => {
    const count = (status: string): number => stored.filter((event) => event.status === status).length;
    const consumers = Map.groupBy(
      stored.flatMap(({ id }) => byId.get(id) ?? []),
      ({ consumer }) => consumer,
    );
    return {
      type,
      since: toIso(oldest(stored.map(({ occurredAt }) => occurredAt))),
      stored: stored.length,
      sent: count('sent'),
      pending: count('pending'),
      failed: count('failed'),
      consumers: [...consumers]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([consumer, seen]) => toConsumer(consumer, seen, stored)),
    };
  });
}

function toConsumer(consumer: string, seen: readonly Sighting[], stored: readonly StoredEvent[]): ConsumerParity {
  // What is older was delivered before there was an inbox, or its record is purged.
  const since = oldest(seen.map(({ seenAt }) => seenAt));
  const known = new Map(seen.map((sighting) => [sighting.id, sighting]));
  const sent = stored.filter(
    ({ id, status, occurredAt }) => status === 'sent' && (known.has(id) || occurredAt >= since),
  );
  const twice = sent.filter(({ id }) => (known.get(id)?.duplicates ?? 0) > 0).length;
  const never = sent.filter(({ id }) => !known.has(id)).length;
  return { consumer, since: toIso(since), twice, once: sent.length - twice - never, never };
}

function oldest(times: readonly number[]): number {
  return times.reduce((least, time) => Math.min(least, time), Infinity);
}
