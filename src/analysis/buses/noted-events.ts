import type { FileFacts } from '../facts.js';
import type { ClassRef, Program } from '../program/program.js';
import { callWithOne, isCalledAnywhere, ownCall } from '../run/anywhere.js';
import type { Call } from '../run/calls.js';
import { chainOf, externalBase } from '../values/heritage.js';
import { keepList, lookAt, ownItems, putInto, replaceList } from '../values/lists.js';
import { classKey, type Machine } from '../run/machine.js';
import { UNKNOWN, type ExternalValue, type Value } from '../values/values.js';

type List = Extract<Value, { kind: 'array' }>;

/** An aggregate takes note of an event, which it publishes later: `this.apply(new OrderPlaced())`. What comes with options is restored, and told already. */
export function noteEvent(
  machine: Machine,
  { heir, module, type }: ExternalValue,
  { args: [event, options], method }: Call,
): void {
  if (
    heir === undefined ||
    event === undefined ||
    (options !== undefined && options.kind !== 'undefined') ||
    machine.catalog.type(`${module}:${type}`)?.notes?.includes(method as string) !== true
  )
    return;
  const list = lookAt(machine.lists, listOf(machine, heir));
  if (list.kind === 'array') putInto(machine.lists, list, [event]);
}

const known = new WeakMap<Program, Map<string, boolean>>();

/** Whether an aggregate may note events at all: where neither its class nor anybody else ever gives it one, it has none to tell. */
export function mayNote(machine: Machine, { heir, module, type }: ExternalValue): boolean {
  const names = machine.catalog.type(`${module}:${type}`)?.notes;
  if (heir === undefined || names === undefined) return true;
  let ofProgram = known.get(machine.program);
  if (ofProgram === undefined) known.set(machine.program, (ofProgram = new Map<string, boolean>()));
  let may = ofProgram.get(classKey(heir));
  if (may === undefined)
    ofProgram.set(
      classKey(heir),
      (may = names.some((name) => isGivenAny(machine, { heir, of: `${module}:${type}` }, name))),
    );
  return may || ownItems(machine.lists, listOf(machine, heir)).length > 0;
}

/** Whether the class gives itself events, or a file does that may have its objects in hand: one that names other aggregates, and not this one, gives them to those. */
function isGivenAny(
  machine: Machine,
  { heir, of }: { readonly heir: ClassRef; readonly of: string },
  name: string,
): boolean {
  const chain = chainOf(machine, heir);
  if (chain.some(({ file }) => isCalledAnywhere(machine, ownCall(file, name)))) return true;
  const isOfChain = (ref: ClassRef): boolean =>
    chain.some((own) => classKey(own) === classKey(ref)) ||
    chainOf(machine, ref).some((own) => classKey(own) === classKey(heir));
  return [...machine.program.files.values()].some((facts) => {
    if (!isCalledAnywhere(machine, callWithOne(facts.file, name))) return false;
    const named = classesNamedIn(machine.program, facts).filter(
      (ref) => isOfChain(ref) || isOf(externalBase(machine, ref), of),
    );
    return named.length === 0 || named.some(isOfChain);
  });
}

function isOf(base: ExternalValue | null, type: string): boolean {
  return base !== null && `${base.module}:${base.type}` === type;
}

/** The classes of the project that a file imports or has itself. */
function classesNamedIn(program: Program, { file, imports, classes }: FileFacts): readonly ClassRef[] {
  const imported = imports.map(({ local }) => program.lookup(file, local));
  return [
    ...imported.flatMap((symbol) => (symbol?.kind === 'class' ? [{ file: symbol.file, id: symbol.id }] : [])),
    ...classes.map(({ id }) => ({ file, id })),
  ];
}

/** The events that an aggregate has noted in this run, which it has no longer. */
export function takeNoted(machine: Machine, { heir }: ExternalValue): List {
  if (heir === undefined) return { kind: 'array', items: [] };
  const kept = listOf(machine, heir);
  lookAt(machine.lists, kept);
  const events: List = { kind: 'array', items: [...ownItems(machine.lists, kept)] };
  replaceList(machine.lists, kept, { kind: 'array', items: [] });
  return events;
}

/** The events that an aggregate has noted, which it still has. */
export function notedEvents(machine: Machine, { heir }: ExternalValue): Value {
  return heir === undefined ? UNKNOWN : lookAt(machine.lists, listOf(machine, heir));
}

function listOf(machine: Machine, heir: NonNullable<ExternalValue['heir']>): List {
  const key = `${classKey(heir)}.noted events`;
  const known = machine.fields.get(key);
  if (known?.kind === 'array') return known;
  const list: List = { kind: 'array', items: [] };
  machine.fields.set(key, keepList(machine.lists, list));
  return list;
}
