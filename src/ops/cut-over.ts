import { setTimeout as pause } from 'node:timers/promises';
import { ToolError, UsageError } from '../core/errors.js';
import { changeRows, type BatchOptions, type RowChange } from './batches.js';
import { emptyRow } from './emptied-rows.js';
import { cutOverMark, handedOverMark, isUnconfirmed, sendNotes } from './figures.js';
import { databaseNow, ofTypes, placeholders, queryOne, toIso, type OperatedTable } from './table.js';

/** The pending rows from before an instant, by what is known of their legacy send. */
export interface Backlog {
  /** It succeeded. */
  readonly sent: number;
  /** It failed or never happened, or its note was lost. */
  readonly missed: number;
  /** Stored by code that notes no sends. */
  readonly unnoted: number;
}

/** What becomes of rows without a note: they count as sent, or the relay delivers them. */
export const unnotedChoices = ['close', 'deliver'] as const;
export type UnnotedChoice = (typeof unnotedChoices)[number];

/** What a cut-over would do. */
export interface CutOverPlan {
  /** ISO time with milliseconds. The relay leaves older rows alone. */
  readonly instant: string;
  readonly backlog: Backlog;
  /** Type of the oldest row that only the relay delivers, where the instant is the time of that row and not now. */
  readonly waiting: string | null;
}

export interface CutOverRequest {
  /** ISO instant; null: now, by the clock of the database. */
  readonly before: string | null;
  /** Types of messages that the legacy publish never delivers. */
  readonly typesForRelay: readonly string[];
}

export interface CutOverOrder {
  readonly instant: string;
  /** Null: such rows stay as they are. */
  readonly unnoted: UnnotedChoice | null;
  /** Whether the rows that it closes lose their message. */
  readonly clears?: boolean;
  /** Whether unconfirmed rows keep their note, by which recovery finds them until the relay runs. */
  readonly keepsNotes?: boolean;
}

export interface CutOverResult {
  /** Closed as delivered by the legacy publish. */
  readonly marked: number;
  /** Left to the relay. */
  readonly handedOver: number;
  /** Rows that wait for a choice, that another session holds locked, or that it has stored meanwhile. */
  readonly rest: Backlog;
}

/** ISO instant of the last cut-over, as the rows that it marked say; null: none is marked, or they are purged. */
export async function markedInstant(table: OperatedTable): Promise<string | null> {
  const [own, types] = ofTypes(table);
  const { mark } = await queryOne<{ readonly mark: string | null }>(
    table,
    `SELECT MAX(last_error) AS mark FROM ${table.name} WHERE status = 'sent' AND last_error LIKE '${cutOverMark}%'${own}`,
    types,
  );
  return instantIn(mark);
}

/** What `last_error` says of a row that a cut-over has marked. */
export function markOf(instant: string): string {
  return `${cutOverMark} (cut-over ${instant})`;
}

export function instantIn(mark: string | null): string | null {
  return /\(cut-over ([^)]+)\)$/.exec(mark ?? '')?.[1] ?? null;
}

/** What a cut-over has to know of the rows. Times are milliseconds since 1970. */
export interface CutOverRows {
  now(): Promise<number>;
  oldestWaiting(types: readonly string[]): Promise<{ readonly type: string; readonly at: number } | null>;
  /** A row from before the instant that the relay has published. */
  findPublished(instant: string): Promise<{ readonly sentAt: number | null } | undefined>;
  readBacklog(instant: string): Promise<Backlog>;
}

export function planCutOver(table: OperatedTable, request: CutOverRequest): Promise<CutOverPlan> {
  const rows: CutOverRows = {
    now: () => nextStorableTime(table),
    oldestWaiting: (types) => oldestWaiting(table, types),
    findPublished: (instant) => findPublished(table, instant),
    readBacklog: (instant) => readBacklog(table, instant),
  };
  return chooseInstant(rows, request);
}

/**
 * Fixes the instant: the given one, or now by the database's clock, or before the first row that only the relay delivers.
 * Refused where the relay has published a row from before it, or such a row waits: rows of that time have no other way to be delivered.
 */
export async function chooseInstant(
  rows: CutOverRows,
  { before, typesForRelay }: CutOverRequest,
): Promise<CutOverPlan> {
  const now = await rows.now();
  const waiting = await rows.oldestWaiting(typesForRelay);
  const instant = toIso(before === null ? Math.min(now, waiting?.at ?? now) : Date.parse(before));
  if (Date.parse(instant) > now) {
    throw new UsageError(`The cut-over can't be at '${instant}': by the clock of the database it is ${toIso(now)}.`, {
      code: 'cut-over-in-future',
      hint: "Leave '--before' out for now, or give an instant that has passed.",
    });
  }
  const published = await rows.findPublished(instant);
  if (published !== undefined) {
    throw new ToolError(
      `The relay has published rows from before '${instant}' already (one at ${published.sentAt === null ? 'an unknown time' : toIso(published.sentAt)}): a cut-over there would give up rows that only the relay delivers.`,
      {
        code: 'relay-has-published',
        hint: "Repeat a cut-over with its own instant: '--before <instant>'.",
      },
    );
  }
  if (waiting !== null && waiting.at < Date.parse(instant)) {
    throw new ToolError(
      `Nothing but the relay delivers '${waiting.type}', and one has waited since ${toIso(waiting.at)}: a cut-over at '${instant}' would give it up.`,
      {
        code: 'waits-for-relay',
        hint: `Take '--before ${toIso(waiting.at)}', or an earlier time. If the code does publish it, in a way that 'outboxify scan' does not see, name the function under 'publishers' in outboxify.json.`,
      },
    );
  }
  return {
    instant,
    backlog: await rows.readBacklog(instant),
    waiting: before === null ? (waiting?.type ?? null) : null,
  };
}

