// Lets the deliveries of one consumer share their statements while they wait for a connection. Nothing waits for company.

import type { Pool } from '../core/connection/pool.js';
import { claimStore } from '../store/claims.js';
import type { Handle } from '../store/run.js';
import type { ManyClaims } from '../store/shared/claim-store.js';
import { hasCode } from '../store/shared/database-errors.js';
import { query } from './claim-database.js';

const maxItems = 100;

interface Statements<Item, Result> {
  readonly kind: 'start' | 'end';
  readonly alone: (handle: Handle, item: Item) => Promise<Result>;
  /** An item whose result is undefined then runs alone. */
  readonly together: (
    many: ManyClaims,
    handle: Handle,
    items: readonly Item[],
  ) => Promise<readonly (Result | undefined)[]>;
}

interface Group<Item, Result> {
  readonly pool: Pool;
  readonly items: Item[];
  readonly results: Promise<readonly (Result | undefined)[]>;
}

/** Returns a function that runs the statements for one item. */
export function share<Item, Result>({
  kind,
  alone,
  together,
}: Statements<Item, Result>): (pool: Pool, consumer: string, item: Item) => Promise<Result> {
  const runAlone = (pool: Pool, item: Item): Promise<Result> => query(pool, (handle) => alone(handle, item), kind);
  const { many } = claimStore;
  if (many === undefined) return (pool, _, item) => runAlone(pool, item);
  /** For each consumer, the group that still waits for its connection. */
  const waiting = new Map<string, Group<Item, Result>>();

  const open = (pool: Pool, consumer: string, first: Item): Group<Item, Result> => {
    const items = [first];
    const close = (): void => void (waiting.get(consumer)?.items === items && waiting.delete(consumer));
    const run = async (handle: Handle): Promise<readonly (Result | undefined)[]> => {
      close();
      return items.length === 1 ? [await alone(handle, first)] : together(many, handle, items).catch(unlessLocked);
    };
    const group = { pool, items, results: query(pool, run, kind).finally(close) };
    waiting.set(consumer, group);
    return group;
  };

  return async (pool, consumer, item) => {
    let group = waiting.get(consumer);
    if (group?.pool === pool && group.items.length < maxItems) group.items.push(item);
    else group = open(pool, consumer, item);
    const place = group.items.length - 1;
    return (await group.results)[place] ?? runAlone(pool, item);
  };
}

/** One locked row must not hold up the others, so each then goes alone. */
function unlessLocked(error: unknown): readonly never[] {
  if (hasCode(error, /^55P03$/)) return [];
  throw error;
}
