import { run } from '../shared/database.js';
import { decryptColumn } from '../shared/payload-cipher.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

/** An event in the outbox, whether or not the relay has published it. */
export interface StoredEvent {
  /** The message type of the event's route. */
  readonly type: string;
  /** The kind of thing that the event is about. For a captured message, it comes from the destination or the type. */
  readonly aggregateType: string;
  /** The id of that thing. For a captured message, it is the key, or else the event id. */
  readonly aggregateId: string;
  /** The message as it is sent. */
  readonly payload: unknown;
}

const select =
  (): string => `SELECT ${names.messageType} AS type, ${names.aggregateType} AS "aggregateType", ${names.aggregateId} AS "aggregateId", CAST(payload AS text) AS json FROM ${names.outbox}
  WHERE ${names.messageType} <> 'relay.leads' ORDER BY occurred_at`;

/** For tests: returns the stored events, oldest first, of one type or of all. It reads the whole outbox. */
export async function storedEvents(database: Parameters<typeof run>[0], type?: string): Promise<StoredEvent[]> {
  const { rows } = await run<Omit<StoredEvent, 'payload'> & { readonly json: string }>(database, select());
  return rows
    .filter((row) => type === undefined || row.type === type)
    .map(({ json, ...row }) => ({ ...row, payload: JSON.parse(decryptColumn(json)) as unknown }));
}
