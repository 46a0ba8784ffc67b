import type { FunctionRef } from '../../core/finding.js';
import type { Expression, FunctionFact, Range, Step } from '../../ir/facts.js';
import { allSteps, expressionsBelow, expressionsOf, partsOf, visitSteps } from '../../ir/visit.js';
import type { PublishEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { STORING_METHOD } from '../heuristics/buses.js';
import { allocationSitesOf } from '../interpreter/allocation-sites.js';
import type { InterpreterState } from '../interpreter/state.js';
import { functionKey } from '../symbols/keys.js';
import type { ClassRef, Program } from '../symbols/program.js';

/** How many objects may lie between a run and an emitter that it makes: a session, which has a chat, which has the emitter. */
const DEEPEST = 4;

/** Calls by which a process starts: the top of a module calls `main()`, which calls `createApp()`. */
const MAIN = 2;

/**
 * Whether an entry itself makes the emitter that an event is told on, for as long as it runs: `const chat = new Chat(); chat.on('reply', show); await chat.start()`. Only what this
 * run has given it hears the event: that is a call of a function, and no bus.
 */
export type IsPrivate = (publish: Occurrence<PublishEffect>, entry: FunctionRef) => boolean;

/** What calls what, by the keys of functions. */
type Graph = ReadonlyMap<string, ReadonlySet<string>>;

/** To be made when every function has been run. */
export function privateEmitters(state: InterpreterState): IsPrivate {
  const known = new Map<string, { readonly makers: ReadonlySet<string>; readonly around: ReadonlySet<string> }>();
  let graphs: ReturnType<typeof callsOf> | undefined;
  /** The functions that make an emitter, and those whose run it belongs to. */
  const runsOf = (made: string): { readonly makers: ReadonlySet<string>; readonly around: ReadonlySet<string> } => {
    const makers = new Set(makersOf(state, made) ?? []);
    if (makers.size === 0) return { makers, around: makers };
    graphs ??= callsOf(state);
    // An entry may be part of a run that was too large to be followed.
    return { makers, around: new Set([...reachedFrom(makers, graphs.callers), ...reachedFrom(makers, graphs.called)]) };
  };
  return ({ effect: { transport, emitter: [made] = [] }, stack }, entry) => {
    const own = keyOf(state, entry);
    if (transport !== 'in-process' || made === undefined) return false;
    let runs = known.get(made);
    if (runs === undefined) known.set(made, (runs = runsOf(made)));
    const { makers, around } = runs;
    // What `main()` makes at the top of a module lives as long as the process.
    const below = own === null ? stack.slice(MAIN) : stack;
    return (
      makers.size > 0 && (around.has(own ?? '') || below.some(({ callee }) => makers.has(keyOf(state, callee) ?? '')))
    );
  };
}

function keyOf({ program }: InterpreterState, { file, span }: FunctionRef): string | null {
  const fact = program.functionAt(span);
  return fact === undefined ? null : functionKey(file, fact.id);
}

/** The functions that make an emitter of this identity for themselves. Null: somebody may keep one for longer. */
function makersOf({ program }: InterpreterState, made: string): readonly string[] | null {
  const hash = made.lastIndexOf('#');
  if (hash >= 0 && program.files.has(made.slice(0, hash)))
    return makersOfClass(program, { file: made.slice(0, hash), id: Number(made.slice(hash + 1)) }, 0);
  const colon = made.lastIndexOf(':');
  return makersAt(program, made.slice(0, colon), Number(made.slice(colon + 1)), 0);
}

function makersOfClass(program: Program, ref: ClassRef, depth: number): readonly string[] | null {
  if (depth > DEEPEST) return null;
  const all = allocationSitesOf(program, ref).map(({ file, start }) => makersAt(program, file, start, depth));
  return all.includes(null) ? null : [...new Set(all.flatMap((each) => each ?? []))];
}

function makersAt(program: Program, file: string, start: number, depth: number): readonly string[] | null {
  const { classes, functions } = program.facts(file);
  const owner = classes.find(({ fields }) =>
    fields.some(({ isStatic, value }) => !isStatic && value !== null && holds(value, start)),
  );
  if (owner !== undefined) return makersOfClass(program, { file, id: owner.id }, depth + 1);
  const home = functions.findLast((fn) => holds(fn, start));
  // A script that nobody imports is a process of its own.
  if (home === undefined) return isImported(program, file) ? null : [];
  const keeper = keeperOf(home, start);
  if (keeper === 'run') return [functionKey(file, home.id)];
  const classId = keeper === 'object' ? classAround(functions, home) : null;
  return classId === null ? null : makersOfClass(program, { file, id: classId }, depth + 1);
}

function holds({ start, end }: Range, at: number): boolean {
  return start <= at && at < end;
}

/** The class of `this` in a function. */
function classAround(
  functions: readonly FunctionFact[],
  { isStatic, isArrow, classId, parent }: FunctionFact,
): number | null {
  if (isStatic) return null;
  const around = isArrow && classId === null && parent !== null ? functions[parent] : undefined;
  return around === undefined ? classId : classAround(functions, around);
}

/** Who keeps what a function makes at a place: just its run, the object that it is a method of, or others. */
function keeperOf({ body }: FunctionFact, start: number): 'run' | 'object' | 'others' {
  const step = allSteps(body).find(
    (each) =>
      (each.kind === 'declare' || each.kind === 'return' || each.kind === 'throw') &&
      each.value !== null &&
      holds(each.value, start),
  );
  if (step?.kind === 'declare')
    return step.binding.kind === 'name' && isHandedOn(body, step.binding.name) ? 'others' : 'run';
  if (step !== undefined) return 'others';
  const root = expressionsOf(body).find((e) => holds(e, start));
  for (let e = root; e !== undefined; e = partsOf(e).find((part) => holds(part, start))) {
    if (e.kind === 'call' && e.args.some((arg) => holds(arg, start))) return 'others';
    if (e.kind !== 'assign') continue;
    const { target } = e;
    if (target.kind === 'member' && target.object.kind === 'this') return 'object';
    return target.kind === 'name' &&
      e.isFallback !== true &&
      declares(body, target.name) &&
      !isHandedOn(body, target.name)
      ? 'run'
      : 'others';
  }
  return 'run';
}

function declares(body: readonly Step[], name: string): boolean {
  return allSteps(body).some(
    (step) => step.kind === 'declare' && step.binding.kind === 'name' && step.binding.name === name,
  );
}

/** Whether a function returns what it has under a name, or puts it where others find it: `current = chat`, `chats.set(id, chat)`. */
function isHandedOn(body: readonly Step[], name: string): boolean {
  const isIt = (e: Expression | null): boolean => e?.kind === 'name' && e.name === name;
  const isWithin = (e: Expression | null): boolean =>
    isIt(e) || (e?.kind === 'object' && e.properties.some(({ value }) => isIt(value)));
  if (allSteps(body).some((step) => step.kind === 'return' && isWithin(step.value))) return true;
  return expressionsBelow(body).some(
    (e) =>
      (e.kind === 'assign' && isWithin(e.value)) ||
      (e.kind === 'call' && e.callee.kind === 'member' && STORING_METHOD.test(e.callee.name) && e.args.some(isWithin)),
  );
}

const imported = new WeakMap<Program, ReadonlySet<string>>();

function isImported(program: Program, file: string): boolean {
  const files = imported.getOrInsertComputed(
    program,
    () => new Set([...program.files.keys()].flatMap((each) => program.importsOf(each))),
  );
  return files.has(file);
}

/** Who calls each function, or has it written within; and what each calls itself. */
function callsOf(state: InterpreterState): { readonly callers: Graph; readonly called: Graph } {
  const [callers, called] = [new Map<string, Set<string>>(), new Map<string, Set<string>>()];
  const add = (graph: Map<string, Set<string>>, from: string, to: string): void =>
    void graph.set(from, (graph.get(from) ?? new Set()).add(to));
  for (const { file, functions } of state.program.files.values()) {
    for (const { id, body } of functions) {
      const own = functionKey(file, id);
      visitSteps(body, (e) => {
        if (e.kind === 'function') add(callers, functionKey(file, e.id), own);
        const callee = e.kind === 'call' ? state.calls.get(e)?.callee : undefined;
        for (const fn of callee?.kind === 'project' ? callee.functions : []) {
          const key = keyOf(state, fn);
          if (key === null) continue;
          add(callers, key, own);
          add(called, own, key);
        }
      });
    }
  }
  return { callers, called };
}

function reachedFrom(starts: ReadonlySet<string>, graph: Graph): ReadonlySet<string> {
  const found = new Set(starts);
  // A set goes on with what is added meanwhile.
  for (const key of found) for (const next of graph.get(key) ?? []) found.add(next);
  return found;
}
