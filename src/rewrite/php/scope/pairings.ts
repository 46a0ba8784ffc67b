/**
 * Finds for each publish the writes that it announces, and the statements that its scope of one write goes around. The scope
 * holds its last write uncommitted until the message is stored.
 */
import { MAILER, type Finding, type Write } from '../../../core/finding.js';
import { oncePerObject } from '../../../core/memo.js';
import { isSameSpan } from '../../../core/place.js';
import type { PhpNode } from '../../../frontends/php/syntax.js';
import { hasStamp } from '../rules/deferred-handlers.js';
import { alwaysFollows } from '../rules/flushes.js';
import { isToOwnDatabase } from '../rules/own-database.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { isBlock } from '../reading/source/flow.js';
import {
  ancestorsOf,
  contains,
  enclosingFunction,
  findAll,
  isCall,
  nameOf,
  spanOf,
  type Located,
} from '../reading/source/nodes.js';
import { listensToSends } from '../reading/trace/middleware.js';
import { findRegion, mergeRegions, type Region } from '../reading/source/region.js';
import { calleesOf } from '../reading/trace/callees.js';
import { reachesBus } from '../reading/trace/external-calls.js';
import { messageClass } from '../reading/trace/message-class.js';
import { anchorOf, publishAnchors, withOwnTransactions } from '../reading/trace/regions.js';
import {
  catchAround,
  feedsPublish,
  finallyAround,
  isSameUnit,
  levelsOf,
  mayPrecede,
  publishesAmong,
  rootOf,
  type TraceStep,
} from '../reading/trace/steps.js';
import { findRowWrites, isUnresolved } from '../rules/barriers.js';
import { isNoticeBefore } from '../rules/failure-notices.js';
import { alwaysPrecedes, leadsTo, liesBetween, mustFollow, runsWith } from '../rules/order.js';
import { isOnOtherBranch } from './other-branches.js';
import { isUnrelatedWrite } from './unrelated-writes.js';

/**
 * Where a publish stands among its writes.
 * - `behind`: it follows them, as in `flush(); dispatch();`.
 * - `ahead`: it precedes them, as in `dispatch(); flush();`, and will wait for them.
 * - `between`: it may be about a write on either side, or about a failure, so it stays in its place. It is
 *   not stored, since recovery could then announce a write that never followed. The owner can let it wait instead.
 * - `inside`: a transaction is open, whose commit it will wait for.
 */
export type Position = 'behind' | 'ahead' | 'between' | 'inside';

export interface Pairing {
  readonly publish: TraceStep;
  readonly findings: readonly Finding[];
  readonly position: Position;
  /** The writes before it that no other publish has announced. */
  readonly earlier: readonly TraceStep[];
  /** The writes after it that it may be about. */
  readonly later: readonly TraceStep[];
  /** Whether its write commits in an earlier scope, whose messages wait for that write. */
  readonly isApart?: boolean;
  /** Whether it stays in its place only because the write after it is about something else. */
  readonly isUnrelated?: boolean;
}

/** Returns a pairing for each traced publish of a finding. `plan` has the steps of the whole handler. */
export function findPairings(plan: ScopePlan, handler: Located): readonly Pairing[] {
  const { code, steps } = plan;
  const anchors = new Map(plan.findings.map((each) => [each, publishAnchors(code, handler, each, steps)]));
  const findingsAt = (step: TraceStep): readonly Finding[] =>
    plan.findings.filter((each) => anchors.get(each)?.includes(rootOf(step).node));
  // A call that dispatches may also send a mail which the scope does not store.
  const isFound = (step: TraceStep): boolean =>
    findingsAt(step).some(({ publish }) => publish.bus === MAILER || !code.isMail(step));
  const found = steps.filter((step) => step.kind === 'publish' && isFound(step));
  const writes = findRowWrites(steps);
  const pairings: Pairing[] = [];
  for (const publish of found) {
    const before = writes.filter((write) => leadsTo(write, publish));
    const mayBeAbout = (other: Pairing, write: TraceStep): boolean =>
      other.position === 'ahead' ? other.later.includes(write) : alwaysFollows(other.publish, write);
    // An earlier publish accounts for a write only if this one always has a newer write of its own.
    const certain = before.filter((next) => runsWith(next, publish)).reverse();
    const announces = (other: Pairing, write: TraceStep): boolean =>
      mayBeAbout(other, write) && certain.some((next) => leadsTo(write, next) && leadsTo(other.publish, next));
    const announcers = pairings.filter((other) => certain.some((next) => leadsTo(other.publish, next))).reverse();
    const pairing = {
      publish,
      findings: findingsAt(publish),
      earlier: before.filter((write) => !announcers.some((other) => announces(other, write))),
      later: findLaterWrites(writes, publish),
    };
    const position = positionOf(plan, pairing);
    const [next] = pairing.later;
    const isUnrelated = position === 'ahead' && next !== undefined && isUnrelatedWrite(steps, publish, next);
    pairings.push({ ...pairing, position: isUnrelated ? 'between' : position, isUnrelated });
  }
  return pairings;
}

