/** Models Symfony Messenger: a dispatched message is handled at once (`sync`), or sent to a transport, which is a publish. */
import { oncePerObject } from '../../../core/memo.js';
import { DEFAULT_STAMPS_PROVIDER, shortName } from '../../../ir/php.js';
import type { KernelRouting, MessengerSettings, SymfonySettings } from '../../../ir/symfony-settings.js';
import type { Node, PublishEffect } from '../../domain/effects.js';
import { UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import { pushRisk } from '../../interpreter/push-calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { pushLeftOut } from '../../interpreter/unresolved-calls.js';
import { projectOf, settingsGap, settingsOf } from './application.js';
import { deliver, pushOneOf } from './deliveries.js';
import { noteDispatch, outcomeOf } from './dispatches.js';
import { NO_ROUTE, siteOf, toDispatch, toDoubt, toPublish, toTransaction, toWrite } from './effects.js';
import { openEnvelopes, wrap, type Envelope } from './envelopes.js';
import { messageHandlersOf, type Listener } from './listeners.js';
import {
  callGetter,
  destinationOf,
  findSubclasses,
  isAbstractClass,
  messageClassesOf,
  routingsOf,
  transportsOf,
  type Destination,
  type MessageClass,
} from './routing.js';

export const MESSENGER = 'messenger';

export const messengerState = modelState(() => ({
  /** A number from 1 for each message class, so that a call that may send several classes gets a finding for each. */
  parts: new Map<string, number>(),
  /** The buses on which each handler was seen to get a message through a transport. */
  queued: new Map<Listener, Set<string>>(),
}));

/** True if a bus has the `doctrine_transaction` middleware, which runs handlers in a transaction and flushes. */
export function isTransactional({ messenger }: SymfonySettings, bus: string): boolean {
  return (messenger.buses.get(bus) ?? []).some((name) =>
    /(?:^|\.)doctrine_transaction$|\\DoctrineTransactionMiddleware$/.test(name),
  );
}

interface Dispatch {
  readonly state: InterpreterState;
  readonly frame: Frame;
  readonly call: Call;
  readonly settings: SymfonySettings;
  readonly bus: string;
  readonly envelope: Envelope;
}

/** Evaluates `dispatch($message, $stamps)` and returns the envelope. A null `bus` means the default bus. */
export function dispatchMessage(state: InterpreterState, frame: Frame, bus: string | null, call: Call): Value {
  const settings = settingsOf(state, frame.file);
  const value = wrap(call.args[0] ?? UNKNOWN, call.args.slice(1));
  const gap = settingsGap(state, frame.file);
  // With incomplete configuration (`gap`), routing and middleware are unknown, so the call may both write and publish.
  if (gap !== undefined)
    frame.nodes.push(toDoubt(frame, call, 'write', gap), { ...toDoubt(frame, call, 'publish', gap), isTold: true });
  pushRisk(state, frame, call);
  const shared = { state, frame, call, settings, bus: bus ?? settings.messenger.defaultBus };
  pushOneOf(
    frame,
    openEnvelopes(value).map((envelope) => dispatchEnvelope({ ...shared, envelope })),
  );
  return value;
}

/** Returns the effects of dispatching one envelope, inside the bus's transaction and deferred if a stamp says so. */
function dispatchEnvelope(dispatch: Dispatch): readonly Node[] {
  const { state, frame, call, settings, bus, envelope } = dispatch;
  const classes = messageClassesOf(state, frame.file, envelope.message);
  const arms = routedArms(dispatch, classes);
  noteDispatch(state, frame, call, outcomeOf(arms.flat()));
  if (arms.every((arm) => arm.length === 0)) return [];
  const { span } = siteOf(frame, call);
  const site = { style: 'ambient', span, function: frame.home.name } as const;
  const routed: readonly Node[] = arms.length === 1 ? (arms[0] ?? []) : [{ kind: 'choice', arms }];
  const isHandled = arms.flat().some(({ kind }) => kind !== 'publish');
  const body =
    isTransactional(settings, bus) && isHandled
      ? [toTransaction(state, site, { body: routed, flushes: true })]
      : routed;
  const nodes = isHandled ? [toDispatch(state, site, body)] : body;
  const isDeferred =
    envelope.isDeferred ||
    (classes.length > 0 && classes.every((each) => defaultStampsOf(dispatch, each)?.isDeferred === true));
  return isDeferred ? [{ kind: 'deferred', body: nodes, transaction: { kind: 'ambient' } }] : nodes;
}

/** Returns the envelope from `getDefaultStamps()`. Stamps passed to `dispatch` take priority. */
function defaultStampsOf({ state, frame, call }: Dispatch, { value, ancestors }: MessageClass): Envelope | undefined {
  if (!ancestors.has(DEFAULT_STAMPS_PROVIDER)) return undefined;
  return openEnvelopes(wrap(value, [callGetter(state, frame, value, ['getDefaultStamps', call])]))[0];
}

/** Where some kernels send a class. `kernels` is missing if all do the same. */
interface Route {
  readonly destinations: readonly Destination[];
  readonly kernels: readonly number[] | undefined;
}

/** Returns alternative lists of effects ("arms"): the handlers or sends for each class that the message may have, in each kernel. */
function routedArms(dispatch: Dispatch, classes: readonly MessageClass[]): readonly (readonly Node[])[] {
  const { state, frame, settings, envelope } = dispatch;
  if (classes.length === 0) return [unknownMessage(dispatch)];
  const routings = routingsOf(settings, frame.file);
  const routesOf = oncePerObject((each: MessageClass): readonly Route[] => {
    const stamped = envelope.transports ?? defaultStampsOf(dispatch, each)?.transports;
    const destinationsIn = (kernel: KernelRouting): readonly Destination[] =>
      destinationsOf(settings, stamped ?? transportsOf(state, kernel, each), kernel);
    const alike = Map.groupBy(routings, (kernel) => destinationsIn(kernel).join());
    return [...alike.values()].map((kernels) => ({
      destinations: destinationsIn(kernels[0] as KernelRouting),
      kernels: alike.size === 1 ? undefined : kernels.map((kernel) => settings.routings.indexOf(kernel)),
    }));
  });
  const keyOf = (each: MessageClass): string => JSON.stringify(routesOf(each));
  // A class that reaches no broker may stand for a subclass that does, and an abstract one always stands for another.
  const widened = classes.map((each) => {
    const own = routesOf(each).flatMap(({ destinations }) => destinations);
    if (own.includes('broker')) return [each];
    const subclasses = findSubclasses(state, frame.file, each);
    if (isAbstractClass(state, each) && !own.includes('same-database')) return subclasses;
    return [each, ...subclasses.filter((other) => keyOf(other) !== keyOf(each))];
  });
  const possible = widened.flat().filter((each, at, all) => all.findIndex(({ name }) => name === each.name) === at);
  // Classes guessed from a declared type share one publish per destination.
  const groups = Map.groupBy(possible, (each) => (each.isGuess ? keyOf(each) : each.name));
  const arms = [...groups.values()].flatMap((group) =>
    routesOf(group[0] as MessageClass).map(({ destinations, kernels }) =>
      destinations
        .flatMap((each) => (each === 'sync' ? handleOneOf(dispatch, group) : send(dispatch, group, each)))
        .map((node) => (kernels === undefined ? node : inKernels(node, kernels))),
    ),
  );
  return widened.some((each) => each.length === 0) ? [...arms, unknownMessage(dispatch)] : arms;
}

/** Marks a send, or the calls of handlers, as taking place in only some kernels. */
function inKernels(node: Node, kernels: readonly number[]): Node {
  if (node.kind === 'choice')
    return { ...node, arms: node.arms.map((arm) => arm.map((each) => inKernels(each, kernels))) };
  return node.kind === 'publish' || node.kind === 'call' ? { ...node, kernels } : node;
}

/** With more candidate classes than this, a declared type such as `Command` does not tell which handler runs. */
const MAX_GUESSES = 4;

/** Returns the handlers' effects for one of the classes. With too many, the call is unresolved if any handler writes or publishes. */
function handleOneOf(dispatch: Dispatch, classes: readonly MessageClass[]): readonly Node[] {
  const { state, frame, call, settings, bus } = dispatch;
  return collect(frame, () => {
    if (classes.length <= MAX_GUESSES)
      return pushOneOf(
        frame,
        classes.map((each) => handle(dispatch, each)),
      );
    if (isTransactional(settings, bus))
      frame.nodes.push({ ...toWrite(siteOf(frame, call), 'flush', null), isPerhaps: true });
    const handlers = classes.flatMap((each) => handlersFor(dispatch, each));
    pushLeftOut(
      frame,
      call,
      handlers.map(({ value }) => state.program.functionFact(value.file, value.id)),
    );
  });
}

/** Classifies transports by destination. No transport means `sync`, and a broker takes precedence over `same-database`. */
function destinationsOf(
  { messenger, connections }: SymfonySettings,
  transports: readonly (string | null)[],
  kernel: Pick<MessengerSettings, 'transports'> = messenger,
): readonly Destination[] {
  const all = new Set(transports.map((name) => destinationOf(kernel, name, connections[0])));
  if (all.has('broker')) all.delete('same-database');
  return all.size === 0 ? ['sync'] : [...all];
}

/** Returns the effects for a message of unknown class: a publish if it may reach a transport, or else a possible write by its handler. */
function unknownMessage(dispatch: Dispatch): readonly Node[] {
  const { settings, envelope, frame, call } = dispatch;
  const { routing, transports } = settings.messenger;
  const certain = envelope.transports ?? (routing.size === 1 ? routing.get('*') : undefined);
  const possible = [...transports].filter(([, { isForFailures }]) => !isForFailures).map(([name]) => name);
  const destination = destinationsOf(settings, certain ?? possible).find((each) => each !== 'sync');
  const possibleWrite = toDoubt(frame, call, 'write');
  if (destination === undefined) return [possibleWrite];
  const sent = send(dispatch, [], destination);
  return certain !== undefined || destination === 'same-database' ? [sent] : [{ ...sent, transport: 'unknown' }];
}

function handlersFor({ state, frame, bus }: Dispatch, { ancestors }: MessageClass): readonly Listener[] {
  const byType = messageHandlersOf(state);
  return [...ancestors.keys(), '*']
    .flatMap((type) => byType.get(type) ?? [])
    .filter(
      ({ file, attributes }) => (attributes['bus'] ?? bus) === bus && projectOf(state).isVisibleFrom(file, frame.file),
    );
}

function handle(dispatch: Dispatch, message: MessageClass): readonly Node[] {
  const { name: subject, value, isGuess } = message;
  const delivery = {
    bus: MESSENGER,
    subject,
    message: value,
    listeners: handlersFor(dispatch, message),
    isGuess,
    isTransactional: isTransactional(dispatch.settings, dispatch.bus),
  };
  return deliver(dispatch.state, dispatch.frame, delivery, dispatch.call);
}

/** Returns the publish effect, and records that the classes' handlers get messages through a transport. */
function send(
  dispatch: Dispatch,
  classes: readonly MessageClass[],
  transport: Exclude<Destination, 'sync'>,
): PublishEffect {
  const { state, frame, call, bus, envelope } = dispatch;
  const { parts, queued } = messengerState(state);
  for (const handler of classes.flatMap((each) => handlersFor(dispatch, each)))
    queued.getOrInsertComputed(handler, () => new Set<string>()).add(bus);
  const soleClass = classes.length === 1 ? classes[0]?.name : undefined;
  return toPublish(frame, call, {
    bus: MESSENGER,
    transport,
    destination: soleClass === undefined ? null : shortName(soleClass),
    part: soleClass === undefined ? 0 : parts.getOrInsertComputed(soleClass, () => parts.size + 1),
    messageClasses: classes.map(({ name, ancestors }) => ({ name, ancestors: [...ancestors.keys()] })),
    route: { ...NO_ROUTE, client: bus },
    event: envelope.event,
    makesMessage: call.fact.args[0]?.kind === 'new' && !isEnvelopeGiven(call),
    flushes: call.method === 'dispatch' && isTransactional(dispatch.settings, bus),
    joins: transport === 'same-database' ? { kind: 'connection' } : undefined,
  });
}

function isEnvelopeGiven({ args: [first = UNKNOWN] }: Call): boolean {
  return openEnvelopes(first).length > 0;
}

/** Evaluates `send($envelope)` on a transport that was injected. */
export function sendToTransport(state: InterpreterState, frame: Frame, name: string | null, call: Call): Value {
  const settings = settingsOf(state, frame.file);
  for (const envelope of openEnvelopes(wrap(call.args[0] ?? UNKNOWN, [])))
    frame.nodes.push(
      ...dispatchEnvelope({
        state,
        frame,
        call,
        settings,
        bus: settings.messenger.defaultBus,
        envelope: { ...envelope, transports: [name] },
      }),
    );
  return UNKNOWN;
}

interface LibrarySend {
  readonly library: string;
  readonly bus: string;
  /** The message classes that the library may dispatch. */
  readonly classes: readonly MessageClass[];
}

/** Evaluates a call in which a library, such as Mailer, dispatches its own messages. It handles them itself, so only a send is added. */
export function sendForLibrary(
  state: InterpreterState,
  frame: Frame,
  { library, bus, classes }: LibrarySend,
  call: Call,
): void {
  const settings = settingsOf(state, frame.file);
  const gap = settingsGap(state, frame.file);
  if (gap !== undefined) frame.nodes.push({ ...toDoubt(frame, call, 'publish', gap), isTold: true });
  const asyncDestination = (some: readonly MessageClass[]): Exclude<Destination, 'sync'> | undefined =>
    destinationsOf(
      settings,
      routingsOf(settings, frame.file).flatMap((kernel) => some.flatMap((each) => transportsOf(state, kernel, each))),
    ).find((each) => each !== 'sync');
  const destination = asyncDestination(classes);
  if (destination === undefined) return;
  const queued = classes.filter((each) => asyncDestination([each]) !== undefined);
  const envelope = { message: UNKNOWN, transports: null, isDeferred: false, event: null };
  const sent = send({ state, frame, call, settings, bus, envelope }, queued, destination);
  frame.nodes.push({ ...sent, bus: library, flushes: isTransactional(settings, bus) });
}
