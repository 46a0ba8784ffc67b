import { ANYTHING, decoration, runPutting, seenFrom } from './extensions.js';
import { ANY_FIELD, type Expression } from '../facts.js';
import { memberValue } from './members.js';
import type { Extension, Frame, Machine } from '../run/machine.js';
import { alternatives, orElse, UNKNOWN, type Value } from './values.js';
import { visitFile, visitSteps } from '../walk-expressions.js';
import { noGroups, noteGroupCall, type Groups } from '../injection/groups.js';

/** What has a store for each kind of data, and nothing else: `const { Order } = context.dataAccess`. */
const STORES = /^(?:dataAccess|repositories|daos)$/;

/** Steps that may be taken to see what is put under one name. */
const BUDGET = 1_000;

/** A member of a value, or, where that may have been given more than is known here, what is put under this name: `ctx.bus`, `const { bus } = ctx`. */
export function memberOrHung(machine: Machine, frame: Frame, value: Value, name: string): Value {
  const isOpen =
    value.kind === 'unknown'
      ? value.foreign === undefined
      : value.kind === 'object' && !value.fields.has(name) && !value.fields.has(ANY_FIELD);
  const own = isOpen ? UNKNOWN : memberValue(machine, frame, value, name);
  const mayBeDecorated =
    own.kind === 'unknown' &&
    value.kind === 'external' &&
    machine.catalog.isForeign(value.module) &&
    namesAsked(machine).decorated.has(name);
  const found = isOpen || mayBeDecorated ? orElse(hungByName(machine, frame.file, name), own) : own;
  return found.kind === 'unknown' && found.foreign === undefined && STORES.test(name)
    ? { kind: 'unknown', foreign: 'data-access' }
    : found;
}

/**
 * What something has under a name of which nothing else is known: the context that start-up fills, `ctx.bus = makeBus()`, and that everyone is
 * handed. Told where the package, or else the whole project, puts one thing there only.
 */
function hungByName(machine: Machine, file: string, name: string): Value {
  const { byName } = machine;
  if (!namesAsked(machine).all.has(name)) return UNKNOWN;
  if (!byName.known.has(name)) {
    // While one is sought, the others may not be found yet: what is seen then is not kept.
    if (byName.isSeeking) machine.kept.changes += 1;
    else byName.known.set(name, seek(machine, name));
  }
  const all = alternatives(seenFrom(machine, file, byName.known.get(name)));
  const [thing, other] = all.length > 1 ? all.filter((each) => !isIdle(machine, each)) : all;
  return thing === undefined || other !== undefined || !isThing(machine, thing) ? UNKNOWN : supposed(thing);
}

function seek(machine: Machine, name: string): Extension {
  const { budget, depth, cuts, cut } = machine;
  Object.assign(machine, { budget: BUDGET, depth: 0, cut: new Map() });
  machine.byName.isSeeking = true;
  try {
    runPutting(machine, name);
  } finally {
    // Code that nests too deeply ends the run of the entry, and not the search for other names.
    machine.byName.isSeeking = false;
    Object.assign(machine, { budget, depth, cuts, cut });
  }
  return machine.extensions.values.get(`${ANYTHING}.${name}`) ?? new Map<string, Value>();
}

/** Whether nothing that it has does anything: it stands in for what works, `{ publish: async () => {} }`. */
function isIdle({ program }: Machine, value: Value): boolean {
  return (
    value.kind === 'object' &&
    value.fields.size > 0 &&
    [...value.fields.values()].every(
      (field) => field.kind === 'function' && program.functionFact(field.file, field.id).body.length === 0,
    )
  );
}

/** The name alone says so: what is done through it is found with less confidence, and not rewritten. */
function supposed(thing: Value): Value {
  return thing.kind === 'external'
    ? { ...thing, isUncertain: true }
    : thing.kind === 'instance'
      ? { ...thing, isGuess: true }
      : thing;
}

/** Whether something works for others: it is no data, and no transaction, which is another one each time. */
function isThing(machine: Machine, value: Value): boolean {
  if (value.kind === 'external')
    return (
      value.transaction.kind === 'none' && machine.catalog.type(`${value.module}:${value.type}`)?.isEntity !== true
    );
  if (value.kind === 'instance') return value.transaction.kind === 'none';
  return (
    value.kind === 'object' &&
    [...value.fields.values()].some((field) =>
      alternatives(field).some(({ kind }) => kind === 'function' || kind === 'external' || kind === 'instance'),
    )
  );
}

/** The groups of functions that the project gathers from plug-ins. */
export function groupsOf(machine: Machine): Groups {
  return namesAsked(machine).groups;
}

interface Names {
  readonly all: ReadonlySet<string>;
  /** Those that a framework is told. */
  readonly decorated: ReadonlySet<string>;
  readonly groups: Groups;
}

const asked = new WeakMap<Machine, Names>();

/** The names behind which some call may write or publish: store, bus in `ctx.store.collection('orders').insertOne(…)`, `ctx.bus.emit(…)`; and those that a framework is told, `server.decorate('request', 'bus', bus)`. */
function namesAsked(machine: Machine): Names {
  const known = asked.get(machine);
  if (known !== undefined) return known;
  const names = new Set<string>();
  const decorated = new Set<string>();
  const groups = noGroups();
  const own = ownEffectNames(machine);
  for (const facts of machine.program.files.values()) {
    visitFile(facts, (e) => {
      if (e.kind !== 'call') return;
      noteGroupCall(machine, groups, { file: facts.file, call: e });
      const told = decoration(e);
      if (told !== null) decorated.add(told);
      if (e.callee.kind === 'member' && (own.has(e.callee.name) || machine.catalog.isEffectName(e.callee.name)))
        addNames(e.callee.object, names);
    });
  }
  const found = { all: new Set([...names, ...decorated]), decorated, groups };
  asked.set(machine, found);
  return found;
}

/** Methods of the project that write or publish through what their object has, `deliver(parcel) { return this.client.send(parcel); }`, by their names. */
function ownEffectNames({ catalog, program }: Machine): ReadonlySet<string> {
  const names = new Set<string>();
  for (const { functions } of program.files.values())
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

function addNames(receiver: Expression, names: Set<string>): void {
  for (let e = receiver; ;) {
    if (e.kind === 'member' || e.kind === 'name') names.add(e.name);
    if (e.kind === 'member') e = e.object;
    else if (e.kind === 'call') e = e.callee;
    else if (e.kind === 'await' || e.kind === 'cast') e = e.of;
    else return;
  }
}
