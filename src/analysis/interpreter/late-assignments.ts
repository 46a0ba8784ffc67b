// Finds the values that functions assign to a module variable or field after its initialization: `connect() { this.bus = … }`.
import type { FileFacts, FunctionFact } from '../../ir/facts.js';
import { apart } from '../domain/lists.js';
import { either, mayBeStatement } from '../domain/strings.js';
import { alternatives, isTold, UNKNOWN, varying, type Value } from '../domain/values.js';
import { assignersAtTop, assignersOf, isReplaced } from '../symbols/assignments.js';
import { constructorField } from './constructor-fields.js';
import { instanceOf } from './instances.js';
import { isSetter } from './members.js';
import { functionRef, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** A variable or field. `target` is its source text (`bus`, `this.bus`), `key` its key in `state.assigned`, `self` the field's owner. */
export interface Place {
  readonly file: string;
  readonly target: string;
  readonly key: string;
  readonly self: Value;
}

/** Joins an initial function or SQL string with the values assigned later. Other values are only marked as `varying`, if reassigned. */
export function withLaterAssignments(state: InterpreterState, value: Value, place: Place): Value {
  const { self } = place;
  const facts = state.program.facts(place.file);
  const isAssigned = assignersOf(facts, place.target).some(
    ({ classId }) => self.kind !== 'instance' || classId === self.ref.id,
  );
  if (value.kind === 'function' && isAssigned) return either(value, assignedLater(state, place));
  if (!mayBeStatement(value))
    return (isAssigned && mayBeReplaced(value, facts, place.target)) || assignersAtTop(facts, place.target).length > 0
      ? varying(value)
      : value;
  const later = assignedLater(state, place);
  return isAssigned || isTold(later) ? either(value, later) : value;
}

/** Returns the broker client that a method later assigns in place of an in-process bus, or else the value. */
export function preferBroker(state: InterpreterState, value: Value, place: Place): Value {
  const transportOf = (each: Value): string | null => {
    const matcher =
      each.kind === 'external' ? state.catalog.effect(`${each.module}:${each.type}`, 'publish')?.matcher : undefined;
    return matcher !== undefined && 'bus' in matcher ? matcher.transport : null;
  };
  if (transportOf(value) !== 'in-process') return value;
  return alternatives(assignedLater(state, place)).find((each) => transportOf(each) === 'broker') ?? value;
}

/** True if the target may be reassigned. For a bus with a known allocation site (`madeAt`), mutation such as adding a task does not count. */
export function mayBeReplaced(value: Value, facts: FileFacts, target: string): boolean {
  return value.kind !== 'external' || value.madeAt === undefined || isReplaced(facts, target);
}

/** Interprets the functions that assign a variable or field, and returns the assigned value. */
export function assignedLater(state: InterpreterState, { file, target, key, self }: Place): Value {
  for (const fact of assignersOf(state.program.facts(file), target)) {
    if (self.kind === 'instance' && fact.classId !== self.ref.id) continue;
    if (self.kind === 'class' && target.startsWith('this.') && !(fact.isStatic && fact.classId === self.ref.id))
      continue;
    const value: Value = {
      kind: 'function',
      file,
      id: fact.id,
      self:
        (self.kind === 'class' || self.kind === 'unknown') && fact.classId !== null && !fact.isStatic
          ? instanceOf({ file, id: fact.classId })
          : self,
      scope: null,
    };
    apart(state.lists, () =>
      summarizeFunction(state, {
        value,
        args: setterArguments(state, self, fact),
        home: functionRef(state, file, fact),
        isEntry: true,
      }),
    );
  }
  return state.assigned.get(key) ?? UNKNOWN;
}

/** Returns a setter's argument: the value that the constructor assigns to its property. */
function setterArguments(state: InterpreterState, self: Value, fact: FunctionFact): readonly Value[] {
  if (self.kind !== 'instance' || !isSetter(fact) || fact.name === null) return [];
  return [constructorField(state, self.ref, fact.name)];
}
