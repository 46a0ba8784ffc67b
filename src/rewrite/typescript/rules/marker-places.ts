/**
 * Finds the expression that `harmless(() => …)` has to wrap so that the output of one outside call leaves during a hold.
 * The runtime holds all other output, and commits as soon as the handler waits for some.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, unwrap } from '../../../editing/ast.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  fileOf,
  isPublish,
  isWrite,
  levelsOf,
  type ExternalStep,
  type Level,
  type TraceStep,
} from '../reading/code/steps.js';
import { isIterated, useOf } from '../reading/code/uses.js';
import { losesNarrowing } from '../reading/region/narrowing.js';
import { flowOf } from '../reading/trace/flow.js';
import { stepsUnder } from '../reading/trace/step-index.js';

/** Calls that start their argument, or wait for the promises in it. */
const STARTS_ARGUMENT = /^(?:lastValueFrom|firstValueFrom)$|^Promise\.(?:race|any)$/;
const PROMISE_METHOD = /^(?:then|catch|finally)$/;

/** True for a call without a marker for which the handler waits, or work that goes on to publish. */
export function lacksMarker(code: Code, steps: readonly TraceStep[], step: ExternalStep): boolean {
  if (step.role === 'timer' || !ts.isCallExpression(step.node)) return false;
  if (levelsOf(step).some(({ node }) => code.generatedName(node) === 'harmless')) return false;
  if ((step.merged ?? [step]).every(isDropped) || returnsClient(steps, step)) return false;
  const [place = step] = listPlaces(step);
  const { detached, lost } = flowOf(place, true);
  return lost === null && detached.every((work) => stepsUnder(steps, work).some(isPublish));
}

/** True for a call whose result is dropped, unless a `new Promise(…)` around it may wait for its callback. */
function isDropped(call: ExternalStep): boolean {
  const { kind, isStarted } = useOf(call.node);
  return kind === 'discarded' && !isStarted && levelsOf(call).every(({ frame }) => frame.kind !== 'executor');
}

/** True for `queueOf(id)` in `queueOf(id).add(…)`. It returns at once, so the handler waits for none of its output. */
function returnsClient(steps: readonly TraceStep[], { node }: ExternalStep): boolean {
  return steps.some((step) => isPublish(step) && unwrap(step.client) === node);
}

/** True if a call needs a marker and none fits. Waiting for it then commits the write, like any outside call. */
export function cannotBeMarked(code: Code, steps: readonly TraceStep[], step: ExternalStep): boolean {
  return lacksMarker(code, steps, step) && findMarkerPlace(code, steps, step) === undefined;
}

/** Returns the innermost expression around a call that can move into the marker's callback. */
export function findMarkerPlace(code: Code, steps: readonly TraceStep[], step: ExternalStep): Level | undefined {
  const { workspace, service } = code.context;
  const isOtherWork = (each: TraceStep): boolean => isWrite(each) || isPublish(each);
  return listPlaces(step).find(
    (place) =>
      !stepsUnder(steps, place).some(isOtherWork) &&
      !isIterated(place.node) &&
      !pauses(place.node) &&
      !losesNarrowing(code, place.node) &&
      canImportOutbox(workspace, service, fileOf(place.node)),
  );
}

/** Returns the call and those that lead to it. In `new Promise(…)`, only that expression shows when a call has ended. */
function listPlaces(step: ExternalStep): readonly Level[] {
  return levelsOf(step)
    .filter(({ frame }) => frame.kind !== 'executor')
    .map(({ frame, node }) => ({ frame, node: findWholeRequest(node) }));
}

/**
 * The marker returns a native promise, so it goes around all of `got(url).json()` or `lastValueFrom(http.get(url))`.
 * A final `.then(…)` stays outside.
 */
function findWholeRequest(call: ts.Node): ts.Node {
  let request = call;
  for (let outer = findOuterCall(call); outer !== null; outer = findOuterCall(outer))
    if (!PROMISE_METHOD.test(methodOf(outer))) request = outer;
  return request;
}

/** Returns the call of a method of `node`, or the call that starts it. Otherwise null. */
function findOuterCall(node: ts.Node): ts.CallExpression | null {
  const { parent } = node;
  if (ts.isArrayLiteralExpression(parent)) return findOuterCall(parent);
  if (ts.isExpression(parent) && !ts.isAwaitExpression(parent) && unwrap(parent) === node) return findOuterCall(parent);
  if (ts.isCallExpression(parent)) return STARTS_ARGUMENT.test(parent.expression.getText()) ? parent : null;
  if (!ts.isPropertyAccessExpression(parent) || ts.isArrayLiteralExpression(node)) return null;
  return ts.isCallExpression(parent.parent) && parent.parent.expression === parent ? parent.parent : null;
}

/** True if an expression has an `await` or a `yield` of its function, which cannot move into a callback. */
function pauses(node: ts.Node): boolean {
  const isPause = (each: ts.Node): boolean =>
    (ts.isAwaitExpression(each) || ts.isYieldExpression(each)) && enclosingFunction(each) === enclosingFunction(node);
  return findIn(node, isPause) !== undefined;
}
