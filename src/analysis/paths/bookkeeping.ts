import { applies, type DisabledHeuristics, type Heuristic, type HeuristicId } from '../../core/heuristic.js';
import { oncePerObject, oncePerText } from '../../core/memo.js';
import type { CallNode, PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import {
  AUDIT_TABLE,
  CACHE_TABLE,
  CHECKPOINT_TABLE,
  DEAD_LETTER_TABLE,
  IDEMPOTENCY_TABLE,
  LAST_SEEN_COLUMN,
  LOCK_FUNCTION,
  LOCK_TABLE,
  LOGGER_METHOD,
  LOOKUP_FUNCTION,
  MIGRATION_TABLE,
  MUTATING_LOOKUP,
  PROCESSED_MESSAGES_TABLE,
  RATE_LIMIT_TABLE,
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
import { isLookupCall } from './lookups.js';
import { commonStackDepth } from './stack-depth.js';

const lookups = new Map<string, boolean>();
const rulesFor = (rules: readonly Heuristic<HeuristicId>[]): ((table: string) => readonly HeuristicId[]) =>
  oncePerText((table) => rules.filter((rule) => rule.test(table)).map(({ id }) => id));
const bookkeepingRulesFor = rulesFor([
  CACHE_TABLE,
  RATE_LIMIT_TABLE,
  DEAD_LETTER_TABLE,
  LOCK_TABLE,
  IDEMPOTENCY_TABLE,
  MIGRATION_TABLE,
]);
const progressRulesFor = rulesFor([PROCESSED_MESSAGES_TABLE, CHECKPOINT_TABLE, AUDIT_TABLE]);
const isCalledLock = oncePerText((name) => LOCK_FUNCTION.test(name));
const isCalledLogLine = oncePerText((name) => LOGGER_METHOD.test(name));

/** How far down a stack the last call of each kind lies; -1: there is none. One stack is part of many pairs. */
const lastCallsIn = oncePerObject((stack: readonly CallNode[]) => ({
  logLine: stack.findLastIndex(({ callee }) => isCalledLogLine(callee.name)),
  lock: stack.findLastIndex(({ callee }) => isCalledLock(callee.name)),
  lookup: stack.findLastIndex(isLookup),
  backfill: stack.findLastIndex(isLookupCall),
}));

/**
 * Returns the rule by which a write and a publish are unrelated: the write counts requests, takes a lock or stores a log line, or one of the two is a side effect of a lookup.
 */
export function findBookkeepingRule(
  write: Occurrence<WriteEffect>,
  publish: Occurrence<PublishEffect>,
  disabled: DisabledHeuristics,
): HeuristicId | undefined {
  const { isSighting, target } = write.effect;
  if (isSighting === true && !disabled.has(LAST_SEEN_COLUMN.id)) return LAST_SEEN_COLUMN.id;
  if (target !== null) for (const id of bookkeepingRulesFor(target)) if (!disabled.has(id)) return id;
  const { logLine, lock, lookup } = lastCallsIn(write.stack);
  if (logLine >= 0 && !disabled.has(LOGGER_METHOD.id)) return LOGGER_METHOD.id;
  const parting = commonStackDepth({ write, publish });
  if (lock >= parting && !disabled.has(LOCK_FUNCTION.id)) return LOCK_FUNCTION.id;
  const { lookup: plain, backfill } = lastCallsIn(publish.stack);
  const isOfUnitOfWork = write.effect.transaction.kind === 'connection';
  const isOfLookup =
    plain >= parting || (isOfUnitOfWork && backfill >= parting) || (lookup >= parting && isByTheWay(write, parting));
  return isOfLookup && !disabled.has(LOOKUP_FUNCTION.id) ? LOOKUP_FUNCTION.id : undefined;
}

/** Whether the write or the publish belongs to an interceptor that does not look at the handler's result. */
export function isOfInterceptor(pair: Pick<Pair, 'write' | 'publish'>): boolean {
  const parting = commonStackDepth(pair);
  return pair.publish.stack[parting]?.intercepted !== undefined || pair.write.stack[parting]?.intercepted === 'unseen';
}

/**
 * Returns the rule by which a write only records that a message was handled, how far a relay has come, or who did what. Publishing before that record is stored is correct:
 * without it, the message is delivered and published again, and no event announces the record.
 */
export function findProgressRule(
  { effect: { target } }: Occurrence<WriteEffect>,
  disabled: DisabledHeuristics,
): HeuristicId | undefined {
  if (target !== null) for (const id of progressRulesFor(target)) if (!disabled.has(id)) return id;
  return undefined;
}

/** Returns the rule by which nothing depends on a publish: it reports an error, telemetry or a connection's state, drops cached data, or goes on to browsers. */
export function findObservedRule(
  { effect: { bus, transport, isFleeting, destination, message, span, publisher }, stack }: Occurrence<PublishEffect>,
  disabled: DisabledHeuristics,
): HeuristicId | undefined {
  const isInProcess = transport === 'in-process';
  if (stack.some(({ callee }) => applies(ERROR_CONSTRUCTOR, callee.name, disabled))) return ERROR_CONSTRUCTOR.id;
  if (isInProcess && applies(CACHE_CLASS, publisher.className ?? '', disabled)) return CACHE_CLASS.id;
  if (destination !== null) {
    if (applies(TELEMETRY_TOPIC, destination, disabled)) return TELEMETRY_TOPIC.id;
    if ((isInProcess || isFleeting === true) && applies(CACHE_EVENT, destination, disabled)) return CACHE_EVENT.id;
    if (isInProcess && message === null && applies(CONNECTION_EVENT, destination, disabled)) return CONNECTION_EVENT.id;
  }
  const isToBrowsers = bus === 'redis' && (WEBSOCKET_FILE.test(span.file) || stack.some(isToldToPush));
  return isToBrowsers && !disabled.has(WEBSOCKET_FILE.id) ? WEBSOCKET_FILE.id : undefined;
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
  return findLastUpkeep(stack) >= parting;
}

/** Returns the depth of the last lookup that may change a row in order to answer; -1 if there is none. */
const findLastUpkeep = oncePerObject((stack: readonly CallNode[]) =>
  stack.findLastIndex(
    (call) => isLookup(call) && (!ROW_LOOKUP.test(nameOf(call)) || RENEWED_ON_READ.test(nameOf(call))),
  ),
);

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
