import type { Catalog } from '../../adapters/catalog.js';
import type { FunctionRef, ResolvedCall } from '../../core/finding.js';
import type { DisabledHeuristics } from '../../core/heuristic.js';
import { lineAt as lineIn } from '../../core/place.js';
import type { CallFact, Expression, FileFacts, FunctionFact, Range } from '../../ir/facts.js';
import type { Storage } from '../../workspace/handles.js';
import type { Batch, Node, Transaction } from '../domain/effects.js';
import type { Lists, ListUse } from '../domain/lists.js';
import type { ExternalValue, FunctionValue, Scope, Value } from '../domain/values.js';
import { spanOf } from '../symbols/keys.js';
import type { Together } from '../symbols/processes.js';
import type { ClassRef, Program } from '../symbols/program.js';
import type { WrapperCache } from './aspects.js';
import type { AsyncContextState } from './async-context.js';
import type { Account } from './budget.js';
import type { Cost } from './costly-functions.js';
import type { Failure } from './internal-errors.js';
import type { Listening } from './listeners.js';
import type { Methods } from './model-methods.js';
import type { Model } from './model.js';
import { returnedClosures } from './returned-closures.js';

/** A function with a fixed meaning: generated outbox code, or a wrapper named in the configuration. */
export type SpecialFunction =
  | { readonly kind: 'store' | 'store-all' | 'guard' | 'event' | 'outbox-event' | 'transaction' | ScopeFunction }
  | { readonly kind: 'publish'; readonly transport: 'broker' | 'in-process' | 'same-database'; readonly name: string }
  | { readonly kind: 'write'; readonly name: string };

/** The effects and the result of a function in one calling context. */
export interface Summary {
  readonly nodes: readonly Node[];
  readonly value: Value;
  /** The function or a callee reads from a database. */
  readonly reads: boolean;
  /** Some callees were not followed. */
  readonly isCut?: boolean;
  /** The lists in fields and module variables that the run read or changed, replayed when the summary is reused. */
  readonly lists?: ListUse;
}

/** The values of an added property, by the package that assigns them: each service has its own application object. */
export type Extension = ReadonlyMap<string, Value>;

/** The interpreter's immutable input: the parsed project, the adapters' catalog and the configuration. */
export interface Project {
  readonly program: Program;
  readonly catalog: Catalog;
  /** JavaScript's conventions apply: routers that take callbacks, promise chains, decorators that wrap, and properties that anyone adds. */
  readonly isJavaScript: boolean;
  /** The functions that may reach a publish. Others are interpreted only when they are called. Absent: all may. */
  readonly slice?: ReadonlySet<FunctionFact>;
  readonly model: Required<Model>;
  readonly disabledHeuristics: DisabledHeuristics;
  /** Whether a file is part of the generated outbox. */
  readonly isGenerated: (file: string) => boolean;
  /** Whether a file only implements the generated scopes. Its functions are interpreted only when they are called. */
  readonly isScopeRuntime: (file: string) => boolean;
  readonly special: (file: string, name: string) => SpecialFunction | undefined; // by declaration
  readonly specialExternal: (module: string, name: string) => SpecialFunction | undefined; // by package export
  /** Returns the folder of the package that a file belongs to. */
  readonly packageOf: (file: string) => string;
  /** Returns the folder of a file's package, or of its application if the package has several. */
  readonly serviceOf: (file: string) => string;
  readonly storageOf: (file: string) => Storage;
  /** Whether two files may run in one process, and so share an in-process bus. */
  readonly isTogether: Together;
  /** Specifiers of imports that cannot be resolved, by the module name of their symbols. */
  readonly missingModules: ReadonlyMap<string, string>;
}

/** The abstract heap, and the results of lookups in it. */
interface Heap {
  /** Fields, by class and name. */
  readonly fields: Map<string, Value>;
  readonly methods: Map<string, { readonly file: string; readonly id: number } | null>;
  /** The instances that a class or interface type may hold. */
  readonly instances: Map<string, Value>;
  /** The values of declared types, for each depth. */
  readonly shapes: Map<number, Map<string, Value>>;
  /** Module-level variables. */
  readonly variables: Map<string, Value>;
  /** What functions have assigned to module-level variables and fields. */
  readonly assigned: Map<string, Value>;
  readonly lists: Lists;
  /** Properties that the project adds to a framework's objects, by type and name, and the names already searched for. */
  readonly extensions: { readonly values: Map<string, Extension>; readonly sought: Set<string> };
  /** The field-based fallback for unknown receivers: the values assigned to a property name on any object. */
  readonly byName: { readonly known: Map<string, Extension>; isSeeking: boolean };
  /** Methods that the project adds to an ORM's models. */
  readonly modelMethods: Methods;
  /** `this` for the functions of module-level object literals. */
  readonly owners: Map<string, Value>;
  readonly asyncContext: AsyncContextState; // values in AsyncLocalStorage
  readonly transactions: Map<string, Transaction>;
  /** The decorators and interceptors around each method. */
  readonly arounds: WrapperCache;
  /** The arguments with which a framework calls a function, by the function's key. */
  readonly handlers: Map<string, readonly Value[]>;
  /** The types of request contexts that the project builds itself. */
  readonly contextTypes: Set<string>;
}

