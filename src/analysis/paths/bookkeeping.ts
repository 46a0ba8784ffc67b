import { oncePerObject, oncePerText } from '../../core/memo.js';
import type { CallNode, PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import {
  AUDIT_TABLE,
  BOOKKEEPING_TABLE,
  CHECKPOINT_TABLE,
  LOCK_FUNCTION,
  LOGGER_METHOD,
  LOOKUP_FUNCTION,
  MUTATING_LOOKUP,
  PROCESSED_MESSAGES_TABLE,
  RENEWED_ON_READ,
  ROW_LOOKUP,
  UPSERT_OPERATION,
  USE_CASE_METHOD,
} from '../heuristics/bookkeeping.js';
import {
  CACHE_CLASS,
  CACHE_EVENT,
  CONNECTION_EVENT,
  ERROR_CONSTRUCTOR,
  TELEMETRY_TOPIC,
  WEBSOCKET_FILE,
} from '../heuristics/observers.js';
import { changesRow } from '../models/bus/relays.js';
import { commonStackDepth, isAnyFrom } from './stack-depth.js';

const lookups = new Map<string, boolean>();
const isBook = oncePerText((table) => BOOKKEEPING_TABLE.test(table));
const isNote = oncePerText(
  (table) => PROCESSED_MESSAGES_TABLE.test(table) || CHECKPOINT_TABLE.test(table) || AUDIT_TABLE.test(table),
);
const isCalledLock = oncePerText((name) => LOCK_FUNCTION.test(name));
const isCalledLogLine = oncePerText((name) => LOGGER_METHOD.test(name));

/** How far down a stack the last call of each kind lies; -1: there is none. One stack is part of many pairs. */
const lastCallsIn = oncePerObject((stack: readonly CallNode[]) => ({
  logLine: stack.findLastIndex(({ callee }) => isCalledLogLine(callee.name)),
  lock: stack.findLastIndex(({ callee }) => isCalledLock(callee.name)),
  lookup: stack.findLastIndex(isLookup),
}));

/**
 * Whether what is written keeps books beside what the handler does, so that no event of it tells of that: an interceptor or a limiter that counts requests, a check that
 * remembers them, a lookup that makes the default configuration where there is none, a logger that stores its lines. A lookup that publishes tells nothing of the writes
 * around it either, and an interceptor that looks at no result tells nothing of the request.
 */
export function isBookkeeping(write: Occurrence<WriteEffect>, publish: Occurrence<PublishEffect>): boolean {
  if (write.effect.isSighting === true || (write.effect.target !== null && isBook(write.effect.target))) return true;
  const { logLine, lock, lookup } = lastCallsIn(write.stack);
  if (logLine >= 0) return true;
  const parting = commonStackDepth({ write, publish });
  if (publish.stack[parting]?.intercepted !== undefined || write.stack[parting]?.intercepted === 'unseen') return true;
  return (
    lock >= parting || lastCallsIn(publish.stack).lookup >= parting || (lookup >= parting && isByTheWay(write, parting))
  );
}

/**
 * Whether a write notes that a message was handled, how far a relay has come, or who did what. Whoever publishes before that note is stored has it right: without it, the
 * message comes again, and what it leads to is published again; and no event tells of the note.
 */
export function notesHandled({ effect: { target } }: Occurrence<WriteEffect>): boolean {
  return target !== null && isNote(target);
}

/** Whether nobody depends on what is published: the report of an error, telemetry, the caches of other instances, the state of a connection, or what goes on to browsers. */
export function isObservedOnly({
  effect: { bus, transport, isFleeting, destination, message, span, publisher },
  stack,
}: Occurrence<PublishEffect>): boolean {
  const isInProcess = transport === 'in-process';
  const isOfInstances = (name: string): boolean =>
    ((isInProcess || isFleeting === true) && CACHE_EVENT.test(name)) ||
    (isInProcess && message === null && CONNECTION_EVENT.test(name));
  if (stack.some(({ callee }) => ERROR_CONSTRUCTOR.test(callee.name))) return true;
  return (
    (isInProcess && CACHE_CLASS.test(publisher.className ?? '')) ||
    (destination !== null && (TELEMETRY_TOPIC.test(destination) || isOfInstances(destination))) ||
    (bus === 'redis' && (WEBSOCKET_FILE.test(span.file) || stack.some(isToldToPush)))
  );
}

/** Whether a call tells a gateway of websockets what to push: what that publishes reaches the browsers that other instances are connected to. */
function isToldToPush({ caller, callee }: CallNode): boolean {
  return WEBSOCKET_FILE.test(callee.file) && !WEBSOCKET_FILE.test(caller.file);
}

/**
 * Whether a lookup writes something only so that it can give what it was asked for: the row that was missing, a new token. One that changes or deletes a row that was there,
 * `getTicket` by which a ticket is taken, does more than its name says.
 */
function isByTheWay({ effect, stack }: Occurrence<WriteEffect>, parting: number): boolean {
  const isCertain = effect.isPerhaps !== true && effect.isGuess !== true && effect.mayInsert !== true;
  if (
    !isCertain ||
    effect.isUpkeep === true ||
    !changesRow(effect) ||
    UPSERT_OPERATION.test(effect.operation) ||
    RENEWED_ON_READ.test(effect.target ?? '')
  )
    return true;
  return isAnyFrom(
    stack,
    parting,
    (call) => isLookup(call) && (!ROW_LOOKUP.test(nameOf(call)) || RENEWED_ON_READ.test(nameOf(call))),
  );
}

function isLookup(call: CallNode): boolean {
  if (call.result === 'dropped' || call.isGivenChange === true) return false;
  let known = lookups.get(call.callee.name);
  if (known === undefined) {
    const name = nameOf(call);
    lookups.set(call.callee.name, (known = LOOKUP_FUNCTION.test(name) && !MUTATING_LOOKUP.test(name)));
  }
  return known;
}

/** What a function is called for: `getShelf` of `GetShelf.execute`. */
function nameOf({ callee }: CallNode): string {
  const [method = '', owner = ''] = callee.name.split('.').toReversed();
  return USE_CASE_METHOD.test(method) ? owner.charAt(0).toLowerCase() + owner.slice(1) : method;
}
