// Field-based analysis: resolves a property by its name alone, when the receiver is not known.
import { promisified } from '../../adapters/catalog.js';
import { oncePerObject } from '../../core/memo.js';
import { ANY_FIELD, type Expression } from '../../ir/facts.js';
import { visitFile, visitSteps } from '../../ir/visit.js';
import { alternatives, orElse, UNKNOWN, type Value } from '../domain/values.js';
import { DATA_ACCESS_OBJECT } from '../heuristics/unknown-calls.js';
import { ANYTHING, decoratedName, runPropertySetters, seenFrom } from './extensions.js';
import { noGroups, noteGroupCall, type Groups } from './groups.js';
import { memberValue } from './members.js';
import { listOwnFiles, type Extension, type Frame, type InterpreterState } from './state.js';

/** Step budget for finding the values assigned to one property name. */
const BUDGET = 1_000;

/** Reads a member. If the receiver may have untracked properties, falls back to a lookup by name: `ctx.bus`, `const { bus } = ctx`. */
export function resolveMemberWithFallback(state: InterpreterState, frame: Frame, value: Value, name: string): Value {
  if (!state.isJavaScript) return memberValue(state, frame, value, name);
  // Open: an unknown value that comes from no package (`foreign`), or an object that lacks the field.
  const isOpen =
    value.kind === 'unknown'
      ? value.foreign === undefined
      : value.kind === 'object' && ![name, promisified(name), ANY_FIELD].some((each) => value.fields.has(each));
  const direct = isOpen ? UNKNOWN : memberValue(state, frame, value, name);
  const mayBeDecorated =
    direct.kind === 'unknown' &&
    value.kind === 'external' &&
    state.catalog.isForeign(value.module) &&
    nameIndex(state).decorated.has(name);
  const found = isOpen || mayBeDecorated ? orElse(resolvePropertyByName(state, frame.file, name), direct) : direct;
  // An unknown member that is named like a data access object counts as coming from a placeholder package.
  return found.kind === 'unknown' && found.foreign === undefined && DATA_ACCESS_OBJECT.test(name)
    ? { kind: 'unknown', foreign: 'data-access' }
    : found;
}

/**
 * Field-based fallback for an unknown receiver, such as a context that start-up code fills: `ctx.bus = makeBus()`. It
 * applies if the package, or else the whole project, assigns only one value under that name.
 */
function resolvePropertyByName(state: InterpreterState, file: string, name: string): Value {
  const { byName } = state;
  if (!nameIndex(state).all.has(name)) return UNKNOWN;
  if (!byName.known.has(name)) {
    // A lookup nested in another may be incomplete. Counting a change keeps its callers from being memoized.
    if (byName.isSeeking) state.asyncContext.changes += 1;
    else byName.known.set(name, findAssignedValues(state, name));
  }
  const all = alternatives(seenFrom(state, file, byName.known.get(name)));
  const [candidate, other] = all.length > 1 ? all.filter((each) => !isStub(state, each)) : all;
  return candidate === undefined || other !== undefined || !isService(state, candidate) ? UNKNOWN : asGuess(candidate);
}

/** Runs the functions that assign a property, on a budget of their own. Returns the assigned values by package. */
function findAssignedValues(state: InterpreterState, name: string): Extension {
  const { budget, depth, cuts, cut } = state;
  Object.assign(state, { budget: BUDGET, depth: 0, cut: new Map() });
  state.byName.isSeeking = true;
  try {
    runPropertySetters(state, name);
  } finally {
    // Too deep a nesting aborts the current entry, but must not block later lookups.
    state.byName.isSeeking = false;
    Object.assign(state, { budget, depth, cuts, cut });
  }
  return state.extensions.values.get(`${ANYTHING}.${name}`) ?? new Map<string, Value>();
}

/** True for a stub whose members are all empty functions: `{ publish: async () => {} }`. */
function isStub({ program }: InterpreterState, value: Value): boolean {
  return (
    value.kind === 'object' &&
    value.fields.size > 0 &&
    [...value.fields.values()].every(
      (field) => field.kind === 'function' && program.functionFact(field.file, field.id).body.length === 0,
    )
  );
}

/** Marks a value as guessed from its name: its effects are reported with less confidence, and not rewritten. */
function asGuess(value: Value): Value {
  return value.kind === 'external'
    ? { ...value, isUncertain: true }
    : value.kind === 'instance'
      ? { ...value, isGuess: true }
      : value;
}

/** True for a service or client, as opposed to plain data or a transaction, which differs on each use. */
function isService(state: InterpreterState, value: Value): boolean {
  if (value.kind === 'external')
    return value.transaction.kind === 'none' && state.catalog.type(`${value.module}:${value.type}`)?.isEntity !== true;
  if (value.kind === 'instance') return value.transaction.kind === 'none';
  return (
    value.kind === 'object' &&
    [...value.fields.values()].some((field) =>
      alternatives(field).some(({ kind }) => kind === 'function' || kind === 'external' || kind === 'instance'),
    )
  );
}

/** Returns the groups of functions that the project gathers from plug-ins, which are indexed in the same pass as the names. */
export function groupsOf(state: InterpreterState): Groups {
  return nameIndex(state).groups;
}

interface NameIndex {
  /** The names that may be resolved by name alone. */
  readonly all: ReadonlySet<string>;
  /** Names that are registered with a framework, as by `server.decorate`. */
  readonly decorated: ReadonlySet<string>;
  readonly groups: Groups;
}

/** Collects receiver names of possible writes and publishes (`bus` in `ctx.bus.emit(…)`), and names registered by `server.decorate('request', 'bus', bus)`. */
const nameIndex = oncePerObject((state: InterpreterState): NameIndex => {
  const receivers = new Set<string>();
  const decorated = new Set<string>();
  const effectMethods = ownEffectNames(state);
  const groups = noGroups();
  for (const facts of listOwnFiles(state)) {
    visitFile(facts, (e) => {
      if (e.kind !== 'call') return;
      noteGroupCall(state, groups, { file: facts.file, call: e });
      const decoratedProperty = decoratedName(e);
      if (decoratedProperty !== null) decorated.add(decoratedProperty);
      if (e.callee.kind === 'member' && (effectMethods.has(e.callee.name) || state.catalog.isEffectName(e.callee.name)))
        addNames(e.callee.object, receivers);
    });
  }
  return { all: new Set([...receivers, ...decorated]), decorated, groups };
});

/** Returns the names of project methods that write or publish through a field: `deliver(parcel) { return this.client.send(parcel); }`. */
function ownEffectNames(state: InterpreterState): ReadonlySet<string> {
  const { catalog } = state;
  const names = new Set<string>();
  for (const { functions } of listOwnFiles(state))
    for (const { name, classId, body } of functions) {
      if (classId === null || name === null) continue;
      visitSteps(body, (e) => {
        const receiver =
          e.kind === 'call' && e.callee.kind === 'member' && catalog.isEffectName(e.callee.name)
            ? e.callee.object
            : null;
        if (receiver?.kind === 'member' && receiver.object.kind === 'this') names.add(name);
      });
    }
  return names;
}

/** Adds every name in a receiver: `ctx`, `db` and `orders` for `ctx.db.orders()`. */
function addNames(receiver: Expression, names: Set<string>): void {
  for (let e = receiver; ;) {
    if (e.kind === 'member' || e.kind === 'name') names.add(e.name);
    if (e.kind === 'member') e = e.object;
    else if (e.kind === 'call') e = e.callee;
    else if (e.kind === 'await' || e.kind === 'cast') e = e.of;
    else return;
  }
}
