/**
 * Moves what nothing awaits out of a hold. Such a late call runs right after the commit, outside the scope, and not at
 * all if the commit fails:
 *
 *   await orders.insert(order);
 *   afterCommit(() => channel.ack(message), 'unawaited');
 *   await queue.add('placed', { id });
 *
 * That applies to outside calls, and to work that queries, which would otherwise occupy the scope's connection.
 */
import { unansweredPackages } from '../../../adapters/outside-effects.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import { changesLoader } from '../reading/calls/data-loaders.js';
import { findPackage } from '../reading/calls/outside-effects.js';
import {
  describe,
  fileOf,
  isPublish,
  isQuery,
  isUnder,
  isWrite,
  levelsOf,
  type ExternalStep,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { losesNarrowing } from '../reading/region/narrowing.js';
import { hidesWork } from '../rules/harmless-calls.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { isIndependentOfEvents } from '../reading/trace/background.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { isPrivate } from '../sending/commit-places.js';
import { classifyCall, findCleanUp, listHeldWrites, listOutsideCalls, type Hold } from './holds.js';
import { findEarlyValues, writeLateCall } from './late-arguments.js';
import { canRunLate } from './late-guards.js';
import { leadsTo, mayPrecede } from '../rules/order.js';
import { hasUnseenOutput } from '../sending/unseen-output.js';
import { listCalls, mayBeAwaited } from '../rules/waits.js';

/** Its node is the expression that moves, with its `.then(…)` and `.catch(…)`. */
export interface LateCall extends Level {
  /** The parts of its arguments that stay in place, as constants. */
  readonly earlyValues: readonly ts.Expression[];
  readonly writes: boolean;
}

/** Returns the late calls of a scope, and its state without their steps. */
export function planLateCalls(hold: Hold): { readonly lateCalls: readonly LateCall[]; readonly state: ScopeState } {
  const { state, sends } = hold;
  const { code, steps } = state;
  let lateCalls: readonly LateCall[] = [];
  const isLate = (step: Level): boolean => lateCalls.some((late) => isUnder(step, late));
  const move = (step: TraceStep, call: Level, places: readonly Level[]): void => {
    if (isLate(call) || findCleanUp(call, hold.writes) !== undefined) return;
    for (const place of places) {
      const late = toLateCall(hold, step, place);
      if (late === null) continue;
      lateCalls = [...lateCalls.filter((each) => !isUnder(each, late)), late];
      return;
    }
  };
  for (const { step, work } of listDroppedWork(hold)) move(step, step, levelsOf(work).toReversed());
  for (const step of listOutsideCalls(hold)) {
    if (step.isRelease === true || !sends.some((send) => leadsTo(steps, step, send.step))) continue;
    // Later code may read the file.
    const calls = listCalls(step).filter((call) => classifyCall(state, call) === 'telling');
    if (calls.length === 0 || hasUnseenOutput(code, step) || listHeldWrites(hold, step).length === 0) continue;
    for (const call of calls) move(step, call, levelsOf(call).toReversed());
  }
  if (lateCalls.length === 0) return { lateCalls, state };
  const withoutLateParts = (step: TraceStep): TraceStep | [] => {
    if (isLate(step)) return [];
    if (step.kind !== 'external' || !listCalls(step).some(isLate)) return step;
    const merged = listCalls(step).filter((call) => !isLate(call));
    return merged.length === 0 ? [] : { ...step, merged, parts: merged.map(({ node }) => node) };
  };
  return { lateCalls, state: { ...state, steps: steps.flatMap(withoutLateParts) } };
}

export interface DroppedWork {
  /** One of its queries, or the step that stands for all of them. */
  readonly step: QueryStep | ExternalStep;
  /** The call whose promise is dropped. */
  readonly work: Level;
}

/** Returns the work that queries and that nothing awaits. Work that publishes counts only if the handler goes on beside it. */
export function listDroppedWork({ state, sends }: Hold): readonly DroppedWork[] {
  const { code, steps, region } = state;
  if (region.isInTransaction === true) return [];
  const { queries, externals } = indexOf(steps);
  const background = externals.all.filter(({ role }) => role === 'background').map((step) => ({ step, work: step }));
  const dropped = queries.all.flatMap((step) => {
    if (!/^(?:read|write|transaction)$/.test(step.action)) return [];
    const { detached, lost } = flowOf(step, true);
    const work = [...detached, lost ?? []].flat().find((each) => !mayBeAwaited(each) && startsQuery(step, each));
    return work === undefined ? [] : { step, work };
  });
  // Listeners that only read before they publish wait for each other's queries, and the handler has none beside them.
  const onlyForwards = (work: Level): boolean =>
    code.resolved(work.node)?.deliveries !== undefined &&
    stepsUnder(steps, work).some(isPublish) &&
    stepsUnder(steps, work).every((each) => (isQuery(each) ? each.action === 'read' : each.kind !== 'external'));
  const hasCompany = ({ step, work }: DroppedWork): boolean => {
    const peers = onlyForwards(work) ? dropped.map((each) => each.work).filter(onlyForwards) : [work];
    const isOwn = (each: TraceStep): boolean => peers.some((peer) => isUnder(each, peer));
    return steps.some((each) => (isQuery(each) || isPublish(each)) && !isOwn(each) && leadsTo(steps, step, each));
  };
  const isInOwnTransaction = ({ step, work }: DroppedWork): boolean =>
    queries.all.some((each) => !isUnder(each, work) && isWrite(each) && isUndoneWith(state, each, step));
  return [...background, ...dropped]
    .filter(({ step }) => !sends.some(({ parts }) => parts.has(step)))
    .filter((each) => !stepsUnder(steps, each.work).some(isPublish) || hasCompany(each))
    .filter((each) => !isInOwnTransaction(each));
}

/** False where the dropped value is a builder or an entity, and no running query. */
function startsQuery(query: QueryStep, drop: Level): boolean {
  const { kind, isStarted } = useOf(drop.node);
  const isAwaitedInside = levelsOf(query).some((level) => isUnder(level, drop) && useOf(level.node).kind === 'awaited');
  if (isStarted || isAwaitedInside) return true;
  return kind === 'discarded' && !query.isLazy && query.orm.hasUnitOfWork !== true && query.action === 'write';
}

function toLateCall(hold: Hold, step: TraceStep, place: Level): LateCall | null {
  const { code, steps, findings } = hold.state;
  const node = findDroppedExpression(hold.state, place);
  if (node === null || !canImportOutbox(code.context.workspace, code.context.service, fileOf(node))) return null;
  const late = { frame: place.frame, node };
  const inner = stepsUnder(steps, late);
  const isNeeded = (each: TraceStep): boolean =>
    isPublish(each) ||
    (each.kind === 'external' && each.isRelease === true) ||
    hold.writes.some((write) => write === each);
  const announcing = findings.filter(({ writes }) => writes.length > 0);
  if (inner.some(isNeeded) || !isIndependentOfEvents(node, announcing) || usesCallersConnection(inner)) return null;
  if (losesNarrowing(code, node)) return null;
  const earlyValues = findEarlyValues(code, late);
  if (earlyValues === null) return null;
  const calls = [...new Set([step, ...inner])].flatMap((each): readonly Level[] =>
    each.kind === 'external' ? listCalls(each) : [each],
  );
  const isLoadedLater = indexOf(steps).externals.all.some(
    (each) => listCalls(each).some(({ role }) => role === 'loader') && (each === step || mayPrecede(steps, step, each)),
  );
  if (isLoadedLater && calls.some((call) => changesLoader(code, call.node))) return null;
  if (earlyValues.some((value) => calls.some((call) => isUnder(call, { ...late, node: value })))) return null;
  const writes =
    inner.some(isWrite) ||
    calls.some((call) => !inner.some((each) => each === call && isQuery(each)) && hidesWork(code, call.node));
  const call = { ...late, earlyValues, writes };
  const runsAtOnce = isPrivate(hold.state, late) && !hold.writes.some((write) => mayPrecede(steps, write, step));
  return runsAtOnce || canRunLate(hold, step, call) ? call : null;
}

/** Returns the whole expression around a call if it is a statement. An `await` counts only if it waits for nothing. */
function findDroppedExpression({ code }: ScopeState, { frame, node }: Level): ts.Node | null {
  const use = useOf(node);
  const isInRegion = frame.statements?.some((top) => isInside(use.node, top)) ?? true;
  if (!ts.isExpression(node) || !isInRegion || frame.kind === 'executor') return null;
  if (use.kind === 'discarded') return use.node;
  const module = findPackage(code, node) ?? '';
  const isAck = /^(?:amqp|@nestjs\/microservices)/.test(module) && /\.n?ack\(/.test(node.getText());
  const isSynchronous = isAck || (unansweredPackages.test(module) && /\.(?:emit|send)\(/.test(node.getText()));
  return isSynchronous && ts.isAwaitExpression(node.parent) && ts.isExpressionStatement(node.parent.parent)
    ? node
    : null;
}

/** The caller may have released its connection by the commit. */
function usesCallersConnection(inner: readonly TraceStep[]): boolean {
  const first = inner.find(isQuery);
  return first !== undefined && /^(?:read|write)$/.test(first.action) && /^(?:handle|session)$/.test(first.enlistment);
}

export function writeLateCalls(state: ScopeState, lateCalls: readonly LateCall[]): void {
  const { edits, verdict } = state;
  for (const { node, earlyValues } of lateCalls) {
    if (edits.isDeferred(node)) continue;
    writeLateCall(edits, node, earlyValues);
    verdict.notes.addAbout(
      describe(node),
      (calls) =>
        `What nothing awaits now runs right after the commit, and its error no longer stops the event: ${calls}.`,
    );
  }
}
