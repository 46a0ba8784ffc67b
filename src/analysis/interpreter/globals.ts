// Resolves global variables, by running the code that assigns them.
import { oncePerObject } from '../../core/memo.js';
import { EXPORTED, type Expression, type FunctionFact, type Step } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { alternatives, UNKNOWN, type Value } from '../domain/values.js';
import { assignersAtTop, assignersOf } from '../symbols/assignments.js';
import type { Program } from '../symbols/program.js';
import { moduleFrame } from './modules.js';
import { functionRef, type InterpreterState } from './state.js';
import { runSteps } from './steps.js';
import { summarizeFunction } from './summaries.js';

/** A function or top-level statement that assigns a global. */
interface Site {
  readonly file: string;
  readonly at: FunctionFact | Step;
}

const GLOBAL_OBJECTS: ReadonlySet<string> = new Set(['global', 'globalThis']);

/** Returns `bus` for `global.bus` or `globalThis.bus`; null for other expressions. */
export function globalName(e: Expression): string | null {
  return e.kind === 'member' && e.object.kind === 'name' && GLOBAL_OBJECTS.has(e.object.name) ? e.name : null;
}

/** Returns the key of a global in `state.assigned`. */
export function globalKey(name: string): string {
  return `global#${name}`;
}

/** Returns the value assigned to a global, by `global.bus = …` or by an assignment to an undeclared variable. */
export function globalValue(state: InterpreterState, file: string, name: string): Value {
  const moduleKey = `${file}#${name}`;
  const facts = state.program.facts(file);
  const [steps, assigners] = [assignersAtTop(facts, name), assignersOf(facts, name)];
  const sites: readonly Site[] =
    steps.length + assigners.length > 0
      ? [...steps, ...assigners].map((at) => ({ file, at }))
      : (indexOf(state.program).get(name) ?? []);
  if (sites.length === 0) return UNKNOWN;
  // Marks the sites as run. The key differs from that of a module variable of the same name: `const prisma = global.prisma || …`.
  const visitedKey = `${globalKey(name)}@${file}`;
  if (!state.variables.has(visitedKey)) {
    state.variables.set(visitedKey, UNKNOWN); // a cycle ends here
    for (const site of sites) runSite(state, site);
  }
  const value = state.assigned.get(moduleKey) ?? state.assigned.get(globalKey(name)) ?? UNKNOWN;
  if (alternatives(value).some(({ kind }) => kind === 'object')) runMemberAssignments(state, name);
  return value;
}

/** Runs, once, the code in any file that assigns members of a global object: `APP.events = new EventEmitter()`. */
function runMemberAssignments(state: InterpreterState, name: string): void {
  const filled = `${globalKey(name)}.`;
  if (state.variables.has(filled)) return;
  state.variables.set(filled, UNKNOWN); // a cycle ends here
  for (const site of indexOf(state.program).get(`${name}.`) ?? []) runSite(state, site);
}

function runSite(state: InterpreterState, { file, at }: Site): void {
  if (!('parameters' in at)) runSteps(state, moduleFrame(state, file), [at]);
  else
    summarizeFunction(state, {
      value: { kind: 'function', file, id: at.id, self: UNKNOWN, scope: null },
      args: [],
      home: functionRef(state, file, at),
      isEntry: true,
    });
}

const indexOf = oncePerObject(makeIndex);

/** Indexes assignments to globals under `name`, and assignments to their members under `name.`. */
function makeIndex(program: Program): Map<string, Site[]> {
  const index = new Map<string, Site[]>();
  const note =
    (site: Site) =>
    (e: Expression): void => {
      if (e.kind !== 'assign') return;
      const name = globalName(e.target) ?? memberIndexKey(program, site.file, e.target);
      const sites = name === null ? [] : (index.get(name) ?? []);
      if (name !== null && sites.at(-1) !== site) index.set(name, [...sites, site]);
    };
  for (const { file, top, functions } of program.files.values()) {
    for (const step of top) visitSteps([step], note({ file, at: step }));
    for (const fact of functions) if (fact.parent === null) visitSteps(fact.body, note({ file, at: fact }));
  }
  return index;
}

/** Returns the index key `APP.` for the target `global.APP.events`, or for `APP.events` if the file declares no `APP`. Else null. */
function memberIndexKey(program: Program, file: string, target: Expression): string | null {
  if (target.kind !== 'member') return null;
  const { object } = target;
  const name =
    globalName(object) ??
    (object.kind === 'name' && object.name !== EXPORTED && program.lookup(file, object.name) === null
      ? object.name
      : null);
  return name === null ? null : `${name}.`;
}
