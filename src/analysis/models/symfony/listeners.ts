/** Finds Symfony's message handlers and event listeners from their service tags, which come from configuration, attributes or interfaces. */
import { oncePerObject } from '../../../core/memo.js';
import type { ServiceTag } from '../../../ir/symfony-settings.js';
import type { Expression, FunctionFact, TypeFact } from '../../../ir/facts.js';
import { visitSteps } from '../../../ir/visit.js';
import type { FunctionValue } from '../../domain/values.js';
import { instanceOf } from '../../interpreter/instances.js';
import { methodOf } from '../../interpreter/members.js';
import type { InterpreterState } from '../../interpreter/state.js';
import type { ClassRef } from '../../symbols/program.js';
import { concreteClassesOf, constantText, constantValue } from '../php/classes.js';
import { findApiPriority, priorityText } from './api-platform.js';
import { projectOf } from './application.js';
import { EVENT_LISTENER, EVENT_SUBSCRIBER, MESSAGE_HANDLER, tagsOf } from './tags.js';

/** A method that Messenger or the event dispatcher calls. */
export interface Listener {
  readonly value: FunctionValue;
  /** File of its class, which may have inherited the method. */
  readonly file: string;
  /** A message's class or interface, `*`, or an event's name. */
  readonly subject: string;
  /** The options of its service tag, such as `bus` and `priority`. */
  readonly attributes: ServiceTag['attributes'];
}

export function methodValue(state: InterpreterState, ref: ClassRef, name: string): FunctionValue | null {
  const method = methodOf(state, ref, name);
  return method === null ? null : { kind: 'function', ...method, self: instanceOf(ref), scope: null };
}

/** Returns the listeners that `read` finds in all service tags, grouped by subject, highest priority first. */
function findListeners(
  state: InterpreterState,
  read: (ref: ClassRef, tag: ServiceTag) => readonly Listener[],
): ReadonlyMap<string, readonly Listener[]> {
  const all = concreteClassesOf(state.program).flatMap((ref) => {
    const ofClass = tagsOf(state, ref).flatMap((tag) => read(ref, tag));
    // An interface and an attribute may both register one method.
    const isSame = (a: Listener, b: Listener): boolean =>
      a.value.id === b.value.id &&
      a.subject === b.subject &&
      (a.attributes['bus'] === b.attributes['bus'] || a.attributes['bus'] === undefined);
    return ofClass.filter((each, index) => !ofClass.some((other, at) => at > index && isSame(each, other)));
  });
  // Priority orders the listeners of one subject only: those of a message's class run before those of its interfaces.
  return Map.groupBy(
    all.toSorted((a, b) => priorityOf(b) - priorityOf(a)),
    ({ subject }) => subject,
  );
}

/** Returns the numeric priority. The text may be a constant with an offset, as in `…::POST_WRITE -1`; a constant of an unknown package counts as 0. */
export function priorityOf({ attributes }: Listener): number {
  const terms = (attributes['priority'] ?? '').split(' ');
  return terms.reduce((sum, term) => sum + (findApiPriority(term) ?? (Number(term) || 0)), 0);
}

/** Message handlers, by the type that they handle. */
export const messageHandlersOf = oncePerObject((state: InterpreterState) =>
  findListeners(state, (ref, { name, attributes }) => {
    if (name !== MESSAGE_HANDLER) return [];
    const listed = listedSubjects(state, ref, 'getHandledMessages');
    const pairs: readonly Partial<Subscription>[] =
      listed.length > 0 ? listed : [[attributes['handles'], attributes['method']] as const];
    return pairs.flatMap(([subject, method, priority]) =>
      toListeners(state, ref, {
        subject,
        method: method ?? '__invoke',
        attributes: priority == null ? attributes : { ...attributes, priority },
      }),
    );
  }),
);

/** Listeners of the event dispatcher, by event name. */
export const eventListenersOf = oncePerObject((state: InterpreterState) =>
  findListeners(state, (ref, { name, attributes }) => {
    if (name === EVENT_SUBSCRIBER)
      return listedSubjects(state, ref, 'getSubscribedEvents').flatMap(([subject, method = '', priority]) =>
        toListeners(state, ref, {
          subject,
          method,
          attributes: priority == null ? attributes : { ...attributes, priority },
        }),
      );
    if (name !== EVENT_LISTENER) return [];
    const subject = attributes['event'];
    // Symfony's default method for the event `order.placed` is `onOrderPlaced`.
    const byEvent = `on${(subject ?? '').replace(/(?<=\b|_)[a-z]/g, (letter) => letter.toUpperCase()).replace(/[^a-z\d]/gi, '')}`;
    const method = attributes['method'] ?? (methodOf(state, ref, byEvent) === null ? '__invoke' : byEvent);
    return toListeners(state, ref, { subject, method, attributes });
  }),
);

