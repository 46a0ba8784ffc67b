import { oncePerObject } from '../../core/memo.js';
import type { CallFact, Expression, Step } from '../../ir/facts.js';
import { allSteps, expressionsBelow, visitSteps } from '../../ir/visit.js';
import {
  alternatives,
  mayVary,
  MOST_ALTERNATIVES,
  MOST_ITEMS,
  Names,
  NOTHING,
  union,
  UNKNOWN,
  type Value,
} from '../domain/values.js';
import { STOP_METHOD } from '../heuristics/control-flow.js';
import { runAccessor } from './accessors.js';
import { chainOf } from './class-hierarchy.js';
import { isEmptyList, itemsOf, methodNames } from './collections.js';
import { definitionOf } from './definitions.js';
import { evaluate } from './evaluate.js';
import { memberValue } from './members.js';
import { frameOfLoop } from './modules.js';
import { bind } from './parameters.js';
import { awaitedValue } from './queries.js';
import type { Frame, InterpreterState } from './state.js';
import { collect, labelled, runSteps } from './steps.js';

/** Interprets a loop: runs the body once per round (see `roundsOver`), and adds the effects as one `loop` node. */
export function runLoop(state: InterpreterState, outer: Frame, step: Extract<Step, { kind: 'loop' }>): void {
  const frame = step.binding === null ? outer : frameOfLoop(outer);
  const iterable = step.over === null ? UNKNOWN : evaluate(state, frame, step.over);
  if (iterable === NOTHING) return; // certainly absent or empty
  if (step.over !== null) runIterators(state, frame, iterable, step.over);
  // `for (const name in methods)`
  const keys = iterable.kind === 'object' && assignsByKey(step.body) ? methodNames(iterable) : null;
  const over =
    keys ??
    itemsOf(iterable.kind === 'external' && iterable.row !== undefined ? awaitedValue(state, iterable) : iterable);
  state.model.loop(state, frame, over);
  const body = collect(frame, () => {
    const rounds = roundsOver(over, step.body);
    // In `wrapped[name] = () => methods[name]()`, each closure must capture its own round's name, so each round gets a scope.
    const needsOwnScope = rounds.length > 1 && isPerMethod(rounds, step.body);
    for (const item of rounds) {
      const round = needsOwnScope ? withOwnScope(frame) : frame;
      if (step.binding !== null) bind(state, round, step.binding, item);
      for (const part of step.head) evaluate(state, round, part);
      runSteps(state, round, step.body);
      frame.reads ||= round.reads;
    }
    // A closure that runs later, `bus.on(name, () => listener.hear())`, may have captured any iteration's item.
    if (step.binding !== null && rounds.length > 1) bind(state, frame, step.binding, union(...rounds));
  });
  if (body.length > 0)
    frame.nodes.push({
      kind: 'loop',
      body,
      rows: rowsOf(over),
      ...readAt(frame, step.over),
      hasItems: step.binding !== null,
      ...(isEndless(state, frame, step) ? { isEndless: true } : {}),
      ...labelled(step.label),
    });
}

/** Returns the frame with a nested scope for one round. At top level, closures capture `ofLoop` instead, so that is renewed too. */
function withOwnScope(frame: Frame): Frame {
  const own = { names: new Names(), parameters: new Map(), definitions: new Map(), isBoundary: false };
  const { ofLoop } = frame.scope;
  const captured = ofLoop === undefined ? {} : { ofLoop: { ...own, parent: ofLoop.parent, isBoundary: true } };
  return { ...frame, scope: { ...own, parent: frame.scope, ...captured } };
}

const ITERATORS = ['[Symbol.asyncIterator]', '[Symbol.iterator]'];

/** Calls the iterator method of a project object that a loop iterates over. */
function runIterators(state: InterpreterState, frame: Frame, over: Value, at: Expression): void {
  for (const each of alternatives(over)) {
    if (each.kind !== 'instance' && each.kind !== 'object') continue;
    for (const name of ITERATORS) {
      const iterator = memberValue(state, frame, each, name);
      if (iterator.kind === 'function') runAccessor(state, frame, iterator, [], at);
    }
  }
}

/** Returns the position of the `await` that loads a loop's items: `const orders = await repository.find()`. */
export function readAt({ scope }: Frame, over: Expression | null): { readonly readAt?: number } {
  const read = over?.kind === 'name' ? definitionOf(scope, over.name) : over;
  return read?.kind === 'await' ? { readAt: read.start } : {};
}

/** True for `for (;;)`, `while (true)` or a loop that runs until `stop()` is called, if its body has no `return` or `break`. */
function isEndless(
  state: InterpreterState,
  frame: Frame,
  { over, head, body }: Extract<Step, { kind: 'loop' }>,
): boolean {
  if (
    over !== null ||
    !head.every((part) => (part.kind === 'boolean' && part.value) || isUntilStopped(state, frame, part))
  )
    return false;
  return allSteps(body).every((step) => step.kind !== 'return' && !(step.kind === 'jump' && step.by === 'break'));
}

