/**
 * Shortens a trace, the list of steps that some code runs: a helper such as `notify(user)` that makes three HTTP calls
 * becomes one external step, with those calls as its `parts`.
 */
import type { ts } from '../../../../core/typescript.js';
import { isAsync } from '../../../../editing/ast.js';
import type { Code } from './code.js';
import { isListValue } from './external-calls.js';
import { isForEach } from './flow.js';
import { effectsOf, isCallOnLocalValue, isReadEffect } from './outside-effects.js';
import { isPublish, isQuery, type ExternalStep, type TraceFrame, type TraceStep } from './trace.js';
import { useOf } from './uses.js';

/** Returns a call's traced steps (`inner`), merged into one external step (a call that may leave the process) if none queries or publishes. */
export function collapseSteps(
  code: Code,
  inner: readonly TraceStep[],
  node: ts.CallExpression,
  frame: TraceFrame,
): readonly TraceStep[] {
  if (inner.length === 0 || inner.some((step) => isQuery(step) || isPublish(step))) return inner;
  const roles = inner.filter((step) => step.kind === 'external').map(({ role }) => role);
  // A 'background' step starts queries that nothing awaits. Merging would lose that role.
  if (roles.length === 0 || roles.includes('background')) return inner;
  // A synchronous helper whose result is used at once, as in `const total = sum(rows)`, starts no work: its external steps are dropped.
  const { kind, isStarted } = useOf(node);
  const isPlainValue = (step: TraceStep): boolean => {
    if (step.kind === 'await') return false;
    if (step.kind !== 'external') return true;
    if (isAsync(step.frame.fn)) return false;
    if (useOf(step.node).kind === 'returned') return !isForEach(step.frame.site);
    return isCallOnLocalValue(code, step);
  };
  const hasKnownEffect = (step: TraceStep): boolean =>
    step.kind === 'external' && effectsOf(code, step).some((each) => each !== 'unknown');
  const changesOutside = (step: TraceStep): boolean =>
    step.kind === 'external' &&
    (step.role === 'answer' || effectsOf(code, step).some((each) => each !== 'unknown' && !isReadEffect(each)));
  const isValue = (kind === 'value' && !isStarted) || (isListValue(node) && !inner.some(hasKnownEffect));
  if (isValue && inner.every(isPlainValue) && !inner.some(changesOutside))
    return inner.filter((step) => step.kind !== 'external');
  const role = mergeRoles(roles);
  const parts = inner.flatMap((step) => (step.kind === 'external' ? (step.parts ?? step.node) : []));
  return [{ kind: 'external', role, node, frame, parts }];
}

/** Returns 'broker' if the calls only connect or disconnect, perhaps with timers. Otherwise the first role of the list below that occurs. */
function mergeRoles(roles: readonly ExternalStep['role'][]): ExternalStep['role'] {
  const onlyConnects = roles.includes('broker') && roles.every((role) => role === 'broker' || role === 'timer');
  if (onlyConnects) return 'broker';
  return (['queue', 'answer', 'loader'] as const).find((each) => roles.includes(each)) ?? 'other';
}
