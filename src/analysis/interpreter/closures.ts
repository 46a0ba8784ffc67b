import type { FunctionValue, Value } from '../domain/values.js';
import { classKey, functionKey, MODULE } from '../symbols/keys.js';
import type { Frame, InterpreterState } from './state.js';

/** The value of a function that is written in the code under way. */
export function makeFunction(state: InterpreterState, { file, self, ref, scope }: Frame, id: number): FunctionValue {
  const value: FunctionValue = {
    kind: 'function',
    file,
    id,
    self,
    scope: ref.name === MODULE ? (scope.ofLoop ?? null) : scope,
  };
  if (value.scope !== null) noteMade(state, value);
  return value;
}

/** Keeps a closure until it is run: wherever it gets to, somebody may call it. Of those of one function, that which sees most. */
export function noteMade({ program, notRun }: InterpreterState, value: FunctionValue): void {
  const fact = program.functionFact(value.file, value.id);
  const known = notRun.get(fact);
  if (known === undefined || (known !== null && (known.scope === value.scope || knownNames(known) < knownNames(value))))
    notRun.set(fact, value);
}

/** Notes the closures among some values: whoever has them now may run them at any time. */
export function handOver(state: InterpreterState, values: Iterable<Value>, depth = 0): void {
  for (const value of values) {
    if (value.kind === 'union') handOver(state, value.of, depth);
    if (value.kind === 'object' && depth < 2) handOver(state, value.fields.values(), depth + 1);
    if (value.kind !== 'function' || value.scope === null) continue;
    const key = closureKey(value);
    const known = state.handedOver.get(key);
    if (known === undefined || (known.scope !== value.scope && knownNames(known) < knownNames(value)))
      state.handedOver.set(key, value);
  }
}

/** How many of the names around a closure stand for something that is known. */
export function knownNames({ scope }: FunctionValue): number {
  let count = 0;
  for (let at = scope; at !== null; at = at.parent)
    for (const { kind } of at.names.values()) if (kind !== 'unknown' && kind !== 'undefined') count += 1;
  return count;
}

/** A closure of a function that somebody has; undefined: nobody does. */
export function closureOf({ handedOver }: InterpreterState, file: string, id: number): FunctionValue | undefined {
  const known = handedOver.get(functionKey(file, id));
  if (known !== undefined) return known;
  for (const value of handedOver.values()) if (value.id === id && value.file === file) return value;
  return undefined;
}

/** Closures that closures were given tell them apart down to here: `wrap(async (request) => { … options.onCreated(order); })`. */
const DEEPEST = 1;

/** Closures of one function differ by the functions that they were given, `wrap(handler)`, `pipe([first, second])`, and by the class whose `this` they use: what a base class makes of a method of its own is another one in each class. */
export function closureKey({ file, id, scope, self }: FunctionValue, depth = 0): string {
  let key = self.kind === 'instance' ? `${functionKey(file, id)},${classKey(self.ref)}` : functionKey(file, id);
  const add = (value: Value): void => {
    if (value.kind === 'function')
      key += depth < DEEPEST ? `,(${closureKey(value, depth + 1)})` : `,${functionKey(value.file, value.id)}`;
  };
  const addInside = (value: Value): void => {
    if (value.kind === 'union') value.of.forEach(addInside);
    else if (value.kind === 'array') value.items.forEach(add);
    else if (value.kind === 'object') value.fields.forEach(add);
    else add(value);
  };
  scope?.names.forEach(addInside);
  return key;
}
