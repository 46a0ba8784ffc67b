// A scope's transaction when no pool is joined. It is opened through the ORM, for `enlist` and `withInbox`.

import { propertyOf } from '../../common/reflection.js';
import type { Transaction } from '../../store/shared/database.js';
import { log } from '../../telemetry/logger.js';
import { noteSent } from '../../core/sends/mark-sent.js';
import { driver } from './driver.js';

const rollBack = new Error('The scope is rolled back.');

/** Pools whose ORM cannot set a savepoint. It may log each attempt as an error. */
const withoutSavepoints = new WeakSet<object>();

/** The transaction of a scope. It begins at the first write, on the connection pool of that write. */
export class ScopeTransaction {
  /** How many writes have succeeded. */
  writes = 0;
  /** How many transactions the work has begun by hand and not yet ended. */
  unfinished = 0;
  private savepoints = 0;
  private begun: Begun | null = null;
  private opened: Promise<{ readonly handle: Transaction }> | null = null;
  /** On MySQL, the savepoint from the start of the transaction. It is gone if a statement has ended that. */
  private start: Savepoint | null = null;

  private readonly isolation: 'read-committed' | undefined;

  constructor(isolation?: 'read-committed') {
    this.isolation = isolation;
  }

  get hasBegun(): boolean {
    return this.begun !== null;
  }

  /** Whether queries of a pool can run in this transaction. */
  accepts(owner: object): boolean {
    const own = this.begun?.owner ?? owner;
    return own === owner || driver.isSameDatabase?.(own, owner) === true;
  }

  /** Begins the transaction if it has not begun, and returns its handle in a box: some handles are functions or thenable. */
  open(owner: object): Promise<{ readonly handle: Transaction }> {
    this.begun ??= begin(owner, this.isolation === 'read-committed');
    this.opened ??= this.begun.opened.then(async (box) => {
      if (withoutSavepoints.has(owner) || driver.isMysql?.(box.handle) !== true) return box;
      this.start = await this.savepoint();
      if (this.start === null) withoutSavepoints.add(owner);
      return box;
    });
    return this.opened;
  }

  /** Sets a savepoint. Returns null if the database has none. */
  async savepoint(): Promise<Savepoint | null> {
    if (this.begun === null || driver.control === undefined) return null;
    const { handle } = await this.begun.opened;
    const name = `outbox_${(this.savepoints += 1)}`;
    const send = async (command: string): Promise<unknown> => driver.control?.(handle, `${command} ${name}`);
    if ((await send('SAVEPOINT')) === false) return null;
    return { release: () => send('RELEASE SAVEPOINT'), rollBack: () => send('ROLLBACK TO SAVEPOINT') };
  }

  /** Runs the last statements and commits. Does nothing if there was no write. */
  async commit(last: (handle: Transaction) => Promise<void>): Promise<void> {
    if (this.begun === null) return;
    if (this.unfinished > 0)
      throw new Error(
        'A transaction was begun inside withOutbox and is still open at its end. Commit it or roll it back there.',
      );
    await this.checkUnbroken();
    await last((await this.begun.opened).handle);
    await this.begun.end(true);
  }

  /** Only logs: the writes are committed by now, so failing would also cost them their events. */
  private async checkUnbroken(): Promise<void> {
    await this.start?.release().catch((error: unknown) => {
      if (![error, propertyOf(error, 'cause')].some((each) => /SAVEPOINT \w+ does not exist/.test(String(each))))
        throw error;
      log.error(
        'a statement such as TRUNCATE has committed the transaction early, so a failure would leave writes without their events. Move it out of the scope.',
      );
    });
  }

  /** Records the successful direct publish on these rows, in the background. */
  noteSent(ids: readonly string[]): void {
    const owner = this.begun?.owner;
    if (owner !== undefined) noteSent(owner, ids, (work) => driver.transaction(owner, work));
  }

  /** Never rejects: the caller has the error that matters. */
  async rollBack(): Promise<void> {
    await this.begun?.end(false).catch((): undefined => undefined);
  }
}

export interface Savepoint {
  release(): Promise<unknown>;
  rollBack(): Promise<unknown>;
}

interface Begun {
  readonly owner: object;
  readonly opened: Promise<{ readonly handle: Transaction }>;
  /** Resolves when the database has answered. Only the first call decides. */
  end(isCommit: boolean): Promise<unknown>;
}

/** Holds the ORM's callback transaction open until `end` is called. */
function begin(owner: object, isReadCommitted: boolean): Begun {
  let decide: (isCommit: boolean) => void = (): undefined => undefined;
  const decided = new Promise<boolean>((resolve) => (decide = resolve));
  let ended: Promise<unknown> = Promise.resolve();
  const opened = new Promise<{ readonly handle: Transaction }>((resolve, reject) => {
    const hold = async (handle: Transaction): Promise<void> => {
      resolve({ handle });
      if (!(await decided)) throw rollBack;
    };
    ended = Promise.resolve(driver.transaction(owner, hold, isReadCommitted));
    ended.then(
      () =>
        reject(
          new Error(
            'The ORM began no transaction for withOutbox. If it is a mock, make it call the callback of its transaction method.',
          ),
        ),
      reject,
    );
  });
  const end = (isCommit: boolean): Promise<unknown> => {
    decide(isCommit);
    return ended;
  };
  return { owner, opened, end };
}
