// All that scopes and recovery know of a joined pool. They cannot import its code, which only a service with `joinPool` has.
// Packages that share a pool share one state, so its three parts are all here: the functions that the join registers, the
// listeners for stored messages, and the progress of `scope/join/join-check`, which tries the join before the first scope.
import { processWide } from '../../common/process-wide.js';
import { isQuiet } from './scope.js';
import type { OneWrite, Scope } from './scope.js';

/** What `scope/join/activate` registers. */
export interface Join {
  createQuiet(scope: Scope): OneWrite;
  /** Awaited when the work of a scope of one transaction has thrown, before the rollback. */
  afterError(scope: Scope): Promise<void>;
  /** Returns the joined pools that are open. */
  findPools(mayConnect?: boolean): readonly unknown[];
}

/** Packages that share a pool share this object, even if their runtimes are of different releases. Keep its fields: `selfTest` is their name for the join check. */
interface JoinState extends Partial<Join> {
  isActive: boolean;
  afterStore?(): void;
  /** Missing once the check of the join has started. */
  startSelfTest?(): void;
  /** The running check. Null once it has ended. */
  selfTest?: Promise<void> | null;
  isBroken?: boolean;
}

/** Exported only for `join-shared`, which links the runtimes of two packages. */
export const joins = processWide<JoinState>('joins', { isActive: false });

export function registerJoin(join: Join): void {
  Object.assign(joins, join, { isActive: true });
}

/** What `registerDatabase` provides. A join takes its place. */
export function registerUnjoined(unjoined: Pick<Join, 'createQuiet' | 'findPools'>): void {
  if (!joins.isActive) Object.assign(joins, unjoined);
}

/** Returns the joined or registered pools that are open. With `mayConnect`, also those that connect at their first command. */
export function findPools(mayConnect?: boolean): readonly unknown[] {
  return joins.findPools?.(mayConnect) ?? [];
}

export function isPoolJoined(): boolean {
  return joins.isActive;
}

/** Returns null if no pool is joined. */
export function findJoin(): Partial<Join> | null {
  return joins.isActive ? joins : null;
}

/** Like `findOneWrite`, but makes the object if it is missing. Returns null if no pool is joined or registered. */
export function getOneWrite(scope: Scope): OneWrite | null {
  return isQuiet(scope) ? (scope.quiet.transaction ??= joins.createQuiet?.(scope) ?? null) : null;
}

/** Adds a listener for each commit of stored messages. It wakes a relay that runs in this process. */
export function onStore(listener: () => void): void {
  const callEarlier = joins.afterStore?.bind(joins);
  joins.afterStore = () => {
    callEarlier?.();
    listener();
  };
}

export function announceStore(): void {
  joins.afterStore?.();
}

/** Has the next scope start the check of the join, unless one has run. After 'not-connected', the scope after it tries again. */
export function scheduleJoinCheck(start: () => Promise<unknown> | 'skipped' | 'not-connected'): void {
  if (joins.selfTest !== undefined) return;
  joins.startSelfTest = () => {
    const check = start();
    if (check === 'not-connected') return;
    delete joins.startSelfTest;
    if (check !== 'skipped') joins.selfTest = check.then((): void => void (joins.selfTest = null));
  };
}

export function startJoinCheck(): void {
  joins.startSelfTest?.();
}

export function findRunningJoinCheck(): Promise<void> | null {
  return joins.selfTest ?? null;
}

export function markJoinBroken(): void {
  joins.isBroken = true;
}

/** Whether the check has found that queries do not reach their scope. */
export function isJoinBroken(): boolean {
  return joins.isBroken === true;
}
