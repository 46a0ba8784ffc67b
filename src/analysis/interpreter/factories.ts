// Finds the implementations of an interface that are not classes: typed object literals and the results of factory functions.
import { oncePerObject } from '../../core/memo.js';
import type { Expression, MemberFact, TypeFact } from '../../ir/facts.js';
import { isOfTests } from '../../workspace/paths.js';
import { alternatives, union, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { symbolKey, type Program, type Symbol } from '../symbols/program.js';
import { valueAt } from './allocation-sites.js';
import { homeOf, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** A factory function with a declared return type, or an object literal with a declared type: `const store: Store = { … }`. */
type Maker = { readonly file: string; readonly makes: TypeInFile } & (
  { readonly id: number } | { readonly object: Expression }
);

/** A type and the file that mentions it. `isLater`: the factory returns a function that returns the type, `createStore(db): () => Store`. */
interface TypeInFile {
  readonly file: string;
  readonly type: TypeFact;
  readonly isLater?: boolean;
}

/** Above these counts the result is unknown. More factories than objects are allowed, since many only forward a result: `getStore()`. */
const MOST_OBJECTS = 3;
const MOST_MAKERS = 16;

/** Returns the non-class implementations of an interface: object literals of that type, and results of factories such as `createBus(): Bus`. */
export function objectImplementations(state: InterpreterState, symbol: Symbol, members: readonly MemberFact[]): Value {
  if (!members.some(({ isMethod }) => isMethod)) return UNKNOWN;
  const key = `${symbolKey(symbol)}:made`;
  const known = state.instances.get(key);
  if (known !== undefined) return known;
  state.instances.set(key, UNKNOWN); // a cycle ends here
  const makers = makersOf(state.program, symbol);
  if (makers.length > MOST_MAKERS) return UNKNOWN;
  const declared = makers.flatMap((maker) =>
    'object' in maker ? alternatives(valueAt(state, maker.file, null, maker.object)) : [],
  );
  state.instances.set(key, unionOfObjects(declared)); // a factory may depend on one of these, or just return it
  const candidates = unionOfObjects([
    ...declared,
    ...makers.flatMap((maker) => ('id' in maker ? runFactory(state, maker) : [])),
  ]);
  const chosen = alternatives(candidates).length > MOST_OBJECTS ? UNKNOWN : candidates;
  state.instances.set(key, chosen);
  return chosen;
}

/** Returns the union of the objects among the values. Several are marked as guesses, since the service uses only one. */
function unionOfObjects(values: readonly Value[]): Value {
  const objects = alternatives(union(...values)).filter(
    (value) => value.kind === 'object' || value.kind === 'instance',
  );
  return union(...(objects.length < 2 ? objects : objects.map((each) => ({ ...each, isGuess: true }))));
}

/** Runs a factory, and also the function that it returns if `isLater`. Returns the possible results. */
function runFactory(
  state: InterpreterState,
  { file, id, makes }: Extract<Maker, { readonly id: number }>,
): readonly Value[] {
  const results = resultsOf(state, { kind: 'function', file, id, self: UNKNOWN, scope: null });
  return makes.isLater === true
    ? results.flatMap((each) => (each.kind === 'function' ? resultsOf(state, each) : []))
    : results;
}

function resultsOf(state: InterpreterState, fn: FunctionValue): readonly Value[] {
  return alternatives(
    summarizeFunction(state, {
      value: fn,
      args: [],
      home: homeOf(state, fn.file, state.program.functionFact(fn.file, fn.id)),
      isEntry: true,
    }).value,
  );
}

function makersOf(program: Program, symbol: Symbol): readonly Maker[] {
  return (
    makersIn(program)
      .get('name' in symbol ? symbol.name : '')
      ?.filter(({ makes: { file, type } }) => {
        const found = symbolOf(program, file, type);
        return found !== null && symbolKey(found) === symbolKey(symbol);
      }) ?? []
  );
}

/** Indexes top-level functions and objects by the unqualified name of their return type or declared type. */
const makersIn = oncePerObject(findMakers);

function findMakers(program: Program): ReadonlyMap<string, readonly Maker[]> {
  const found = new Map<string, Maker[]>();
  const note = (maker: Maker): void => {
    const name = maker.makes.type.name.slice(maker.makes.type.name.lastIndexOf('.') + 1);
    found.set(name, [...(found.get(name) ?? []), maker]);
  };
  for (const { file, functions, top } of program.files.values()) {
    if (isOfTests(file)) continue;
    for (const { id, parent, classId, returns, hasBody } of functions) {
      const made =
        parent === null && classId === null && hasBody ? producedTypes(program, { file, type: returns }) : [];
      for (const makes of made) note({ file, makes, id });
    }
    for (const step of top) {
      if (step.kind === 'declare' && step.type?.kind === 'reference' && step.value?.kind === 'object')
        note({ file, makes: { file, type: step.type }, object: step.value });
    }
  }
  return found;
}

/** Unwraps a return type to `Store`: from `Promise<Store>`, `Store & Closable`, `Effect.Effect<Store>`, `() => Store` or an alias of a function type. */
function producedTypes(
  program: Program,
  {
    file,
    type,
    isLater,
  }: { readonly file: string; readonly type: TypeFact | null | undefined; readonly isLater?: boolean },
): readonly TypeInFile[] {
  if (type?.kind === 'union')
    return type.args.flatMap((each) =>
      producedTypes(program, { file, type: each, ...(isLater === true ? { isLater } : {}) }),
    );
  if (type?.kind === 'function')
    return isLater === true ? [] : producedTypes(program, { file, type: type.args[0], isLater: true });
  if (type?.kind !== 'reference') return [];
  if (type.name === 'Promise' || type.name === 'Effect.Effect')
    return producedTypes(program, { file, type: type.args[0], ...(isLater === true ? { isLater } : {}) });
  const symbol = isLater === true ? null : symbolOf(program, file, type);
  const alias =
    symbol?.kind === 'alias'
      ? program.facts(symbol.file).aliases.find(({ name }) => name === symbol.name)?.type
      : undefined;
  return symbol?.kind === 'alias' && alias?.kind === 'function'
    ? producedTypes(program, { file: symbol.file, type: alias })
    : [{ file, type, ...(isLater === true ? { isLater } : {}) }];
}

function symbolOf(program: Program, file: string, { module, name }: TypeFact): Symbol | null {
  return module === undefined ? program.lookup(file, name) : program.exportOfModule(file, module, name);
}
