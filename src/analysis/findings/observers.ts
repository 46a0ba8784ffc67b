import { observers } from '../../adapters/harmless.js';
import type { FunctionRef } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import type { CallFact, Expression, FileFacts, FunctionFact } from '../../ir/facts.js';
import { visitFile, visitSteps } from '../../ir/visit.js';
import { listenerFinder } from '../domain/destinations.js';
import type { PublishEffect } from '../domain/effects.js';
import {
  CACHE_DELETE_METHOD,
  CACHE_FLUSH_METHOD,
  METER_METHOD,
  OBSERVING_SUBSCRIBER,
  REDIS_CLIENT,
  REDIS_SENDING_METHOD,
} from '../heuristics/observers.js';
import { CACHE_OR_LOGGER, GLOBAL_OBJECT } from '../heuristics/unknown-calls.js';
import type { InterpreterState } from '../interpreter/state.js';
import { mayBeSameEmitter } from '../models/bus/emitters.js';
import { RESOLVER, UNKNOWN_LISTENER, type InProcessListener } from '../models/bus/listeners.js';
import { busState } from '../models/bus/state.js';
import { scopeCallsOf } from '../models/libraries/scope-calls.js';
import { functionKey, spanKey } from '../symbols/keys.js';
import { listenersOf } from './subscribers.js';

/** Functions that are looked into for one subscriber: one that needs more does more than observe. */
const MOST_FUNCTIONS = 40;

/** Methods of data that change nothing: of texts, lists, tables and promises. One that puts something somewhere may be that of a store or a queue. */
const OF_DATA = new Set([
  'map',
  'filter',
  'forEach',
  'reduce',
  'some',
  'every',
  'find',
  'findIndex',
  'flatMap',
  'flat',
  'includes',
  'indexOf',
  'join',
  'slice',
  'concat',
  'sort',
  'reverse',
  'at',
  'split',
  'replace',
  'replaceAll',
  'trim',
  'startsWith',
  'endsWith',
  'toLowerCase',
  'toUpperCase',
  'padStart',
  'padEnd',
  'substring',
  'match',
  'test',
  'repeat',
  'charAt',
  'localeCompare',
  'get',
  'has',
  'keys',
  'values',
  'entries',
  'toString',
  'toJSON',
  'toISOString',
  'getTime',
  'toFixed',
  'valueOf',
  'then',
  'catch',
  'finally',
  'bind',
]);
/** A listener may take itself away. */
const LEAVES = new Set(['off', 'removeListener', 'removeEventListener']);
/** Functions of the language and of Node. */
const PLAIN = new Set([
  'String',
  'Number',
  'Boolean',
  'Array',
  'Date',
  'Symbol',
  'BigInt',
  'parseInt',
  'parseFloat',
  'isNaN',
  'encodeURIComponent',
  'decodeURIComponent',
  'structuredClone',
  'require',
]);

/**
 * Tells of an event whether it has subscribers, all of them known, and all that they do is to look on: one of an in-process bus, or of one that brings it only to who is
 * connected, such as the instances of a service that push it to browsers. What an object tells of itself, `this.emit('opened')` of a circuit breaker, may have none: it is no
 * event of a handler of another class. Without a handler, of any.
 */
export type IsObserved = (event: PublishEffect, handler?: FunctionRef) => boolean;

