// Models AsyncLocalStorage and CLS. A slot is one stored value, named by its storage and key. `state.kept` is the current context.
import type { Catalog } from '../../adapters/catalog.js';
import type { FileFacts, FunctionFact } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { valueKey } from '../domain/keys.js';
import { alternatives, union, UNKNOWN, type ExternalValue, type FunctionValue, type Value } from '../domain/values.js';
import { homeFact } from '../symbols/assignments.js';
import { functionKey } from '../symbols/keys.js';
import { runCallbacks } from './callbacks.js';
import type { Call } from './calls.js';
import { instanceOf } from './instances.js';
import { valuesIn } from './maps.js';
import { homeOf, type Frame, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** Values in AsyncLocalStorage, such as the current transaction, and the lists and maps that may hold them. */
export interface AsyncContextState {
  /** The slots that are set at this point of the run. */
  values: ReadonlyMap<string, Value>;
  /** Counts the stores that outlive the function that made them. A run that changes the count is not memoized. */
  changes: number;
  /** Counts the uses of properties of handles. A run that changes the count is not memoized either, unless the transaction is its own. */
  handleUses: number;
  /** Every transaction handle stored so far, by slot. */
  readonly known: Map<string, Value>;
  /** Values that middleware stores for request handlers. */
  readonly middlewareValues: Map<string, Value>;
  /** The slots whose setter functions have already been run. */
  readonly sought: Set<string>;
}

const NO_SLOTS: AsyncContextState['values'] = new Map();

export function emptyAsyncContext(): AsyncContextState {
  return {
    values: NO_SLOTS,
    changes: 0,
    handleUses: 0,
    known: new Map(),
    middlewareValues: new Map(),
    sought: new Set(),
  };
}

/** Returns the async context's part of a memoization key; empty if nothing is stored. */
export function asyncContextKey({ asyncContext: { values } }: InterpreterState): string {
  return values.size === 0 ? '' : [...values].map(([name, value]) => `${name}=${valueKey(value)}`).join();
}

/** Models `storage.run(store, work)`, `storage.getStore()` and `cls.set('trx', trx)`. Returns null for any other call. */
export function callAsyncStorage(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  call: Call,
): Value | null {
  const type = `${receiver.module}:${receiver.type}`;
  // The adapter's method names, by role. `begin` opens a nested context without a value: `namespace.run(work)`.
  const keeps = state.catalog.type(type)?.keeps;
  if (keeps === undefined) return null;
  const method = call.method as string;
  const storageKey = `${type}/${receiver.target ?? ''}`;
  if (keeps.run?.includes(method) === true) {
    const [value = UNKNOWN] = call.args;
    if (isMiddleware(state, frame) && mayHoldHandle(state.catalog, value))
      state.asyncContext.middlewareValues.set(storageKey, value);
    return inNestedContext(
      state,
      () => writeSlot(state, storageKey, value),
      () => runCallbacks(state, frame, { ...call, args: call.args.slice(1, 2) }, call.args.slice(2)),
    );
  }
  if (keeps.begin?.includes(method) === true)
    return inNestedContext(
      state,
      () => undefined,
      () => runCallbacks(state, frame, call, [receiver]),
    );
  if (keeps.get?.includes(method) === true) return readSlot(state, receiver, slotName(storageKey, call.args[0]));
  if (keeps.set?.includes(method) !== true) return null;
  const [first = UNKNOWN, second] = call.args;
  if (second === undefined) writeSlot(state, storageKey, first);
  else writeSlot(state, slotName(storageKey, first), second);
  state.asyncContext.changes += 1;
  return UNKNOWN;
}

/** True in a function that a framework runs per request. What it stores is visible to later handlers. */
function isMiddleware(state: InterpreterState, { home }: Frame): boolean {
  const fact = state.program.functionAt(home.span);
  return fact !== undefined && state.handlers.has(functionKey(home.file, fact.id));
}

/** Runs `before` and `work`, then restores the async context. */
function inNestedContext<T>({ asyncContext }: InterpreterState, before: () => void, work: () => T): T {
  const { values, changes } = asyncContext;
  before();
  const result = work();
  asyncContext.values = values;
  asyncContext.changes = changes;
  return result;
}

function slotName(place: string, name: Value | undefined): string {
  return name === undefined ? place : `${place}.${name.kind === 'string' ? name.value : ''}`;
}

/** Sets a slot if the value may hold a transaction handle, and otherwise clears it. */
function writeSlot({ asyncContext, catalog }: InterpreterState, name: string, value: Value): void {
  const values = new Map(asyncContext.values);
  if (mayHoldHandle(catalog, value)) {
    values.set(name, value);
    asyncContext.known.set(name, union(asyncContext.known.get(name) ?? UNKNOWN, value));
  } else values.delete(name);
  asyncContext.values = values;
}

/** Returns the value in a slot. A slot that holds a handle only in other contexts is `undefined` here, with that handle as `otherwise`. */
function readSlot(state: InterpreterState, receiver: ExternalValue, name: string): Value {
  const { asyncContext } = state;
  const held = asyncContext.values.get(name);
  if (held !== undefined) return held;
  if (!asyncContext.known.has(name) && !asyncContext.sought.has(name)) {
    asyncContext.sought.add(name);
    inNestedContext(
      state,
      () => {
        asyncContext.values = NO_SLOTS;
      },
      () => runStorageSetters(state, receiver),
    );
  }
  const fromMiddleware = asyncContext.middlewareValues.get(name);
  if (fromMiddleware !== undefined) return fromMiddleware;
  const otherwise = asyncContext.known.get(name);
  return otherwise === undefined ? UNKNOWN : { kind: 'undefined', otherwise };
}

/** True if a value is, contains or may later receive a transaction handle. Other values, such as a request id, are irrelevant. */
function mayHoldHandle(catalog: Catalog, value: Value, depth = 0): boolean {
  return alternatives(value).some((each) => {
    if (each.kind === 'external')
      return each.transaction.kind !== 'none' || (each.isUncertain && catalog.isStore(each.module)); // from an unknown caller
    if (each.kind === 'instance') return each.transaction.kind !== 'none';
    if (each.kind === 'map')
      return depth === 0 || valuesIn(each).some((inner) => mayHoldHandle(catalog, inner, depth + 1));
    if (each.kind === 'object')
      return (
        each.fields.size === 0 ||
        (depth < 2 && [...each.fields.values()].some((inner) => mayHoldHandle(catalog, inner, depth + 1)))
      );
    return false;
  });
}

/** Runs the functions that may fill a storage: those that call a setter, in the file that creates it or one that imports that file or the package. */
function runStorageSetters(state: InterpreterState, { module, type, target }: ExternalValue): void {
  const keeps = state.catalog.type(`${module}:${type}`)?.keeps;
  const names = new Set([...(keeps?.run ?? []), ...(keeps?.set ?? [])]);
  const creatingFile = target?.slice(0, target.lastIndexOf(':')) ?? ''; // `target` starts with the creating file
  for (const facts of state.program.files.values()) {
    if (
      facts.file === creatingFile ||
      facts.imports.some(({ local }) => isImportedFrom(state, facts, local, module, creatingFile))
    )
      runCallers(state, facts, names);
  }
}

function isImportedFrom(
  { program }: InterpreterState,
  { file }: FileFacts,
  local: string,
  module: string,
  creatingFile: string,
): boolean {
  const symbol = program.lookup(file, local);
  return symbol?.kind === 'external' ? symbol.module === module : symbol !== null && symbol.file === creatingFile;
}

/** Runs, as entries, the top-level functions and methods of a file that call a method with one of these names. */
function runCallers(state: InterpreterState, facts: FileFacts, names: ReadonlySet<string>): void {
  const homes = new Set<FunctionFact>();
  for (const fact of facts.functions) {
    visitSteps(fact.body, (e) => {
      if (e.kind === 'call' && e.callee.kind === 'member' && names.has(e.callee.name)) homes.add(homeFact(facts, fact));
    });
  }
  for (const fact of homes) {
    const ref = fact.classId === null ? null : { file: facts.file, id: fact.classId };
    const value: FunctionValue = {
      kind: 'function',
      file: facts.file,
      id: fact.id,
      self: ref === null ? UNKNOWN : fact.isStatic ? { kind: 'class', ref } : instanceOf(ref),
      scope: null,
    };
    summarizeFunction(state, { value, args: [], home: homeOf(state, facts.file, fact), isEntry: true });
  }
}
