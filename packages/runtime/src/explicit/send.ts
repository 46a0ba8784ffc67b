// Lets the publishers of an event go on, in order, unless their transaction has rolled back.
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
    const others = due.slice(count).filter(({ store }) => store.rows.length > 0);
    const [first] = others;
    await first?.store.remove?.(
      others.flatMap(({ store }) => store.rows),
      first.state,
    );
    throw error;
  }
}

/** Leaves out what was rolled back. If the database cannot tell, only the last attempt counts. */
async function findDue(stores: readonly Pending[], pool: Pool | null): Promise<readonly Due[]> {
  const known = stores.map((store) => store.findState());
  const rows = known.flatMap((each) => (typeof each === 'string' ? [] : [each]));
  const answers = await (pool && lookUp(pool, rows));
  const found = stores.map((store, at): Due => {
    const each = known[at] ?? 'unknown';
    return { store, state: typeof each === 'string' ? each : (answers?.get(each) ?? 'unknown') };
  });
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
