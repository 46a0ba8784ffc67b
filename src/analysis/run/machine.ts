import { getOrMake, oncePerText } from '../../core/memo.js';
import type { ContainerMatcher, ServiceMatcher, Use } from '../../adapters/wiring.js';
import type { Catalog } from '../../adapters/catalog.js';
import type { ScopeCalls, ScopeFunction } from '../effects/scope-calls.js';
import type { Contexts } from '../injection/contexts.js';
import type { FunctionRef, InProcessDelivery, ResolvedCall } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { Node, Transaction } from '../effects/effects.js';
import type { CallFact, Expression, FunctionFact, Range } from '../facts.js';
import type { Batch } from '../effects/batches.js';
import type { GivenHook } from '../effects/hooks.js';
import type { Arounds } from './around.js';
import type { Kept } from '../values/kept.js';
import { givenBack } from './given-back.js';
import type { Lists, ListUse } from '../values/lists.js';
import type { Methods } from '../values/methods.js';
import type { Emitter } from '../buses/emitters.js';
import type { Hearing } from '../buses/observers.js';
import type { Tellers } from '../buses/told-later.js';
import type { Together } from '../program/processes.js';
import type { ClassRef, Program, Symbol } from '../program/program.js';
import type { ExternalValue, FunctionValue, Scope, Value } from '../values/values.js';
import type { Middlewares } from '../middlewares/middlewares.js';
import type { Failure } from './internal-errors.js';

/** Functions of the project that mean something to the analysis: generated outbox code and wrappers named in the configuration. */
export type SpecialFunction =
  | { readonly kind: 'store' | 'store-all' | 'guard' | 'event' | ScopeFunction }
  | { readonly kind: 'publish'; readonly transport: 'broker' | 'in-process' | 'same-database'; readonly name: string }
  | { readonly kind: 'write'; readonly name: string };

/** An action of a service: a function of the project, or what a library stores by itself. */
export interface ServiceAction {
  readonly file: string;
  readonly does: FunctionValue | { readonly orm: string; readonly target: string };
}

/** A subscriber found on the way: a callback handed to a bus. */
export interface CallbackSubscriber {
  readonly value: FunctionValue;
  readonly bus: string;
  readonly destination: string | null;
  /** Under which key `sources` tells it, where another call says where the messages come from. */
  readonly source?: string;
  /** It takes the messages in a loop. */
  readonly isLoop?: boolean;
  /** On which bus of its kind. */
  readonly emitter: Emitter;
  readonly span: Span;
  readonly line: number;
}

/** What a run of a function does and yields. */
export interface Summary {
  readonly nodes: readonly Node[];
  readonly value: Value;
  readonly reads: boolean;
  /** Not all of what it calls was followed. */
  readonly isCut?: boolean;
  readonly lists?: ListUse;
}

/** What is put somewhere under a name, by the package that does: each service of a monorepo has an application of its own. */
export type Extension = ReadonlyMap<string, Value>;