/** Returns one listener per subject, by default the types of the first parameter. An integration event maps to the message it stands for. */
function toListeners(
  state: InterpreterState,
  ref: ClassRef,
  { subject, method, attributes }: { subject: string | undefined; method: string; attributes: Listener['attributes'] },
): readonly Listener[] {
  const value = methodValue(state, ref, method);
  if (value === null) return [];
  const subjects =
    subject === undefined
      ? classesIn(state.program.functionFact(value.file, value.id).parameters[0]?.type ?? null)
      : [subject];
  return subjects.map((each) => ({
    value,
    file: ref.file,
    subject: projectOf(state).messageOfEvent.get(each) ?? each,
    attributes,
  }));
}

function classesIn(type: TypeFact | null): readonly string[] {
  return type?.kind === 'union' ? type.args.flatMap(classesIn) : type?.kind === 'reference' ? [type.name] : [];
}

type Subscription = readonly [subject: string, method: string | undefined, priority?: string | null];

/** Parses the entries that a method such as `getSubscribedEvents` returns or yields, as in `['order.placed' => ['onPlaced', 10]]`. */
export function listedSubjects(state: InterpreterState, ref: ClassRef, name: string): readonly Subscription[] {
  const method = methodOf(state, ref, name, true);
  if (method === null) return [];
  const fact: FunctionFact = state.program.functionFact(method.file, method.id);
  const text = (e: Expression | undefined): string | null => constantText(state, method.file, e);
  const listed: Subscription[] = [];
  const add = (subject: string | null, value?: Expression): void => {
    const methods = value === undefined ? [] : methodsIn(value);
    if (subject === null) return;
    if (methods.length === 0)
      listed.push([subject, undefined, priorityText(state, method.file, priorityIn(value, ''))]);
    for (const each of methods) listed.push([subject, each, priorityText(state, method.file, priorityIn(value, each))]);
  };
  const addAll = (e: Expression | null): void => {
    if (e?.kind === 'object')
      for (const { name: key, key: computed, value } of e.properties) add(key ?? text(computed), value);
    if (e?.kind === 'array') for (const item of e.items) add(text(item));
  };
  /** The names in a list, which may be a constant. */
  const namesIn = (e: Expression | null | undefined): readonly (string | null)[] => {
    const list = constantValue(state, method.file, e ?? undefined);
    return (
      list?.kind === 'array' ? list.items : list?.kind === 'object' ? list.properties.map(({ value }) => value) : []
    ).map(text);
  };
  for (const step of fact.body)
    if (step.kind === 'return' || step.kind === 'declare')
      addAll(constantValue(state, method.file, step.value ?? undefined) ?? null);
  for (const step of fact.body) {
    const loop =
      step.kind === 'loop' && step.binding?.kind === 'name' ? { item: step.binding.name, over: step.over } : null;
    const addEach = (key: Expression | undefined, value?: Expression): void => {
      for (const subject of key?.kind === 'name' && key.name === loop?.item ? namesIn(loop.over) : [text(key)])
        add(subject, value);
    };
    visitSteps([step], (e) => {
      // The IR represents `yield $subject => $method` as an await.
      if (e.kind === 'await')
        addEach(e.of.kind === 'other' ? e.of.parts[0] : e.of, e.of.kind === 'other' ? e.of.parts[1] : undefined);
      if (e.kind !== 'call' || e.callee.kind !== 'name') return;
      // `$events[OrderPlaced::class] = 'onOrderPlaced';` is the pseudo-call `(append)` with the list, the value and the key.
      if (e.args.length === 3 && e.callee.name.startsWith('(')) addEach(e.args[2], e.args[1]);
      if (e.callee.name === 'array_fill_keys()') for (const subject of namesIn(e.args[0])) add(subject, e.args[1]);
    });
  }
  return listed;
}

/** Returns a method's priority: `10` in `['onPlaced', 10]`, in a list of such pairs, or in `['priority' => 10]`. */
function priorityIn(e: Expression | undefined, method: string): Expression | undefined {
  if (e?.kind === 'object') return e.properties.find(({ name }) => name === 'priority')?.value;
  if (e?.kind !== 'array') return undefined;
  const [first, second] = e.items;
  if (first?.kind === 'string') return first.value === method ? second : undefined;
  return e.items.map((item) => priorityIn(item, method)).find((each) => each !== undefined);
}

/** Returns the method names in `'onPlaced'`, `['onPlaced', 10]`, `[['first', 10], ['second']]` or `['method' => 'onPlaced']`. */
function methodsIn(e: Expression): readonly string[] {
  if (e.kind === 'array') return e.items.flatMap(methodsIn);
  if (e.kind === 'object')
    return e.properties.flatMap(({ name, value }) => (name === 'method' ? methodsIn(value) : []));
  return e.kind === 'string' ? [e.value] : [];
}
