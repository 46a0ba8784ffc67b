// Connections beyond the size of a pool. The pool itself makes them, so that its settings and hooks apply.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore } from '../../core/connection/pool.js';
import { beyondSize } from '../../explicit/library-types.js';
import type { Source } from './sql-pool.js';

/** For the pools of pg and mysql2. */
export function beyondLimit<Raw>(settings: unknown, limit: string, source: Source<Raw>): Source<Raw> | null {
  const size = propertyOf(settings, limit);
  if (typeof size !== 'number') return null;
  return {
    acquire: () => beyondSize(settings as object, limit, () => source.acquire()),
    release: (raw) => source.release(raw, true),
  };
}

/** For the pools of Knex and Sequelize, which keep the functions that open and close a connection. */
export function fromFactory<Raw>(factory: unknown, create: string, destroy: string): Source<Raw> | null {
  if (!hasMethod(factory, create) || !hasMethod(factory, destroy)) return null;
  const call = async (method: string, ...args: unknown[]): Promise<Raw> =>
    (await Reflect.apply(propertyOf(factory, method) as () => unknown, factory, args)) as Raw;
  return { acquire: () => call(create), release: (raw): void => void call(destroy, raw).catch(ignore) };
}
