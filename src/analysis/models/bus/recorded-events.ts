// Models aggregates that record events and publish them on `commit()`. `heir` is the project's class that extends the library's aggregate.
import type { FileFacts } from '../../../ir/facts.js';
import { keepList, lookAt, ownItems, putInto, replaceList } from '../../domain/lists.js';
import { UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { instanceArgumentKey, isCalledAnywhere, thisCallKey } from '../../interpreter/call-sites.js';
import type { Call } from '../../interpreter/calls.js';
import { chainOf, externalBase } from '../../interpreter/class-hierarchy.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { classKey } from '../../symbols/keys.js';
import type { ClassRef, Program } from '../../symbols/program.js';

type List = Extract<Value, { kind: 'array' }>;

/** Records an event that an aggregate publishes later: `this.apply(new OrderPlaced())`. With options it is an already published replay. */
export function noteEvent(
  state: InterpreterState,
  { heir, module, type }: ExternalValue,
  { args: [event, options], method }: Call,
): void {
  if (
    heir === undefined ||
    event === undefined ||
    (options !== undefined && options.kind !== 'undefined') ||
    state.catalog.type(`${module}:${type}`)?.notes?.includes(method as string) !== true
  )
    return;
  const list = lookAt(state.lists, listOf(state, heir));
  if (list.kind === 'array') putInto(state.lists, list, [event]);
}

const known = new WeakMap<Program, Map<string, boolean>>();

/** Whether any code may record an event on this aggregate. If not, it has nothing to publish. */
export function mayRecordEvents(state: InterpreterState, { heir, module, type }: ExternalValue): boolean {
  const names = state.catalog.type(`${module}:${type}`)?.notes; // the methods that record an event, such as `apply`
  if (heir === undefined || names === undefined) return true;
  const ofProgram = known.getOrInsertComputed(state.program, () => new Map<string, boolean>());
  const may = ofProgram.getOrInsertComputed(classKey(heir), () =>
    names.some((name) => isRecordedAnywhere(state, { heir, of: `${module}:${type}` }, name)),
  );
  return may || ownItems(state.lists, listOf(state, heir)).length > 0;
}

/** Whether the class, or a file that may use it, calls the recording method `name`. A file that names only other aggregates does not count. */
function isRecordedAnywhere(
  state: InterpreterState,
  { heir, of }: { readonly heir: ClassRef; readonly of: string },
  name: string,
): boolean {
  const chain = chainOf(state, heir);
  if (chain.some(({ file }) => isCalledAnywhere(state, thisCallKey(file, name)))) return true;
  const isRelated = (ref: ClassRef): boolean =>
    chain.some((own) => classKey(own) === classKey(ref)) ||
    chainOf(state, ref).some((own) => classKey(own) === classKey(heir));
  return [...state.program.files.values()].some((facts) => {
    if (!isCalledAnywhere(state, instanceArgumentKey(facts.file, name))) return false;
    const named = classesNamedIn(state.program, facts).filter(
      (ref) => isRelated(ref) || hasType(externalBase(state, ref), of),
    );
    return named.length === 0 || named.some(isRelated);
  });
}

function hasType(base: ExternalValue | null, type: string): boolean {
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

/** Returns and clears the events that an aggregate recorded in this run. */
export function takeRecordedEvents(state: InterpreterState, { heir }: ExternalValue): List {
  if (heir === undefined) return { kind: 'array', items: [] };
  const kept = listOf(state, heir);
  lookAt(state.lists, kept);
  const events: List = { kind: 'array', items: [...ownItems(state.lists, kept)] };
  replaceList(state.lists, kept, { kind: 'array', items: [] });
  return events;
}

/** Returns an aggregate's recorded events without clearing them. */
export function recordedEventsOf(state: InterpreterState, { heir }: ExternalValue): Value {
  return heir === undefined ? UNKNOWN : lookAt(state.lists, listOf(state, heir));
}

/** Returns the list of recorded events that all instances of the class share, stored as a synthetic field. */
function listOf(state: InterpreterState, heir: NonNullable<ExternalValue['heir']>): List {
  const key = `${classKey(heir)}.noted events`;
  const known = state.fields.get(key);
  if (known?.kind === 'array') return known;
  const list: List = { kind: 'array', items: [] };
  state.fields.set(key, keepList(state.lists, list));
  return list;
}
