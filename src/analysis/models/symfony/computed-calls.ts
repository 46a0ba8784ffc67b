import type { FunctionFact } from '../../../ir/facts.js';
import { alternatives, UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { pushLeftOut } from '../../interpreter/unresolved-calls.js';
import { eventNamesOf, matchesPartialName } from './event-names.js';

/** The methods that a call under a computed name may reach, each with the place of one such call. */
export const computedCallers = modelState(() => new Map<FunctionFact, string>());

const ADVICE = "The method's name is not known here. Call each method by its name, as in a 'match'.";

/** Records the methods that `$object->$name()` may call, by the known parts of the name. The call is unresolved if one writes or publishes. */
export function noteComputedCall(state: InterpreterState, frame: Frame, call: Call): void {
  const { callee, line } = call.fact;
  if (callee.kind !== 'index') return;
  let objects: readonly Value[] = [];
  // Discard the effects of evaluating the object: they are in the frame already.
  collect(frame, () => {
    objects = alternatives(evaluate(state, frame, callee.object));
  });
  const refs = objects.flatMap((each) => (each.kind === 'instance' ? chainOf(state, each.ref) : []));
  if (refs.length === 0) return;
  const names = eventNamesOf(state, frame, callee.index, UNKNOWN);
  const caller = state.program.functionAt(frame.home.span);
  const isCandidate = (fact: FunctionFact): boolean =>
    fact !== caller &&
    fact.name !== '__construct' &&
    (fact.isHidden !== true || callee.object.kind === 'this') &&
    names.some((name) => matchesPartialName(name, fact.name ?? ''));
  const methods = refs.flatMap(
    ({ file, id }) =>
      state.program.files.get(file)?.functions.filter((fact) => fact.classId === id && isCandidate(fact)) ?? [],
  );
  for (const method of methods) computedCallers(state).set(method, `${frame.file}:${line}`);
  pushLeftOut(frame, { ...call, method: '{…}' }, methods, ADVICE);
}
