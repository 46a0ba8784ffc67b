/** Tells whether the handler waits for an outside call, which ends a hold. */
import {
  isOutsideClient,
  networkPackages,
  unansweredPackages,
  unseenOutputPackages,
} from '../../../adapters/outside-effects.js';
import { ts } from '../../../core/typescript.js';
import { isFunctionNode } from '../../../editing/ast.js';
import { findPackage } from '../reading/calls/outside-effects.js';
import { callerOf, isPublish, type ExternalStep, type Level, type TraceFrame } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { changedBy, findLater } from './changed-values.js';
import { hidesWork } from './harmless-calls.js';
import type { PlanState } from './plan-state.js';
import { flowOf } from '../reading/trace/flow.js';
import { isOtherStore } from '../reading/trace/separate-work.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { isCallee } from './changing-state.js';

/** Whether a run that makes a call commits there. */
export type Wait = 'certain' | 'possible' | 'none';

/** Returns a step's own call, or those of a helper that are not declared harmless. */
export function listCalls(step: ExternalStep): readonly ExternalStep[] {
  return step.merged?.filter(({ node }) => step.parts?.includes(node)) ?? [step];
}

export function classifyWait(state: PlanState, call: ExternalStep): Wait {
  if (call.wait !== undefined) return call.wait;
  if (call.isRequest === true) return 'certain';
  // A further write commits the held one, whoever waits for it.
  if (runsHiddenQueries(state, call)) return 'possible';
  const module = findPackage(state.code, call.node) ?? '';
  if (unseenOutputPackages.test(module) && /^[\w$.]*Sync\(/.test(call.node.getText())) return 'none';
  // A cache may be in memory.
  const mayReturnAtOnce = /cache|keyv/.test(module) || unansweredPackages.test(module);
  const isClient = isOutsideClient(module) || networkPackages.test(module) || isOtherStore(module);
  const isRemote = isClient && !mayReturnAtOnce && !unseenOutputPackages.test(module);
  const drops = listDrops(state, call);
  if (drops.length > 0) return drops.every(mayBeAwaited) ? 'possible' : 'none';
  return isRemote || call.role === 'timer' ? 'certain' : 'possible';
}

export function isNeverAwaited(state: PlanState, call: ExternalStep): boolean {
  return !listDrops(state, call).every(mayBeAwaited);
}

/** Returns where a call's promise is dropped. Work that goes on to publish counts as the handler. */
function listDrops({ steps }: PlanState, call: ExternalStep): readonly Level[] {
  // In `await new Promise((resolve) => http.get(url, resolve))`, the code waits for the promise around the call.
  const promise = call.frame.kind === 'executor' ? callerOf(call) : null;
  const { detached, lost } = flowOf(promise ?? call, true);
  return [...detached, lost ?? []].flat().filter((work) => !stepsUnder(steps, work).some(isPublish));
}

/** True for a call that writes or publishes where the trace does not show it, as in a listener. */
export function runsHiddenQueries({ code }: PlanState, { role, node, wait }: ExternalStep): boolean {
  if (wait !== undefined) return false;
  const module = findPackage(code, node) ?? '';
  return role === 'background' || (hidesWork(code, node) && !isOtherStore(module) && !networkPackages.test(module));
}

/** True for a promise that cannot be followed, as in `await withRetries(request())`, or that a callback may settle. */
export function mayBeAwaited({ frame, node }: Level): boolean {
  if (frame.kind === 'executor') return true;
  return useOf(node).kind !== 'discarded' && reachesAwait(node, frame, new Set());
}

/** Follows a promise through variables, fields and lists, to an `await` or a `return` of its frame. */
function reachesAwait(promise: ts.Node, frame: TraceFrame, seen: Set<string>): boolean {
  for (let node = promise.parent; !isFunctionNode(node) && !ts.isSourceFile(node); node = node.parent) {
    if (ts.isAwaitExpression(node) || ts.isReturnStatement(node)) return true;
    const keeper = (ts.isVariableDeclaration(node) ? node.name : changedBy(node))?.getText();
    if (keeper === undefined || seen.has(keeper)) continue;
    seen.add(keeper);
    const isAwaitedUse = (use: ts.Node): boolean =>
      ts.isExpression(use) && use.getText() === keeper && !readsProperty(use) && reachesAwait(use, frame, seen);
    if (findLater({ frame, node }, isAwaitedUse) !== undefined) return true;
  }
  return false;
}

function readsProperty({ parent }: ts.Node): boolean {
  return ts.isPropertyAccessExpression(parent) && !isCallee(parent);
}
