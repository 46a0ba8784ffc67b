// Plain transactions with node-postgres. `explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore } from '../../core/connection/pool.js';
import { openFrame } from '../../core/state/frames.js';
import { findQueryTimeout, beyondSize, toHandle } from '../../explicit/library-types.js';
import type { CommitWith } from '../../explicit/guard-types.js';
import type { Body, Entered, Library } from '../../explicit/library-types.js';
import { sendBatch, takesBatches } from './batch-commit.js';
import { listenToIdleErrors } from './idle-errors.js';
import type { Handle } from '../../store/run.js';

interface Queryable extends Pick<NodeJS.EventEmitter, 'on' | 'removeListener'> {
  query(text: string, values?: unknown[]): Promise<{ rows?: unknown[]; rowCount?: number; command?: string }>;
}

interface Client extends Queryable {
  release(isBroken: boolean): void;
}

interface Pool extends Queryable {
  readonly options: { max: number };
  readonly totalCount: number;
  readonly idleCount: number;
  connect(callback: (error: Error | undefined, client: Client) => void): void;
}

const used = new WeakSet<object>();

export const pg: Library<Queryable> = {
  dialectOf: (given) => (isPgPool(given) || hasMethod(given, 'escapeIdentifier') ? 'postgresql' : null),
  prepare(database) {
    if (isPgPool(database)) listenToIdleErrors(database);
  },
  stateOf(database) {
    if (propertyOf(database, 'ending') === true) return 'closed';
    if (propertyOf(database, 'totalCount') !== 0) used.add(database);
    return used.has(database) ? 'connected' : 'idle';
  },
  findObstacle: (database) =>
    isPgPool(database) || hasMethod(database, 'release') ? null : 'other requests share its single Client',
  transact: (database, body) =>
    isPgPool(database) ? withClient(database, (client) => transact(client, body)) : transact(database, body),
  withoutTransaction: (database) => database,
  enter(client) {
    const timeoutMs = findQueryTimeout(propertyOf(client, 'connectionParameters'));
    // Each checkout gets its own `release`. While a client is idle, its pool has room anyway.
    const release = propertyOf(client, 'release');
    const isHeld = (): boolean => propertyOf(client, 'release') === release;
    return isPgPool(client)
      ? null
      : { handle: handleOf(client), attempt: client, takesScripts: true, timeoutMs, isHeld, ...watchAnswers(client) };
  },
  async closeIdle(pool) {
    if (!isPgPool(pool)) return;
    for (let left = pool.idleCount; left > 0 && pool.idleCount > 0; left -= 1)
      (await checkOut(pool, ignore)).release(true);
  },
  borrow: (database) => ({ handle: handleOf(database) }),
  openExtra(pool) {
    if (!isFullPgPool(pool)) return null;
    const opening = beyondSize(pool.options, 'max', () => checkOut(pool, ignore));
    return opening.then((client) => ({ client, library: pg, close: (): void => client.release(true) }));
  },
};

export function isPgPool(value: unknown): value is Pool {
  return hasMethod(value, 'connect') && typeof propertyOf(value, 'idleCount') === 'number';
}

export function isFullPgPool(value: unknown): value is Pool {
  return isPgPool(value) && value.idleCount === 0 && value.totalCount >= value.options.max;
}

function handleOf(client: Queryable): Handle {
  return toHandle(async (statement, values) => {
    const { rows = [], rowCount } = await client.query(statement, values.slice());
    return { rows, affected: rowCount ?? 0 };
  });
}

type Watched = Pick<Entered, 'findState' | 'hasWritten'>;

const watched = new WeakMap<object, Watched>();

/** A COMMIT that follows no error and no rollback saves the look-up, for which the caller may leave no connection. */
function watchAnswers(client: Queryable): Watched | undefined {
  // A scope lends a connection that may change.
  if (openFrame() !== null || !takesBatches(client)) return undefined;
  if (watched.has(client)) return watched.get(client);
  const protocol = propertyOf(client, 'connection') as NodeJS.EventEmitter;
  let [isCommitted, hasWritten] = [false, false];
  const onAnswer = ({ text }: { readonly text?: string }): void => {
    hasWritten ||= /^(?:INSERT|UPDATE|DELETE|MERGE) /.test(text ?? '');
    if (text !== undefined && !/^(?:COMMIT|ROLLBACK|PREPARE TRANSACTION)$/.test(text)) return;
    isCommitted = text === 'COMMIT';
    protocol.removeListener('commandComplete', onAnswer).removeListener('errorMessage', onAnswer);
    watched.delete(client);
  };
  protocol.on('commandComplete', onAnswer).on('errorMessage', onAnswer);
  watched.set(client, { findState: () => (isCommitted ? 'committed' : null), hasWritten: () => hasWritten });
  return watched.get(client);
}

/** The clients whose transaction may still be open. */
const broken = new WeakSet<object>();

/** Without a listener, a lost connection would end the process. That can happen before a promise has passed the client on. */
function checkOut(pool: Pool, onError: (this: Client) => void): Promise<Client> {
  return new Promise((resolve, reject) =>
    pool.connect((error, client) => (error ? reject(error) : (client.on('error', onError), resolve(client)))),
  );
}

function markBroken(this: Client): void {
  broken.add(this);
}

export async function withClient<T>(pool: Pool, work: (client: Queryable) => PromiseLike<T>): Promise<T> {
  const client = await checkOut(pool, markBroken);
  try {
    return await work(client);
  } catch (error) {
    // As `pool.query` does. The connection may have become read-only, or hold a prepared statement that no longer fits.
    broken.add(client);
    throw error;
  } finally {
    const isBroken = broken.delete(client);
    client.release(isBroken);
    if (!isBroken) client.removeListener('error', markBroken);
  }
}

async function transact(client: Queryable, body: Body): Promise<void> {
  let isNew = true;
  // The server answers a BEGIN inside a transaction with this warning.
  const onNotice = (notice: unknown): void => void (isNew &&= propertyOf(notice, 'code') !== '25001');
  client.on('notice', onNotice);
  try {
    await client.query('BEGIN').finally(() => client.removeListener('notice', onNotice));
  } catch (error) {
    broken.add(client);
    throw error;
  }
  if (!isNew) return body(client, false);
  let isCommitted = false;
  const commitWith: CommitWith = async (statements) => {
    await sendBatch(client as never, [...statements, { text: 'COMMIT', values: [] }]);
    isCommitted = true;
  };
  try {
    // Whoever has wrapped `query`, as another package's `joinPool` does, expects to see the COMMIT.
    const isPlain = takesBatches(client) && client.query === (Object.getPrototypeOf(client) as Queryable).query;
    await body(client, true, isPlain ? commitWith : undefined);
    if (isCommitted) return;
    const { command } = await client.query('COMMIT');
    if (command === 'ROLLBACK')
      throw new Error('The transaction was rolled back, because a statement in it had failed.');
  } catch (error) {
    await client.query('ROLLBACK').catch(() => broken.add(client));
    throw error;
  }
}
