import { oncePerObject } from '../../core/memo.js';
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import { alternatives, union, varying, type Value } from '../domain/values.js';
import { chainOf } from './class-hierarchy.js';
import type { Frame, InterpreterState } from './state.js';

type Member = Extract<Expression, { kind: 'member' }>;

/** Returns the class that PHP's `static::NAME` is read from, which is the receiver's class. Null for other member accesses. */
export function lateClass({ self }: Frame, { isLate }: Member): Value | null {
  return isLate === true && (self.kind === 'instance' || self.kind === 'class')
    ? { kind: 'class', ref: self.ref }
    : null;
}

/** Returns the names of the properties that a method assigns: `$this->queue = …`. */
const assignedIn = oncePerObject(({ body }: FunctionFact): readonly string[] =>
  expressionsBelow(body).flatMap((e) =>
    e.kind === 'assign' && e.target.kind === 'member' && e.target.object.kind === 'this' ? e.target.name : [],
  ),
);

/** Marks the default of `private $queue = 'orders'` as possibly another string if it is accessed from outside, set by a method, or loaded by Doctrine. */
export function widenPropertyDefault(
  state: InterpreterState,
  e: Member,
  { object, value }: Readonly<Record<'object' | 'value', Value>>,
): Value {
  if (state.isJavaScript || object.kind !== 'instance' || !e.name.startsWith('$')) return value;
  if (!alternatives(value).some(({ kind }) => kind === 'string')) return value;
  const { program } = state;
  const mayChange =
    e.object.kind !== 'this' ||
    chainOf(state, object.ref).some(
      (ref) =>
        program.classFact(ref).decorators.some(({ name }) => name.startsWith('Doctrine\\')) ||
        program.files
          .get(ref.file)
          ?.functions.some(
            (fact) => fact.classId === ref.id && fact.name !== '__construct' && assignedIn(fact).includes(e.name),
          ),
    );
  return mayChange
    ? union(...alternatives(value).map((each) => (each.kind === 'string' ? varying(each) : each)))
    : value;
}
