import type { TestDatabase } from '../drivers/server.js';
import { leaveProcess } from './network.js';

/** Stands in for ioredis. Its keys are the ids of items, and each entry says whether that item exists. */
export interface Cache {
  readonly Redis: unknown;
  /** Counts the entries that disagree with the database, and empties the cache. */
  takeStale(): Promise<number>;
}

/** After each command, another request fills a missing entry with what has been committed. That is the worst timing. */
export function createCache(database: TestDatabase): Cache {
  const entries = new Map<string, boolean>();
  const readIds = async (): Promise<unknown[]> => (await database.rows('items')).map(({ id }) => id);
  const answer = async <T>(key: string, run: () => T): Promise<T> => {
    await leaveProcess();
    const result = run();
    if (!entries.has(key)) entries.set(key, (await readIds()).includes(key));
    return result;
  };
  return {
    Redis: class {
      on = (): void => undefined;
      hget = async (): Promise<string> => '2';
      get = (key: string): Promise<string | null> => answer(key, () => (entries.has(key) ? 'item' : null));
      keys = (key: string): Promise<string[]> => answer(key, () => (entries.has(key) ? [key] : []));
      del = (key: string): Promise<boolean> => answer(key, () => entries.delete(key));
    },
    async takeStale() {
      const ids = await readIds();
      const stale = [...entries].filter(([key, exists]) => exists !== ids.includes(key));
      entries.clear();
      return stale.length;
    },
  };
}