/** State of one analysis. Functions of this folder take it as their first argument. */
export interface Machine {
  readonly program: Program;
  readonly catalog: Catalog;
  readonly special: (file: string, name: string) => SpecialFunction | undefined;
  readonly specialExternal: (module: string, name: string) => SpecialFunction | undefined;
  readonly summaries: Map<string, Summary>;
  /** Those of runs that depend on closures: of one entry. */
  readonly ofClosures: Map<string, Summary>;
  /** How often a run was cut short. */
  readonly lost: Map<string, number>;
  readonly running: Set<string>;
  /** The function whose run is under way. */
  caller: FunctionValue | null;
  /** How many runs of a function are under way, one within the other. */
  readonly nested: Map<string, number>;
  readonly fields: Map<string, Value>;
  readonly methods: Map<string, { readonly file: string; readonly id: number } | null>;
  readonly instances: Map<string, Value>;
  /** What the types that a type is made of say, at each depth. */
  readonly shapes: Map<string, Value>;
  readonly variables: Map<string, Value>;
  /** What functions were seen to put into variables of modules and into fields. */
  readonly assigned: Map<string, Value>;
  readonly lists: Lists;
  readonly providers: ReadonlyMap<string, readonly Provider[]>;
  /** Functions and constructors that a container calls with what the names of their parameters say, by their key. */
  readonly injected: ReadonlyMap<string, Injected>;
  /** Factories of providers, by their key, with what each provider says that it is given: `inject: [Orders, BUS]`. */
  readonly factories: ReadonlyMap<string, readonly { readonly file: string; readonly tokens: readonly Expression[] }[]>;
  /** Object literals of which a framework makes services. */
  readonly services: ReadonlyMap<Expression, ServiceMatcher>;
  /** Where the project makes what frameworks hand to their handlers, by its type. */
  readonly contexts: Contexts['made'];
  readonly transactions: Map<string, Transaction>;
  readonly calls: Map<CallFact, ResolvedCall>;
  readonly scopeCalls: ScopeCalls;
  /** By the span of an in-process publish. */
  readonly deliveries: Map<string, InProcessDelivery[]>;
  readonly subscribers: Map<string, CallbackSubscriber>;
  /** The functions that have been among them, with the keys that they had there. */
  readonly subscribed: Map<string, Set<string>>;
  /** What services do when they are asked by name, `orders.create`. */
  readonly actions: Map<string, ServiceAction[]>;
  /** Where messages come from that are handed over by a later call on the same receiver, by file and receiver; null: from several places. */
  readonly sources: Map<string, string | null>;
  /** Who hears the events of in-process buses. */
  readonly hearing: Map<string, Hearing>;
  /** The folder of the package that a file belongs to. */
  readonly packageOf: (file: string) => string;
  /** In-process buses reach whatever runs with them. */
  readonly isTogether: Together;
  /** What the project puts on the objects of frameworks, by type and name, and the names that were looked for all over. */
  readonly extensions: { readonly values: Map<string, Extension>; readonly sought: Set<string> };
  /** What things of which nothing is known have under a name. */
  readonly byName: { readonly known: Map<string, Extension>; isSeeking: boolean };
  /** What frameworks give the functions that they run for requests. */
  readonly handlers: Map<string, readonly Value[]>;
  /** Functions given to an ORM to be called around its writes. */
  readonly hooks: Map<string, GivenHook>;
  /** Closures that something unknown runs later: event listeners, what a factory returns, processors of a queue. */
  readonly handedOver: Map<string, FunctionValue>;
  /** Every closure that was made, until it has been run; null from then on. */
  readonly notRun: Map<FunctionFact, FunctionValue | null>;
  /** Functions that timers run, by their keys; and who tells later what was put into a list. */
  readonly timed: Set<string>;
  tellers: Tellers;
  readonly added: Methods;
  /** Objects at the top of modules whose functions call others of theirs: what `this` is, by function. */
  readonly owners: Map<string, Value>;
  readonly kept: Kept;
  /** Tables whose rows somebody publishes, and those that are given events. */
  readonly relayed: Set<string>;
  readonly eventTables: Set<string>;
  /** Tables that workers take rows from, each row one of them. */
  readonly claimed: Set<string>;
  readonly arounds: Arounds;
  readonly middlewares: Middlewares;
  /** Functions that some other function was seen to call. */
  readonly called: Set<string>;
  /** Those that were run for one type of event, `switch (event.type)`, and may have code for others. */
  readonly choosers: Set<FunctionRef>;
  /** Files with code that is nested too deeply to follow. */
  readonly tooDeep: Set<string>;
  /** Functions in which the analysis itself threw, by their span. */
  readonly failures: Map<string, Failure>;
  /** Specifiers of imports that cannot be resolved, by the module name of their symbols. */
  readonly missingModules: ReadonlyMap<string, string>;
  /** Names that are called on such imports, each with the specifiers. */
  readonly unreadCalls: Map<string, Set<string>>;
  /** Functions whose callees were not all followed: the work for one entry was used up, or the calls nest too deep. */
  cut: Map<string, FunctionRef>;
  /** How often a call was not followed. */
  cuts: number;
  /** Work left before the run of one entry is cut short. */
  budget: number;
  /** What the entry was given of them, and how many all before it have taken. */
  given: number;
  spent: number;
  /** Entries that used up theirs and met no publish, by package. Code in which everything calls everything would take for ever: it gets less and less. */
  readonly inVain: Map<string, number>;
  depth: number;
}

/** A binding of a dependency injection container. */
export interface Provider {
  readonly file: string;
  readonly use: Use;
  /** What it stands for, as it is written, or by itself. */
  readonly of: Expression | { readonly symbol: Symbol };
  /** Function that it stands in; null: none. */
  readonly home: FunctionFact | null;
  /** Where a container is told by a call: what that is called on, in which function, and the container that this must be; null: a decorator or an object says so. */
  readonly container: {
    readonly matcher: ContainerMatcher;
    readonly receiver: { readonly of: Expression; readonly file: string; readonly home: FunctionFact | null } | null;
  } | null;
}

/** How a container calls a function. */
export interface Injected {
  readonly matcher: ContainerMatcher;
  /** Each parameter is given what it is called, where there is such a thing. */
  readonly isClassic: boolean;
}

/** One function being run. */
export interface Frame {
  readonly file: string;
  readonly ref: FunctionRef;
  /** Class whose body this code stands in. */
  readonly classRef: ClassRef | null;
  /** The named function that this code belongs to. */
  readonly home: FunctionRef;
  self: Value;
  readonly scope: Scope;
  readonly returns: Value[];
  /** Where effects go. */
  nodes: Node[];
  reads: boolean;
  tries: number;
  /** What reads a member just now: it calls the accessor, if the member has one. */
  at: Range | null;
  /** Functions that are given away here are handlers, which run later. */
  registers: boolean;
  /** What runs when the function is done: `response.on('finish', …)`. */
  readonly atEnd: Node[];
  readonly batches: Batch[];
  /** The bus whose events it picks and turns into commands, which that runs: a saga. */
  commands?: string;
}

/** Name of the code at the top of a file. */
export const MODULE = '(module)';
export const DEPTH_LIMIT = 60;

