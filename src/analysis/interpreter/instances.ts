import { MOST_ALTERNATIVES, union, type InstanceValue, type Value } from '../domain/values.js';
import { symbolKey, type ClassRef, type Symbol } from '../symbols/program.js';
import { isMade } from './allocation-sites.js';
import type { InterpreterState } from './state.js';

/** Instances that a class or interface type may hold: the class itself when it is concrete, else what implements it. */
export function instancesOf(state: InterpreterState, symbol: Symbol): Value {
  const key = symbolKey(symbol);
  const known = state.instances.get(key);
  if (known !== undefined) return known;
  const value = findInstances(state, symbol);
  state.instances.set(key, value);
  return value;
}

function findInstances(state: InterpreterState, symbol: Symbol): Value {
  const all = state.program.concreteClasses(symbol);
  const own = symbol.kind === 'class' ? all.filter((ref) => ref.file === symbol.file && ref.id === symbol.id) : [];
  const [self] = own;
  const chosen = self !== undefined && !standsForOthers(state, self) ? own : all;
  const instances = chosen.slice(0, MOST_ALTERNATIVES).map((ref) => instanceOf(ref, chosen.length > 1));
  // Of a class with decorators, a container gives that very one.
  const others =
    chosen === own && self !== undefined && state.program.classFact(self).decorators.length === 0
      ? all.filter((ref) => ref !== self)
      : chosen.slice(MOST_ALTERNATIVES);
  if (others.length > 0) leftOut.set(instances[0] as Value, others);
  return union(...instances);
}

/** By the first of the instances that stand for a type. */
const leftOut = new WeakMap<Value, readonly ClassRef[]>();

/** The classes that a value may be of besides these, where its type has more than are followed, or is a class that others extend. */
export function classesLeftOut(possible: readonly Value[]): readonly ClassRef[] {
  return possible.flatMap((each) => leftOut.get(each) ?? []);
}

/** Whether a class is the base of others and no more, though it is not called abstract: nobody makes one, and a method of it does nothing, or says that it is not implemented. */
function standsForOthers({ program }: InterpreterState, ref: ClassRef): boolean {
  const { decorators, methods } = program.classFact(ref);
  return (
    decorators.length === 0 &&
    methods.some(({ id }) => program.functionFact(ref.file, id).body.every(({ kind }) => kind === 'throw')) &&
    !isMade(program, ref)
  );
}

export function instanceOf(ref: ClassRef, isGuess = false): InstanceValue {
  return { kind: 'instance', ref, transaction: { kind: 'none' }, token: null, isGuess };
}
