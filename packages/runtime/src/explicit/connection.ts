// Runs the runtime's own statements through a library whose pool is not joined.
import { AsyncResource } from 'async_hooks';
import { setTimeout } from '../common/real-timers.js';
import type { Handle, Runner } from '../store/run.js';
import { ignore, limits } from '../core/connection/pool.js';
import type { Connection } from '../core/connection/pool.js';
import type { Recognized } from './library-types.js';

/** The runtime's own statements must not find an ambient transaction of the request that has caused them. */
const noRequest = new AsyncResource('OutboxDatabase');
// The resource stays usable, and Jest no longer reports it as an open handle.
noRequest.emitDestroy();

const rollBack = new Error('The transaction is rolled back.');

/**
 * The beginnings of the statements that were given up, as on a locked table. Each keeps its connection, which only the
 * library could close. So none is repeated meanwhile, or they would fill the pool.
 */
const abandoned = new Set<string>();
const keyLength = 40;

function abandon(key: string, answer: Promise<unknown>): void {
  const forget = (): void => void abandoned.delete(key);
  abandoned.add(key);
  answer.then(forget, forget);
  // After a failover, an answer may never come.
  setTimeout(forget, 10 * limits.statementMs).unref();
}

/** On SQL, each statement takes a connection for itself, unless a transaction has begun. */
export function connect({ library, dialect }: Recognized, database: unknown, close: () => void = ignore): Connection {
  const borrowed = library.borrow(database);
  let current = borrowed.handle;
  let finish: ((isCommit: boolean) => Promise<unknown>) | null = null;
  let running: { readonly key: string; readonly answer: Promise<unknown> } | null = null;
  const runStatement = async <Row>(
    statement: string,
    values: readonly unknown[],
  ): Promise<{ rows: readonly Row[] }> => {
    const key = statement.slice(0, keyLength);
    if (abandoned.has(key)) throw new Error('An earlier statement of this kind still has no answer.');
    const answer = noRequest.runInAsyncScope(() => (current as unknown as Runner).runStatement<Row>(statement, values));
    running = { key, answer };
    return answer.finally(() => (running = null));
  };
  const end = async (isCommit: boolean): Promise<void> => {
    const ending = finish?.(isCommit);
    [current, finish] = [borrowed.handle, null];
    await (isCommit ? ending : ending?.catch(ignore));
  };
  const begin = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const hold = (transaction: unknown): Promise<void> =>
        new Promise((commit, abort) => {
          current = library.enter(transaction)?.handle ?? current;
          finish = (isCommit) => {
            if (isCommit) commit();
            else abort(rollBack);
            return ended;
          };
          resolve();
        });
      const transact = async (): Promise<unknown> =>
        await library.transact(library.isolate?.(database) ?? database, hold);
      const ended = noRequest.runInAsyncScope(transact);
      ended.catch(reject);
    });
  const release = (): void => {
    if (running !== null) abandon(running.key, running.answer);
    void end(false);
    borrowed.release?.();
    close();
  };
  const common = { begin, commit: () => end(true), rollBack: () => end(false), release };
  if (dialect === 'mongodb') return { ...common, handle: borrowed.handle };
  const control = async (statements: readonly string[]): Promise<boolean> => {
    for (const statement of statements) await runStatement(statement, []);
    return true;
  };
  const select = async <Row>(statement: string, values: readonly unknown[]): Promise<readonly Row[]> =>
    (await runStatement<Row>(statement, values)).rows;
  const isShared = (): boolean => typeof library.findObstacle?.(library.isolate?.(database) ?? database) === 'string';
  return { ...common, isShared, handle: { runStatement } as unknown as Handle, sql: { control, select } };
}