/** Whether a publish commits the held write and leaves the process, unless its scope sends all messages together. */
export function sendsInPlace(plan: ScopePlan, { publish, position }: Pairing): boolean {
  return (
    position !== 'ahead' &&
    position !== 'inside' &&
    publish.transactions.length === 0 &&
    (!isToOwnDatabase(plan, publish) || listensToSends(plan.code))
  );
}

/** Returns the writes after a publish, up to the first flush that always runs. */
function findLaterWrites(writes: readonly TraceStep[], publish: TraceStep): readonly TraceStep[] {
  const all = writes.filter((write) => leadsTo(publish, write));
  // A stamp may postpone the flush of the message's own bus, so the next one counts too.
  const isPostponed = (write: TraceStep): boolean => isPostponedWithFlush(publish, write);
  const last = all.findIndex((write) => write.kind === 'flush' && !isPostponed(write) && alwaysFollows(write, publish));
  return last === -1 ? all : all.slice(0, last + 1).filter((write) => !isPostponed(write));
}

/**
 * Turns `ahead` into `between` where the runtime could not tell a message that waits from one that does not. It goes
 * by the message's class, and another publish of the same scope may have that class.
 */
export function withClearPositions(
  plan: ScopePlan,
  { pairings, barriers }: { readonly pairings: readonly Pairing[]; readonly barriers: readonly TraceStep[] },
  regions: readonly Region[],
): readonly Pairing[] {
  const regionOf = ({ publish }: Pick<Pairing, 'publish'>): Region | undefined =>
    regions.find((region) => contains(region, rootOf(publish).node));
  const isAmbiguous = (pairing: Pairing): boolean =>
    barriers.some((publish) => publish.kind === 'publish' && regionOf({ publish }) === regionOf(pairing)) ||
    pairings.some(
      (other) =>
        /^(?:behind|between)$/.test(other.position) &&
        regionOf(other) === regionOf(pairing) &&
        mayShareClass(plan, pairing, other),
    );
  return pairings.map((pairing) =>
    pairing.position === 'ahead' && isAmbiguous(pairing) ? { ...pairing, position: 'between' } : pairing,
  );
}

export function isCertainFlush(publish: TraceStep, write: TraceStep): boolean {
  return (
    write.kind === 'flush' && (catchAround(write) ?? finallyAround(write)) === undefined && mustFollow(publish, write)
  );
}

/** Lets a publish wait for the next write. It then announces none of the earlier ones. */
export function toWaiting(pairing: Pairing): Pairing {
  return { ...pairing, position: 'ahead', earlier: [] };
}

/** Returns the classes that a publish may send. Its findings are those of all publishes below the same call of the
 * handler, and have none for a message that a callee announces itself. */
export function listClasses(
  { code }: ScopePlan,
  { publish, findings }: Pick<Pairing, 'publish' | 'findings'>,
): readonly string[] {
  const exact = findings.filter((each) => isSameSpan(each.publish.span, spanOf(publish)));
  const type = exact.length === 0 && reachesBus(code, publish) ? messageClass(code, publish, 0) : null;
  if (type !== null || findings.length === 0) return [type ?? UNKNOWN_CLASS];
  return (exact.length > 0 ? exact : findings).flatMap((each) => each.publish.messageClasses ?? UNKNOWN_CLASS);
}

/** Stands for a message whose class is not known, and so may be any. */
export const UNKNOWN_CLASS = '';

function mayShareClass(plan: ScopePlan, one: Pairing, other: Pairing): boolean {
  const classesOf = ({ findings }: Pairing): readonly string[] =>
    findings.flatMap(({ publish }) => publish.messageClasses ?? UNKNOWN_CLASS);
  return mayOverlap(plan, classesOf(one), classesOf(other));
}

/** Whether one message can be an instance of a class in each list. */
export function mayOverlap({ code }: ScopePlan, some: readonly string[], others: readonly string[]): boolean {
  const isKindOf = (a: string, b: string): boolean => a === UNKNOWN_CLASS || code.project.lineage(a).includes(b);
  return some.some((a) => others.some((b) => isKindOf(a, b) || isKindOf(b, a)));
}

/** The stamp would postpone the flush of the message's own bus too, until the scope has ended. */
export function isPostponedWithFlush(publish: TraceStep, write: TraceStep): boolean {
  return write.node === publish.node && hasStamp(publish);
}