/** The call stack, the summaries, and the call graph found so far. */
interface Calls {
  /** Summaries by calling context. */
  readonly summaries: Map<string, Summary>;
  /** Summaries that depend on a closure's scope. They last for one entry. */
  readonly closureSummaries: Map<string, Summary>;
  /** The keys of the calling contexts on the stack, and of other work in progress that must not recurse. */
  readonly running: Set<string>;
  /** How often each function is on the stack. */
  readonly nested: Map<string, number>;
  /** The function at the top of the stack. */
  caller: FunctionValue | null;
  depth: number;
  readonly calls: Map<CallFact, ResolvedCall>; // each call site's callee and effects, for the codemods
  /** The keys of functions that have a known caller. */
  readonly called: Set<string>;
  /** Closures that escape to unknown code, which may run them later. They become entries. */
  readonly handedOver: Map<string, FunctionValue>;
  /** The keys of closures that are put into a list or a map. */
  readonly storedCallbacks: Set<string>;
  /** The keys of functions that listen to the end of a response. */
  readonly runAtEnd: Set<string>;
  /** Functions that listen to an emitter that is not the project's. */
  readonly listeners: Map<FunctionFact, Listening>;
  /** The handlers that one call registers, in their order: `app.post('/orders', save, notify)`. */
  readonly handlerLists: Map<string, readonly FunctionValue[]>;
  /** Every closure that was created, by its code. The value becomes null once the closure has run. */
  readonly notRun: Map<FunctionFact, FunctionValue | null>;
  /** Functions that ran for one case of a `switch` over event types, and may have code for others. */
  readonly choosers: Set<FunctionRef>;
}

/** The step budget, and the places where the analysis is incomplete. */
interface Limits {
  /** Steps left for the current entry. */
  budget: number;
  /** The budget that the current entry started with. */
  initialBudget: number;
  /** The id of the first scope that the current entry has made. */
  firstScope: number;
  readonly costs: Map<FunctionFact, Cost>;
  /** The number of calls of libraries in which a text may name something: a queue, an event, a route or a service. */
  namedUses: number;
  /** The steps that each service has spent, by its folder. */
  readonly accounts: Map<string, Account>;
  /** The account of the current entry's service. */
  account: Account;
  /** Functions with callees that were not followed, for lack of budget or depth. */
  cut: Map<string, FunctionRef>;
  /** The spans of the functions behind a call that was not followed. */
  readonly unfollowed: Set<string>;
  /** The number of calls that were not followed. */
  cuts: number;
  /** The number of recursive calls of closures that were not followed. */
  recursions: number;
  /** Files whose code overflowed the stack. */
  readonly tooDeep: Set<string>;
  /** Functions in which the analysis itself threw, by their spans. */
  readonly failures: Map<string, Failure>;
  /** Names that are called on unresolved imports, each with the specifiers. */
  readonly unreadCalls: Map<string, Set<string>>;
}

/** Mutable state of the abstract interpreter for one project. Each model keeps its own, through `modelState`. */
export interface InterpreterState extends Project, Heap, Calls, Limits {}

/** The activation of one function. */
export interface Frame {
  readonly file: string;
  readonly ref: FunctionRef;
  /** The class that contains this code. */
  readonly classRef: ClassRef | null;
  /** The named function that this code belongs to. */
  readonly home: FunctionRef;
  self: Value;
  readonly scope: Scope;
  readonly returns: Value[];
  /** The list to which effects are appended. */
  nodes: Node[];
  reads: boolean;
  tries: number; // the number of enclosing `try` blocks
  /** The member access being evaluated, which is the call site of its getter. */
  at: Range | null;
  /** Functions passed here are being registered as handlers, and run later. */
  registers: boolean;
  /** A transaction handle that an observable emits, and the operator whose callback receives it. */
  piped?: { readonly operator: Expression | undefined; readonly value: Value };
  /** Effects that run after the function returns: `response.on('finish', …)`. */
  readonly atEnd: Node[];
  readonly batches: Batch[]; // transactions that take a list of writes: `prisma.$transaction([…])`
  /** In a saga: the bus that runs the commands it returns. */
  commands?: string;
}
/** Maximum depth of the interpreted call stack. */
export const DEPTH_LIMIT = 60;

/** The 1-based line of an offset. */
export function lineAt(state: InterpreterState, file: string, offset: number): number {
  return lineIn(state.program.facts(file).lineStarts, offset);
}

