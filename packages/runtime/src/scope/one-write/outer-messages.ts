// The messages of a scope of one write in a transaction that is not on its connection, such as that of the handler's caller.
import { LockLimit } from '../../core/connection/lock-timeout.js';
import { guard } from '../../explicit/guard.js';
import { toHandle } from '../../explicit/library-types.js';
import type { Runs } from '../../explicit/library-types.js';
import type { Handle } from '../../store/run.js';
import { isTransient } from '../../store/shared/database-errors.js';
import { endsTransaction } from '../connection/outer-transaction.js';
import type { OuterTransaction } from '../connection/outer-transaction.js';
import { ignore, resolved } from '../../core/connection/pool.js';
import type { Statement } from '../../core/connection/pool.js';
import { notesIn } from '../../core/connection/spare-connection.js';
import type { Work } from '../../core/connection/separate-connection.js';
import type { Stored } from '../../core/capture/ordered-sends.js';

/**
 * The sessions of MongoDB whose transaction a refused row has aborted. The driver runs the code's callback again, and would do
 * so until it gives up.
 */
const refusing = new WeakSet<object>();

export class OneWriteOuter {
  /** Resolves when the statements of the outbox have ended. Those of the code must not come between. */
  idle: Promise<unknown> = resolved;
  private written: OuterTransaction | null = null;
  /** Whether the work has begun each transaction itself. */
  private readonly isOwn = new WeakMap<OuterTransaction, boolean>();
  private begun = 0;

  /** The open transaction of the last write. */
  get current(): OuterTransaction | null {
    return this.written?.isOpen === true ? this.written : null;
  }

  /** The transaction of the last write, also after its end, unless the work has begun it. */
  get ofCaller(): OuterTransaction | null {
    return this.written !== null && this.isOwn.get(this.written) !== true ? this.written : null;
  }

  get isCurrentOwn(): boolean {
    return this.current !== null && this.isOwn.get(this.current) === true;
  }

  /**
   * Tracks which transactions the handler has begun. A BEGIN has no transaction object yet, so it is matched with the
   * next new one.
   */
  note({ kind }: Statement, outer: OuterTransaction | null, isWrite: boolean): void {
    if (kind === 'begin') this.begun += 1;
    if (isWrite) this.written = outer;
    if (outer === null || this.isOwn.has(outer)) return;
    this.isOwn.set(outer, this.begun > 0);
    this.begun = Math.max(0, this.begun - 1);
  }

  run(outer: OuterTransaction, work: Work): Promise<void> {
    const running = this.idle.then(async () => {
      if (refusing.has(outer.handle))
        throw new Error('MongoDB has refused a row in an earlier attempt of this transaction.');
      await work(outer.pool.dialect === 'mongodb' ? outer.handle : guarded(outer)).catch((error: unknown) => {
        if (outer.pool.dialect === 'mongodb' && !isTransient(error)) refusing.add(outer.handle);
        throw error;
      });
    });
    this.idle = running.catch(ignore);
    const throwIfEnded = (error: unknown): void => {
      if (endsTransaction(outer.pool, error)) throw error;
    };
    outer.follow({ beforeCommit: () => running.catch(throwIfEnded) });
    return running;
  }

  /** No other connection sees the rows before the commit. */
  notesIn(outer: OuterTransaction): Stored['note'] {
    const note = notesIn(outer.pool);
    const noteLater = (ids: readonly string[]): void =>
      outer.isOpen ? outer.follow({ afterCommit: () => Promise.resolve(note(ids)) }) : note(ids);
    return Object.assign(noteLater, { runAlone: (work: Work) => this.run(outer, work) });
  }
}

/** Returns a handle on which a failed insert leaves the transaction usable, also for the caller's parallel branches. */
function guarded({ pool, handle }: OuterTransaction): Handle {
  return toHandle(async (statement, values) => {
    const run = (on: Handle): ReturnType<Runs> =>
      (on as unknown as { runStatement: Runs }).runStatement(statement, values);
    if (!statement.startsWith('INSERT')) return run(handle);
    const conditions = { limit: new LockLimit(pool), refusal: {}, needsWrite: false };
    const insert: Work = async (given) => void (await run(given));
    const insertion = await conditions.limit.endWith(guard.insert({ handle, attempt: handle }, insert, conditions));
    if (insertion.kind === 'failed') throw insertion.error;
    if (insertion.kind !== 'stored') throw new Error('The transaction has ended.');
    return { rows: [], affected: 0 };
  });
}
