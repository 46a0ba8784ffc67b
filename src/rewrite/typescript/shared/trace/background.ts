/** Detects work that a span (the statements moved into a transaction) starts but does not await. Unless it publishes, it can follow the commit. */
import type { Finding, Publish, Write } from '../../../../core/finding.js';
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { isInside } from '../../../../editing/ast.js';
import { assignmentsOf } from '../../../../editing/outline.js';
import { findVariable } from '../../../../editing/scope.js';
import type { Code } from './code.js';
import { methodOf } from './external-calls.js';
import { flowOf } from './flow.js';
import { callsListeners } from './function-values.js';
import { isPublish, isQuery, isUnder, levelsOf, rangeOf, type Level, type TraceStep } from './trace.js';
import { useOf } from './uses.js';

/** Functions known to run their callback. Others may only store it, as `tasks.push` and `stream.on` do. */
const CALLBACK_RUNNERS =
  /^(?:then|catch|finally|forEach|map|all|allSettled|setTimeout|setImmediate|nextTick|queueMicrotask)$/;

/** True if the call path to a write or a publish passes through `node`. */
export function leadsTo(node: ts.Node, effect: Write | Publish): boolean {
  const range = rangeOf(node);
  return [effect, ...effect.path].some(({ span }) => isWithin(span, range));
}

/**
 * True if a call with a discarded result starts queries or publishes that the transaction should not await: its steps (`inner`) include a
 * timer or remote call, a promise is lost, or tracing it gave a refusal (`hasRefusal`). A call of registered listeners also counts.
 */
export function isBackgroundWork(code: Code, call: Level, inner: readonly TraceStep[], hasRefusal: boolean): boolean {
  const { node, frame } = call;
  if (inner.length === 0 || !ts.isCallExpression(node)) return false;
  const use = useOf(node);
  const work = inner.filter((step) => isQuery(step) || isPublish(step));
  if (use.kind !== 'discarded' || use.node !== node || isReliedOn(call)) return false;
  if (callsListeners(code, node, frame)) return work.length > 0 || inner.some(({ kind }) => kind === 'external');
  if (work.length === 0) return false;
  if (code.resolved(node)?.callee.kind !== 'project' && !CALLBACK_RUNNERS.test(methodOf(node))) return false;
  // `true`: these steps return promises. `detached` and `lost` are the places where such a promise is dropped, with or
  // without a way to wait for it.
  const flows = work.map((step) => flowOf(step, true));
  const isHere = (level: Level | null): boolean => level?.frame === call.frame && isUnder(level, call);
  if (!flows.every(({ detached, lost }) => [...detached, lost].some(isHere))) return false;
  return hasRefusal || inner.some(({ kind }) => kind === 'external') || flows.some(({ lost }) => lost !== null);
}

/** True if the call cannot be deferred: it may settle a `new Promise`, or a flag like `this.started = true` would be wrong after a rollback. */
export function isReliedOn(call: Level): boolean {
  const { fn } = call.frame;
  const isShared = (target: ts.Expression): boolean =>
    target.getText().startsWith('this.') ||
    (ts.isIdentifier(target) && !isInside(findVariable(target, target.text) ?? fn.parent, fn));
  const marksStart = (node: ts.BinaryExpression): boolean => isShared(node.left) && !isInside(node, call.node);
  return levelsOf(call).some(({ frame }) => frame.kind === 'executor') || assignmentsOf(fn).some(marksStart);
}

/** True if, without `call`, every event is still published and still has a write to commit with. */
export function isIndependentOfEvents(call: ts.Node, findings: readonly Finding[]): boolean {
  return findings.every(
    ({ publish, writes }) => !leadsTo(call, publish) && writes.some((write) => !leadsTo(call, write)),
  );
}

/** True if an earlier rewrite has put a call on the path to a write inside `afterCommit(…)`. */
export function isDeferredAlready(code: Code, write: Write): boolean {
  const isDeferral = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && code.generatedName(node) === 'afterCommit';
  return [write, ...write.path].some(({ span }) => ts.findAncestor(code.callAt(span) ?? undefined, isDeferral));
}

export function backgroundCalls(steps: readonly TraceStep[]): readonly ts.Node[] {
  return steps.flatMap((step) => (step.kind === 'external' && step.role === 'background' ? step.node : []));
}
