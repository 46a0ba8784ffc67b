// Resolves calls of functions that plug-ins contribute. After `install({ commands: { build } })`, `context.commands.build()` calls
// `build`; the group is `commands`.
import type { CallFact, Expression, FunctionFact } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import { alternatives, UNKNOWN, type FunctionValue, type Value } from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { valueAt } from './allocation-sites.js';
import { withOwnBudget } from './budget.js';
import type { Call } from './calls.js';
import { invoke } from './invoke.js';
import type { Frame, InterpreterState } from './state.js';
import { asObject } from './whole-modules.js';

/** Groups of functions that a host gathers from its plug-ins: `install(plugIn) { merge(this.context.commands, plugIn.commands); }`. */
export interface Groups {
  /** Maps a group's name to the function that merges it, and the property of its first parameter that is merged. */
  readonly mergers: Map<string, { readonly by: string; readonly property: string }>;
  /** Calls whose first argument is an object literal, by callee name. */
  readonly calls: Map<string, { readonly file: string; readonly given: Extract<Expression, { kind: 'object' }> }[]>;
  /** Memoized functions of each group. Null: several plug-ins define that name. */
  readonly members: Map<string, ReadonlyMap<string, FunctionValue | null>>;
}

/** Step budget for evaluating one plug-in's functions. */
const BUDGET = 1_000;

/** Returns an empty index. */
export function noGroups(): Groups {
  return { mergers: new Map(), calls: new Map(), members: new Map() };
}

/** Indexes a call that may register a plug-in, `install({ … })`, or that merges a group, `merge(context.commands, plugIn.commands)`. */
export function noteGroupCall(
  state: InterpreterState,
  groups: Groups,
  { file, call }: { readonly file: string; readonly call: CallFact },
): void {
  const [first, second] = call.args;
  const name = nameOf(call.callee);
  if (first?.kind === 'object' && name !== null) {
    if (!groups.calls.has(name)) groups.calls.set(name, []);
    groups.calls.get(name)?.push({ file, given: first });
  }
  if (
    first?.kind !== 'member' ||
    second?.kind !== 'member' ||
    second.object.kind !== 'name' ||
    !isMerge(state, file, call)
  )
    return;
  const home = functionAround(state, file, call);
  const parameter = home?.parameters[0]?.binding;
  if (home?.name != null && parameter?.kind === 'name' && parameter.name === second.object.name)
    groups.mergers.set(first.name, { by: home.name, property: second.name });
}

/** Calls the plug-in function that a call refers to, as a guess, and returns its result. Null if there is no such function. */
export function callInGroup(
  state: InterpreterState,
  frame: Frame,
  { groups, call }: { readonly groups: Groups; readonly call: Call },
): Value | null {
  const fn = findInGroup(state, groups, call.fact);
  if (fn === null) return null;
  const key = functionKey(fn.file, fn.id);
  const wasCalled = state.called.has(key);
  // Plug-ins extend the context, and its value at construction would hide their additions.
  const args = call.args.map((arg) =>
    arg.kind === 'external' && state.contextTypes.has(`${arg.module}:${arg.type}`) ? UNKNOWN : arg,
  );
  const { value } = invoke(state, frame, fn, { ...call, args }, true);
  // Unseen plug-ins may call the function too, so it stays marked as uncalled and is also analysed as an entry.
  if (!wasCalled) state.called.delete(key);
  return value;
}

/** Resolves `context.commands.build(…)` if exactly one plug-in defines that function in that group. */
function findInGroup(state: InterpreterState, groups: Groups, { callee }: CallFact): FunctionValue | null {
  if (callee.kind !== 'member') return null;
  const group = nameOf(callee.object) ?? '';
  const merger = groups.mergers.get(group);
  if (merger === undefined) return null;
  if (!groups.members.has(group)) {
    const members = new Map<string, FunctionValue | null>();
    groups.members.set(group, members); // a cycle ends here
    const all = (groups.calls.get(merger.by) ?? []).flatMap(({ file, given }) =>
      given.properties.flatMap(({ name, value }) => (name === merger.property ? functionsOf(state, file, value) : [])),
    );
    for (const [name, fn] of all) members.set(name, members.has(name) ? null : fn);
  }
  return groups.members.get(group)?.get(callee.name) ?? null;
}

function functionsOf(
  state: InterpreterState,
  file: string,
  e: Expression,
): readonly (readonly [string, FunctionValue])[] {
  const objects = alternatives(
    withOwnBudget(state, BUDGET, () => asObject(state, valueAt(state, file, functionAround(state, file, e), e))),
  );
  return objects
    .flatMap((each) => (each.kind === 'object' ? [...each.fields] : []))
    .flatMap(([name, value]) => (value.kind === 'function' ? [[name, value] as const] : []));
}

function nameOf(e: Expression): string | null {
  return e.kind === 'name' || e.kind === 'member' ? e.name : null;
}

function isMerge(
  { program, catalog }: Pick<InterpreterState, 'program' | 'catalog'>,
  file: string,
  { callee }: CallFact,
): boolean {
  const name = dotted(callee);
  const symbol = name === null ? null : program.lookup(file, name);
  return (
    name === 'Object.assign' ||
    (symbol?.kind === 'external' && catalog.result(`${symbol.module}:${symbol.name}`) === 'merged')
  );
}

function functionAround({ program }: InterpreterState, file: string, e: Expression): FunctionFact | null {
  return (
    program
      .facts(file)
      .functions.filter(({ start, end }) => start <= e.start && e.end <= end)
      .sort((a, b) => b.start - a.start)[0] ?? null
  );
}
