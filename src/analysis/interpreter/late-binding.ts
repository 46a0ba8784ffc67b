/** Resolves the PHP class names that depend on the call: `static`, a trait's `self`, and a name in a variable. */
import type { Expression, TypeFact } from '../../ir/facts.js';
import { mapAlternatives, mayVary, UNKNOWN, type Value } from '../domain/values.js';
import { classKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { chainOf } from './class-hierarchy.js';
import { evaluate } from './evaluate.js';
import { instanceOf } from './instances.js';
import type { Frame, InterpreterState } from './state.js';

type New = Extract<Expression, { kind: 'new' }>;

function findCalledClass({ self }: Frame): ClassRef | null {
  return self.kind === 'instance' || self.kind === 'class' ? self.ref : null;
}

/** Returns the value of `static::class`. */
export function resolveCalledName({ program }: InterpreterState, frame: Frame): Value {
  const ref = findCalledClass(frame);
  const value = ref === null ? undefined : program.classFact(ref).qualifiedName;
  return value === undefined ? UNKNOWN : { kind: 'string', value };
}

/** Replaces each string that names a class of the project by that class. */
export function resolveClassNames({ program }: InterpreterState, { file }: Frame, value: Value): Value {
  return mapAlternatives(value, (each) => {
    if (each.kind !== 'string' || mayVary(each)) return each;
    const symbol = program.exportOfModule(file, each.value, each.value);
    return symbol?.kind === 'class' ? { kind: 'class', ref: { file: symbol.file, id: symbol.id } } : each;
  });
}

/** Returns the classes that a `new` instantiates. */
export function resolveCreatedClass(state: InterpreterState, frame: Frame, e: New): Value {
  const written = evaluate(state, frame, e.callee);
  if (state.isJavaScript) return written;
  const called = findCalledClass(frame);
  if (written.kind !== 'class' || called === null) return resolveClassNames(state, frame, written);
  if (e.isLate === true) return { kind: 'class', ref: called };
  // Only a trait's `new self` can name an abstract class.
  const isTrait = state.program.classFact(written.ref).isAbstract;
  return isTrait ? { kind: 'class', ref: findTraitUser(state, called, written.ref) } : written;
}

/** Returns the topmost concrete class that has a trait, among a class and its parents. */
function findTraitUser(state: InterpreterState, called: ClassRef, trait: ClassRef): ClassRef {
  const hasTrait = (ref: ClassRef): boolean => chainOf(state, ref).some((each) => classKey(each) === classKey(trait));
  return chainOf(state, called).findLast((ref) => !state.program.classFact(ref).isAbstract && hasTrait(ref)) ?? trait;
}

/** Whether a `new` may make another object of the class of `$this`, of which only a declared type is known. */
export function copiesInexactReceiver({ self }: Frame, e: New, created: ClassRef): boolean {
  if (self.kind !== 'instance' || self.isExact === true) return false;
  const isComputed = e.callee.kind !== 'name' || e.callee.name.startsWith('$');
  return (e.isLate === true || isComputed) && classKey(created) === classKey(self.ref);
}

/** Returns the value of the return type `static`. Null for any other type. */
export function resolveLateType({ self }: Frame, type: TypeFact | null): Value | null {
  if (type?.isLate !== true) return null;
  if (self.kind === 'class') return instanceOf(self.ref);
  return self.kind === 'instance' ? self : null;
}
