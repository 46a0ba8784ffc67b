import { hash } from 'node:crypto';
import { moveIntoBatches } from '../effects/batches.js';
import { bindParameter } from './parameters.js';
import { asCallersSeeIt } from './push-calls.js';
import { oncePerObject } from '../../core/memo.js';
import type { FunctionRef } from '../../core/finding.js';
import { runAround } from './around.js';
import { selfOf } from '../values/commonjs.js';
import { decoratorsIn } from '../values/composed.js';
import type { Node } from '../effects/effects.js';
import { genericResult } from '../values/generics.js';
import { heldAs, withHeld } from '../values/held.js';
import { keptKey } from '../values/kept.js';
import type { FunctionFact } from '../facts.js';
import { endRun, isVariant, keyAtStart, keyNow, repeat, startRun } from '../values/lists.js';
import {
  DEPTH_LIMIT,
  functionKey,
  functionRef,
  homeOf,
  spanOf,
  transactionAt,
  type Frame,
  type Machine,
  type Summary,
} from './machine.js';
import type { ClassRef } from '../program/program.js';
import { ambientScope } from '../effects/propagation.js';
import { runSteps } from './steps.js';
import { either } from '../values/texts.js';
import { typeValue } from '../values/typing.js';
import { flushedAtEnd } from '../effects/unit-of-work.js';
import { valueKey } from '../values/keys.js';
import { Names, orElse, UNKNOWN, type FunctionValue, type Scope, type Value } from '../values/values.js';
import { tellHandlesApart } from '../effects/handed-in.js';
import { recordFailure } from './internal-errors.js';

const NOTHING: Summary = { nodes: [], value: UNKNOWN, reads: false };

export interface Run {
  readonly value: FunctionValue;
  readonly args: readonly Value[];
  readonly options?: Scope['options'];
  readonly home: FunctionRef;
  /** Nobody in the project calls it: parameters have what their types promise, or are missing. */
  readonly isEntry?: boolean;
  /** A library runs the closure in place: it is part of its home. */
  readonly isInline?: boolean;
}

/** What a run of a function does. Equal runs are done once; a run within itself does nothing. */
export function runFunction(machine: Machine, run: Run): Summary {
  const { value, args } = run;
  const key = shortened(
    `${functionKey(value.file, value.id)}${value.isBare === true ? '-' : ''}(${value.self.kind === 'object' ? value.self.id : valueKey(value.self)};${args.map((arg) => valueKey(arg)).join()})${run.isEntry === true ? '!' : ''}${run.options === undefined ? '' : [...run.options].join()}${keptKey(machine)}`,
  );
  const scopes = scopesIn([value, ...args]);
  // Closures do the same as long as what they see does not change; the next entry makes others.
  const shared = scopes.length === 0 ? key : `${key}~${scopes.map(markOf).join()}`;
  const memory = scopes.length === 0 ? machine.summaries : machine.ofClosures;
  const known = recall(machine, memory, shared);
  if (known !== undefined) return known;
  const fact = machine.program.functionFact(value.file, value.id);
  // `traced('save', () => traced('tell', tell))`: the function that the inner closure calls is another one.
  const seen = value.scope === null ? '' : functionsSeenBy(value.scope);
  // What is given a closure that calls it again ends there; what calls itself with another closure each time would go on for ever.
  const given =
    machine.caller !== null && isWithin(machine, machine.caller, value)
      ? ''
      : scopesIn(args).map(functionsSeenBy).join();
  const [current, nesting] = [`${key}~${seen}~${given}`, `${nestingKey(run)}~${seen}`];
  const nested = machine.nested.get(nesting) ?? 0;
  const isAgain = machine.running.has(current) || nested >= NESTING_LIMIT;
  const isOver = machine.depth >= DEPTH_LIMIT || machine.budget <= 0;
  if (!isAgain && isOver) {
    machine.cuts += 1;
    machine.cut.set(functionKey(run.home.file, run.home.span.start), run.home);
  }
  if (isAgain || isOver) return { ...NOTHING, value: promisedBy(machine, value.file, fact) };
  const { caller } = machine;
  machine.caller = value;
  machine.running.add(current);
  machine.nested.set(nesting, nested + 1);
  machine.depth += 1;
  const { changes } = machine.kept;
  const start = startRun(machine.lists);
  const done = runIsolated(machine, run, fact);
  const lists = endRun(machine.lists, start);
  const summary: Summary =
    lists === undefined ? done : { nodes: done.nodes, value: done.value, reads: done.reads, isCut: done.isCut, lists };
  machine.depth -= 1;
  machine.nested.set(nesting, nested);
  machine.running.delete(current);
  machine.caller = caller;
  if (machine.kept.changes === changes) keep(machine, memory, shared, summary);
  return summary;
}