/** Returns a function's place and display name: `Class.method`, its own name, or that of the enclosing function. */
export function functionRef(state: Pick<InterpreterState, 'program'>, file: string, fact: FunctionFact): FunctionRef {
  const known = refs.get(fact);
  if (known !== undefined) return known;
  const ref = makeRef(state, file, fact);
  refs.set(fact, ref);
  return ref;
}

const refs = new WeakMap<FunctionFact, FunctionRef>();

function makeRef(state: Pick<InterpreterState, 'program'>, file: string, fact: FunctionFact): FunctionRef {
  let named = fact;
  while (named.name === null && named.parent !== null) named = state.program.functionFact(file, named.parent);
  const className = named.classId === null ? null : state.program.classFact({ file, id: named.classId }).name;
  const own = named.name ?? '(anonymous)';
  return {
    file,
    line: fact.line,
    span: spanOf(file, fact),
    className,
    name: className === null ? own : `${className}.${own}`,
  };
}

/** Returns the enclosing function that a closure is reported as part of. */
export function homeOf(state: InterpreterState, file: string, fact: FunctionFact): FunctionRef {
  let home = homes.get(fact);
  if (home === undefined) homes.set(fact, (home = findHome(state, file, fact)));
  return home;
}

const homes = new WeakMap<FunctionFact, FunctionRef>();

function findHome(state: InterpreterState, file: string, fact: FunctionFact): FunctionRef {
  let current = fact;
  for (
    let around = parentOf(state, file, current);
    around !== null && !isOwnHome(state, file, current);
    around = parentOf(state, file, current)
  )
    current = around;
  return functionRef(state, file, current);
}

function parentOf({ program }: InterpreterState, file: string, { parent }: FunctionFact): FunctionFact | null {
  return parent === null ? null : program.functionFact(file, parent);
}

/** Whether a function is a method, a top-level function, a route handler, or is returned by one of these. */
function isOwnHome(state: InterpreterState, file: string, fact: FunctionFact): boolean {
  const outer = parentOf(state, file, fact);
  return (
    outer === null ||
    fact.classId !== null ||
    isRoute(fact) ||
    (returnedClosures(outer).has(fact.id) && isOwnHome(state, file, outer))
  );
}

/** Whether a function is named after its route: `POST /orders`. */
function isRoute({ name }: FunctionFact): boolean {
  return name !== null && /^[A-Z]+ \//.test(name);
}

/** Tags a connection, router or in-process bus with its allocation site, so that two of them are kept apart. */
export function withIdentity(
  state: InterpreterState,
  frame: Frame,
  value: ExternalValue,
  at: { readonly start: number; readonly end: number },
): ExternalValue {
  if (
    state.catalog.isEmitter(`${value.module}:${value.type}`) ||
    state.catalog.type(`${value.module}:${value.type}`)?.routing !== undefined
  )
    return { ...value, madeAt: `${frame.file}:${at.start}` };
  return state.catalog.opensByCall(`${value.module}:${value.type}`) && value.transaction.kind === 'none'
    ? runnerMadeAt(state, frame, value, at)
    : value;
}

/** Tags a connection with the transaction that it may open, identified by its allocation site. */
export function runnerMadeAt(
  state: InterpreterState,
  frame: Frame,
  value: ExternalValue,
  at: { readonly start: number; readonly end: number },
): ExternalValue {
  const site = { style: 'query-runner' as const, span: spanOf(frame.file, at), function: frame.home.name };
  return { ...value, transaction: { kind: 'runner', transaction: transactionAt(state, site, null) } };
}

/** Returns the interned transaction for the place that opens it and its parent transaction. */
export function transactionAt(
  state: InterpreterState,
  site: Transaction['site'],
  parent: Transaction | null,
): Transaction {
  const key = `${site.style}:${site.span.file}:${site.span.start}:${parent?.id ?? ''}`;
  const known = state.transactions.get(key);
  if (known !== undefined) return known;
  const transaction: Transaction = { id: state.transactions.size + 1, site, parent };
  state.transactions.set(key, transaction);
  return transaction;
}

/** The generated functions that open or use an outbox scope, such as `withOutbox`. The interpreter sees through them and records where they are called. */
export type ScopeFunction =
  | 'with-outbox'
  | 'dual-publish'
  | 'outbox-only'
  | 'with-inbox'
  | 'claim'
  | 'enlist'
  | 'join-pool'
  | 'capture'
  | 'capture-call'
  | 'note-send'
  | 'wait-for'
  | 'commit-so-far'
  | 'send-as'
  | 'harmless'
  | 'after-commit';

/** Returns the files that an index by name is built from. Our generated code must not change how the project's is read. */
export function listOwnFiles({ program, isGenerated }: InterpreterState): readonly FileFacts[] {
  return [...program.files.values()].filter(({ file }) => !isGenerated(file));
}
