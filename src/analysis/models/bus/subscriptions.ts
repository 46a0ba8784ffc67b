import type { ArgumentPath } from '../../../adapters/adapter.js';
import type { CallSubscriber } from '../../../adapters/catalog.js';
import { mergeJobs } from '../../../core/jobs.js';
import type { CallFact, Expression } from '../../../ir/facts.js';
import type { Emitter } from '../../domain/effects.js';
import { alternatives, type ExternalValue, type FunctionValue, type Value } from '../../domain/values.js';
import { argument, expressionAt, isArgumentPresent, textOf } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { closureKey, countKnownVariables } from '../../interpreter/closures.js';
import { isParameter } from '../../interpreter/constants.js';
import { definitionOf } from '../../interpreter/definitions.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { instanceOf } from '../../interpreter/instances.js';
import { memberValue, methodOf } from '../../interpreter/members.js';
import { moduleFrame } from '../../interpreter/modules.js';
import { homeOf, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { summarizeFunction } from '../../interpreter/summaries.js';
import { functionKey, spanKey, spanOf } from '../../symbols/keys.js';
import { symbolKey, type ClassRef } from '../../symbols/program.js';
import { emitterOf, mayBeSameEmitter } from './emitters.js';
import { classNamesIn } from './event-classes.js';
import { forwardedBy } from './forwarded.js';
import { findProcessedJobs } from './job-names.js';
import { addListener, RESOLVER, UNKNOWN_LISTENER } from './listeners.js';
import { findProcessors } from './processor-paths.js';
import { busState, type CallbackSubscriber } from './state.js';
import { setSubscriber } from './subscribed.js';
import { mayPassCallback, NO_FUNCTION, noteSite } from './subscription-sites.js';

/** Records the callbacks of a call such as `channel.consume(queue, handle)`. Returns false if it is no subscription or passes no callback. */
export function noteSubscribers(
  state: InterpreterState,
  frame: Frame,
  { callback, bus, destination, events, isAround, gives, method, picks, namesJobs, takesPath }: CallSubscriber,
  receiver: ExternalValue,
  call: Call,
): boolean {
  // The adapter's description: `callback` and `destination` locate arguments, and `events` lists the event names that subscribe.
  if (isAround === true) return noteEnclosingFunction(state, frame, { bus, gives }, call.args);
  if (picks !== undefined) return noteStreamSubscribers(state, frame, { bus, callback, picks }, call);
  if (events !== undefined && !events.includes(textOf(call, [0]) ?? '')) return false;
  const emitter = emitterOf(state, receiver);
  if (callback.length === 0) return noteSource(state, frame, call, destination);
  const isStream = destination.length === 0 && state.catalog.isInProcess(bus); // a subject: the instance itself is the destination
  // A channel's target is the address of its broker, which says nothing about a computed queue.
  const target = destination.length > 0 && receiver.target?.includes('://') === true ? null : receiver.target;
  const named = isStream
    ? (emitter[0] ?? null)
    : (textOf(call, destination) ?? classAt(state, call, destination) ?? target ?? null);
  const given = [
    ...(isStream ? operatorCallbacks(state, frame, call) : []),
    ...callback.flatMap((path) => alternatives(argument(call, path))),
  ].flatMap((value) =>
    value.kind === 'array' && method !== undefined
      ? methodsIn(state, value.items, method).map((one) => ({ value: one, to: named }))
      : callbacksIn(value, named),
  );
  const path =
    takesPath === true && given.length === 0
      ? callback.flatMap((each) => expressionAt(call, each) ?? []).at(-1)
      : undefined;
  const found: readonly { value: FunctionValue; to: string | null; sandbox?: string }[] =
    path === undefined ? given : findProcessors(state, frame, path).map((each) => ({ ...each, to: named }));
  if (state.catalog.isInProcess(bus)) recordListeners(state, frame, call, { bus, emitter, named, callback, found });
  else {
    const isUnread = found.length === 0 && (takesPath === true || callback.some((each) => mayPassCallback(call, each)));
    const span = spanOf(frame.file, call.fact);
    noteSite(state, { span, bus, destination: named, unread: isUnread ? NO_FUNCTION : null });
  }
  for (const { value, to, sandbox } of found) {
    recordSubscriber(state, {
      sandbox,
      value,
      bus,
      destination: to,
      ...(namesJobs === true ? findProcessedJobs(call) : {}),
      ...(to === null ? { source: sourceKey(frame, call) } : {}),
      emitter,
      span: spanOf(frame.file, call.fact),
      line: call.fact.line,
    });
  }
  // `client.subscribe('orders')`, in a library version where another call passes the callback.
  if (found.length === 0 && events === undefined && destination.length > 0 && !state.catalog.isInProcess(bus))
    noteSource(state, frame, call, destination);
  return found.length > 0 || events === undefined;
}

/** Records the queue or topic for a callback that another call passes. */
function noteSource(
  state: InterpreterState,
  frame: Frame,
  call: Call,
  destination: CallSubscriber['destination'],
): false {
  const key = sourceKey(frame, call);
  const isThere = (path: ArgumentPath): boolean =>
    typeof path === 'number' ? path < call.args.length : isArgumentPresent(call, path);
  const sourceArgs = destination
    .filter(isThere)
    .map((path) => argument(call, path))
    .filter(({ kind }) => kind !== 'function');
  const [source, another] = sourceArgs.flatMap((value) => (value.kind === 'array' ? value.items : [value]));
  const text = source?.kind === 'string' ? source.value : null;
  const known = busState(state).sources.get(key);
  busState(state).sources.set(key, another === undefined && (known === undefined || known === text) ? text : null);
  return false;
}

/** Returns the receiver's key: per file for a field, per function for a variable. */
function sourceKey({ file, home }: Frame, { receiver }: Call): string {
  return receiver?.kind === 'member'
    ? `${file}#${receiver.name}`
    : `${file}:${home.span.start}#${receiver?.kind === 'name' ? receiver.name : ''}`;
}

/** Records the listeners of an in-process event. A listener that is a parameter is resolved at the callers. */
function recordListeners(
  state: InterpreterState,
  frame: Frame,
  call: Call,
  {
    bus,
    emitter,
    named,
    callback,
    found,
  }: {
    bus: string;
    emitter: Emitter;
    named: string | null;
    callback: CallSubscriber['callback'];
    found: ReturnType<typeof callbacksIn>;
  },
): void {
  const isFromParameter = (path: (typeof callback)[number]): boolean => {
    const written = expressionAt(call, path);
    return written?.kind === 'name' && isParameter(frame.scope, written.name);
  };
  const isResolver = callback.some((path) => argument(call, path).kind === 'resolver');
  const listeners =
    found.length > 0
      ? found.map(({ value, to }) => [to, functionKey(value.file, value.id)] as const)
      : isResolver
        ? [[named, frame.file + RESOLVER] as const]
        : callback.some(isFromParameter)
          ? []
          : [[named, UNKNOWN_LISTENER] as const];
  for (const [destination, listener] of listeners) addListener(state, { bus, destination, emitter, listener });
}

/** Returns a callback with its destination `to`. In an object of callbacks, `{ placed: notify }`, each key is the destination. */
function callbacksIn(
  value: Value,
  to: string | null,
): readonly { readonly value: FunctionValue; readonly to: string | null }[] {
  if (value.kind === 'function') return [{ value, to }];
  if (value.kind !== 'object') return [];
  return [...value.fields].flatMap(([name, field]) =>
    alternatives(field).flatMap((each) => (each.kind === 'function' ? [{ value: each, to: name }] : [])),
  );
}

/** Returns the name of the event class passed as the destination: `emitter.on(OrderPlaced, notify)`. */
function classAt(state: InterpreterState, call: Call, paths: CallSubscriber['destination']): string | null {
  const found = paths.map((path) => argument(call, path)).find((value) => value.kind === 'class');
  return found?.kind === 'class' ? state.program.classFact(found.ref).name : null;
}

/** Returns the listener method of each class in a list, `[TellSales, TellStock]`. A string overrides `method`: `[TellSales, 'placed']`. */
function methodsIn(state: InterpreterState, items: readonly Value[], method: string): readonly FunctionValue[] {
  const name = items.find((item) => item.kind === 'string');
  return items
    .flatMap((item) => classesIn(state, item))
    .flatMap((ref): FunctionValue[] => {
      const found = methodOf(state, ref, name?.kind === 'string' ? name.value : method);
      return found === null ? [] : [{ kind: 'function', ...found, self: instanceOf(ref), scope: null }];
    });
}

/** Returns the class that a value is, or that it loads: `() => import('./tell-sales')`. */
function classesIn(state: InterpreterState, value: Value): readonly ClassRef[] {
  if (value.kind === 'class') return [value.ref];
  if (value.kind !== 'function') return [];
  const loaded = summarizeFunction(state, {
    value,
    args: [],
    home: homeOf(state, value.file, state.program.functionFact(value.file, value.id)),
  }).value;
  return alternatives(loaded).flatMap((each) => {
    const exported =
      each.kind === 'namespace' ? memberValue(state, moduleFrame(state, each.file), each, 'default') : each;
    return exported.kind === 'class' ? [exported.ref] : [];
  });
}

/** Subscribes the enclosing function to the classes in `events$.pipe(ofType(OrderPlaced), …)`. `gives` is the decorator that marks a saga. */
function noteEnclosingFunction(
  state: InterpreterState,
  frame: Frame,
  { bus, gives }: Pick<CallSubscriber, 'bus' | 'gives'>,
  picked: readonly Value[],
): boolean {
  const { file, span, line } = frame.home;
  const fact = state.program.functionAt(span);
  const isSaga = fact?.decorators.some(({ name }) => {
    const symbol = state.program.lookup(file, name);
    return symbol?.kind === 'external' && symbolKey(symbol) === gives;
  });
  if (isSaga === true) frame.commands = bus;
  const names = picked.flatMap((value) => classNamesIn(state, value));
  const value: FunctionValue | null =
    fact === undefined ? null : { kind: 'function', file, id: fact.id, self: frame.self, scope: null };
  if (value !== null)
    for (const name of names)
      setSubscriber(state, `${spanKey(span)}#${name}`, { value, bus, destination: name, emitter: [], span, line });
  return true;
}

/** Subscribes the callbacks of `bus.pipe(ofType(OrderPlaced)).subscribe(notify)` to those classes. `picks` is the operator's name, `ofType`. */
function noteStreamSubscribers(
  state: InterpreterState,
  frame: Frame,
  {
    bus,
    callback,
    picks,
  }: { readonly bus: string; readonly callback: CallSubscriber['callback']; readonly picks: string },
  call: Call,
): boolean {
  const operators = operatorsOf(frame, call.receiver);
  const picking = operators.filter((operator) => nameOf(operator) === picks);
  const names = picking.flatMap(({ args }) => args).flatMap((arg) => classNamesIn(state, evaluate(state, frame, arg)));
  // The callbacks are the subscribers, not the enclosing function that sets up the stream.
  for (const name of names) busState(state).subscribers.delete(`${spanKey(frame.home.span)}#${name}`);
  const isAll = picking.length === 0 && operators.every((operator) => !FILTER_OPERATORS.test(nameOf(operator) ?? ''));
  const destinations = names.length > 0 ? names : [isAll ? '**' : null]; // `**`: every event; null: unknown
  const found = [
    ...operatorCallbacks(state, frame, call),
    ...callback.flatMap((path) => alternatives(argument(call, path))),
  ].flatMap((value) => (value.kind === 'function' ? [value] : []));
  for (const destination of destinations) {
    recordListeners(state, frame, call, {
      bus,
      emitter: [],
      named: destination,
      callback,
      found: found.map((value) => ({ value, to: destination })),
    });
    for (const value of found)
      setSubscriber(state, `${functionKey(value.file, value.id)}#${destination ?? ''}`, {
        value,
        bus,
        destination,
        emitter: [],
        span: spanOf(frame.file, call.fact),
        line: call.fact.line,
      });
  }
  return found.length > 0;
}

/** RxJS operators whose callback may have effects for each event. */
const EFFECT_OPERATORS = /^(?:tap|(?:concat|merge|switch|exhaust|flat)Map)$/;

/** Returns the callbacks of operators that run before the subscriber: `placed.pipe(concatMap(tell)).subscribe()`. */
function operatorCallbacks(state: InterpreterState, frame: Frame, { receiver }: Call): readonly Value[] {
  const given = operatorsOf(frame, receiver)
    .filter((operator) => EFFECT_OPERATORS.test(nameOf(operator) ?? ''))
    .flatMap(({ args }) => args.slice(0, 1));
  return given
    .flatMap((e) => alternatives(evaluate(state, { ...frame, nodes: [] }, e)))
    .filter(({ kind }) => kind === 'function');
}

/** Operators that let only some events through. */
const FILTER_OPERATORS = /^(?:filter|first|find|take|skip|partition|single|elementAt|last)/;

/** The operators that a stream was piped through, as far as they are calls: `bus.pipe(ofType(OrderPlaced), delay(10))`. */
function operatorsOf(frame: Frame, stream: Expression | null): readonly CallFact[] {
  const source = stream?.kind === 'name' ? definitionOf(frame.scope, stream.name) : stream;
  if (source?.kind !== 'call' || source.callee.kind !== 'member') return [];
  return [
    ...operatorsOf(frame, source.callee.object),
    ...source.args.flatMap((arg) => (arg.kind === 'call' ? [arg] : [])),
  ];
}

function nameOf({ callee }: CallFact): string | null {
  return callee.kind === 'name' || callee.kind === 'member' ? callee.name : null;
}

/** Subscribes the function that contains a loop such as `for await (const message of subscription)`. */
export function noteLoop(state: InterpreterState, frame: Frame, over: Value): void {
  for (const value of alternatives(over)) {
    const bus = value.kind === 'external' ? state.catalog.subscriberLoop(`${value.module}:${value.type}`) : undefined;
    const fact = bus === undefined ? undefined : state.program.functionAt(frame.home.span);
    if (bus === undefined || fact === undefined || value.kind !== 'external') continue;
    const listener: FunctionValue = {
      kind: 'function',
      file: frame.home.file,
      id: fact.id,
      self: frame.self,
      scope: null,
    };
    recordSubscriber(state, {
      value: listener,
      bus,
      destination: value.target,
      isLoop: true,
      emitter: [],
      span: frame.home.span,
      line: frame.home.line,
    });
  }
}

/**
 * Records a subscriber, preferring the run that knows its destination or more of its captured variables.
 * One function may listen to several events or queues.
 */
function recordSubscriber(state: InterpreterState, subscriber: CallbackSubscriber): void {
  const { value, bus, destination, emitter } = subscriber;
  // `follow(queue, pack)`, `follow(returns, unpack)`: a helper's one closure is a separate subscriber for each callback.
  const forwarded = state.catalog.isInProcess(bus) ? [] : forwardedBy(state, value);
  const baseKey = [value, ...forwarded.map((each) => each.value)].map((each) => closureKey(each)).join('>');
  const first = busState(state).subscribers.get(baseKey);
  const isSame =
    first === undefined ||
    first.destination === null ||
    destination === null ||
    (first.destination === destination && mayBeSameEmitter(first.emitter, emitter));
  const isOtherQueue =
    first?.destination !== destination && ![first?.destination, destination].some((each) => each?.includes('${}'));
  const key =
    isSame || !(state.catalog.isInProcess(bus) || isOtherQueue)
      ? baseKey
      : `${baseKey}#${destination}@${emitter[0] ?? ''}`;
  const known = busState(state).subscribers.get(key);
  const keepsKnown =
    known !== undefined &&
    known.destination !== null &&
    (destination === null ||
      (emitter.length === 0 && known.emitter.length > 0) ||
      countKnownVariables(known.value) > countKnownVariables(subscriber.value));
  // One function may be registered for several job names.
  const { jobs } = mergeJobs([known ?? subscriber, subscriber]);
  setSubscriber(state, key, { ...(keepsKnown ? known : subscriber), jobs });
}