/** To be made when every function has been run. `trustsNames`: a call counts as logging, measuring or caching if its name says so. */
export function observedEvents(
  state: InterpreterState,
  { trustsNames }: { readonly trustsNames: boolean },
): IsObserved {
  const hearing = [
    ...busState(state).listeners.values(),
    ...listenersOf(state).map((each): InProcessListener => ({
      ...each,
      listener: functionKey(each.value.file, each.value.id),
    })),
  ];
  const hearingOf = listenerFinder(hearing);
  const ofUnknown = hearing.filter(({ destination }) => destination === null);
  const known = new Map<string, boolean>();
  const observes = (listener: string, mayResolve: boolean): boolean => {
    const key = `${listener} ${mayResolve}`;
    let result = known.get(key);
    if (result === undefined)
      known.set(
        key,
        (result = listener.endsWith(RESOLVER)
          ? mayResolve
          : listener !== UNKNOWN_LISTENER && isObserver(state, listener, { mayResolve, trustsNames })),
      );
    return result;
  };
  const carriers = new Map<string, readonly string[]>();
  const isCarried = (bus: string, file: string): boolean => {
    let files = carriers.get(bus);
    if (files === undefined) carriers.set(bus, (files = importing(state, state.catalog.carriersOf(bus))));
    return files.some((each) => state.isTogether(file, each));
  };
  return (
    { bus, transport, isFleeting = false, isOfItself = false, destination, emitter = [], span, publisher, message },
    handler,
  ) => {
    // Under a name that the code doesn't tell, anybody who listens to the same emitter may hear it.
    if (
      (destination === null && emitter.length === 0) ||
      (transport !== 'in-process' && !isFleeting) ||
      isCarried(bus, span.file)
    )
      return false;
    const isNear = (listener: string): boolean =>
      listener === UNKNOWN_LISTENER || state.isTogether(span.file, listener.slice(0, listener.lastIndexOf('#')));
    const mayHear = (each: InProcessListener): boolean =>
      each.bus === bus && mayBeSameEmitter(each.emitter, emitter) && isNear(each.listener);
    const named = (
      destination === null ? hearing.filter((each) => each.destination !== null) : hearingOf(destination)
    ).filter(mayHear);
    const ofAny = ofUnknown.filter(mayHear);
    const mayBeHeard = named.length > 0 || (ofAny.length > 0 && (isFleeting || destination === null));
    const isStatus = isOfItself && handler?.className !== publisher.className;
    // One listener of a connection to Redis gets whatever that has subscribed to.
    return (
      (isStatus || mayBeHeard) &&
      [...named, ...ofAny].every(({ listener }) =>
        observes(listener, message === null && listener.startsWith(`${span.file}#`)),
      )
    );
  };
}

/** The files that import one of these packages. */
function importing({ program }: InterpreterState, packages: ReadonlySet<string>): readonly string[] {
  return packages.size === 0
    ? []
    : [...program.files.values()].flatMap(({ file, imports }) =>
        imports.some(({ module }) => packages.has(module)) ? [file] : [],
      );
}

/**
 * Whether all that a function does is to look on: it calls nothing but what logs, measures, keeps a cache or pushes to browsers, and reads. `mayResolve`: it may also settle a promise,
 * by an event without a message that its own file tells. Whoever waits for that is the caller of the same object, and no subscriber.
 */
function isObserver(
  state: InterpreterState,
  listener: string,
  { mayResolve, trustsNames }: { readonly mayResolve: boolean; readonly trustsNames: boolean },
): boolean {
  const seen = new Set<FunctionFact>();
  const isAside = (call: CallFact): boolean => isOfLanguage(call) || (trustsNames && isNamedObserver(call));
  const observes = (file: string, fact: FunctionFact | undefined): boolean => {
    if (fact === undefined || seen.has(fact)) return fact !== undefined;
    if (seen.size >= MOST_FUNCTIONS || !fact.hasBody) return false;
    seen.add(fact);
    let isOne = true;
    visitSteps(fact.body, (e) => {
      if (isOne && e.kind === 'function') isOne = observes(file, state.program.functionFact(file, e.id));
      else if (isOne && e.kind === 'call')
        isOne = (mayResolve && isResolver(state.program.facts(file), fact, e.callee)) || callObserves(e);
    });
    return isOne;
  };
  const callObserves = (call: CallFact): boolean => {
    const known = state.calls.get(call);
    if (known === undefined) return isAside(call);
    const { effects, callee, span } = known;
    // An inbox only runs its callback, which is judged by itself.
    const { claims, inboxes } = scopeCallsOf(state);
    if (claims.has(spanKey(span)) || inboxes.has(spanKey(span))) return true;
    if (effects.write || effects.publish || effects.store || effects.transaction) return false;
    if (callee.kind === 'project')
      return callee.functions.every(({ file, span }) => observes(file, state.program.functionAt(span)));
    return (
      (callee.kind === 'unknown' && callee.isOfLanguage === true) ||
      (callee.kind === 'external' && (effects.read || isOfQuery(call, callee.module))) ||
      isOfObserver(state, call) ||
      isAside(call)
    );
  };
  /** `Order.find(…).populate('buyer')` */
  const isOfQuery = ({ callee }: CallFact, module: string): boolean =>
    state.catalog.isStore(module) &&
    callee.kind === 'member' &&
    callee.object.kind === 'call' &&
    callObserves(callee.object);
  const hash = listener.lastIndexOf('#');
  return observes(
    listener.slice(0, hash),
    state.program.functionFact(listener.slice(0, hash), Number(listener.slice(hash + 1))),
  );
}

