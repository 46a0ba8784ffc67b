// Without a joined pool, the queries of a scope take turns on its one connection.
import type { ScopeTransaction } from '../orm-transaction/transaction.js';
import { frames, openFrame, runIn } from '../../core/state/frames.js';
import { countWrite, fail, ormTransactionOf, track } from '../../core/state/scope.js';
import type { Frame, Queue } from '../../core/state/scope.js';

/** Runs a write of the runtime between the queries of the current scope. If it fails, the scope cannot commit. */
export function inOwnTurn<T>(write: (transaction: ScopeTransaction) => Promise<T>): Promise<T> {
  const origin = openFrame();
  if (origin === null) return Promise.reject(new Error('The scope has ended.'));
  return takeTurn(origin, async ({ scope }) => {
    if (scope.failure !== null) throw scope.failure.error;
    countWrite(scope);
    return write(ormTransactionOf(scope)).catch((error: unknown) => {
      throw fail(scope, error);
    });
  });
}

/** Runs `work` after the level's earlier queries. Queries that start during it, such as those of a hook, form a level below. */
export function takeTurn<T>(origin: Frame, work: (frame: Frame) => Promise<T>): Promise<T> {
  const current = frames.getStore();
  const frame = current?.scope === origin.scope ? current : origin;
  let { queue } = frame;
  while (queue.successor !== undefined) queue = queue.successor;
  const inner: Frame = { ...frame, parent: frame, queue: { last: Promise.resolve() } };
  const running = queue.last.then(() => runIn(inner, () => work(inner))).finally(() => drain(inner.queue, queue));
  queue.last = running.catch((): undefined => undefined);
  return track(frame.scope, running);
}

/** Waits for the queries of a level. With a successor, it also ends the level. */
export async function drain(queue: Queue, successor?: Queue): Promise<void> {
  for (let last: unknown; last !== queue.last;) await (last = queue.last);
  if (successor !== undefined) queue.successor = successor;
}