/** The code at the top of a file, as a function. */
export function moduleRef(file: string): FunctionRef {
  return { name: MODULE, file, line: 1, span: { file, start: 0, end: 0 }, className: null };
}

export function spanOf(file: string, range: { readonly start: number; readonly end: number }): Span {
  return { file, start: range.start, end: range.end };
}

export function spanKey(span: Span): string {
  return `${span.file}:${span.start}:${span.end}`;
}

/** The same text is given each time: a new one would be hashed anew by every table that is asked for it. */
const keysIn = oncePerText(() => new Map<number, string>());

export function functionKey(file: string, id: number): string {
  return getOrMake(keysIn(file), id, () => `${file}#${id}`);
}

/** The 1-based line of an offset. */
export function lineAt(machine: Machine, file: string, offset: number): number {
  const starts = machine.program.facts(file).lineStarts;
  let low = 0;
  let high = starts.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((starts[middle] as number) <= offset) low = middle;
    else high = middle - 1;
  }
  return low + 1;
}

/** What people call a function: `Class.method`, its own name, or that of the function around it. */
export function functionRef(machine: Pick<Machine, 'program'>, file: string, fact: FunctionFact): FunctionRef {
  const known = refs.get(fact);
  if (known !== undefined) return known;
  const ref = makeRef(machine, file, fact);
  refs.set(fact, ref);
  return ref;
}

const refs = new WeakMap<FunctionFact, FunctionRef>();

function makeRef(machine: Pick<Machine, 'program'>, file: string, fact: FunctionFact): FunctionRef {
  let named = fact;
  while (named.name === null && named.parent !== null) named = machine.program.functionFact(file, named.parent);
  const className = named.classId === null ? null : machine.program.classFact({ file, id: named.classId }).name;
  const own = named.name ?? '(anonymous)';
  return {
    file,
    line: fact.line,
    span: spanOf(file, fact),
    className,
    name: className === null ? own : `${className}.${own}`,
  };
}

/** The function that a closure is part of: the one around it that somebody calls by itself. */
export function homeOf(machine: Machine, file: string, fact: FunctionFact): FunctionRef {
  let current = fact;
  for (
    let around = parentOf(machine, file, current);
    around !== null && !isOnItsOwn(machine, file, current);
    around = parentOf(machine, file, current)
  )
    current = around;
  return functionRef(machine, file, current);
}

function parentOf({ program }: Machine, file: string, { parent }: FunctionFact): FunctionFact | null {
  return parent === null ? null : program.functionFact(file, parent);
}

/** Whether a function is a method, declared at the top, the handler of a request, or what one of these gives back. */
function isOnItsOwn(machine: Machine, file: string, fact: FunctionFact): boolean {
  const maker = parentOf(machine, file, fact);
  return (
    maker === null ||
    fact.classId !== null ||
    isRoute(fact) ||
    (givenBack(maker).has(fact.id) && isOnItsOwn(machine, file, maker))
  );
}

/** Whether a function is called by the request that it answers: `POST /orders`. */
function isRoute({ name }: FunctionFact): boolean {
  return name !== null && /^[A-Z]+ \//.test(name);
}

export function classKey(ref: ClassRef): string {
  return functionKey(ref.file, ref.id);
}

const memberKeysOf = oncePerText((owner) => oncePerText((name) => `${owner}.${name}`));

/** Key of a field or a method of a class. */
export function memberKey(ref: ClassRef, name: string): string {
  return memberKeysOf(classKey(ref))(name);
}

/** Something that opens transactions of its own, a router, or an in-process bus, where it is made: what is done through it is told apart from what is done through another. */
export function withIdentity(
  machine: Machine,
  frame: Frame,
  value: ExternalValue,
  at: { readonly start: number; readonly end: number },
): ExternalValue {
  if (
    machine.catalog.isEmitter(`${value.module}:${value.type}`) ||
    machine.catalog.type(`${value.module}:${value.type}`)?.routing !== undefined
  )
    return { ...value, madeAt: `${frame.file}:${at.start}` };
  return machine.catalog.opensByCall(`${value.module}:${value.type}`) && value.transaction.kind === 'none'
    ? runnerMadeAt(machine, frame, value, at)
    : value;
}

/** A value with transactions of its own, whichever it has open at a moment. */
export function runnerMadeAt(
  machine: Machine,
  frame: Frame,
  value: ExternalValue,
  at: { readonly start: number; readonly end: number },
): ExternalValue {
  const site = { style: 'query-runner' as const, span: spanOf(frame.file, at), function: frame.home.name };
  return { ...value, transaction: { kind: 'runner', transaction: transactionAt(machine, site, null) } };
}

/** The transaction that is opened at a place; the same place gives the same one. */
export function transactionAt(machine: Machine, site: Transaction['site'], parent: Transaction | null): Transaction {
  const key = `${site.style}:${site.span.file}:${site.span.start}:${parent?.id ?? ''}`;
  const known = machine.transactions.get(key);
  if (known !== undefined) return known;
  const transaction: Transaction = { id: machine.transactions.size + 1, site, parent };
  machine.transactions.set(key, transaction);
  return transaction;
}
