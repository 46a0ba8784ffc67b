// Asks the database whether the transactions of stored rows have committed. A message is sent only then.
import { now, setTimeout } from '../common/real-timers.js';
import { ignore, limits } from '../core/connection/pool.js';
import type { Pool } from '../core/connection/pool.js';
import { endsInTime, runAlone } from '../core/connection/separate-connection.js';
import { runPromptly } from '../core/connection/spare-connection.js';
import { outside } from '../core/state/frames.js';
import { findPools } from '../core/state/join-link.js';
import { findRowState, findVisible } from '../store/read-back.js';
import type { Handle } from '../store/run.js';
import type { RowState, StoredRow } from '../store/shared/row-state.js';

/** A row that is missing here has an unknown state. */
export type States = ReadonlyMap<StoredRow, RowState>;

/** Times are in milliseconds. */
export const lookUpLimits = {
  /** The caller may itself hold the last connection of the pool. */
  waitMs: 250,
  /** No row is looked up for this long after that has happened. */
  pauseMs: 10_000,
};
const idsPerStatement = 1_000;

interface Question {
  readonly rows: readonly StoredRow[];
  answer(states: States): void;
}

const queues = new WeakMap<Pool, Question[]>();
const pausedUntil = new WeakMap<Pool, number>();

/**
 * Answers keep the order of their questions, and so the sends keep that of their commits. For that, a caller without rows
 * waits for earlier callers too, and gets null if there are none. Never rejects.
 */
export function lookUp(pool: Pool, rows: readonly StoredRow[]): Promise<States> | null {
  const queue = queues.get(pool);
  if (queue === undefined && rows.length === 0) return null;
  return new Promise((answer) => {
    if (queue === undefined) void outside(() => serve(pool, [{ rows, answer }]));
    else queue.push({ rows, answer });
  });
}

async function serve(pool: Pool, queue: Question[]): Promise<void> {
  queues.set(pool, queue);
  while (queue.length > 0) {
    const questions = queue.splice(0);
    const rows = questions.flatMap((each) => each.rows);
    const states = new Map<StoredRow, RowState>();
    const isAsked = rows.length > 0 && now() >= (pausedUntil.get(pool) ?? 0);
    const asking = isAsked ? runPromptly(pool, (handle) => readStates(handle, rows, states), true) : Promise.resolve();
    const isInTime = await endsInTime(asking, lookUpLimits.waitMs * Math.ceil(rows.length / idsPerStatement)).catch(
      () => true,
    );
    if (isAsked && !isInTime) pausedUntil.set(pool, now() + lookUpLimits.pauseMs);
    for (const each of questions) each.answer(states);
  }
  queues.delete(pool);
}

async function readStates(handle: Handle, rows: readonly StoredRow[], states: Map<StoredRow, RowState>): Promise<void> {
  const byTransaction = new Map<string, RowState>();
  for (let at = 0; at < rows.length; at += idsPerStatement) {
    const some = rows.slice(at, at + idsPerStatement);
    const ids = some.map(({ id }) => id).filter((id) => id !== '');
    const visible = new Set(ids.length === 0 ? [] : await findVisible(handle, ids));
    for (const row of some) if (visible.has(row.id)) states.set(row, 'committed');
    for (const row of some.filter(({ id }) => !visible.has(id))) {
      // A savepoint may have undone the rows of a transaction that has committed.
      const key = row.transactionId === '' ? row.id : `${row.transactionId} ${String(row.id === '')}`;
      byTransaction.set(key, byTransaction.get(key) ?? (await findRowState(handle, row)));
      states.set(row, byTransaction.get(key) ?? 'gone');
    }
  }
}

interface Watched {
  readonly row: StoredRow;
  readonly until: number;
  onEnd(isCommitted: boolean): void;
}

const watched = new WeakMap<Pool, Watched[]>();

/** Calls back when the transaction of a row has ended, or counts as left open. One timer serves all rows of a database. */
export function watchEnd(pool: Pool, row: StoredRow, onEnd: Watched['onEnd']): void {
  const list = watched.get(pool) ?? [];
  list.push({ row, until: now() + limits.leftOpenMs, onEnd });
  const look = async (waitMs: number): Promise<void> => {
    const [due, states] = [list.splice(0), new Map<StoredRow, RowState>()];
    const rows = due.map((each) => each.row);
    // A query would connect some clients again that the service has closed.
    if (findPools().includes(pool))
      await runAlone(pool, (handle) => readStates(handle, rows, states), true).catch(ignore);
    const hasNew = list.length > 0;
    for (const each of due) {
      const state = states.get(each.row) ?? 'open';
      if (state === 'open' && now() < each.until) list.push(each);
      else each.onEnd(state === 'committed');
    }
    if (list.length === 0) watched.delete(pool);
    else schedule(hasNew ? waitMs : Math.min(2 * waitMs, 1_000));
  };
  const schedule = (waitMs: number): void =>
    void outside(() => setTimeout((): void => void look(waitMs), waitMs).unref());
  if (!watched.has(pool)) schedule(10);
  watched.set(pool, list);
}
