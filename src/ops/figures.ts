import type { TablesConfig } from '../core/config.js';
import type { DatabaseConnection } from '../check/schema/connection.js';
import { readNoteGroups, toCommitFigures, type CommitCount } from './commit-notes.js';
import { findTable, ofTypes, queryOne, toIso, type OperatedTable } from './table.js';

/** A count that stops at a limit: beyond it the exact figure says nothing more, and counting is what takes a database down. */
export interface CappedCount {
  readonly count: number;
  readonly isCapped: boolean;
}

export interface TypeFigures {
  readonly type: string;
  readonly pending: number;
  readonly failed: number;
  /** Age of the oldest pending row of the type among those counted; null without one. */
  readonly oldestPendingSeconds: number | null;
}

export interface OutboxFigures {
  readonly pending: CappedCount;
  readonly sent: CappedCount;
  readonly failed: CappedCount;
  /** Age of the oldest pending row; null without one. */
  readonly oldestPendingSeconds: number | null;
  /** Rows that the cut-over marked as delivered by the legacy publish. */
  readonly cutOver: CappedCount;
  /** Of the newest sent rows, those that recovery has sent. */
  readonly recovered: CappedCount;
  /** Pending rows whose legacy send failed, never happened, or is still under way. */
  readonly missed: CappedCount;
  /** ISO time of the newest sent row that the relay published; null: it has published none. */
  readonly lastSentAt: string | null;
  /** The types of which the relay has published one of the newest sent rows. */
  readonly relayedTypes: readonly string[];
  /** Types with pending or failed rows, most rows first. */
  readonly types: readonly TypeFigures[];
  /** Whether the newest rows committed with a write. Missing if none of them tells. */
  readonly commits?: readonly CommitCount[];
}

export interface ConsumerFigures {
  readonly consumer: string;
  readonly messages: number;
  /** Copies that the inbox turned away: the evidence that both paths deliver. */
  readonly duplicates: number;
  /** ISO time of the first message. */
  readonly since: string;
}

export interface InboxFigures {
  readonly consumers: readonly ConsumerFigures[];
  /** Whether only a part of the table was read. */
  readonly isCapped: boolean;
}

/** Live figures of the tables. Null: the table does not exist there. */
export interface Figures {
  readonly outbox: OutboxFigures | null;
  readonly inbox: InboxFigures | null;
}

export const countLimit = 10_000;
export const inboxLimit = 100_000;
/** The type is in no index, so only this many sent rows are searched for those of one service. */
export const searchLimit = 200_000;

/** Begins `last_error` of a row that the cut-over marked. */
export const cutOverMark = 'delivered by the legacy publish';

/** `last_error` of a pending row at dual-publish: from its insert on, and once the generated code has noted the send. */
export const sendNotes = {
  notConfirmed: 'legacy publish: not confirmed',
  retried: 'legacy publish: not confirmed; retried',
  /** Like `retried`, for any other row. After either note, a message is sent with its whole lifetime. */
  retriedForRelay: 'retried',
  sent: 'legacy publish: sent',
  toRepeat: 'legacy publish: sent; to be repeated',
} as const;

/** Every note about a direct publish begins with this. */
export const sendNotePrefix = 'legacy publish:';

/** Tests for the note in SQL. A failed attempt of recovery adds its error to it. */
export const isUnconfirmed = `last_error LIKE '${sendNotes.notConfirmed}%'`;

/** `last_error` of a row that recovery has sent. */
export const recoveredMark = 'recovered';

/** `last_error` of the sent rows that a service has closed itself, so that no relay has sent a copy. */
export const closedByService: readonly string[] = [
  sendNotes.sent,
  recoveredMark,
  'legacy publish: cannot be confirmed',
];

/** `last_error` of a row that the cut-over has left to the relay. */
export const handedOverMark = 'not sent by the legacy publish';

/** `last_error` of a row that a relay closed without a publish, under back-pressure. */
export const droppedMark = 'dropped: low priority';

/** Reads the figures of both tables. A read-only user will do. */
export async function readFigures(
  connection: DatabaseConnection,
  tables: TablesConfig,
  types?: readonly string[],
): Promise<Figures> {
  const [outbox, inbox] = [await findTable(connection, tables, 'outbox'), await findTable(connection, tables, 'inbox')];
  return {
    outbox: outbox === null ? null : await readOutbox({ ...outbox, types }),
    inbox: inbox === null ? null : await readInbox(inbox),
  };
}

type Numbers<Key extends string> = Readonly<Record<Key, number | string | null>>;

