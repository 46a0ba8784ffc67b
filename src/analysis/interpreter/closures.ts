// Creates closures, and records those that have not run or have escaped, so that they can be analysed later as entries.
import { shortened } from '../domain/keys.js';
import { allAlternatives, type FunctionValue, type Scope, type Value } from '../domain/values.js';
import { classKey, functionKey, MODULE } from '../symbols/keys.js';
import type { Frame, InterpreterState } from './state.js';

/** Returns the abstract value of a function expression. It captures the current scope; at top level, only that of an enclosing loop. */
export function makeFunction(state: InterpreterState, { file, self, ref, scope }: Frame, id: number): FunctionValue {
  const value: FunctionValue = {
    kind: 'function',
    file,
    id,
    self,
    scope: ref.name === MODULE ? (scope.ofLoop ?? null) : scope,
  };
  if (value.scope !== null) noteUnrunClosure(state, value);
  return value;
}

/** Records a closure that has not run yet, since it may be called later. Per function, keeps the one with the most known variables. */
export function noteUnrunClosure({ program, notRun }: InterpreterState, value: FunctionValue): void {
  const fact = program.functionFact(value.file, value.id);
  const known = notRun.get(fact); // null: it has already run
  if (
    known === undefined ||
    (known !== null && (known.scope === value.scope || countKnownVariables(known) < countKnownVariables(value)))
  )
    notRun.set(fact, value);
}

/** Marks the closures among these values as escaped: their recipient may call them at any time. */
export function handOver({ handedOver }: InterpreterState, escaping: Iterable<Value>): void {
  let scopeKeys: ScopeKeys | undefined;
  const visit = (values: Iterable<Value>, depth: number): void => {
    for (const value of values) {
      if (value.kind === 'union') visit(value.of, depth);
      if (value.kind === 'object' && depth < 2) visit(value.fields.values(), depth + 1);
      if (value.kind === 'array' && depth < 2) visit(value.items, depth + 1);
      if (value.kind !== 'function' || value.scope === null) continue;
      const key = closureKey(value, (scopeKeys ??= noScopeKeys()));
      const known = handedOver.get(key);
      if (
        known === undefined ||
        (known.scope !== value.scope && countKnownVariables(known) < countKnownVariables(value))
      )
        handedOver.set(key, value);
    }
  };
  visit(escaping, 0);
}

/** Marks the closures among these values as kept in a list or a map. */
export function noteStoredCallbacks(state: InterpreterState, values: readonly Value[]): void {
  for (const value of allAlternatives(values))
    if (value.kind === 'function' && value.scope !== null) state.storedCallbacks.add(functionKey(value.file, value.id));
}

/** Counts the variables in a closure's scopes whose values are known. */
export function countKnownVariables({ scope }: FunctionValue): number {
  let count = 0;
  for (let at = scope; at !== null; at = at.parent)
    for (const { kind } of at.names.values()) if (kind !== 'unknown' && kind !== 'undefined') count += 1;
  return count;
}

/** Returns an escaped closure of this function, if there is one. */
export function closureOf({ handedOver }: InterpreterState, file: string, id: number): FunctionValue | undefined {
  const known = handedOver.get(functionKey(file, id));
  if (known !== undefined) return known;
  for (const value of handedOver.values()) if (value.id === id && value.file === file) return value;
  return undefined;
}

/** Caches of `scopeKey`, for a closure's own scope (`outer`) and for those of the functions in it (`inner`). Valid until code runs again. */
interface ScopeKeys {
  readonly outer: Map<Scope, string>;
  readonly inner: Map<Scope, string>;
}

function noScopeKeys(): ScopeKeys {
  return { outer: new Map(), inner: new Map() };
}

/**
 * Returns a key that tells closures of one function apart: by the functions in their scope (`wrap(handler)`, `pipe([first, second])`),
 * by the functions in those functions' scopes, and by the class of their `this`.
 */
export function closureKey(value: FunctionValue, known = noScopeKeys()): string {
  const innerKey = (inner: FunctionValue): string =>
    `(${ownKey(inner)}${scopeKey(inner.scope, known.inner, ({ file, id }) => functionKey(file, id))})`;
  return ownKey(value) + scopeKey(value.scope, known.outer, innerKey);
}

function ownKey({ file, id, self }: FunctionValue): string {
  return self.kind === 'instance' ? `${functionKey(file, id)},${classKey(self.ref)}` : functionKey(file, id);
}

/** Lists the functions in a scope. Hundreds of closures may share one, so it is listed once, and a long list is hashed. */
function scopeKey(scope: Scope | null, known: Map<Scope, string>, keyOf: (value: FunctionValue) => string): string {
  if (scope === null) return '';
  return known.getOrInsertComputed(scope, () => {
    let key = '';
    const add = (value: Value): void => {
      if (value.kind === 'function') key += `,${keyOf(value)}`;
    };
    const addInside = (value: Value): void => {
      if (value.kind === 'union') value.of.forEach(addInside);
      else if (value.kind === 'array') value.items.forEach(add);
      else if (value.kind === 'object') value.fields.forEach(add);
      else add(value);
    };
    scope.names.forEach(addInside);
    return shortened(key);
  });
}
