// Tracks members of instances whose key is a module constant, such as a symbol: `context[MANAGER]`.
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { alternatives, union, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { homeFact } from '../symbols/assignments.js';
import { classKey } from '../symbols/keys.js';
import { symbolKey, type ClassRef, type Program } from '../symbols/program.js';
import { instanceOf } from './instances.js';
import { homeOf, type Frame, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

const indexes = new WeakMap<
  Program,
  ReadonlyMap<string, readonly { readonly file: string; readonly fact: FunctionFact }[]>
>();

/** Returns the member name for a module constant used as a key: `context[MANAGER] = manager`. Null for other keys. */
export function constantKey(
  { program }: InterpreterState,
  { file }: Pick<Frame, 'file'>,
  index: Expression,
): string | null {
  const symbol = index.kind === 'name' ? program.lookup(file, index.name) : null;
  return symbol?.kind === 'variable' ? `[${symbolKey(symbol)}]` : null;
}

/** Returns the value of `instance[KEY]`, by running every function that assigns under that constant. Transaction handles are preferred. */
export function keyedMember(state: InterpreterState, frame: Frame, ref: ClassRef, index: Expression): Value {
  const key = constantKey(state, frame, index);
  if (key === null) return UNKNOWN;
  const name = `${classKey(ref)}.${key}`;
  if (!state.variables.has(name)) {
    state.variables.set(name, UNKNOWN); // a cycle ends here
    for (const { file, fact } of settersOf(state, key)) {
      const owner = fact.classId === null ? null : { file, id: fact.classId };
      const value: FunctionValue = {
        kind: 'function',
        file,
        id: fact.id,
        self: owner === null ? UNKNOWN : fact.isStatic ? { kind: 'class', ref: owner } : instanceOf(owner),
        scope: null,
      };
      summarizeFunction(state, { value, args: [], home: homeOf(state, file, fact), isEntry: true });
    }
  }
  const values = alternatives(state.assigned.get(name) ?? UNKNOWN);
  const handles = values.flatMap((value) =>
    value.kind === 'external' && value.transaction.kind !== 'none' ? [{ ...value, isUncertain: false }] : [],
  );
  return union(...(handles.length > 0 ? handles : values));
}

function settersOf(
  state: InterpreterState,
  key: string,
): readonly { readonly file: string; readonly fact: FunctionFact }[] {
  return indexes.getOrInsertComputed(state.program, () => makeIndex(state)).get(key) ?? [];
}

/** Maps each constant key to the top-level functions and methods that assign under it, directly or in a closure. */
function makeIndex(state: InterpreterState): Map<string, { file: string; fact: FunctionFact }[]> {
  const index = new Map<string, { file: string; fact: FunctionFact }[]>();
  for (const facts of state.program.files.values()) {
    const { file, functions } = facts;
    for (const fact of functions) {
      visitSteps(fact.body, (e) => {
        const key =
          e.kind === 'assign' && e.target.kind === 'index' ? constantKey(state, { file }, e.target.index) : null;
        if (key === null) return;
        const home = homeFact(facts, fact);
        const setters = index.get(key) ?? [];
        if (!setters.some((setter) => setter.fact === home)) index.set(key, [...setters, { file, fact: home }]);
      });
    }
  }
  return index;
}
