// Patches a pool of mariadb for `joinPool`. Its own `query` bypasses `getConnection`, and `commit` of a connection
// bypasses `query`, so each of them is routed here.
import { PassThrough } from 'stream';
import type { Readable } from 'stream';
import { hasMethod } from '../../common/reflection.js';
import { currentTrace, inTrace } from '../../prove/trace.js';
import { classify } from '../../scope/connection/classify-statement.js';
import { ignore, joined } from '../../core/connection/pool.js';
import { readsHeldTable } from '../../scope/connection/table-waits.js';
import { settleBefore } from '../../scope/join/closing.js';
import { tryBeforeFirstScope, tryDriverPool } from '../../scope/join/join-check.js';
import { openFrame } from '../../core/state/frames.js';
import { overlay, SqlPool } from '../shared/sql-pool.js';
import type { Client } from '../shared/sql-pool.js';
import { client, joinDriverPool, textOf } from './client.js';
import type { Raw } from './client.js';
import { isMariadbPool } from './mariadb.js';

const senders = ['query', 'execute', 'batch'] as const;

interface DriverPool extends Record<(typeof senders)[number], (...args: unknown[]) => Promise<unknown>> {
  getConnection(): Promise<Raw>;
}

/** Makes every query on a pool of mariadb, or of mysql2 beside it, part of the scope that it runs in. Returns its argument. */
export function joinPool<Pool>(pool: Pool): Pool {
  if (!isMariadbPool(pool)) {
    joinDriverPool(pool);
    tryDriverPool(pool);
    return pool;
  }
  const target = pool as unknown as DriverPool;
  if (joined.has(target)) return pool;
  join(target);
  joined.add(target);
  tryBeforeFirstScope(() => target.query('SELECT 1'));
  return pool;
}

function join(target: DriverPool): void {
  const getConnection = target.getConnection.bind(target);
  // Version 2 also runs the pool's own queries on these objects, in any async context. So only a view of one is patched.
  const acquire = async (): Promise<Raw> => overlay(await inTrace(undefined, getConnection), {});
  const release = (raw: Raw, isBroken: boolean): void => raw[isBroken ? 'destroy' : 'release']?.();
  const size = /\blimit=(\d+)/.exec(String(target as unknown))?.[1];
  const pool = new SqlPool(withStreams, { acquire, release, size }, target);
  settleBefore(target, 'end', pool);
  target.getConnection = async () => {
    const borrowed = pool.borrow();
    if (borrowed !== null) return lend(await borrowed, ignore);
    const raw = pool.watch(await acquire());
    return lend(raw, (isBroken) => pool.noteRelease(raw, isBroken));
  };
  for (const name of senders.filter((each) => hasMethod(target, each))) {
    const sendPlainly = target[name].bind(target);
    const sendOnConnection = async (args: readonly unknown[]): Promise<unknown> => {
      const connection = await target.getConnection();
      try {
        return await connection[name]?.(...args);
      } finally {
        connection.release?.();
      }
    };
    target[name] = (...args) =>
      openFrame() === null && currentTrace() === undefined && !readsHeldTable(textOf(args[0]))
        ? sendPlainly(...args)
        : sendOnConnection(args);
  }
}

/** Returns the connection that the application gets. As the driver does, it rolls an open transaction back at its release. */
function lend(connection: Raw, onRelease: (isBroken: boolean) => void): Raw {
  let isInTransaction = false;
  const sender =
    (name: (typeof senders)[number]) =>
    async (...args: unknown[]): Promise<unknown> => {
      const { kind } = classify(textOf(args[0]), undefined, 'mysql');
      if (kind === 'begin' || kind === 'commit' || kind === 'rollBack') isInTransaction = kind === 'begin';
      return await connection[name]?.(...args);
    };
  const [query, execute] = [sender('query'), sender('execute')];
  const release = async (): Promise<unknown> => {
    if (isInTransaction) await query('ROLLBACK').catch(ignore);
    onRelease(false);
    return connection.release?.();
  };
  const prepare = async (statement: unknown): Promise<object> => {
    const prepared = (await connection.prepare?.(statement, ignore)) as object;
    const options = typeof statement === 'string' ? { sql: statement } : (statement as object);
    return overlay(prepared, { execute: (values: unknown, more?: object) => execute({ ...options, ...more }, values) });
  };
  const destroy = (): void => {
    onRelease(true);
    connection.destroy?.();
  };
  const isVersion3 = hasMethod(Object.getPrototypeOf(connection), 'prepare');
  return overlay(connection, {
    query,
    batch: sender('batch'),
    beginTransaction: () => query('START TRANSACTION'),
    commit: () => query('COMMIT').then(ignore),
    rollback: () => query('ROLLBACK').then(ignore),
    release,
    end: release,
    destroy,
    ...(isVersion3 ? { execute, prepare, close: release } : { execute: undefined, prepare: undefined, close: destroy }),
  });
}

/** A stream keeps its connection while the code reads from it, so it never runs on the scope's. */
const withStreams: Client<Raw> = {
  ...client,
  standIn(raw, route, lease) {
    const queryStream = (...args: unknown[]): Readable => {
      const rows = new PassThrough({ objectMode: true });
      const start = (on: Raw): Promise<unknown> => {
        const source = (on as Raw & { queryStream(...args: unknown[]): Readable }).queryStream(...args);
        source.on('error', (error) => rows.destroy(error)).on('fields', (fields) => rows.emit('fields', fields));
        return Promise.resolve(Object.assign(source.pipe(rows), { close: () => Reflect.get(source, 'close')?.() }));
      };
      route({ kind: 'apart', reason: 'session' }, start).catch((error: Error) => rows.destroy(error));
      return rows;
    };
    return Object.assign(client.standIn(raw, route, lease), { queryStream });
  },
};