/** Whether something is what a promise gives the function around it: `new Promise((resolve, reject) => { … })`. */
function isResolver(facts: FileFacts, fact: FunctionFact, callee: Expression): boolean {
  if (callee.kind !== 'name') return false;
  const isOwn = fact.parameters.some(({ binding }) => binding.kind === 'name' && binding.name === callee.name);
  if (isOwn) return executorsIn(facts).has(fact.id);
  const around = fact.parent === null ? undefined : facts.functions[fact.parent];
  return around !== undefined && isResolver(facts, around, callee);
}

/** The functions of a file that promises are made with. */
const executorsIn = oncePerObject((facts: FileFacts): ReadonlySet<number> => {
  const found = new Set<number>();
  visitFile(facts, (e) => {
    if (e.kind === 'new' && e.callee.kind === 'name' && e.callee.name === 'Promise' && e.args[0]?.kind === 'function')
      found.add(e.args[0].id);
  });
  return found;
});

/** Whether a call is one of a package that looks on, or of what a call of one gave: `io.to(room).emit(…)`. */
function isOfObserver(state: InterpreterState, call: CallFact): boolean {
  const callee = state.calls.get(call)?.callee;
  if (callee?.kind === 'external') return observers.has(callee.module);
  return call.callee.kind === 'member' && call.callee.object.kind === 'call' && isOfObserver(state, call.callee.object);
}

/** Whether a call is one of the language or the platform that changes no stored data. */
function isOfLanguage({ callee }: CallFact): boolean {
  if (callee.kind === 'name') return PLAIN.has(callee.name);
  if (callee.kind !== 'member') return callee.kind === 'super';
  const [root = ''] = wordsOf(callee.object);
  return OF_DATA.has(callee.name) || LEAVES.has(callee.name) || GLOBAL_OBJECT.test(root) || PLAIN.has(root);
}

/** Whether the names in a call are those of a logger, a meter or a cache. */
function isNamedObserver({ callee, args }: CallFact): boolean {
  if (callee.kind === 'name') return CACHE_OR_LOGGER.test(callee.name);
  if (callee.kind !== 'member') return false;
  const words = wordsOf(callee.object);
  // A cache is told what to drop, `client.del(key)`; a query has said so before, `db('orders').where({ id }).del()`.
  const isOfCache =
    (CACHE_DELETE_METHOD.test(callee.name) && args.length > 0) ||
    CACHE_FLUSH_METHOD.test(callee.name) ||
    (words.some((word) => REDIS_CLIENT.test(word)) && !REDIS_SENDING_METHOD.test(callee.name));
  return isOfCache || METER_METHOD.test(callee.name) || words.some((word) => OBSERVING_SUBSCRIBER.test(word));
}

/** Names along a chain: `this.logger.child(…)` → this, logger, child. */
function wordsOf(e: Expression): readonly string[] {
  if (e.kind === 'name') return [e.name];
  if (e.kind === 'member') return [...wordsOf(e.object), e.name];
  return e.kind === 'call' ? wordsOf(e.callee) : [];
}
