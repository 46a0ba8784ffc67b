// Properties of functions. A closure keeps them in its scope; those of a top-level function are read from the module's assignments.
import type { FileFacts } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { fillersOf } from '../symbols/assignments.js';
import { evaluate } from './evaluate.js';
import { moduleFrame } from './modules.js';
import type { InterpreterState } from './state.js';

/** Sets a property on a closure: `guard.later = later`. */
export function setFunctionProperty({ id, scope }: FunctionValue, name: string, value: Value): void {
  scope?.names.set(keyOn(id, name), value);
}

/** Returns the property's key in the scope. It cannot collide with a variable name. */
function keyOn(id: number, name: string): string {
  return `${id}.${name}`;
}

/** Reads a property of a closure or of a top-level function: `create` in `function Order() {}; Order.create = …`. */
export function readFunctionProperty(state: InterpreterState, { file, id, scope }: FunctionValue, name: string): Value {
  const ofClosure = scope?.names.get(keyOn(id, name));
  if (ofClosure !== undefined) return ofClosure;
  const facts = state.program.facts(file);
  const owner = nameOfFunction(facts, id);
  if (owner === null) return UNKNOWN;
  const key = `${file}#${owner}.${name}`;
  const known = state.variables.get(key);
  if (known !== undefined) return known;
  state.variables.set(key, UNKNOWN); // a cycle ends here
  let value: Value = UNKNOWN;
  visitSteps(fillersOf(facts, owner), (e) => {
    if (
      e.kind === 'assign' &&
      e.target.kind === 'member' &&
      e.target.name === name &&
      e.target.object.kind === 'name' &&
      e.target.object.name === owner
    )
      value = evaluate(state, moduleFrame(state, file), e.value);
  });
  state.variables.set(key, value);
  return value;
}

const functionNames = new WeakMap<FileFacts, ReadonlyMap<number, string>>();

/** Returns the name of a top-level function, or of the variable that holds it; null for other functions. */
function nameOfFunction(facts: FileFacts, id: number): string | null {
  const names = functionNames.getOrInsertComputed(facts, () => {
    const held = facts.top.flatMap((step) =>
      step.kind === 'declare' && step.binding.kind === 'name' && step.value?.kind === 'function'
        ? [[step.value.id, step.binding.name] as const]
        : [],
    );
    const declared = Object.entries(facts.declarations).flatMap(([name, { kind, id: functionId }]) =>
      kind === 'function' ? [[functionId, name] as const] : [],
    );
    return new Map([...held, ...declared]);
  });
  return names.get(id) ?? null;
}
