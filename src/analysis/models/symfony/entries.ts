/** Models how Symfony, Doctrine and bundles call entry points, with the flushes and transactions around them. */
import { apiPlatform, flushOf } from '../../../adapters/symfony-bundles.js';
import type { Entry } from '../../../core/finding.js';
import { oncePerObject } from '../../../core/memo.js';
import type { Span } from '../../../core/place.js';
import type { FunctionFact } from '../../../ir/facts.js';
import { childrenOf, hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { UNKNOWN, type FunctionValue } from '../../domain/values.js';
import type { FrameworkEntry } from '../../interpreter/model.js';
import { firstStaged } from '../../interpreter/push-calls.js';
import { functionRef, type InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import type { ClassRef } from '../../symbols/program.js';
import { busState } from '../bus/state.js';
import { ancestorsOf, findInstance, nameOf } from '../php/classes.js';
import { orderToApiWrite } from './api-platform.js';
import { END_EVENT } from './buffers.js';
import { alwaysFlushes, findFlushAround, type FlushAround } from './bundles.js';
import { settingsOf } from './application.js';
import { toDispatch, toTransaction, toWrite } from './effects.js';
import { entityNameOf } from './entities.js';
import { findListenersBefore, isBeforeCommit } from './held-flushes.js';
import { eventListenersOf, listedSubjects, messageHandlersOf, type Listener } from './listeners.js';
import { isTransactional, messengerState } from './messenger.js';
import { isQueued } from './subscribers.js';
import { DOCTRINE_LISTENER, DOCTRINE_SUBSCRIBER, ENTITY_LISTENER, tagsOf } from './tags.js';

/** When each of Doctrine's events fires, relative to the transaction of a plain flush. */
const LIFECYCLE: ReadonlyMap<string, 'before' | 'inside' | 'after'> = new Map([
  ['prePersist', 'before'],
  ['preRemove', 'before'],
  ['preFlush', 'before'],
  ['onFlush', 'before'],
  ['preUpdate', 'inside'],
  ['postPersist', 'inside'],
  ['postUpdate', 'inside'],
  ['postRemove', 'inside'],
  ['postFlush', 'after'],
]);

const byFunction = (listeners: ReadonlyMap<string, readonly Listener[]>): ReadonlyMap<string, readonly Listener[]> =>
  Map.groupBy([...listeners.values()].flat(), ({ value }) => functionKey(value.file, value.id));
const handlersByFunction = oncePerObject((state: InterpreterState) => byFunction(messageHandlersOf(state)));
const listenersByFunction = oncePerObject((state: InterpreterState) => byFunction(eventListenersOf(state)));

/**
 * Returns a method's kind of entry point and its effects (`nodes`), with the framework's flush or transaction around them.
 * Null for anything but an instance method. `isAlways`: it is an entry point even if project code calls it too.
 */
export function entryOf(state: InterpreterState, value: FunctionValue, nodes: readonly Node[]): FrameworkEntry | null {
  if (value.self.kind !== 'instance' || value.scope !== null) return null;
  const { ref } = value.self;
  const fact = state.program.functionFact(value.file, value.id);
  const key = functionKey(value.file, value.id);
  const span = { file: value.file, start: fact.start, end: fact.nameEnd };
  const site = { style: 'ambient', span, function: functionRef(state, value.file, fact).name } as const;
  const body: Node = { kind: 'inline', body: nodes };
  const handlers = handlersByFunction(state).get(key);
  if (handlers !== undefined) {
    const isWrapped = handlers.some((handler) =>
      busesOf(state, handler).some((bus) => isTransactional(settingsOf(state, handler.file), bus)),
    );
    const wrapped = isWrapped ? [toTransaction(state, site, { body: [body], flushes: true })] : [body];
    return {
      entry: 'subscriber',
      nodes: [toDispatch(state, site, wrapped)],
      isFlushed: isWrapped,
      isAlways: handlers.some((handler) => isQueued(state, handler)),
    };
  }
  const writeAs = (operation: string): Node => ({
    ...toWrite({ span, line: fact.line, awaited: true }, operation, null),
    receiver: null,
    isHooked: true,
  });
  const bundleFlush = bundleFlushOf(state, key, { ref, method: fact.name ?? '' });
  if (bundleFlush !== undefined && (bundleFlush.order === 'after' || !alwaysFlushes(nodes))) {
    const isPerhaps = bundleFlush.isPerhaps === true;
    const listenersBefore = findListenersBefore(state, value, listenersByFunction(state).get(key) ?? []);
    const flush = { ...writeAs(bundleFlush.operation), listenersBefore, ...(isPerhaps && { isPerhaps }) };
    return {
      entry: 'subscriber',
      nodes: bundleFlush.order === 'before' ? [body, flush] : [flush, body],
      isAlways: !isPerhaps,
    };
  }
  const event =
    lifecycleEventOf(state, ref, fact) ?? (state.called.has(key) ? null : eventBySignature(state, ref, fact));
  if (event === null)
    return {
      entry: listenersByFunction(state).has(key) ? 'subscriber' : entryKindOf(state, ref, fact),
      nodes: [...(drainsUnseenList(state, value, nodes) ? [unseenWriter(span, fact)] : []), ...withUnseenFlush(nodes)],
      isAlways: false,
    };
  // Any flush may fire a Doctrine listener, so one synthetic write stands for all flushes.
  const write = writeAs(event);
  const around = {
    before: [body, write],
    inside: [toTransaction(state, site, { body: [write, body] })],
    after: [write, body],
  };
  const isHeld = event === 'postFlush' && isBeforeCommit(fact);
  return {
    entry: 'subscriber',
    nodes: around[isHeld ? 'inside' : (LIFECYCLE.get(event) ?? 'after')],
    isAlways: true,
  };
}

/** Returns the flush that a bundle makes before or after it calls a method. */
function bundleFlushOf(
  state: InterpreterState,
  key: string,
  { ref, method }: { readonly ref: ClassRef; readonly method: string },
): FlushAround | undefined {
  const listeners = listenersByFunction(state).get(key) ?? [];
  const order = listeners.map((each) => orderToApiWrite(state, each)).find((each) => each !== null);
  if (order !== undefined) return { order, operation: flushOf(apiPlatform) };
  return findFlushAround(state, { ref, method, events: listeners.map(({ subject }) => subject) });
}

/** Whether Symfony calls a method when a request, a command or the handling of a message has ended. */
export function runsAtEnd(state: InterpreterState, { file, id }: FunctionValue): boolean {
  return (
    listenersByFunction(state)
      .get(functionKey(file, id))
      ?.some(({ subject }) => END_EVENT.test(subject)) === true
  );
}

/** True if an end-of-request listener publishes in a loop over a list, and the code that fills the list was not found. */
function drainsUnseenList(state: InterpreterState, value: FunctionValue, nodes: readonly Node[]): boolean {
  // `busState` knows the functions that publish a list whose filling code was found.
  const isFollowed = [...busState(state).deferredPublishers.values()].some(
    (each) => each.value.file === value.file && each.value.id === value.id,
  );
  return runsAtEnd(state, value) && !isFollowed && publishesInLoop(nodes);
}

function publishesInLoop(nodes: readonly Node[]): boolean {
  return nodes.some(
    (node) => hasKind(kindsIn([node]), 'publish') && (node.kind === 'loop' || childrenOf(node).some(publishesInLoop)),
  );
}

/** Returns a possible write (a doubt) that stands for the code that fills the list. */
function unseenWriter(span: Span, { name, line }: FunctionFact): Node {
  const gap = {
    reason: 'it sends what was collected before the request ended, and the collecting code was not found',
    fix: 'Check whether that code writes.',
  };
  return { kind: 'doubt', span, line, awaited: true, may: 'write', isTold: false, text: name ?? '', gap };
}

/** Appends a possible write if an entry changes entities and never flushes: a bundle or a listener may flush afterwards. */
function withUnseenFlush(nodes: readonly Node[]): readonly Node[] {
  const kinds = kindsIn(nodes);
  const staged = hasKind(kinds, 'write') || hasKind(kinds, 'transaction') ? null : firstStaged(nodes);
  if (staged === null) return nodes;
  const gap = {
    reason: 'this change is written by a flush that was not found',
    fix: 'If a bundle flushes afterwards, flush here too.',
  };
  return [
    { kind: 'inline', body: nodes },
    { ...staged, kind: 'doubt', may: 'write', isTold: false, text: 'a change to an entity', gap },
  ];
}

/** Returns the buses on which a handler runs. A worker passes a message to the bus on which it was dispatched. */
function busesOf(state: InterpreterState, handler: Listener): readonly string[] {
  const { bus } = handler.attributes;
  if (bus !== undefined) return [bus];
  return [...(messengerState(state).queued.get(handler) ?? [settingsOf(state, handler.file).messenger.defaultBus])];
}

/** Returns the Doctrine event, such as `postPersist`, for which a method is registered, or null. */
function lifecycleEventOf(state: InterpreterState, ref: ClassRef, fact: FunctionFact): string | null {
  const eventName = (text: string): string => text.replace(/^.*(?:::|\\)/, '').replace(/^P/, 'p');
  const byAttribute = fact.decorators
    .filter(({ name }) => name.startsWith('Doctrine\\ORM\\Mapping\\'))
    .map(({ name }) => eventName(name));
  const byTag = tagsOf(state, ref).flatMap(({ name, attributes }) => {
    if (name === DOCTRINE_SUBSCRIBER)
      return listedSubjects(state, ref, 'getSubscribedEvents')
        .map(([event]) => eventName(event))
        .filter((event) => event === fact.name);
    if (name !== DOCTRINE_LISTENER && name !== ENTITY_LISTENER) return [];
    const event = eventName(attributes['event'] ?? fact.name ?? '');
    return [attributes['method'] ?? event, '__invoke'].includes(fact.name ?? '') ? [event] : [];
  });
  // `#[ORM\EntityListeners]` and mapping files register a class whose methods are named after the events.
  const takesEvent = fact.parameters.some(({ type }) =>
    /^Doctrine\\(?:(?:ORM|(?:Common\\)?Persistence)\\Event\\|Common\\EventArgs$)/.test(type?.name ?? ''),
  );
  return (
    [...byAttribute, ...byTag, ...(takesEvent ? [fact.name ?? ''] : [])].find((event) => LIFECYCLE.has(event)) ?? null
  );
}

/** Guesses an uncalled method's Doctrine event from its name and parameters: an annotation or a mapping file may register it. */
function eventBySignature(state: InterpreterState, ref: ClassRef, { name, parameters }: FunctionFact): string | null {
  const types = parameters.map(({ type }) => type?.name ?? '');
  const byType = types
    .map((type) => /^Doctrine\\ORM\\Event\\(\w)(\w+)EventArgs$/.exec(type))
    .find((each) => each !== null);
  const event = `${byType?.[1]?.toLowerCase() ?? ''}${byType?.[2] ?? ''}`;
  if (LIFECYCLE.has(event)) return event;
  if (!LIFECYCLE.has(name ?? '')) return null;
  const takesEntity = entityNameOf(state, findInstance(state, ref.file, types[0] ?? '') ?? UNKNOWN) !== null;
  return takesEntity || /(?:Listener|Subscriber)$/.test(nameOf(state, ref)) ? name : null;
}

/** Classifies a method as a cron task, a console command or an HTTP action, by its attributes and its class. */
export function entryKindOf(state: InterpreterState, ref: ClassRef, fact: FunctionFact): Entry {
  const attributes = [...fact.decorators, ...state.program.classFact(ref).decorators].map(({ name }) => name);
  const names = [...attributes, ...ancestorsOf(state, ref).keys()];
  const has = (pattern: RegExp): boolean => names.some((name) => pattern.test(name));
  if (has(/^Symfony\\Component\\Scheduler\\Attribute\\As(?:Cron|Periodic)Task$/)) return 'cron';
  if (has(/^Symfony\\Component\\Console\\(?:Command\\Command|Attribute\\AsCommand)$/)) return 'command';
  const isController = has(
    /^Symfony\\.*\\(?:Route|AsController|AbstractController)$|^ApiPlatform\\State\\ProcessorInterface$/,
  );
  return isController || nameOf(state, ref).endsWith('Controller') ? 'http' : 'unknown';
}
