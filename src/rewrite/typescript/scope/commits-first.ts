/**
 * Commits a held write before the outside calls that stay in their place, so that the patch needs no hook on Node:
 *
 *   await orders.insert(order);
 *   if (order.isGift) {
 *     await commitSoFar();  // planned here
 *     await cards.print(order);
 *   }
 *
 * A call is left to held output only if it is unknown, or awaited where a commit would also hit runs that do not make it.
 */
import { isUnder, type ExternalStep, type Level, type TraceStep } from '../reading/code/steps.js';
import { findExactPlace, findPlace } from '../sending/commit-places.js';
import { mayWriteUnseen, type CommitPoint, type Commits } from './commits.js';
import { classifyCall, findCleanUp, listHeldWrites, listOutsideCalls, type CallKind, type Hold } from './holds.js';
import { runsWith } from '../rules/order.js';
import { findGaps, listRegularSends } from './protection.js';
import { isAwaitedBy } from '../sending/sends.js';
import { listCalls } from '../rules/waits.js';

/** Returns `commits` with what the outside calls of the hold add to them. */
export function withCommitsFirst({ state, sends }: Pick<Hold, 'state' | 'sends'>, commits: Commits): Commits {
  const points: CommitPoint[] = [...commits.points];
  const hold = { state, sends, writes: commits.writes, points };
  const steps = listOutsideCalls(hold).filter((step) => !commits.stuck.includes(step));
  if (steps.length === 0) return commits;
  const [barriers, stuck] = [new Map(commits.barriers), [...commits.stuck]];
  const exposed: ExternalStep[] = [];
  const gaps = listPossibleGaps(hold, steps);
  const unseenWrites = steps.filter((step) => mayWriteUnseen(state.code, step));
  const listOfKind = (step: ExternalStep, kind: CallKind): readonly ExternalStep[] =>
    listCalls(step).filter((call) => classifyCall(state, call) === kind);

  const unknown: ExternalStep[] = [];
  for (const step of steps) {
    const [telling, awaited] = [listOfKind(step, 'telling'), listOfKind(step, 'awaited')];
    if (listOfKind(step, 'unknown').length > 0) unknown.push(step);
    if (telling.length + awaited.length === 0) continue;
    const open = listOpenWrites(hold, step, [...hold.writes, ...unseenWrites]);
    if (open.length === 0) continue;
    const isFree = !gaps.has(step) || awaited.some((call) => runsWith(call, step));
    const [only = step, other] = [...telling, ...awaited];
    let level = findSafePlace(hold, step, open, isFree || other !== undefined ? step : only);
    if (telling.length === 0 && !isFree && other !== undefined) level = undefined;
    if (telling.length > 0 && gaps.has(step) && findCleanUp(step, open) === undefined)
      level ??= findPlace(state, step, open);
    if (level !== undefined) points.push({ level, step });
    else if (telling.length > 0 && !followsUsualSend(hold, step, open)) stuck.push(step);
    else exposed.push(step);
    if (level !== undefined || stuck.includes(step)) barriers.set(step, [level ?? step]);
  }

  // One unknown call in a gap makes the scope conditional, and the others then need no commit.
  const isConditional = unknown.some((step) => gaps.has(step) && listOpenWrites(hold, step, hold.writes).length > 0);
  for (const step of unknown.filter((each) => !stuck.includes(each) && !exposed.includes(each))) {
    const open = listOpenWrites(hold, step, hold.writes);
    if (open.length === 0) continue;
    const level = isConditional ? undefined : findSafePlace(hold, step, open, step);
    if (level === undefined) exposed.push(step);
    else points.push({ level, step });
    if (!barriers.has(step)) barriers.set(step, []);
  }
  return { ...commits, barriers, stuck, exposed, points, withoutPrecautions: commits };
}

/** Returns the steps at which a commit would part a last write from its message. */
export function listPossibleGaps({ state, sends, writes }: Hold, steps: readonly TraceStep[]): ReadonlySet<Level> {
  const barriers = new Map(steps.map((step) => [step, []]));
  return new Set(listRegularSends(sends).flatMap((send) => findGaps(state, [], send, { barriers, writes }).gaps));
}

/** A commit inside a `finally` does not count, since its error would skip the step. */
function listOpenWrites(hold: Hold, step: ExternalStep, writes: readonly TraceStep[]): readonly TraceStep[] {
  const cleanUp = findCleanUp(step, writes);
  const points = hold.points.filter(({ level }) => cleanUp === undefined || !isUnder(level, cleanUp));
  return listHeldWrites({ ...hold, points }, step, writes);
}

function findSafePlace(
  { state }: Hold,
  step: ExternalStep,
  open: readonly TraceStep[],
  call: Level,
): Level | undefined {
  return findCleanUp(step, open) === undefined ? findExactPlace(state, step, open, call) : undefined;
}

/** True for a step in a `finally` that meets an open write only after an error between that write and its publish. */
export function followsUsualSend({ sends }: Hold, step: ExternalStep, open: readonly TraceStep[]): boolean {
  const cleanUp = findCleanUp(step, open);
  if (cleanUp === undefined || step.role === 'answer' || step.isRelease === true) return false;
  const inTry = sends.filter((send) => isUnder(send.step, { frame: cleanUp.frame, node: cleanUp.node.parent }));
  return open.every((write) => inTry.some((send) => isAwaitedBy(send, step) && runsWith(send.step, write)));
}
