/** Work that a span starts and does not wait for. If it is not what publishes the event, it can start after the commit. */
import type { Finding, Publish, Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from './code.js';
import { methodOf } from './external-calls.js';
import { callsListeners } from './function-values.js';
import { flowOf } from './flow.js';
import { isPublish, isQuery, isUnder, levelsOf, rangeOf, type Level, type Step } from './trace.js';
import { useOf } from './uses.js';
import { assignmentsOf } from '../../../editing/outline.js';

/** Any other function may only keep its callback, as `tasks.push` and `stream.on` do. */
const STARTERS = /^(?:then|catch|finally|forEach|map|all|allSettled|setTimeout|setImmediate|nextTick|queueMicrotask)$/;

/** Whether the way to a write or a publish leads through a node. */
export function leadsTo(node: ts.Node, effect: Write | Publish): boolean {
  const range = rangeOf(node);
  return [effect, ...effect.path].some(({ span }) => isWithin(span, range));
}

/**
 * Whether a call, whose steps are `inner`, leaves queries running that the scope should not wait for: they come with a timer
 * or a remote call, or cannot be followed. So does a call of registered listeners.
 */
export function isBackgroundWork(code: Code, call: Level, inner: readonly Step[], hasObstacle: boolean): boolean {
  const { node, frame } = call;
  if (inner.length === 0 || !ts.isCallExpression(node)) return false;
  const use = useOf(node);
  const work = inner.filter((step) => isQuery(step) || isPublish(step));
  if (use.kind !== 'discarded' || use.node !== node || isReliedOn(call)) return false;
  if (callsListeners(code, node, frame)) return work.length > 0 || inner.some(({ kind }) => kind === 'external');
  if (work.length === 0) return false;
  if (code.resolved(node)?.callee.kind !== 'project' && !STARTERS.test(methodOf(node))) return false;
  const flows = work.map((step) => flowOf(step, true));
  const isHere = (level: Level | null): boolean => level?.frame === call.frame && isUnder(level, call);
  return (
    flows.every(({ detached, lost }) => [...detached, lost].some(isHere)) &&
    (hasObstacle || inner.some(({ kind }) => kind === 'external') || flows.some(({ lost }) => lost !== null))
  );
}

/** Such work may settle a promise that the span awaits, or be noted as started, which a rollback would make untrue. */
export function isReliedOn(call: Level): boolean {
  const { fn } = call.frame;
  const isShared = (target: ts.Expression): boolean =>
    target.getText().startsWith('this.') ||
    (ts.isIdentifier(target) && !isInside(findVariable(target, target.text) ?? fn.parent, fn));
  const notesStart = (node: ts.BinaryExpression): boolean => isShared(node.left) && !isInside(node, call.node);
  return levelsOf(call).some(({ frame }) => frame.kind === 'executor') || assignmentsOf(fn).some(notesStart);
}

/** Whether each event is still published, and still has a write to commit with, without a call. */
export function isBesideEvents(call: ts.Node, findings: readonly Finding[]): boolean {
  return findings.every(
    ({ publish, writes }) => !leadsTo(call, publish) && writes.some((write) => !leadsTo(call, write)),
  );
}

/** Whether an earlier rewrite has deferred a call on the way to a write. */
export function isDeferredAlready(code: Code, write: Write): boolean {
  const isDeferral = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && code.generatedName(node) === 'afterCommit';
  return [write, ...write.path].some(({ span }) => ts.findAncestor(code.callAt(span) ?? undefined, isDeferral));
}

export function backgroundCalls(steps: readonly Step[]): readonly ts.Node[] {
  return steps.flatMap((step) => (step.kind === 'external' && step.role === 'background' ? step.node : []));
}
