// Recognises hand-written in-process buses by their syntax: `publish(event) { for (const listener of this.listeners) listener(event); }`.
import type { Expression, FileFacts, FunctionFact, Step } from '../../../ir/facts.js';
import { allSteps, boundNames, visitSteps } from '../../../ir/visit.js';
import { UNKNOWN, type FunctionValue } from '../../domain/values.js';
import {
  BUS_METHOD,
  COMMAND_BUS,
  FLUSH_METHOD,
  LISTENER_METHOD,
  LISTENER_OBJECT,
  LISTENER_QUERY_METHOD,
  LOGGER_OBJECT,
  NON_EVENT_BUFFER,
  SUBJECT_CLASS,
} from '../../heuristics/buses.js';
import type { Call } from '../../interpreter/calls.js';
import { nameValue } from '../../interpreter/evaluate.js';
import { memberValue } from '../../interpreter/members.js';
import { functionRef, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import { addListener } from './listeners.js';
import { eventName } from './publishes.js';

const ITERATION_METHODS = new Set(['forEach', 'map', 'filter', 'some', 'every', 'flatMap', 'reduce']);

/** Methods that return a list's items unchanged. */
const SAME_ITEMS = new Set(['splice', 'slice', 'filter', 'reverse', 'sort', 'values', 'concat']);

/** Where the events of a bus come from. */
export interface EventSource {
  /** The index of the parameter that is or contains the event; null if the bus stored the event. */
  readonly parameter: number | null;
  /** The property path from that parameter, or from the bus, to a list of events: `aggregate.events`, `this.queue`. Empty for the parameter itself; null if computed. */
  readonly path: readonly string[] | null;
  /** The event is an item of that list. */
  readonly isItem?: boolean;
}

interface OwnBus {
  readonly event: EventSource;
  /** The calls that deliver the event, in the bus or its helpers, each with the local names of the bus's parameters up to the event. */
  readonly deliveries: ReadonlyMap<Expression, readonly (string | undefined)[]>;
}

/** The roles of the variables in a bus's publish function, or in a helper that it calls. */
interface Roles {
  /** The function's parameters. */
  readonly own: readonly string[];
  /** The source of each variable that holds an argument, a stored value or one of their items: `for (const event of events)`. */
  readonly given: Map<string, EventSource>;
  readonly listeners: Set<string>; // variables that iterate over the bus's own lists
}

const known = new WeakMap<FunctionFact, OwnBus | null>();
/** The bus that a delivery belongs to. */
const owners = new WeakMap<Expression, { readonly bus: OwnBus; readonly fact: FunctionFact }>();

/**
 * Returns the source of a function's events if it is a project-defined in-process bus, or else null. Such a function is named like a publish,
 * and passes an argument or a stored event to listeners in its own list or map, or to an rxjs subject.
 */
export function eventSource(facts: FileFacts, fact: FunctionFact): EventSource | null {
  return ownBus(facts, fact)?.event ?? null;
}

/** Returns the call with its arguments reduced to what is published: those up to the event, or the list of events in an argument or in the bus. */
export function publishedArguments(
  state: InterpreterState,
  frame: Frame,
  { parameter, path }: EventSource,
  call: Call,
  { self, preset = [] }: FunctionValue,
): Call {
  const last = (parameter ?? -1) - preset.length;
  if (path?.length === 0)
    return {
      ...call,
      args: call.args.slice(0, last + 1),
      fact: { ...call.fact, args: call.fact.args.slice(0, last + 1) },
    };
  const from = parameter === null ? self : (call.args[last] ?? UNKNOWN);
  return {
    ...call,
    args: path === null ? [] : [path.reduce((value, name) => memberValue(state, frame, value, name), from)],
    fact: { ...call.fact, args: [] },
  };
}

function ownBus(facts: FileFacts, fact: FunctionFact): OwnBus | null {
  const seen = known.get(fact);
  if (seen !== undefined) return seen;
  const bus = findDeliveries(facts, fact);
  known.set(fact, bus);
  for (const delivery of bus?.deliveries.keys() ?? [])
    if (bus !== null && !owners.has(delivery)) owners.set(delivery, { bus, fact });
  return bus;
}

/** Records the callee as a listener if this call delivers an event of a project-defined bus. */
export function noteOwnListener(
  state: InterpreterState,
  frame: Frame,
  call: Expression,
  { file, id }: FunctionValue,
): void {
  const home = state.program.functionAt(frame.home.span);
  if (home === undefined) return;
  ownBus(state.program.facts(frame.home.file), home);
  const owner = owners.get(call);
  const names = owner?.bus.deliveries.get(call);
  if (owner === undefined || names === undefined) return;
  const destination = eventName(
    state,
    names.map((name) => (name === undefined ? UNKNOWN : nameValue(state, frame, name))),
  );
  if (destination !== null)
    addListener(state, {
      bus: functionRef(state, frame.home.file, owner.fact).name,
      destination,
      emitter: [],
      listener: functionKey(file, id),
    });
}

/** Whether a function's name suggests that it publishes events or flushes stored ones. */
function hasBusName({ classes }: FileFacts, { name, classId }: FunctionFact): boolean {
  const words = `${name} ${(classId === null ? undefined : classes[classId])?.name ?? ''}`;
  return (
    name !== null &&
    (BUS_METHOD.test(name) || (FLUSH_METHOD.test(name) && !NON_EVENT_BUFFER.test(words))) &&
    !COMMAND_BUS.test(words)
  );
}

/** Searches a function, its closures and its helpers for deliveries: calls that pass an event to a listener. Null if there are none. */
function findDeliveries(facts: FileFacts, fact: FunctionFact): OwnBus | null {
  if (!hasBusName(facts, fact)) return null;
  const seen = new Set<FunctionFact>([fact]);
  let found: EventSource | null = null;
  const deliveries = new Map<Expression, readonly (string | undefined)[]>();
  const scanClosures = (args: readonly Expression[], names: Roles): void => {
    for (const arg of args) {
      const later = arg.kind === 'function' ? facts.functions[arg.id] : undefined;
      if (later === undefined || seen.has(later)) continue;
      seen.add(later);
      scan(later.body, names);
    }
  };
  const scannedHelpers = new Set<string>();
  const scanHelper = (helper: FunctionFact, names: Roles): void => {
    const key = helperKey(helper, names);
    if (scannedHelpers.has(key)) return;
    scannedHelpers.add(key);
    scan(helper.body, names);
  };
  const scan = (steps: readonly Step[], names: Roles): void => {
    const { own, given, listeners } = names;
    for (const step of allSteps(steps)) {
      recordRoles(step, names);
      // `const next = (index) => (index < middlewares.length ? … : this.deliver(event))`
      if (step.kind === 'declare' && step.value !== null) scanClosures([step.value], names);
    }
    visitSteps(steps, (e) => {
      // `new Promise((resolve) => resolve(listener.handle(event)))`
      if (e.kind === 'new') scanClosures(e.args, names);
      if (e.kind !== 'call') return;
      for (const { event, source, body } of eventCallbacks(facts, e, given)) {
        given.set(event, source);
        scan(body, names);
      }
      const innermost = innermostOf(facts, e);
      if (innermost !== null && !seen.has(innermost)) {
        seen.add(innermost);
        innermost.parameters.forEach(({ binding }, index) => {
          for (const name of boundNames(binding))
            given.set(name, { parameter: Math.min(index, fact.parameters.length - 1), path: [] });
        });
        scan(innermost.body, names);
      }
      for (const listener of ownListCallbacks(facts, e, own)) {
        const [first] = listener.parameters;
        for (const name of first === undefined ? [] : boundNames(first.binding))
          addItem(name, e.callee.kind === 'member' ? e.callee.object : e.callee, names);
        seen.add(listener);
        scan(listener.body, names);
      }
      // `setImmediate(() => listener.handle(event))`
      scanClosures(e.args, names);
      const helper = helperOf(facts, fact, e.callee);
      // A helper that is itself a bus receives each item of a list.
      const isBus =
        BUS_METHOD.test(helper?.name ?? '') &&
        !passesEventAndListener(e.args, names) &&
        e.args.some((arg) => arg.kind === 'name' && given.get(arg.name)?.path?.length !== 0);
      if (helper !== undefined && !isBus && !seen.has(helper)) scanHelper(helper, namesIn(helper, e.args, names));
      if (!callsListener(facts, fact, e, listeners)) return;
      const event = eventAmong(e.args, given);
      if (event === undefined) return;
      if (found === null || (found.parameter === null && event.source.parameter !== null)) found = event.source;
      deliveries.set(e, namesOf(event.name, event.source, given));
    });
  };
  const parameters = fact.parameters.map(({ binding }) => boundNames(binding));
  scan(fact.body, {
    own: parameters.flat(),
    given: new Map(
      parameters.flatMap((each, parameter) => each.map((name) => [name, { parameter, path: [] }] as const)),
    ),
    listeners: new Set(),
  });
  return found === null ? null : { event: found, deliveries };
}

/** Returns a key for a helper and its arguments: `deliver(event, listener)` may be called both directly and from the bus's queue. */
function helperKey({ id }: FunctionFact, { given, listeners }: Roles): string {
  return [
    id,
    ...[...given].flatMap(([name, { parameter }]) => (parameter === null ? [] : [name])),
    '',
    ...listeners,
  ].join();
}

/** Whether the arguments include both the bus's event and a listener: `dispatch(event, subscription)`. */
function passesEventAndListener(args: readonly Expression[], { given, listeners }: Roles): boolean {
  const isEvent = (arg: Expression): boolean => {
    const source = arg.kind === 'name' ? given.get(arg.name) : undefined;
    return source?.parameter != null && source.path?.length === 0;
  };
  return args.some(isEvent) && args.some((arg) => arg.kind === 'name' && listeners.has(arg.name));
}

/** Finds the event among a listener's arguments, also inside an object literal: `listener.handle({ name, data })`. */
function eventAmong(
  args: readonly Expression[],
  given: Roles['given'],
): { readonly name: string; readonly source: EventSource } | undefined {
  const handed = args.flatMap((arg) =>
    arg.kind === 'object' ? arg.properties.map(({ value }) => value) : arg.kind === 'spread' ? [arg.of] : [arg],
  );
  const events = handed.flatMap((arg) => {
    const source = arg.kind === 'name' ? given.get(arg.name) : undefined;
    return arg.kind === 'name' && source !== undefined ? [{ name: arg.name, source }] : [];
  });
  return events.find(({ source }) => source.parameter !== null) ?? events.find(({ source }) => source.isItem === true);
}

/** Returns the variables that may name the event at a delivery: the parameters up to the event, or the list item. */
function namesOf(
  event: string,
  { parameter, path }: EventSource,
  given: Roles['given'],
): readonly (string | undefined)[] {
  if (parameter === null || path?.length !== 0) return [event];
  return Array.from(
    { length: parameter + 1 },
    (_, index) => [...given].find(([, each]) => each.parameter === index && each.path?.length === 0)?.[0],
  );
}

/** Records the roles of the variables that a statement declares: `for (const event of aggregate.events)`, `const events = this.queue`. */
function recordRoles(step: Step, names: Roles): void {
  if (step.kind === 'loop' && step.binding !== null && step.over !== null)
    for (const name of boundNames(step.binding)) addItem(name, step.over, names);
  // `for (let at = 0; …) { const listener = this.listeners[at]; … }`
  for (const inner of step.kind === 'loop' && step.over === null ? allSteps(step.body) : []) {
    if (inner.kind === 'declare' && inner.binding.kind === 'name' && inner.value?.kind === 'index')
      addItem(inner.binding.name, inner.value.object, names);
  }
  if (
    step.kind !== 'declare' ||
    step.value === null ||
    step.binding.kind !== 'name' ||
    names.given.has(step.binding.name)
  )
    return;
  const source = sourceOf(step.value, names.given);
  if (source !== undefined && source.path?.length !== 0) names.given.set(step.binding.name, source);
}

/** Records a variable that iterates over a list: events passed to the bus, or the bus's own listeners or events. */
function addItem(name: string, list: Expression, { own, given, listeners }: Roles): void {
  const source = sourceOf(list, given);
  if (source !== undefined && source.parameter !== null) given.set(name, { ...source, isItem: true });
  else if (isBusList(list, own)) {
    listeners.add(name);
    if (!given.has(name)) given.set(name, { parameter: null, path: source?.path ?? null, isItem: true });
  }
}

/** Traces an expression to a parameter or field of the bus. */
function sourceOf(e: Expression, given: Roles['given']): EventSource | undefined {
  const of = (
    object: Expression,
    more: (path: readonly string[]) => readonly string[] | null,
  ): EventSource | undefined => {
    const source = sourceOf(object, given);
    return source === undefined
      ? undefined
      : { parameter: source.parameter, path: source.path === null ? null : more(source.path) };
  };
  switch (e.kind) {
    case 'name':
      return given.get(e.name);
    case 'this':
      return { parameter: null, path: [] };
    case 'member':
      return of(e.object, (path) => [...path, e.name]);
    case 'index':
      return of(e.object, () => null);
    case 'call':
      return e.callee.kind !== 'member'
        ? undefined
        : SAME_ITEMS.has(e.callee.name)
          ? sourceOf(e.callee.object, given)
          : of(e.callee.object, () => null);
    case 'choice':
      return e.yieldsFirst ? sourceOf(e.first, given) : undefined;
    case 'array':
      return e.items[0]?.kind === 'spread' ? sourceOf(e.items[0].of, given) : undefined;
    case 'await':
    case 'cast':
      return sourceOf(e.of, given);
    default:
      return undefined;
  }
}

/** Resolves a callee to a helper of the bus: a method of its class, `this.deliver(handler, event)`, or a function of its module or factory. */
function helperOf(
  { classes, declarations, functions }: FileFacts,
  { classId, parent }: FunctionFact,
  callee: Expression,
): FunctionFact | undefined {
  const beside =
    callee.kind === 'name' && parent !== null
      ? functions.find((fact) => fact.parent === parent && fact.name === callee.name)
      : undefined;
  if (beside !== undefined) return beside;
  const declared = callee.kind === 'name' ? declarations[callee.name] : undefined;
  if (declared?.kind === 'function') return functions[declared.id];
  if (classId === null || callee.kind !== 'member' || callee.object.kind !== 'this') return undefined;
  const method = classes[classId]?.methods.find(({ name }) => name === callee.name);
  return method === undefined ? undefined : functions[method.id];
}

/** Maps a helper's parameters to the events and listeners passed as arguments. */
function namesIn(helper: FunctionFact, args: readonly Expression[], { given, listeners }: Roles): Roles {
  const inner: Roles = {
    own: helper.parameters.flatMap(({ binding }) => boundNames(binding)),
    given: new Map(),
    listeners: new Set(),
  };
  for (const [index, { binding }] of helper.parameters.entries()) {
    const arg = args[index];
    if (binding.kind !== 'name') continue;
    // `deliver(event, subscription.handler)`
    if (
      arg?.kind === 'member' &&
      arg.object.kind === 'name' &&
      listeners.has(arg.object.name) &&
      LISTENER_OBJECT.test(arg.name)
    )
      inner.listeners.add(binding.name);
    if (arg?.kind !== 'name') continue;
    const parameter = given.get(arg.name);
    if (parameter !== undefined) inner.given.set(binding.name, parameter);
    if (listeners.has(arg.name)) inner.listeners.add(binding.name);
  }
  return inner;
}

/** Returns the callbacks that iterate over events passed to the bus: `events.forEach((event) => …)`. */
function eventCallbacks(
  facts: FileFacts,
  { callee, args }: Extract<Expression, { kind: 'call' }>,
  given: Roles['given'],
): readonly { readonly event: string; readonly source: EventSource; readonly body: readonly Step[] }[] {
  const source =
    callee.kind === 'member' && ITERATION_METHODS.has(callee.name) ? sourceOf(callee.object, given) : undefined;
  if (source === undefined || source.parameter === null) return [];
  return args.flatMap((arg) => {
    const fn = arg.kind === 'function' ? (facts.functions[arg.id] as FunctionFact) : null;
    const event = fn?.parameters[0]?.binding;
    return fn === null || event?.kind !== 'name'
      ? []
      : { event: event.name, source: { ...source, isItem: true }, body: fn.body };
  });
}

/** Returns the innermost function of a middleware chain, which gets the bus's arguments: `middlewares.reduceRight(wrap, (event) => this.deliver(event))`. */
function innermostOf(
  { functions }: FileFacts,
  { callee, args }: Extract<Expression, { kind: 'call' }>,
): FunctionFact | null {
  const [, last] = args;
  return callee.kind === 'member' && callee.name.startsWith('reduce') && last?.kind === 'function'
    ? (functions[last.id] ?? null)
    : null;
}

/** Returns the callbacks that iterate over one of the bus's own lists: `this.listeners.forEach((listener) => …)`. */
function ownListCallbacks(
  facts: FileFacts,
  { callee, args }: Extract<Expression, { kind: 'call' }>,
  parameters: readonly string[],
): readonly FunctionFact[] {
  if (callee.kind !== 'member' || !ITERATION_METHODS.has(callee.name) || !isBusList(callee.object, parameters))
    return [];
  return args.flatMap((arg) => (arg.kind === 'function' ? [facts.functions[arg.id] as FunctionFact] : []));
}

/** Whether a list belongs to the bus, and not to a parameter: `this.listeners`, but not `aggregate.events`. */
function isBusList(list: Expression, parameters: readonly string[]): boolean {
  if (list.kind === 'name') return !parameters.includes(list.name);
  if (list.kind === 'member' || list.kind === 'index') return isBusList(list.object, parameters);
  if (list.kind === 'call') return list.callee.kind === 'member' && isBusList(list.callee.object, parameters);
  if (list.kind === 'choice') return isBusList(list.first, parameters);
  if (list.kind === 'cast') return isBusList(list.of, parameters);
  // `[...(listeners[type] ?? [])]`
  if (list.kind === 'array') return list.items[0]?.kind === 'spread' && isBusList(list.items[0].of, parameters);
  return list.kind === 'this';
}

/** Whether a call invokes a listener: a list item, a wrapper of it, its handler method, a table entry, or a subject's `next`. */
function callsListener(
  facts: FileFacts,
  bus: FunctionFact,
  { callee, args }: Extract<Expression, { kind: 'call' }>,
  listeners: ReadonlySet<string>,
): boolean {
  if (callee.kind === 'name') return listeners.has(callee.name);
  // `wrap(listener)(event)`, `compose(middlewares)(event, listener)`
  if (callee.kind === 'call')
    return [...callee.args, ...args].some((arg) => arg.kind === 'name' && listeners.has(arg.name));
  if (callee.kind === 'index')
    return (
      (callee.object.kind === 'name' || (callee.object.kind === 'member' && callee.object.object.kind === 'this')) &&
      !LOGGER_OBJECT.test(callee.object.name)
    );
  if (callee.kind !== 'member') return false;
  if (callee.object.kind === 'name' && listeners.has(callee.object.name))
    return (
      LISTENER_METHOD.test(callee.name) ||
      (LISTENER_OBJECT.test(callee.object.name) && !LISTENER_QUERY_METHOD.test(callee.name))
    );
  return (
    callee.name === 'next' &&
    callee.object.kind === 'member' &&
    callee.object.object.kind === 'this' &&
    isSubject(facts, bus, callee.object.name)
  );
}

function isSubject(facts: FileFacts, { classId }: FunctionFact, name: string): boolean {
  const field =
    classId === null ? undefined : facts.classes[classId]?.fields.find((candidate) => candidate.name === name);
  const made = field?.value?.kind === 'new' && field.value.callee.kind === 'name' ? field.value.callee.name : '';
  return SUBJECT_CLASS.test(made) || SUBJECT_CLASS.test(field?.type?.name ?? '');
}