/** Runs a function; an internal error ends only this run. A stack overflow is left to the entry. */
function runIsolated(machine: Machine, run: Run, fact: FunctionFact): Summary {
  try {
    return runAround(machine, run, fact) ?? runBody(machine, run, fact);
  } catch (error) {
    if (error instanceof RangeError) throw error;
    return { ...NOTHING, nodes: [recordFailure(machine, functionRef(machine, run.value.file, fact), error)] };
  }
}

/** What a function says that it gives. That may be what it gives itself: `get oars(): Shed['oars']`. */
function promisedBy(machine: Machine, file: string, { id, returns }: FunctionFact): Value {
  const key = `:${functionKey(file, id)}`;
  if (machine.running.has(key)) return UNKNOWN;
  machine.running.add(key);
  const value = typeValue(machine, file, returns);
  machine.running.delete(key);
  return value;
}

/** Whether a function is another one, or stands in it. */
function isWithin({ program }: Machine, { file, id }: FunctionValue, outer: FunctionValue): boolean {
  if (file !== outer.file) return false;
  for (let at: number | null = id; at !== null; at = program.functionFact(file, at).parent)
    if (at === outer.id) return true;
  return false;
}

const LONGEST_KEY = 200;

/** A short key for a long one, which may hold pages of SQL and is kept until the scan ends. */
function shortened(key: string): string {
  return key.length <= LONGEST_KEY ? key : hash('sha1', key, 'base64');
}

/** Changes with what a closure can see. */
function markOf(scope: Scope): string {
  return scope.parent === null ? scope.names.mark : `${scope.names.mark}<${markOf(scope.parent)}`;
}

const functionsSeen = new WeakMap<Scope, { readonly mark: string; readonly keys: string }>();

/** Equal for scopes whose names stand for the same functions. */
function functionsSeenBy(scope: Scope): string {
  const { mark } = scope.names;
  let known = functionsSeen.get(scope);
  if (known?.mark !== mark) {
    known = {
      mark,
      keys: [...scope.names.values()].flatMap((value) => (value.kind === 'function' ? [valueKey(value)] : [])).join(),
    };
    functionsSeen.set(scope, known);
  }
  return scope.parent === null ? known.keys : `${known.keys}<${functionsSeenBy(scope.parent)}`;
}

/** Runs that were cut short, after which what they gave is kept: it will be no more for the next one. */
const MOST_LOST = 2;

/** What an equal run did before; it does the same to lists. */
function recall(machine: Machine, memory: ReadonlyMap<string, Summary>, key: string): Summary | undefined {
  const latest = memory.get(key);
  const lists = latest?.lists;
  const known =
    lists === undefined
      ? latest
      : (memory.get(keyNow(key, lists)) ?? (isVariant(machine.lists, key) ? undefined : latest));
  if (known?.lists !== undefined) repeat(machine.lists, known.lists);
  if (known?.isCut === true) machine.cuts += 1;
  return known;
}

/** Keeps what a run does. What was cut short for one entry may be whole for the next. */
function keep(machine: Machine, memory: Map<string, Summary>, key: string, summary: Summary): void {
  if (machine.budget > 0) {
    memory.set(key, summary);
    if (summary.lists !== undefined) memory.set(keyAtStart(key, summary.lists), summary);
    return;
  }
  const lost = (machine.lost.get(key) ?? 0) + 1;
  machine.lost.set(key, lost);
  if (lost >= MOST_LOST) memory.set(key, { ...summary, isCut: true });
}

/** What the closures among some values see, and those among their fields. */
function scopesIn(values: readonly Value[], found: Scope[] = []): readonly Scope[] {
  for (const value of values) {
    if (value.kind === 'function' && value.scope !== null) found.push(value.scope);
    if (value.kind === 'union') scopesIn(value.of, found);
    if (value.kind !== 'object') continue;
    for (const field of value.fields.values())
      if (field.kind === 'function' && field.scope !== null) found.push(field.scope);
  }
  return found;
}