/** Every part is ordered as the index is: it serves them all, however many rows there are. */
async function readOutbox(table: OperatedTable): Promise<OutboxFigures> {
  const { connection, name, words } = table;
  const [own, ownTypes] = ofTypes(table);
  const source = (status: string, order: string): string =>
    own === '' || status !== 'sent'
      ? name
      : `(SELECT status, message_type, occurred_at, sent_at, last_error FROM ${name} WHERE status = 'sent' ORDER BY occurred_at${order} LIMIT ${searchLimit}) AS searched`;
  const part = (columns: string, status: string, order = ''): string =>
    `(SELECT ${columns} FROM ${source(status, order)} WHERE status = '${status}'${own} ORDER BY occurred_at${order} LIMIT ${countLimit})`;
  const bindings = (parts: number): readonly string[] => Array.from({ length: parts }, () => ownTypes).flat();
  const counted = (status: string): string => `(SELECT COUNT(*) FROM ${part('status', status)} AS counted)`;
  // Rows of the cut-over are the oldest that were sent, those of the relay the newest: only that end of the table is read.
  const row = await queryOne<
    Numbers<'now' | 'pending' | 'sent' | 'failed' | 'cutOver' | 'recovered' | 'oldest' | 'lastSentAt'>
  >(
    table,
    `SELECT ${words.milliseconds(words.now)} AS now,
    ${counted('pending')} AS pending, ${counted('sent')} AS sent, ${counted('failed')} AS failed,
    (SELECT COUNT(*) FROM ${part('last_error', 'sent')} AS part WHERE last_error LIKE '${cutOverMark}%') AS "cutOver",
    (SELECT COUNT(*) FROM ${part('last_error', 'sent', ' DESC')} AS part WHERE last_error = '${recoveredMark}') AS recovered,
    (SELECT ${words.milliseconds('occurred_at')} FROM ${name} WHERE status = 'pending'${own} ORDER BY occurred_at LIMIT 1) AS oldest,
    (SELECT ${words.milliseconds('MAX(sent_at)')} FROM ${part('sent_at, last_error', 'sent', ' DESC')} AS part WHERE last_error IS NULL) AS "lastSentAt"`,
    bindings(7),
  );
  const columns = 'message_type, status, occurred_at';
  const types = await connection.query<Numbers<'pending' | 'failed' | 'oldest'> & { readonly type: string }>(
    `SELECT message_type AS type,
      SUM(CASE status WHEN 'pending' THEN 1 ELSE 0 END) AS pending, SUM(CASE status WHEN 'failed' THEN 1 ELSE 0 END) AS failed,
      ${words.milliseconds("MIN(CASE status WHEN 'pending' THEN occurred_at END)")} AS oldest
    FROM (SELECT * FROM ${part(columns, 'pending')} AS pending UNION ALL SELECT * FROM ${part(columns, 'failed')} AS failed) AS waiting
    GROUP BY message_type ORDER BY COUNT(*) DESC, message_type`,
    bindings(2),
  );
  const age = (since: number | string | null): number | null =>
    since === null ? null : Math.max(0, Number(row.now) - Number(since)) / 1000;
  return {
    pending: capped(row.pending),
    sent: capped(row.sent),
    failed: capped(row.failed),
    cutOver: capped(row.cutOver),
    recovered: { count: Number(row.recovered), isCapped: capped(row.sent).isCapped },
    missed: await countMissed(table),
    oldestPendingSeconds: age(row.oldest),
    lastSentAt: row.lastSentAt === null ? null : toIso(row.lastSentAt),
    relayedTypes: await findRelayedTypes(table),
    types: types.map(({ type, pending, failed, oldest }) => ({
      type,
      pending: Number(pending),
      failed: Number(failed),
      oldestPendingSeconds: age(oldest),
    })),
    ...toCommitFigures(await readNoteGroups(table)),
  };
}

async function findRelayedTypes(table: OperatedTable): Promise<readonly string[]> {
  const [own, types] = ofTypes(table);
  const rows = await table.connection.query<{ readonly type: string }>(
    `SELECT DISTINCT message_type AS type
    FROM (SELECT message_type, last_error FROM ${table.name} WHERE status = 'sent' ORDER BY occurred_at DESC LIMIT ${searchLimit}) AS part
    WHERE last_error IS NULL${own}`,
    types,
  );
  return rows.map(({ type }) => type).sort();
}

/** The note is in no index, so only the newest pending rows are searched. */
async function countMissed(table: OperatedTable): Promise<CappedCount> {
  const [own, types] = ofTypes(table);
  const { searched, missed } = await queryOne<Numbers<'searched' | 'missed'>>(
    table,
    `SELECT COUNT(*) AS searched, COUNT(CASE WHEN (${isUnconfirmed} OR last_error = '${handedOverMark}')${own} THEN 1 END) AS missed
    FROM (SELECT message_type, last_error FROM ${table.name} WHERE status = 'pending' ORDER BY occurred_at DESC LIMIT ${searchLimit}) AS part`,
    types,
  );
  return { count: Number(missed), isCapped: Number(searched) >= searchLimit };
}

async function readInbox({ connection, name, words }: OperatedTable): Promise<InboxFigures> {
  const rows = await connection.query<
    Numbers<'messages' | 'duplicates'> & { readonly consumer: string | Buffer; readonly since: number | string }
  >(`SELECT consumer, COUNT(*) AS messages,
      SUM(duplicates) AS duplicates, ${words.milliseconds('MIN(processed_at)')} AS since
    FROM (SELECT consumer, duplicates, processed_at FROM ${name} WHERE duplicates >= 0 LIMIT ${inboxLimit}) AS part GROUP BY consumer ORDER BY consumer`);
  const consumers = rows.map(({ consumer, messages, duplicates, since }) => ({
    consumer: String(consumer),
    messages: Number(messages),
    duplicates: Number(duplicates),
    since: toIso(since),
  }));
  return { consumers, isCapped: consumers.reduce((sum, { messages }) => sum + messages, 0) >= inboxLimit };
}

export function capped(count: number | string | null): CappedCount {
  return { count: Number(count), isCapped: Number(count) >= countLimit };
}
