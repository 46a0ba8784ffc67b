/** Finds the PHP methods that receive messages asynchronously: Messenger handlers behind a transport, and broker consumers. */
import { oncePerObject } from '../../../core/memo.js';
import { shortName } from '../../../ir/php.js';
import type { SymfonySettings } from '../../../ir/symfony-settings.js';
import type { FunctionValue } from '../../domain/values.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey, spanOf } from '../../symbols/keys.js';
import { setSubscriber } from '../bus/subscribed.js';
import { ancestorsByName, ancestorsOf, concreteClassesOf, nameOf } from '../php/classes.js';
import { settingsOf } from './application.js';
import { CONSUMERS } from './brokers.js';
import { messageHandlersOf, methodValue, type Listener } from './listeners.js';
import { MESSENGER, messengerState } from './messenger.js';
import { destinationOf, transportsOf } from './routing.js';

/** Returns the message classes that reach a handler through a transport. A handler of an interface has several. */
function queuedClassesOf(state: InterpreterState, handler: Listener): readonly string[] {
  const { subject, file, attributes } = handler;
  const settings = settingsOf(state, file);
  const symbol = state.program.exportOfModule(file, subject, subject);
  const subclasses = symbol === null ? [] : state.program.concreteClasses(symbol).map((ref) => nameOf(state, ref));
  const classes = subclasses.length > 0 ? subclasses : [subject];
  const source = attributes['fromTransport'] ?? attributes['from_transport'];
  const isAsync = (transport: string): boolean => destinationOf(settings.messenger, transport) !== 'sync';
  if (source !== undefined) return isAsync(source) ? classes : [];
  const routed = classes.filter((name) =>
    settings.routings.some((kernel) =>
      transportsOf(state, kernel, { name, ancestors: ancestorsByName(state, file, name) }).some(isAsync),
    ),
  );
  if (routed.length > 0) return routed;
  // Without routing, a dispatch may still name a transport in a stamp, or another service may send the message.
  return messengerState(state).queued.has(handler) || (receivesFromOthers(settings) && !isSentHere(state, handler))
    ? classes
    : [];
}

export function isQueued(state: InterpreterState, handler: Listener): boolean {
  return queuedClassesOf(state, handler).length > 0;
}

/** True if other services probably send messages here: a broker transport has nothing routed to it, or has a custom serializer. */
const receivesFromOthers = oncePerObject(({ messenger: { transports, routing } }: SymfonySettings) =>
  [...transports].some(
    ([name, { kind, isForFailures, serializer }]) =>
      (kind === 'broker' || kind === 'unknown') &&
      !isForFailures &&
      (![...routing.values()].flat().includes(name) || (serializer !== null && !serializer.startsWith('messenger.'))),
  ),
);

/** Guesses that this project sends a handler's message: true if a file other than its handlers and serializers imports the class. */
function isSentHere(state: InterpreterState, { subject }: Listener): boolean {
  const handlers = new Set(
    messageHandlersOf(state)
      .get(subject)
      ?.map(({ value }) => value.file),
  );
  return [...state.program.files.values()].some(
    ({ file, imports }) =>
      imports.some(({ name }) => name === subject) &&
      !handlers.has(file) &&
      !imports.some(({ name }) => name.startsWith('Symfony\\Component\\Messenger\\Transport\\Serialization\\')),
  );
}

/** Registers the methods that get messages from a transport or a broker. */
export function registerSubscribers(state: InterpreterState): void {
  const add = (value: FunctionValue, bus: string, destination: string | null): void => {
    const fact = state.program.functionFact(value.file, value.id);
    const subscriber = { value, bus, destination, emitter: [], span: spanOf(value.file, fact), line: fact.line };
    setSubscriber(state, `${functionKey(value.file, value.id)} ${destination ?? ''}`, subscriber);
  };
  for (const handler of [...messageHandlersOf(state).values()].flat())
    for (const name of queuedClassesOf(state, handler))
      add(handler.value, MESSENGER, name === '*' ? null : shortName(name));
  for (const ref of concreteClassesOf(state.program))
    for (const { type, method, bus } of CONSUMERS) {
      const value = ancestorsOf(state, ref).has(type) ? methodValue(state, ref, method) : null;
      if (value !== null) add(value, bus, null);
    }
}
