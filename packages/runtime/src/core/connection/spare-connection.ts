// Runs the statements that a handler waits for. If handlers keep their connections meanwhile, a full pool may never have
// one. Only then do these statements share one connection beyond its size, since the server may have none to spare.
import { clearTimeout, now, setTimeout } from '../../common/real-timers.js';
import { noteSent } from '../sends/mark-sent.js';
import { ignore } from './pool.js';
import type { Connection, Pool } from './pool.js';
import { endsInTime, runAlone, runOn } from './separate-connection.js';
import type { Work } from './separate-connection.js';

/** @internal Times are in milliseconds. */
export const spareLimits = {
  /** A login can take long on a busy machine, and the pool's queue longer still. */
  connectMs: 5_000,
  /** Closing a pool of pg waits for it. */
  idleMs: 100,
  /** After this long, the pool is asked again whether it has room. */
  lifeMs: 5_000,
  /** The pause after a server has refused it. */
  retryMs: 10_000,
};

const spares = new WeakMap<Pool, Spare>();
const refusedAt = new WeakMap<Pool, number>();
/** For each waiting handler, a function that tells whether it still has its connection. */
const holders = new WeakMap<Pool, Set<() => boolean>>();

/** Allows the spare connection while `isHeld` is true, until the returned function is called. */
export function noteHolder(pool: Pool, isHeld: () => boolean): () => void {
  const all = holders.get(pool) ?? new Set<() => boolean>();
  holders.set(pool, all.add(isHeld));
  return () => void all.delete(isHeld);
}

/** Returns the function that marks rows as sent in this pool. */
export function notesIn(pool: Pool): (ids: readonly string[]) => void {
  const note = (ids: readonly string[]): void =>
    noteSent(pool, ids, (work, isOneStatement) => runPromptly(pool, work, isOneStatement));
  return Object.assign(note, { runAlone: (work: Work) => runPromptly(pool, work) });
}

/** Like `runAlone`, but it does not queue behind handlers that wait for it. */
export function runPromptly(pool: Pool, work: Work, isOneStatement = false): Promise<void> {
  const spare = spares.get(pool) ?? openSpare(pool);
  return spare === null ? runAlone(pool, work, isOneStatement) : spare.run(work, isOneStatement);
}

function openSpare(pool: Pool): Spare | null {
  const isRefused = now() - (refusedAt.get(pool) ?? -Infinity) < spareLimits.retryMs;
  const opening = isRefused || !hasHolder(pool) ? null : (pool.acquireExtra?.() ?? null);
  if (opening === null) return null;
  const spare = new Spare(pool, opening);
  spares.set(pool, spare);
  return spare;
}

function hasHolder(pool: Pool): boolean {
  return Array.from(holders.get(pool) ?? []).some((isHeld) => isHeld());
}

class Spare {
  private connection: Connection | null = null;
  /** Its users take turns. */
  private lastTurn: Promise<unknown>;
  private users = 0;
  private idleTimer: NodeJS.Timeout | undefined;
  private readonly openedAt = now();
  private readonly pool: Pool;

  constructor(pool: Pool, opening: Promise<Connection>) {
    this.pool = pool;
    this.lastTurn = this.connect(opening);
  }

  run(work: Work, isOneStatement: boolean): Promise<void> {
    this.users += 1;
    if (this.idleTimer !== undefined) clearTimeout(this.idleTimer);
    if (now() - this.openedAt > spareLimits.lifeMs) this.retire();
    const running = this.lastTurn.then(() => this.runInTurn(work, isOneStatement));
    this.lastTurn = running.catch(ignore).then(() => this.leave());
    return running;
  }

  private async connect(opening: Promise<Connection>): Promise<void> {
    if (await endsInTime(opening, spareLimits.connectMs).catch(() => false)) this.connection = await opening;
    else {
      refusedAt.set(this.pool, now());
      this.retire();
      opening.then((late) => late.release(false), ignore);
    }
  }

  private runInTurn(work: Work, isOneStatement: boolean): Promise<void> {
    const { connection, pool } = this;
    if (connection === null) return runAlone(pool, work, isOneStatement);
    const release = (isBroken: boolean): void => (isBroken ? this.close() : undefined);
    return runOn({ ...connection, release }, pool, work, isOneStatement);
  }

  private leave(): void {
    this.users -= 1;
    if (this.users > 0) return;
    if (spares.get(this.pool) === this) this.idleTimer = setTimeout(() => this.close(), spareLimits.idleMs);
    else this.close();
  }

  /** It gets no further users. */
  private retire(): void {
    if (spares.get(this.pool) === this) spares.delete(this.pool);
  }

  private close(): void {
    this.retire();
    this.connection?.release(true);
    this.connection = null;
  }
}