/** Decides whether a publish is about the writes before it or those after it; `between` if that cannot be told. */
function positionOf(plan: ScopePlan, pairing: Omit<Pairing, 'position'>): Position {
  const { steps, isAlwaysInTransaction } = plan;
  const { publish, findings, earlier, later } = pairing;
  const isInside = publish.transactions.length > 0;
  if (isAlwaysInTransaction || (isInside && later.some((write) => isSameUnit(write, publish)))) return 'inside';
  const usual = isInside ? 'inside' : 'behind';
  const [next] = later;
  if (next === undefined) return usual;
  if (isPostponedWithFlush(publish, next)) return 'between';
  // Messenger sends a postponed message after the handler, so the scan finds even a later write committed by then.
  const committed = findings.flatMap(({ writes }) => writes).filter(({ order }) => order === 'committed');
  const isLater = ({ path, span }: Write): boolean => (path[0]?.span ?? span).start >= rootOf(publish).node.end;
  const isPostponed = levelsOf(publish).some(hasStamp) && committed.some(isLater);
  const followsWrite = committed.some((write) => !isPostponed || !isLater(write));
  const mayWriteFirst = (step: TraceStep): boolean =>
    step.index < next.index && leadsTo(publish, step) && isUnresolved(plan, step);
  // A notice is sent in its place, and would overtake an earlier message that waits.
  const isNotice = (step: TraceStep): boolean =>
    (step === publish || leadsTo(publish, step)) && isNoticeBefore(steps, step, next);
  // It is unclear which later write the message should wait for, or whether it should wait at all.
  const isMixed =
    (next.kind === 'statement' && later.some(({ kind }) => kind === 'flush')) ||
    steps.some(mayWriteFirst) ||
    publishesAmong(steps).some(isNotice);
  if (earlier.length === 0 && !followsWrite) return isMixed ? 'between' : 'ahead';
  const lastFlush = earlier.findLast(({ kind }) => kind === 'flush')?.index ?? -1;
  // A change that is still unflushed at the publish may be what the message is about.
  const isPersisted = steps.some(
    (step) =>
      step.kind === 'change' && step.index > lastFlush && leadsTo(step, publish) && !feedsPublish(step, publish),
  );
  return isPersisted && later.some(({ kind }) => kind === 'flush') ? 'between' : usual;
}

/** Returns the statement of a function before which a commit would precede a step. */
export function statementOf(step: TraceStep, fn: PhpNode | undefined): PhpNode | undefined {
  return ancestorsOf(rootOf(step).node).find(
    (node) => node.parent !== null && isBlock(node.parent) && enclosingFunction(node) === fn,
  );
}

/** Whether a write would still be uncommitted at a barrier, unless the scope commits in between. */
export function isHeldAt(write: TraceStep, barrier: TraceStep): boolean {
  return barrier.transactions.length === 0 && mayPrecede(write, barrier);
}

/** Returns one region for each group of pairings that overlap, or null if some pairing cannot be wrapped. */
export function findDefaultRegions(
  plan: ScopePlan,
  handler: Located,
  { pairings, barriers }: { readonly pairings: readonly Pairing[]; readonly barriers: readonly TraceStep[] },
): readonly Region[] | null {
  const { code, steps, findings } = plan;
  const regionAround = (publish: PhpNode, writes: readonly PhpNode[]): Region | null =>
    findRegion(handler.file, withOwnTransactions(handler, [publish, ...writes], steps), publish);
  // A publish that the tracer could not reach has no pairing, so its region comes from the finding alone.
  const unseen = findings
    .filter((finding) => !pairings.some((pairing) => pairing.findings.includes(finding)))
    .map(({ publish, writes }) => {
      const anchor = anchorOf(code, handler, publish);
      const others = plan.isAlwaysInTransaction ? [] : writes.flatMap((write) => anchorOf(code, handler, write) ?? []);
      if (anchor === undefined) return null;
      return regionAround(anchor, others);
    });
  const regions = [
    ...unseen,
    ...pairings.map((pairing) => {
      const writes = plan.isAlwaysInTransaction ? [] : findHeldWrites(plan, handler, pairing, { pairings, barriers });
      const root = rootOf(pairing.publish).node;
      return regionAround(root, [...writes.map((write) => rootOf(write).node), ...findIdReads(plan, handler, pairing)]);
    }),
  ];
  if (!regions.every((region) => region !== null)) return null;
  return mergeRegions(regions);
}

/**
 * Returns the calls of `lastInsertId()` after a publish, which the scope has to include. On MySQL, the insert of the
 * message resets that value, and only the scope remembers it.
 */