/** True for `while (this.running)` if a method such as `stop()` assigns that field. */
function isUntilStopped(state: InterpreterState, { classRef }: Frame, condition: Expression): boolean {
  const flag = condition.kind === 'other' && condition.operator === '!' ? condition.parts[0] : condition;
  if (flag?.kind !== 'member' || flag.object.kind !== 'this' || classRef === null) return false;
  const sets = (e: Expression): boolean =>
    e.kind === 'assign' && e.target.kind === 'member' && e.target.object.kind === 'this' && e.target.name === flag.name;
  return chainOf(state, classRef).some(({ file, id }) =>
    state.program.classFact({ file, id }).methods.some(({ name, id: method }) => {
      let isSet = false;
      if (STOP_METHOD.test(name))
        visitSteps(state.program.functionFact(file, method).body, (e) => {
          isSet ||= sets(e);
        });
      return isSet;
    }),
  );
}

/** Maximum length of a list of functions or instances that is unrolled. */
const MOST_UNROLLED = 8;

/** Returns the values to run the body with. Short lists of functions or instances are unrolled, as are module, event and method names; others are merged. */
export function roundsOver(over: Value, body: readonly Step[]): readonly Value[] {
  if (isEmptyList(over)) return [];
  const all = [...new Set(alternatives(over).flatMap((each) => (each.kind === 'array' ? each.items : [])))];
  if (all.length > 1 && all.every(({ kind }) => kind === 'string') && loadsByName(body)) return all;
  if (all.length > 1 && all.length <= MOST_ITEMS && (listensByName(body) || isPerMethod(all, body))) return all;
  const items = all.filter(({ kind }) => kind !== 'unknown'); // drop items that the project does not supply
  const isUnrolled =
    items.length > 1 &&
    items.length <= MOST_UNROLLED &&
    items.every(({ kind }) => kind === 'instance' || kind === 'function');
  if (isUnrolled) return items;
  // More handlers than one union can hold are split over several rounds: `for (const { queue, handle } of workers) …`.
  const isCallable =
    items.length > MOST_ALTERNATIVES &&
    items.every(({ kind }) => kind === 'instance' || kind === 'function' || kind === 'object');
  return isCallable
    ? all.flatMap((_, index) =>
        index % MOST_ALTERNATIVES === 0 ? [union(...all.slice(index, index + MOST_ALTERNATIVES))] : [],
      )
    : [union(...all)];
}

/** True if a loop copies or wraps an object's methods one by one: over its keys (strings marked `varies`) or its `[name, fn]` entries. */
function isPerMethod(items: readonly Value[], body: readonly Step[]): boolean {
  if (items.every(mayVary)) return assignsByKey(body);
  const entries = items.flatMap((item) =>
    item.kind === 'array' && item.items[0]?.kind === 'string' ? [item.items] : [],
  );
  return entries.length === items.length && entries.some(([, value]) => value?.kind === 'function');
}

/** Whether code assigns to a member whose name is in a variable: `wrapped[name] = …`. */
const assignsByKey = oncePerObject((body: readonly Step[]) =>
  expressionsBelow(body).some(
    (e) => e.kind === 'assign' && e.target.kind === 'index' && e.target.index.kind === 'name',
  ),
);

/** Returns a memoized test of whether a body contains a matching call. */
function calling(matches: (call: CallFact) => boolean): (body: readonly Step[]) => boolean {
  return oncePerObject((body: readonly Step[]) => expressionsBelow(body).some((e) => e.kind === 'call' && matches(e)));
}

/** Whether code loads modules by names that it is given: `` require(`./${name}`) ``. */
const loadsByName = calling(
  ({ callee, args }) => callee.kind === 'name' && callee.name === 'require' && args[0]?.kind === 'template',
);

/** Whether code listens to events by names that it is given: `bus.on(name, forward)`. */
const listensByName = calling(
  ({ callee, args }) =>
    callee.kind === 'member' &&
    /^(?:on|once|addListener)$/.test(callee.name) &&
    args.length > 1 &&
    args[0]?.kind !== 'string',
);

/** Returns the entity or table whose rows a list holds, also if they were mapped: `rows.map((row) => ({ id: row.id }))`. Else null. */
export function rowsOf(value: Value): string | null {
  const items = value.kind === 'array' ? value.items.flatMap(alternatives) : [];
  const row = items.find((item) => item.kind === 'external' && item.type === 'Row');
  return row?.kind === 'external' ? row.target : (items.map(sourceTableOf).find((target) => target !== null) ?? null);
}

/** Returns the table that an object's column values come from, if there is exactly one. */
function sourceTableOf(item: Value): string | null {
  const fields = item.kind === 'object' ? [...item.fields.values()].flatMap(alternatives) : [];
  const [table = null, other] = new Set(
    fields.flatMap((field) => (field.kind === 'unknown' && field.column !== undefined ? [field.column] : [])),
  );
  return other === undefined ? table : null;
}
