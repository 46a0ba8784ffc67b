/** Tells which writes a scope of one write still holds at a step, and what the planner knows of an outside call there. */
import { isOutsideClient, networkPackages, unansweredPackages } from '../../../adapters/outside-effects.js';
import { ts } from '../../../core/typescript.js';
import { isAsync, isInside } from '../../../editing/ast.js';
import { effectOfCall, effectsOf, findPackage, isReadEffect } from '../reading/calls/outside-effects.js';
import {
  isInFailurePath,
  isUnder,
  levelsOf,
  sharesLoop,
  type ExternalStep,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails, useOf } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { catchesAround } from '../rules/catches.js';
import { commitsBetween, isBarrier, isFlushedBefore, type CommitPoint } from './commits.js';
import { mayPrecede } from '../rules/order.js';
import { isAwaitedBy, type Send } from '../sending/sends.js';
import { hasUnseenOutput } from '../sending/unseen-output.js';
import { classifyWait, isNeverAwaited } from '../rules/waits.js';

/** A scope that is planned, or that stands in the code. */
export interface Hold {
  readonly state: ScopeState;
  readonly sends: readonly Send[];
  /** The writes that it holds. */
  readonly writes: readonly QueryStep[];
  /** Its calls of `commitSoFar()`. */
  readonly points: readonly CommitPoint[];
}

/**
 * - `telling`: it tells others of the write or has to see theirs, and the runtime would not commit for it, as with an acknowledgement.
 * - `awaited`: the code waits for another process, or for a timer.
 * - `unknown`: it may do either.
 */
export type CallKind = 'telling' | 'awaited' | 'unknown';

/** Returns the outside calls that do not belong to a send. */
export function listOutsideCalls({ state, sends }: Hold): readonly ExternalStep[] {
  if (state.region.isInTransaction === true) return [];
  return indexOf(state.steps).externals.all.filter((step) => step.role !== 'broker' && isBarrier(state, sends, step));
}

/** Returns null for a call that tells nobody of the write, or before which the joined pool commits. */
export function classifyCall(state: ScopeState, call: ExternalStep): CallKind | null {
  const { code } = state;
  const { node, role } = call;
  if (role === 'broker' || role === 'loader' || code.generatedName(node) === 'commitSoFar') return null;
  // To the runtime, this is a read like any other.
  if (call.isBlind === true) return 'telling';
  if (call.wait !== undefined) return call.wait === 'none' ? 'telling' : null;
  if (role === 'answer' || role === 'background' || hasUnseenOutput(code, call)) return 'telling';
  if (classifyWait(state, call) === 'certain') return 'awaited';
  // The calls in a timer's callback are steps of their own.
  if (role === 'timer') return null;
  const module = findPackage(code, node) ?? '';
  const effect = effectOfCall(code, node);
  if (!isNeverAwaited(state, call)) return unansweredPackages.test(module) ? 'telling' : 'unknown';
  if (isReadEffect(effect) && effect !== 'http-get') return null;
  const isKnown = effect !== 'unknown' || isOutsideClient(module) || networkPackages.test(module);
  return isKnown || SENDS.test(node.getText()) || startsPromise(call) ? 'telling' : 'unknown';
}

/** A socket that is kept in a collection has no known type. */
const SENDS = /^[^(]*\.(?:send|broadcast|write|end)\(/;

function startsPromise(call: ExternalStep): boolean {
  const { kind, isStarted } = useOf(call.node);
  const isInAsyncWork = levelsOf(call).some(
    ({ frame: { fn, site } }) => site !== null && isAsync(fn) && useOf(site).kind === 'discarded',
  );
  return isStarted || kind === 'awaited' || ts.isVoidExpression(call.node.parent) || isInAsyncWork;
}

/** Returns those of `writes` that a run may reach a step with, before it knows that they have committed. */
export function listHeldWrites(
  hold: Hold,
  step: TraceStep,
  writes: readonly TraceStep[] = hold.writes,
): readonly TraceStep[] {
  const { state, sends, points } = hold;
  const sent = sends
    .filter((send) => isAwaitedBy(send, step) || isFlushedBefore(send, step))
    .map((send) => ({ level: send.step, step: send.step }));
  const isCommitted = (write: TraceStep): boolean =>
    [...points.filter((point) => point.step !== write), ...sent].some(
      (point) =>
        commitsBetween(state, point, write, step) && !survivesError(state, step, { write, commit: point.level }),
    );
  return writes.filter(
    (write) =>
      write !== step &&
      mayPrecede(state.steps, write, step) &&
      !isUndoneWith(state, write, step) &&
      !followsFailureOf(state, write, step) &&
      !isCommitted(write),
  );
}

/**
 * True for a call that would still run if a commit failed, in or behind a `try` that a failed write never reaches. A
 * `finally` and a publisher's own `catch` may have to clean up, so only their answers count.
 */
function survivesError(
  { code }: ScopeState,
  step: TraceStep,
  { write, commit }: Readonly<Record<'write' | 'commit', Level>>,
): boolean {
  if (step.kind !== 'external' || step.isRelease === true) return false;
  const isAnswer = step.role === 'answer';
  if (!isAnswer && effectsOf(code, step).every((effect) => effect === 'unknown')) return false;
  if (findCleanUp(step, [commit]) !== undefined) return isAnswer && findCleanUp(step, [write]) === undefined;
  return catchesAround(commit).some((handler) => {
    const { frame, body } = handler;
    if (isUnder(write, handler)) return false;
    if (isUnder(step, { frame, node: body })) return isAnswer || (frame.parent === null && ts.isBlock(body));
    return !isUnder(step, handler) && !(ts.isBlock(body) && alwaysFails(body));
  });
}

/** True in a `catch` that only the write itself, or the code before it, can lead to. */
function followsFailureOf({ steps }: ScopeState, write: TraceStep, step: TraceStep): boolean {
  if (!isInFailurePath(step)) return false;
  return catchesAround(write).some((handler) => {
    const body = { frame: handler.frame, node: handler.body };
    const tried = stepsUnder(steps, handler).filter((each) => each.kind !== 'await' && !isInFailurePath(each));
    return isUnder(step, body) && tried.at(-1) === write && !sharesLoop(write, write);
  });
}

/** Returns the `finally` in which a step runs whatever becomes of a write. A failed commit must not skip that step. */
export function findCleanUp(step: Level, writes: readonly Level[]): Level | undefined {
  return levelsOf(step).flatMap(({ frame, node }) => {
    const isCleanUp = (each: ts.Node): boolean | 'quit' => {
      if (each === frame.fn) return 'quit';
      const tried = findTriedCode(each, node);
      return tried !== undefined && writes.some((write) => isUnder(write, { frame, node: tried }));
    };
    const found = ts.findAncestor(node, isCleanUp);
    if (found === undefined) return [];
    return { frame, node: (ts.isTryStatement(found) ? found.finallyBlock : undefined) ?? found };
  })[0];
}

function findTriedCode(host: ts.Node, cleanUp: ts.Node): ts.Node | undefined {
  if (ts.isTryStatement(host)) return isInside(cleanUp, host.finallyBlock) ? host.tryBlock : undefined;
  if (!ts.isCallExpression(host) || isInside(cleanUp, host.expression)) return undefined;
  return host.expression.getText().endsWith('.finally') ? host.expression : undefined;
}