/** A function that calls itself with other data each time, down a tree say, does the same at each level: it is followed this far. */
const NESTING_LIMIT = 2;

/** Equal for runs of one function that were given the same things to call. */
function nestingKey({ value, args }: Run): string {
  const callables = args.filter(
    ({ kind }) => kind === 'function' || kind === 'instance' || kind === 'external' || kind === 'method',
  );
  return `${functionKey(value.file, value.id)}(${valueKey(value.self)};${callables.map((arg) => valueKey(arg)).join()})`;
}

function runBody(machine: Machine, run: Run, fact: FunctionFact): Summary {
  const { value } = run;
  machine.budget -= 1 + fact.body.length;
  if (value.scope !== null) machine.notRun.set(fact, null);
  const scope: Scope = {
    parent: value.scope,
    names: new Names(),
    definitions: new Map(),
    isBoundary: run.isInline !== true,
    given: fact.isArrow ? undefined : run.args,
    parameters: parameterIndexes(fact),
    options: run.options,
  };
  const frame: Frame = {
    file: value.file,
    ref: run.isInline === true ? run.home : functionRef(machine, value.file, fact),
    home: value.scope === null ? homeOf(machine, value.file, fact) : run.home,
    classRef: classAround(machine, value.file, fact),
    self: selfOf(machine, value),
    scope,
    returns: [],
    nodes: [],
    reads: false,
    tries: 0,
    at: null,
    registers: false,
    atEnd: [],
    batches: [],
  };
  fact.parameters.forEach((parameter, index) => bindParameter(machine, frame, parameter, run, index));
  if (run.isEntry === true && scope.names.size > 1) tellHandlesApart(machine, frame);
  runSteps(machine, frame, fact.body);
  if (frame.batches.length > 0) moveIntoBatches(frame, fact.body);
  if (frame.atEnd.length > 0)
    frame.nodes = [{ kind: 'try', block: frame.nodes, handler: null, finalizer: frame.atEnd }];
  const given = heldAs(machine, value.self, fact.returns) ?? either(...frame.returns);
  const returned =
    given.kind === 'unknown' && fact.returns !== null ? genericResult(machine, value.file, fact, run.args) : given;
  const result = returned.kind === 'unknown' ? orElse(typeValue(machine, value.file, fact.returns), given) : returned;
  const nodes = withDecorators(machine, frame, fact);
  return {
    nodes: value.scope === null && run.isEntry !== true ? asCallersSeeIt(nodes) : nodes,
    value: withHeld(machine, value.file, fact.returns, result),
    reads: frame.reads,
  };
}

const parameterIndexes = oncePerObject(
  ({ parameters }: FunctionFact): Scope['parameters'] =>
    new Map(
      parameters.flatMap(({ binding }, index) => (binding.kind === 'name' ? [[binding.name, index] as const] : [])),
    ),
);

/** An arrow function keeps the `super` of the method that it stands in. */
function classAround(machine: Machine, file: string, fact: FunctionFact): ClassRef | null {
  if (fact.classId !== null) return { file, id: fact.classId };
  return fact.isArrow && fact.parent !== null
    ? classAround(machine, file, machine.program.functionFact(file, fact.parent))
    : null;
}

/** Wraps the nodes of a function whose decorator, or whose class's, opens a transaction around it. */
function withDecorators(machine: Machine, frame: Frame, fact: FunctionFact): readonly Node[] {
  const ofClass =
    fact.classId === null || fact.name === 'constructor'
      ? []
      : machine.program.classFact({ file: frame.file, id: fact.classId }).decorators;
  for (const decorator of [...fact.decorators, ...ofClass]) {
    const applied = decoratorsIn(machine, frame.file, decorator).find(
      ({ name }) => machine.catalog.decorator(name) !== undefined,
    );
    const matcher = applied === undefined ? undefined : machine.catalog.decorator(applied.name);
    if (applied === undefined || matcher === undefined) continue;
    const transaction = transactionAt(
      machine,
      { style: 'ambient', span: spanOf(frame.file, decorator), function: frame.ref.name },
      null,
    );
    const body = flushedAtEnd(frame.nodes, frame.reads, matcher, {
      span: spanOf(frame.file, decorator),
      line: decorator.line,
    });
    return ambientScope(
      { kind: 'scope', transaction, ambient: matcher.joins, body, line: decorator.line },
      applied.args,
    );
  }
  return frame.nodes;
}