async function findPublished(table: OperatedTable, instant: string): ReturnType<CutOverRows['findPublished']> {
  const { connection, name, words } = table;
  const [own, types] = ofTypes(table);
  const [published] = await connection.query<{ readonly sentAt: number | null }>(
    `SELECT ${words.milliseconds('sent_at')} AS "sentAt" FROM ${name} WHERE status = 'sent' AND occurred_at < ${words.moment} AND last_error IS NULL${own} LIMIT 1`,
    [Date.parse(instant), ...types],
  );
  return published;
}

/** The oldest pending row of these types, at a time in milliseconds since 1970. */
async function oldestWaiting(
  { connection, name, words }: OperatedTable,
  types: readonly string[],
): Promise<{ readonly type: string; readonly at: number } | null> {
  if (types.length === 0) return null;
  const [row] = await connection.query<{ readonly type: string; readonly at: number | string }>(
    `SELECT message_type AS type, ${words.milliseconds('occurred_at')} AS at FROM ${name} WHERE status = 'pending' AND message_type IN (${placeholders(types)}) ORDER BY occurred_at LIMIT 1`,
    types,
  );
  return row === undefined ? null : { type: row.type, at: Math.floor(Number(row.at)) };
}

/** Returns the kinds of rows that a cut-over closes, and those that it leaves to the relay. */
export function sortBacklog(
  unnoted: UnnotedChoice | null,
): Readonly<Record<UnnotedChoice, readonly (keyof Backlog)[]>> {
  return {
    close: unnoted === 'close' ? ['sent', 'unnoted'] : ['sent'],
    deliver: unnoted === 'deliver' ? ['missed', 'unnoted'] : ['missed'],
  };
}

/** Rounds a time up to one that `occurred_at` can hold. Doctrine's columns hold whole seconds. */
function toStorableTime({ live }: OperatedTable, time: number): number {
  const digits = live.columns.find(({ name }) => name === 'occurred_at')?.fractionalDigits ?? 3;
  const step = 10 ** Math.max(0, 3 - digits);
  return Math.ceil(time / step) * step;
}

/** Waits for such a time. A row that is stored afterwards cannot look older, and so cannot overtake those handed over. */
async function nextStorableTime(table: OperatedTable): Promise<number> {
  const now = await databaseNow(table);
  const time = toStorableTime(table, now);
  if (time > now) await pause(time - now);
  return time;
}

const isOfKind: Readonly<Record<keyof Backlog, string>> = {
  sent: `last_error IN ('${sendNotes.sent}', '${sendNotes.toRepeat}')`,
  missed: isUnconfirmed,
  unnoted: `(last_error IS NULL OR NOT (last_error IN ('${sendNotes.sent}', '${sendNotes.toRepeat}') OR ${isUnconfirmed}))`,
};

/** Closes the rows that were sent, and leaves the missed ones to the relay. It can be stopped and run again with the same instant. */
export async function cutOver(
  table: OperatedTable,
  { instant, unnoted, clears = false, keepsNotes = false }: CutOverOrder,
  options: BatchOptions,
): Promise<CutOverResult> {
  const { name, words } = table;
  const [own, types] = ofTypes(table);
  const { close, deliver } = sortBacklog(unnoted);
  const rowsOf = (kinds: readonly (keyof Backlog)[]): Pick<RowChange, 'where' | 'bindings'> => ({
    where: `status = 'pending' AND occurred_at < ${words.moment}${own} AND (${kinds.map((kind) => isOfKind[kind]).join(' OR ')})`,
    bindings: [Date.parse(instant), ...types],
  });
  const clearing = clears ? `, ${emptyRow(table)}` : '';
  const closing = {
    statement: `UPDATE ${name} SET status = 'sent', sent_at = ${words.now}, last_error = ?${clearing}`,
    values: [markOf(instant)],
  };
  // With this time every relay, also an older one, finds them first among the rows after the cut-over.
  const handingOver = {
    statement: `UPDATE ${name} SET occurred_at = ${words.moment}, last_error = ${keepsNotes ? `CASE WHEN ${isUnconfirmed} THEN last_error ELSE ? END` : '?'}`,
    values: [toStorableTime(table, Date.parse(instant)), handedOverMark],
  };
  // Closing comes first: the search for missed rows then has few others to pass.
  const marked = await changeRows(table, { ...closing, ...rowsOf(close) }, options);
  const handedOver = await changeRows(table, { ...handingOver, ...rowsOf(deliver) }, options);
  return { marked, handedOver, rest: await readBacklog(table, instant) };
}

/** Sorts all pending rows. The second covers a column that rounds its times up. */
export async function readWholeBacklog(table: OperatedTable): Promise<Backlog> {
  return readBacklog(table, toIso((await databaseNow(table)) + 1000));
}

async function readBacklog(table: OperatedTable, instant: string): Promise<Backlog> {
  const [own, types] = ofTypes(table);
  const counts = Object.entries(isOfKind).map(([kind, test]) => `COUNT(CASE WHEN ${test} THEN 1 END) AS ${kind}`);
  const { sent, missed, unnoted } = await queryOne<Readonly<Record<keyof Backlog, number | string>>>(
    table,
    `SELECT ${counts.join(', ')} FROM ${table.name} WHERE status = 'pending' AND occurred_at < ${table.words.moment}${own}`,
    [Date.parse(instant), ...types],
  );
  return { sent: Number(sent), missed: Number(missed), unnoted: Number(unnoted) };
}