function findIdReads(
  { code }: ScopePlan,
  { file, node: fn }: Located,
  { publish, later }: Pairing,
): readonly PhpNode[] {
  const from = rootOf(publish).node.end;
  const to = later[0] === undefined ? fn.end : rootOf(later[0]).node.start;
  const isRead = (node: PhpNode): boolean => isCall(node) && nameOf(file, node) === 'lastInsertId';
  if (!code.isOnMysql) return [];
  return findAll([fn], (node) => node.start >= from && node.end <= to && isRead(node));
}

/**
 * Returns the writes that the scope of a pairing has to include. A scope begins after a barrier, unless that runs only now
 * and then and a commit can go before it. Of the earlier writes below one call of the handler, one stands for all.
 */
function findHeldWrites(
  plan: ScopePlan,
  handler: Located,
  pairing: Pairing,
  { pairings, barriers }: { readonly pairings: readonly Pairing[]; readonly barriers: readonly TraceStep[] },
): readonly TraceStep[] {
  const { code } = plan;
  const { publish, findings, position, earlier, later } = pairing;
  const anchors = findings.flatMap(({ writes }) => writes.map((write) => anchorOf(code, handler, write)));
  // The scan reports the write and this publish as one dual write.
  const isPaired = (write: TraceStep): boolean => anchors.includes(rootOf(write).node);
  if (position === 'ahead')
    return later.filter(
      (write) =>
        write === later[0] ||
        isCertainFlush(publish, write) ||
        (isPaired(write) && (catchAround(write) ?? finallyAround(write)) === undefined),
    );
  const isUnstored = position === 'between' && !isToOwnDatabase(plan, publish);
  if (isUnstored || pairing.isApart === true) return [];
  const candidates = earlier.filter((write) => write === earlier.at(-1) || isPaired(write));
  const byRoot = new Map(Map.groupBy(candidates, (write) => rootOf(write).node));
  // The scope includes the call of the publish in any case.
  byRoot.delete(rootOf(publish).node);
  if (byRoot.size === 0) return [];
  const fn = enclosingFunction(rootOf(publish).node);
  // The nearest come first, since they follow the most steps.
  const barriersBefore = barriers.filter((barrier) => leadsTo(barrier, publish)).reverse();
  // A barrier commits the write before the publish in any case.
  const isCutOff = (write: TraceStep): boolean =>
    barriersBefore.some(
      (barrier) =>
        isHeldAt(write, barrier) &&
        leadsTo(write, barrier) &&
        !isOnOtherBranch(barrier, pairing) &&
        (barrier.kind === 'lock' ||
          alwaysPrecedes(barrier, publish) ||
          contains(statementOf(barrier, fn) ?? handler.node, rootOf(write).node)),
    );
  // The publish is in a transaction of the code's own, before which this write commits.
  const isCommittedFirst = (write: TraceStep): boolean =>
    position === 'inside' && earlier.some((own) => isSameUnit(own, publish)) && !isSameUnit(write, publish);
  // An earlier message that cannot wait for this one commits the write, in a scope of its own.
  const senders = pairings.filter((other) => sendsInPlace(plan, other)).map((other) => other.publish);
  const cannotWait = oncePerObject((sender: TraceStep) => barriersBefore.some((barrier) => leadsTo(sender, barrier)));
  // On every path to the publish, an earlier send or a later write commits this one.
  const isNeverLast = (write: TraceStep): boolean =>
    senders.some((sender) => liesBetween(write, sender, publish) && cannotWait(sender)) ||
    candidates.some((next) => replacesHeldWrite(plan, write, next, barriers) && liesBetween(write, next, publish));
  const isHeld = (write: TraceStep): boolean => !isCutOff(write) && !isCommittedFirst(write) && !isNeverLast(write);
  return [...byRoot.values()].flatMap((writes) => writes.findLast(isHeld) ?? []);
}

/**
 * Whether the scope can begin at the later write `next`, and leave `write` out. A flush may have nothing to write, so
 * the write before it stays in the scope unless a barrier would need a commit there.
 */
function replacesHeldWrite(
  { code, steps }: ScopePlan,
  write: TraceStep,
  next: TraceStep,
  barriers: readonly TraceStep[],
): boolean {
  const isBetween = (step: TraceStep): boolean => leadsTo(write, step) && leadsTo(step, next);
  const calls = levelsOf(next).slice(0, -1);
  if (next.index <= write.index || calls.some((call) => calleesOf(code, call).length !== 1)) return false;
  if (next.kind === 'statement') return true;
  return barriers.some(isBetween) && steps.some((step) => step.kind === 'change' && liesBetween(write, step, next));
}
