import { replay, type Query } from './driver-types.js';
import { driver } from './driver.js';
import { discard, frames, openFrame, track, type Frame } from './scope.js';

/**
 * Makes one query part of the current `withOutbox` scope: `await enlist(this.orders).save(order)`. Outside a scope it
 * returns its argument. Write the whole query in one expression; do not keep the result of `enlist` in a variable.
 */
export function enlist<T>(target: T): T {
  const frame = openFrame();
  if (frame === null || target === null || (typeof target !== 'object' && typeof target !== 'function')) return target;
  const owner = driver.ownerOf(target as object);
  return owner === null ? target : (record(frame, owner, { target: target as object, steps: [] }) as T);
}

/** The transaction may not have begun yet, so the calls are recorded, and replayed on it when the ORM would run them. */
function record(frame: Frame, owner: object, query: Query): unknown {
  const { target, steps } = query;
  let started: Promise<unknown> | undefined;
  return new Proxy(() => undefined, {
    get(_, name) {
      if (typeof name === 'symbol') return undefined;
      if (name !== 'then' && name !== 'catch' && name !== 'finally')
        return record(frame, owner, { target, steps: [...steps, { name }] });
      started ??= start(frame, owner, query);
      return started[name].bind(started);
    },
    apply(_, __, args: unknown[]) {
      const last = steps[steps.length - 1];
      const isMethod = last !== undefined && last.args === undefined;
      const called = { target, steps: isMethod ? [...steps.slice(0, -1), { ...last, args }] : [...steps, { name: '', args }] };
      return driver.isEager(called) ? start(frame, owner, called) : record(frame, owner, called);
    },
  });
}

function start(origin: Frame, owner: object, query: Query): Promise<unknown> {
  // A query that is awaited inside a nested transaction takes its turn there.
  const current = openFrame();
  const frame = current?.scope === origin.scope ? current : origin;
  const { scope, queue } = frame;
  if (!scope.isOpen) return runAlone(query);
  const running = queue.last.then(() => runInTurn(frame, owner, query));
  queue.last = running.catch(() => undefined);
  return track(scope, running);
}

async function runAlone({ target, steps }: Query): Promise<unknown> {
  return replay(target, steps);
}

async function runInTurn(frame: Frame, owner: object, query: Query): Promise<unknown> {
  const { scope, options } = frame;
  const { transaction } = scope;
  const kind = driver.kindOf(query);
  if (kind === 'read' && !(transaction.hasBegun && transaction.accepts(owner))) return runAlone(query);
  if (!transaction.accepts(owner)) {
    console.error('outbox: a write goes to a second database, so it is not part of the transaction.');
    return runAlone(query);
  }
  if (scope.failure !== null) throw scope.failure.error;
  const inner: Frame = { ...frame, parent: frame, queue: { last: Promise.resolve() } };
  let isRecoverable = false;
  try {
    const { handle } = await transaction.open(owner);
    const execute = (): Promise<unknown> => frames.run(inner, async () => driver.execute(query, handle));
    if (kind !== 'read') transaction.writes += 1;
    isRecoverable = options.savepoints === true && driver.savepoint !== undefined;
    return await (isRecoverable && kind !== 'transaction' ? driver.savepoint?.(handle, execute) : execute());
  } catch (error) {
    discard(inner);
    // After a failed statement PostgreSQL answers COMMIT with a rollback, and reports no error.
    if (!isRecoverable) scope.failure ??= { error };
    throw error;
  }
}
