// Lets the publishers of an event go on, in order, unless their transaction has rolled back, or deletes their rows.
import type { Pool } from '../core/connection/pool.js';
import { releaseRows } from '../core/sends/recovery-link.js';
import { lookUp } from './look-up.js';
import type { Pending, State } from './stored-publish.js';

interface Due {
  readonly store: Pending;
  readonly state: State;
}

export async function sendStores(stores: readonly Pending[], pool: Pool | null): Promise<unknown> {
  const due = await findDue(stores, pool);
  let result: unknown;
  let count = 0;
  try {
    for (const { store, state } of due) {
      count += 1;
      result = await store.send(state);
    }
    return result;
  } catch (error) {
    // The original code would not have reached the others.
    await removeRows(due.slice(count));
    throw error;
  }
}

/** Their publishers stay paused for good. A commit whose answer was lost counts as gone, so those rows are deleted too. */
export async function discardStores(stores: readonly Pending[], pool: Pool): Promise<void> {
  const withRows = stores.filter(({ rows }) => rows.length > 0);
  // A delete has no order to keep, and so does not wait for the look-ups of others.
  const mustAsk = withRows.some((store) => typeof store.findState() !== 'string');
  await removeRows(await findStates(withRows, mustAsk ? pool : null));
}

/** Of several attempts, only the last may still commit. */
async function removeRows(all: readonly Due[]): Promise<void> {
  for (const state of new Set(all.map((each) => each.state))) {
    const stores = all.filter((each) => each.state === state && each.store.rows.length > 0).map(({ store }) => store);
    const rows = stores.flatMap((store) => store.rows);
    await stores.pop()?.remove?.(rows, state);
  }
}

async function findStates(stores: readonly Pending[], pool: Pool | null): Promise<readonly Due[]> {
  const known = stores.map((store) => store.findState());
  const rows = known.flatMap((each) => (typeof each === 'string' ? [] : [each]));
  const answers = await (pool && lookUp(pool, rows));
  return stores.map((store, at): Due => {
    const each = known[at] ?? 'unknown';
    return { store, state: typeof each === 'string' ? each : (answers?.get(each) ?? 'unknown') };
  });
}

/** Leaves out what was rolled back. If the database cannot tell, only the last attempt counts. */
async function findDue(stores: readonly Pending[], pool: Pool | null): Promise<readonly Due[]> {
  const found = await findStates(stores, pool);
  const [lastAttempt, lastId] = stores[stores.length - 1]?.identity ?? [];
  const isOfLast = ({ store: { identity } }: Due): boolean =>
    identity[1] && lastId ? identity[1] === lastId : identity[0] === (lastAttempt ?? identity[0]);
  // A store without a row shares the fate of its attempt.
  const isLastGone = found.some((each) => each.state === 'gone' && isOfLast(each));
  return found.filter((each) => {
    const isLeft = each.state === 'open' || (each.state === 'unknown' && !isLastGone);
    const isDue = each.state === 'committed' || (isLeft && isOfLast(each));
    if (!isDue) releaseRows(each.store.rows);
    return isDue;
  });
}
