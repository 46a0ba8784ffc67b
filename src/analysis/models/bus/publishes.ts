import type { ArgumentPath, PublishMatcher } from '../../../adapters/adapter.js';
import type { PublishRoute, Transport } from '../../../core/finding.js';
import type { Expression } from '../../../ir/facts.js';
import { visitExpression } from '../../../ir/visit.js';
import type { PublishEffect, TransactionRef } from '../../domain/effects.js';
import { alternatives, mayVary, truthOf, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { READ_ONLY_REQUEST, RETRY_NAME } from '../../heuristics/buses.js';
import { argument, expressionAt, isArgumentPresent, textOf, textsOf } from '../../interpreter/arguments.js';
import { isCalledAnywhere } from '../../interpreter/call-sites.js';
import type { Call } from '../../interpreter/calls.js';
import { isParameter } from '../../interpreter/constants.js';
import {
  definitionOf,
  isCaught,
  messageExpression,
  sourceParameter,
  parameterValue,
  passedParameter,
} from '../../interpreter/definitions.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { holdsHandle } from '../../interpreter/transaction-handles.js';
import { spanOf } from '../../symbols/keys.js';
import { isConfirmed } from './confirmations.js';
import { emitterOf } from './emitters.js';
import { findAddedJobs } from './job-names.js';
import { jobTransaction } from './jobs.js';
import { mayRecordEvents, takeRecordedEvents } from './recorded-events.js';
import { noteRelayed } from './relays.js';
import { usesOutcome, isReadOnlyRequest, registersReply, returnsReplyPromise } from './replies.js';
import { isNamedRetry, isReceivedBody, isRenamed } from './retries.js';
import { hasFixedSettings } from './schedules.js';

export const UNKNOWN_ROUTE: PublishRoute = {
  transport: 'unknown',
  client: null,
  pattern: null,
  exchange: null,
  routingKey: null,
  queue: null,
};

/** Adds a publish effect for each destination of a library call such as `producer.send(…)`. `matcher` is the adapter's description of the call. */
export function pushPublish(
  state: InterpreterState,
  frame: Frame,
  matcher: PublishMatcher,
  receiver: ExternalValue,
  call: Call,
): void {
  // Skip calls that reach no service: an SMS (`unless`), another URL (`only`), an aggregate that no publisher is connected to (`connectedBy`).
  if (
    matcher.unless !== undefined &&
    (isArgumentPresent(call, matcher.unless) || mentionsProperty(frame, call, matcher.unless))
  )
    return;
  if (matcher.only !== undefined && !matchesOnlyPattern(matcher.only, call)) return;
  const isNamed = matcher.connectedIf !== undefined && matchesOnlyPattern(matcher.connectedIf, call);
  if (!isNamed && matcher.connectedBy?.every((member) => !isCalledAnywhere(state, `.${member}`)) === true) return;
  const sendsRecorded = matcher.tellsNoted?.includes(call.method as string) === true; // `aggregate.commit()` publishes recorded events
  if (sendsRecorded && !mayRecordEvents(state, receiver)) return;
  const body = bodyOf(frame, matcher.message, call);
  const parameter = body === null ? null : sourceParameter(frame.scope, body);
  noteRelayed(state, call.args);
  const value =
    typeof matcher.message === 'object' && 'of' in matcher.message ? UNKNOWN : argument(call, matcher.message);
  const passed = parameterValue(frame.scope, parameter);
  // An aggregate's recorded events go to the global bus.
  const emitter = matcher.transport === 'in-process' && !sendsRecorded ? emitterOf(state, receiver) : undefined;
  const isSignal = matcher.effect === 'signal';
  // The destination that the receiver implies: its emitter, its class, or the queue or topic that it was created for.
  const impliedDestination = isSignal
    ? (emitter?.[0] ?? null)
    : matcher.isOfClass === true
      ? classOf(state, receiver)
      : matcher.isForOne === undefined
        ? null
        : (receiver.token ?? receiver.target);
  const texts =
    matcher.isForOne === 'first' && impliedDestination !== null
      ? [impliedDestination]
      : textsOf(call, matcher.destination);
  if (texts.some((text) => matcher.except?.includes(text) === true)) return;
  const classes = classNames(state, sendsRecorded ? takeRecordedEvents(state, receiver) : value);
  const destinations =
    texts.length > 0
      ? texts
      : impliedDestination !== null
        ? [impliedDestination]
        : classes.length > 0
          ? classes
          : passed === null
            ? []
            : classNames(state, passed);
  const expectsReply = matcher.effect === 'request'; // the call expects a reply
  const isHook = matcher.transport === 'in-process' && listenersJoinTransaction(state, call);
  const isScheduled =
    matcher.repeats !== undefined &&
    isSchedule(matcher.repeats, receiver, call) &&
    hasFixedSettings(state, frame, call);
  const route = routeOf(matcher, receiver, call);
  const hasReceivedBody =
    body !== null && matcher.received !== undefined && isReceivedBody(frame.scope, body, matcher.received);
  const isUnchanged = hasReceivedBody && !isRenamed(route, call);
  const isReceived = isUnchanged || (hasReceivedBody && isNamedRetry(frame, call, state.disabledHeuristics));
  const isRetry = isReceived && isCaught(frame.scope);
  const isDropped = call.fact.discarded && !(matcher.isCall === true && call.fact.awaited);
  const isReplyIgnored = isDropped && !isReadOnlyRequest(destinations[0] ?? null, state.disabledHeuristics); // a command: the reply is ignored
  const hasReplyAddress = setsReplyAddress(frame, matcher, call);
  const isCold = matcher.isCold === true && call.fact.taken !== true; // an observable that nobody subscribes to here
  const isUnsent = isCold && call.fact.discarded;
  const effect: PublishEffect = {
    kind: 'publish',
    publisher: frame.home,
    span: spanOf(frame.file, call.fact),
    line: call.fact.line,
    awaited: call.fact.awaited,
    bus: matcher.bus,
    transport: matcher.transport,
    destination: destinations[0] ?? null,
    ...(matcher.namesJobs === true ? findAddedJobs(call) : {}),
    ...(emitter === undefined ? {} : { emitter }),
    route,
    ...(isConfirmed(state.program.facts(frame.file), matcher, call) ? { isConfirmed: true } : {}),
    ...(isSignal ? { isSignal } : {}),
    ...(matcher.transport === 'in-process' && isSelfEmit(call) ? { isOfItself: true } : {}),
    isRequest:
      isHook ||
      isSignal ||
      isScheduled ||
      isRetry ||
      matcher.effect === 'dispatch' ||
      (expectsReply && (!isReplyIgnored || isUnsent)) ||
      goesToReplyAddress(frame, matcher, call) ||
      hasReplyAddress ||
      registersReply(state, frame, call) ||
      usesOutcome(state, frame, matcher, call),
    isCommand: expectsReply && isReplyIgnored && !isUnsent,
    ...(expectsReply && matcher.isCall !== true && call.fact.returned === true ? { givesReply: true, isCold } : {}),
    ...(hasReplyAddress && returnsReplyPromise(state, frame, call) ? { givesReply: true } : {}),
    ...(isUnsent ? { isUnsent } : {}),
    ...(matcher.isFleeting === true ? { isFleeting: true } : {}),
    ...(matcher.notKeptBy === undefined ? {} : { notKeptBy: matcher.notKeptBy }),
    ...(isScheduled ? { isSchedule: true } : {}),
    ...(isRetry ? { isRetry } : {}),
    ...(isReceived ? { isReceived } : {}),
    ...(isReceived && !isUnchanged ? { heuristic: RETRY_NAME.id } : {}),
    ...(expectsReply && isDropped && !isReplyIgnored && !isUnsent ? { heuristic: READ_ONLY_REQUEST.id } : {}),
    message: body === null ? null : messageExpression(frame.file, frame.scope, body),
    messageParameter: body === null ? null : passedParameter(state.program, frame.file, frame.scope, body),
    ...(body !== null && value.kind === 'string' ? { isConstant: true } : {}),
    event: eventOf(value) ?? (passed === null ? null : eventOf(passed)),
    ...(matcher.database === undefined
      ? {}
      : {
          database: matcher.database,
          joins:
            matcher.joins === undefined
              ? undefined
              : (jobTransaction(state, call, matcher.joins) ?? ownTransaction(receiver)),
        }),
  };
  const ofBroker = (part: number): Pick<PublishEffect, 'part'> => (matcher.transport === 'in-process' ? {} : { part });
  frame.nodes.push(
    effect,
    ...destinations
      .slice(1)
      .map((destination, index): PublishEffect => ({ ...effect, destination, ...ofBroker(index + 1) })),
  );
}

/** Whether an object emits an event on itself, under a constant name that is not a variable: `this.emit('opened')`. */
function isSelfEmit({
  receiver,
  args: [name],
  fact: {
    args: [written],
  },
}: Call): boolean {
  return receiver?.kind === 'this' && name?.kind === 'string' && written?.kind !== 'name';
}

/** Returns the name of the project class that extends the library's receiver, or null. */
function classOf({ program }: InterpreterState, { heir }: ExternalValue): string | null {
  return heir === undefined ? null : program.classFact(heir).name;
}

/** Whether any object literal in the arguments has the property: `send(new PublishCommand(merge({ PhoneNumber: to }, more)))`. */
function mentionsProperty({ scope }: Frame, { fact: { args } }: Call, path: ArgumentPath): boolean {
  if (typeof path === 'number') return false;
  let isThere = false;
  for (const arg of args) {
    visitExpression((arg.kind === 'name' ? definitionOf(scope, arg.name) : null) ?? arg, (e) => {
      isThere ||= e.kind === 'object' && e.properties.some(({ name }) => name === path.property);
    });
  }
  return isThere;
}

/** Whether an argument's statically known string matches the matcher's `only` pattern. */
function matchesOnlyPattern({ argument: path, matches }: NonNullable<PublishMatcher['only']>, call: Call): boolean {
  const written = expressionAt(call, path);
  return matches.test(textOf(call, [path]) ?? (written?.kind === 'template' ? written.text : ''));
}

/** Whether a repeating job has a constant identity, so that a restart registers the same schedule. */
function isSchedule(
  { by, when }: NonNullable<PublishMatcher['repeats']>,
  { target }: ExternalValue,
  call: Call,
): boolean {
  if (when !== undefined && (!isArgumentPresent(call, when) || mayBeNone(expressionAt(call, when)))) return false;
  if (by.length === 0) return target !== null;
  return by
    .filter((path) => isArgumentPresent(call, path))
    .every((path) => alternatives(argument(call, path)).every(({ kind }) => kind === 'string'));
}

/** Whether a conditional expression may yield nothing: `cron ? { cron } : null`, `cron && { cron }`. */
function mayBeNone(e: Expression | null | undefined): boolean {
  return (
    e?.kind === 'choice' &&
    !e.yieldsFirst &&
    (e.arms.length === 1 ||
      e.arms.some((arm) => arm.kind === 'other' || (arm.kind === 'name' && arm.name === 'undefined')))
  );
}

function ownTransaction({ transaction }: ExternalValue): TransactionRef | undefined {
  return transaction.kind === 'none' ? undefined : transaction;
}

/** Whether the destination is a received message's reply address. */
function goesToReplyAddress(frame: Frame, { destination, replyTo }: PublishMatcher, call: Call): boolean {
  if (replyTo === undefined) return false;
  return destination.some((path) => {
    const written = expressionAt(call, path);
    const to = written?.kind === 'name' ? definitionOf(frame.scope, written.name) : written;
    // `const { replyTo } = message.properties`
    return [written, to].some((e) => (e?.kind === 'member' || e?.kind === 'name') && e.name === replyTo);
  });
}

/** Whether the call sets a reply address. One read from an options parameter does not count, since it may be absent. */
function setsReplyAddress({ scope }: Frame, { asks }: PublishMatcher, call: Call): boolean {
  const address = asks === undefined ? null : expressionAt(call, asks);
  if (asks === undefined || address === null || truthOf(argument(call, asks)) === false) return false;
  return address.kind !== 'member' || address.object.kind !== 'name' || !isParameter(scope, address.object.name);
}

/** Returns the expression of the message body, from this call or the one that created the receiver. */
function bodyOf(frame: Frame, path: PublishMatcher['message'], call: Call): Expression | null {
  if (typeof path === 'number' || 'property' in path) return expressionAt(call, path);
  let maker = call.receiver;
  while (maker !== null) {
    if (maker.kind === 'name') maker = definitionOf(frame.scope, maker.name);
    else if (maker.kind === 'await') maker = maker.of;
    else if (maker.kind !== 'call' || maker.callee.kind !== 'member') return null;
    else if (maker.callee.name === path.of) return maker.args[path.argument] ?? null;
    else maker = maker.callee.object;
  }
  return null;
}

/** Adds a publish on the project's own in-process bus; the last argument is the event. `isHook`: `listenersJoinTransaction` of the original call. */
export function pushOwnPublish(state: InterpreterState, frame: Frame, name: string, call: Call, isHook: boolean): void {
  frame.nodes.push({
    ...wrapperPublish(state, frame, 'in-process', name, call),
    isRequest: isHook,
    destination: eventName(state, call.args),
  });
}

/** Whether listeners join the transaction and fail with it, as an awaited call passes a handle: `await emitter.emitAsync('placing', { manager })`. */
export function listenersJoinTransaction(state: InterpreterState, { fact, args }: Call): boolean {
  return fact.awaited && args.some((arg) => holdsHandle(state, arg));
}

/** Returns the event's name: the first non-empty string argument, or else the event's class. */
export function eventName(state: InterpreterState, args: readonly Value[]): string | null {
  const text = args.flatMap(alternatives).find((value) => value.kind === 'string' && value.value !== '');
  return text?.kind === 'string' ? text.value : onlyClass(state, args);
}

/** Returns the class of the last argument, or null if it may be several, as with an aggregate's recorded events. */
function onlyClass(state: InterpreterState, args: readonly Value[]): string | null {
  const [name = null, ...others] = classNames(state, args.at(-1) ?? UNKNOWN);
  return others.length === 0 ? name : null;
}

/** Adds a publish for a call of a wrapper that the configuration names, or whose name suggests a publish. */
export function pushWrapperPublish(
  state: InterpreterState,
  frame: Frame,
  transport: Transport,
  name: string,
  call: Call,
): void {
  frame.nodes.push(wrapperPublish(state, frame, transport, name, call));
}

/** Adds a publish for a call of a package that has no adapter, and whose client is given the address of a server. */
export function pushRemotePublish(
  state: InterpreterState,
  frame: Frame,
  { name, call }: { name: string; call: Call },
): void {
  frame.nodes.push({ ...wrapperPublish(state, frame, 'unknown', name, call), hasAddress: true });
}

/** Adds a command for each class that a saga's operator returns: `events$.pipe(ofType(OrderPlaced), map(({ id }) => new PackOrder(id)))`. */
export function pushCommands(state: InterpreterState, frame: Frame, bus: string, returned: Value, call: Call): void {
  for (const destination of classNames(state, returned))
    frame.nodes.push({
      ...wrapperPublish(state, frame, 'in-process', bus, call),
      isRequest: true,
      destination,
      message: null,
    });
}

/** Builds a publish for a call without an adapter. The last argument is the message; a leading string is the destination. */
function wrapperPublish(
  state: InterpreterState,
  frame: Frame,
  transport: Transport,
  name: string,
  call: Call,
): PublishEffect {
  noteRelayed(state, call.args);
  const body = call.fact.args.at(-1) ?? null;
  const [first] = call.args;
  return {
    kind: 'publish',
    publisher: frame.home,
    span: spanOf(frame.file, call.fact),
    line: call.fact.line,
    awaited: call.fact.awaited,
    bus: name,
    transport,
    isRequest: false,
    isCommand: false,
    destination: first?.kind === 'string' ? first.value : onlyClass(state, call.args),
    route: UNKNOWN_ROUTE,
    message: body === null ? null : messageExpression(frame.file, frame.scope, body),
    messageParameter: body === null ? null : passedParameter(state.program, frame.file, frame.scope, body),
    event: eventOf(call.args.at(-1) ?? UNKNOWN),
  };
}

function routeOf(matcher: PublishMatcher, receiver: ExternalValue, call: Call): PublishRoute {
  const { route } = matcher;
  if (route === undefined) return UNKNOWN_ROUTE;
  const text = (path: ArgumentPath): string | null => {
    const value = argument(call, path);
    return value.kind === 'string' ? value.value : null;
  };
  const varies = (...paths: readonly ArgumentPath[]): Pick<PublishRoute, 'varies'> =>
    paths.some((path) => mayVary(argument(call, path))) ? { varies: true } : {};
  if (route.transport === 'nest')
    return {
      ...UNKNOWN_ROUTE,
      transport: 'nest',
      client: receiver.token,
      pattern: text(route.pattern),
      ...varies(route.pattern),
    };
  if ('queue' in route)
    return { ...UNKNOWN_ROUTE, transport: 'amqp', queue: text(route.queue), ...varies(route.queue) };
  return {
    ...UNKNOWN_ROUTE,
    transport: 'amqp',
    exchange: text(route.exchange),
    routingKey: text(route.routingKey),
    ...varies(route.exchange, route.routingKey),
  };
}

/** Returns the class names of a message, or of the messages in a list. */
function classNames(state: InterpreterState, value: Value): readonly string[] {
  const names = alternatives(value).flatMap((each): readonly (string | null)[] => {
    const inner = each.kind === 'event' ? each.of : each;
    if (inner.kind === 'array') return inner.items.flatMap((item) => classNames(state, item));
    // `new OrderPlaced(order)`, of a package of contracts that several services share.
    if (inner.kind === 'external') return inner.isMade === true ? [inner.type] : [];
    // An instance guessed from a declared type may be any event, so it names none.
    return inner.kind === 'instance' && !inner.isGuess ? [state.program.classFact(inner.ref).name] : [];
  });
  return [...new Set(names)].filter((name) => name !== null);
}

/** The properties that hold the body of a message with headers or a key: `value` in Kafka, `data` in Pub/Sub. */
const BODIES = ['value', 'data'];

/** Returns the id of the integration event that a value is, or that its body or items hold. Null if there is none. */
export function eventOf(value: Value): string | null {
  for (const each of alternatives(value)) {
    if (each.kind === 'event') return each.id;
    if (each.kind === 'object') {
      const body = BODIES.map((name) => each.fields.get(name)).find((field) => field !== undefined);
      if (body !== undefined) return eventOf(body);
    }
    if (each.kind === 'array') {
      const inner = each.items.map(eventOf).find((id) => id !== null);
      if (inner != null) return inner;
    }
  }
  return null;
}
