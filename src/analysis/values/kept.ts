import type { Catalog } from '../../adapters/catalog.js';
import { homeFact } from '../program/assignments.js';
import type { Call } from '../run/calls.js';
import { runCallbacks } from '../run/callbacks.js';
import type { FileFacts, FunctionFact } from '../facts.js';
import { functionKey, homeOf, type Frame, type Machine } from '../run/machine.js';
import { runFunction } from '../run/run.js';
import { valuesIn } from './maps.js';
import { instanceOf } from './instances.js';
import { valueKey } from './keys.js';
import { alternatives, union, UNKNOWN, type ExternalValue, type FunctionValue, type Value } from './values.js';
import { visitSteps } from '../walk-expressions.js';

/** What is kept for as long as something runs: the handles of transactions, and lists and maps that may be given them. */
export interface Kept {
  values: ReadonlyMap<string, Value>;
  /** Changes whenever something is kept that does not end with the function that keeps it. */
  changes: number;
  /** The handles that are kept at times, and where. */
  readonly known: Map<string, Value>;
  /** What is kept around the handlers of requests. */
  readonly around: Map<string, Value>;
  /** The places for which the functions that keep something have been run. */
  readonly sought: Set<string>;
}

const NOTHING: Kept['values'] = new Map();

export function keptNothing(): Kept {
  return { values: NOTHING, changes: 0, known: new Map(), around: new Map(), sought: new Set() };
}

/** Equal where the same is kept. Empty: nothing is. */
export function keptKey({ kept: { values } }: Machine): string {
  return values.size === 0 ? '' : [...values].map(([name, value]) => `${name}=${valueKey(value)}`).join();
}

/** A call of something that keeps values for as long as something runs: `storage.run(store, work)`, `storage.getStore()`, `cls.set('trx', trx)`. Null: the call is about something else. */
export function callKeeper(machine: Machine, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  const type = `${receiver.module}:${receiver.type}`;
  const keeps = machine.catalog.type(type)?.keeps;
  if (keeps === undefined) return null;
  const method = call.method as string;
  const place = `${type}/${receiver.target ?? ''}`;
  if (keeps.run?.includes(method) === true) {
    const [value = UNKNOWN] = call.args;
    if (isMiddleware(machine, frame) && mayHoldHandle(machine.catalog, value)) machine.kept.around.set(place, value);
    return within(
      machine,
      () => keep(machine, place, value),
      () => runCallbacks(machine, frame, { ...call, args: call.args.slice(1, 2) }, call.args.slice(2)),
    );
  }
  if (keeps.begin?.includes(method) === true)
    return within(
      machine,
      () => undefined,
      () => runCallbacks(machine, frame, call, [receiver]),
    );
  if (keeps.get?.includes(method) === true) return keptAt(machine, receiver, nameOf(place, call.args[0]));
  if (keeps.set?.includes(method) !== true) return null;
  const [first = UNKNOWN, second] = call.args;
  if (second === undefined) keep(machine, place, first);
  else keep(machine, nameOf(place, first), second);
  machine.kept.changes += 1;
  return UNKNOWN;
}

/** Whether the code is that of a function which a framework runs for requests: what it keeps is there for the handlers behind it. */
function isMiddleware(machine: Machine, { home }: Frame): boolean {
  const fact = machine.program.functionAt(home.span);
  return fact !== undefined && machine.handlers.has(functionKey(home.file, fact.id));
}

/** Does some work with what is kept around it; behind it, the rest is kept again. */
function within<T>({ kept }: Machine, before: () => void, work: () => T): T {
  const { values, changes } = kept;
  before();
  const result = work();
  kept.values = values;
  kept.changes = changes;
  return result;
}

function nameOf(place: string, name: Value | undefined): string {
  return name === undefined ? place : `${place}.${name.kind === 'string' ? name.value : ''}`;
}

function keep({ kept, catalog }: Machine, name: string, value: Value): void {
  const values = new Map(kept.values);
  if (mayHoldHandle(catalog, value)) {
    values.set(name, value);
    kept.known.set(name, union(kept.known.get(name) ?? UNKNOWN, value));
  } else values.delete(name);
  kept.values = values;
}

/** What is kept under a name. Where handles are kept there at times, there is nothing at other times. */
function keptAt(machine: Machine, receiver: ExternalValue, name: string): Value {
  const { kept } = machine;
  const held = kept.values.get(name);
  if (held !== undefined) return held;
  if (!kept.known.has(name) && !kept.sought.has(name)) {
    kept.sought.add(name);
    within(
      machine,
      () => {
        kept.values = NOTHING;
      },
      () => runKeepers(machine, receiver),
    );
  }
  const around = kept.around.get(name);
  if (around !== undefined) return around;
  const otherwise = kept.known.get(name);
  return otherwise === undefined ? UNKNOWN : { kind: 'undefined', otherwise };
}

/** Whether a value is, or holds, the handle of a transaction, or may be given one later. What else is kept, an id of the request say, changes nothing. */
function mayHoldHandle(catalog: Catalog, value: Value, depth = 0): boolean {
  return alternatives(value).some((each) => {
    if (each.kind === 'external')
      return each.transaction.kind !== 'none' || (each.isUncertain && catalog.isStore(each.module)); // some caller's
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

/** Runs the functions that may keep something there: those of files that import the package, or the file that makes it, and call one of its members. */
function runKeepers(machine: Machine, { module, type, target }: ExternalValue): void {
  const keeps = machine.catalog.type(`${module}:${type}`)?.keeps;
  const names = new Set([...(keeps?.run ?? []), ...(keeps?.set ?? [])]);
  const maker = target?.slice(0, target.lastIndexOf(':')) ?? '';
  for (const facts of machine.program.files.values()) {
    if (facts.file === maker || facts.imports.some(({ local }) => isFrom(machine, facts, local, module, maker)))
      runCallers(machine, facts, names);
  }
}

function isFrom({ program }: Machine, { file }: FileFacts, local: string, module: string, maker: string): boolean {
  const symbol = program.lookup(file, local);
  return symbol?.kind === 'external' ? symbol.module === module : symbol !== null && symbol.file === maker;
}

function runCallers(machine: Machine, facts: FileFacts, names: ReadonlySet<string>): void {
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
    runFunction(machine, { value, args: [], home: homeOf(machine, facts.file, fact), isEntry: true });
  }
}
