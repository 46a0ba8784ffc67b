import { MOST_ALTERNATIVES, union, type InstanceValue, type Value } from '../domain/values.js';
import { symbolKey, type ClassRef, type Symbol } from '../symbols/program.js';
import { isInstantiated } from './allocation-sites.js';
import type { InterpreterState } from './state.js';

/** Returns the instances that a class or interface type may hold: the class itself if it is concrete, else its implementations. */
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
  const exact = symbol.kind === 'class' ? all.filter((ref) => ref.file === symbol.file && ref.id === symbol.id) : [];
  const [exactClass] = exact;
  const chosen = exactClass !== undefined && !isAbstractInEffect(state, exactClass) ? exact : all;
  const instances = chosen.slice(0, MOST_ALTERNATIVES).map((ref) => instanceOf(ref, chosen.length > 1));
  // An undecorated class may also stand for its subclasses. For a decorated one, a DI container injects exactly that class.
  const others =
    chosen === exact && exactClass !== undefined && state.program.classFact(exactClass).decorators.length === 0
      ? all.filter((ref) => ref !== exactClass)
      : chosen.slice(MOST_ALTERNATIVES);
  if (others.length > 0) leftOut.set(instances[0] as Value, others);
  return union(...instances);
}

/** The omitted classes of a type, keyed by its first instance. */
const leftOut = new WeakMap<Value, readonly ClassRef[]>();

/** Returns the other classes that these values may have: implementations beyond the limit, or subclasses. */
export function classesLeftOut(possible: readonly Value[]): readonly ClassRef[] {
  return possible.flatMap((each) => leftOut.get(each) ?? []);
}

/** True for a class that is abstract in effect: it is undecorated, never constructed, and has a method that is empty or only throws. */
function isAbstractInEffect({ program }: InterpreterState, ref: ClassRef): boolean {
  const { decorators, methods } = program.classFact(ref);
  return (
    decorators.length === 0 &&
    methods.some(({ id }) => program.functionFact(ref.file, id).body.every(({ kind }) => kind === 'throw')) &&
    !isInstantiated(program, ref)
  );
}

/** Returns an instance in no transaction. `isGuess`: its class is one of several that are possible. */
export function instanceOf(ref: ClassRef, isGuess = false): InstanceValue {
  return { kind: 'instance', ref, transaction: { kind: 'none' }, token: null, isGuess };
}
