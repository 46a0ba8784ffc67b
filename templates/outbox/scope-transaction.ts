import type { Transaction } from './database.js';
import { driver } from './driver.js';

const rollBack = new Error('The scope is rolled back.');

/** The transaction of a scope. It begins at the first write, on the connection pool of that write. */
export class ScopeTransaction {
  /** How many writes were started. */
  writes = 0;
  private begun: Begun | null = null;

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
    this.begun ??= begin(owner);
    return this.begun.opened;
  }

  /** Runs the last statements and commits. Does nothing if there was no write. */
  async commit(last: (handle: Transaction) => Promise<void>): Promise<void> {
    if (this.begun === null) return;
    await last((await this.begun.opened).handle);
    await this.begun.end(true);
  }

  /** Never rejects: the caller has the error that matters. */
  async rollBack(): Promise<void> {
    await this.begun?.end(false).catch(() => undefined);
  }
}

interface Begun {
  readonly owner: object;
  readonly opened: Promise<{ readonly handle: Transaction }>;
  /** Resolves when the database has answered. Only the first call decides. */
  end(isCommit: boolean): Promise<void>;
}

/** Holds the ORM's callback transaction open until `end` is called. */
function begin(owner: object): Begun {
  let decide: (isCommit: boolean) => void = () => undefined;
  const decided = new Promise<boolean>((resolve) => (decide = resolve));
  let ended: Promise<void> = Promise.resolve();
  const opened = new Promise<{ readonly handle: Transaction }>((resolve, reject) => {
    ended = driver.transaction(owner, async (handle) => {
      resolve({ handle });
      if (!(await decided)) throw rollBack;
    });
    ended.catch(reject);
  });
  const end = (isCommit: boolean): Promise<void> => {
    decide(isCommit);
    return ended;
  };
  return { owner, opened, end };
}
