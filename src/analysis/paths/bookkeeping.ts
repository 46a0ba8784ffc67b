import { oncePerObject, oncePerText } from '../../core/memo.js';
import type { CallNode, PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { changesRow } from '../models/bus/relays.js';
import { isAnyFrom, commonStackDepth } from './stack-depth.js';

/** Names of functions that are called for what they give: `getConfig`, `findTenant`, `authenticate`. */
const LOOKUP =
  /^(?:get|find|is|has|read|load\w*(?:Config(?:uration)?|Settings)|authenticate|authorize|(?:verify|check|validate|require|ensure)(?:Auth|Access|Permission|Session|Api))(?![a-z])/;
/** Words by which they say that they also change something. */
const CHANGES =
  /(?:And|Or)[A-Z]|Creat|Updat|Upsert|Insert|Save|Delet|Remov|Generat|Assign|Claim|Reserv|Acquir|Lock|Take|Mark|Increment|Next|(?:Add|Set|New)(?![a-z])/;

/** Lookups that give a row, and not just whether there is one or who asks. */
const FINDS = /^(?:get|find|read)(?![a-z])/;
/** What they renew whenever they are asked for it, whatever the columns are called. */
const RENEWED =
  /token|session|credential|secret|auth|cookie|setting|config|quota|usage|counter|sequence|connection|client/i;
/** Writes that make a row where there is none, or may do so. */
const MAKES = /upsert|save|persist|put|set|replace|or_?(?:create|insert|add)|^find\w*And/i;

/** The method of a class that is named for what it does: `GetShelf.execute`. */
const RUNS = /^(?:execute|handle|run|invoke|perform|call)$/;

/** Tables that are a cache, in which requests are counted, or workers say which of them does a job, or remembered so that none is served twice, or events are put that could not be handled, and those of migration tools. */
const BOOKS =
  /(?:^|[-_.])caches?[-_.]|caches?$|cached?[-_]?(?:items?|entr(?:y|ies)|tags?|keys?|records?|rows?|values?)$|rate[-_]?limit|(?:event|message)s?[-_]?(?:errors?|failures?|dead[-_]?letters?)$|(?:failed|dead)[-_]?(?:event|message|letter)s?$|throttl|duplicate[-_]?check|(?:cron|jobs?|tasks?|workers?|schedulers?|leaders?|distributed)[-_]?(?:locks?|leases?)$|idempoten|_migrations?$/i;

/** Functions by which one of several workers takes a job for itself, whatever their table is called: `acquireTaskLock`. */
const LOCKS = /(?:[cC]ron|[jJ]ob|[tT]ask|[wW]orker|[sS]cheduler|[lL]eader|[dD]istributed)(?:Lock|Lease)s?(?![a-z])/;

/** Tables that say who did what. */
const AUDIT = /(?:^|[-_.])audits?$|audit[-_]?(?:logs?|trails?|entr(?:y|ies)|records?)$/i;
/** Tables in which a consumer notes which messages it has handled. */
const HANDLED =
  /^(?:processed|handled|consumed)[-_]?(?:[a-z]+[-_]?)?(?:events?|messages?)(?:[-_]?(?:entity|model|document))?$/i;
/** Tables in which a relay notes how far it has come. */
const PROGRESS =
  /^(?:cursors?|checkpoints?|watermarks?|resume[-_]?tokens?|sync[-_]?states?|(?:events?|messages?|streams?|feeds?|sync|relays?|consumers?|subscriptions?)[-_]?(?:cursors?|checkpoints?|offsets?))$/i;

/** Topics on which a service tells how it runs, not what it has done. */
const TELEMETRY = /^(?:trac(?:es?|ing)|telemetry|metrics?|heartbeats?)(?:[-_.]?(?:events?|spans?|data))?$/i;
/** Events by which the parts or the instances of a service tell each other to drop what they keep: whoever misses one has old data for a while. */
const CACHE =
  /^(?:delete|drop|remove|clear|flush|purge|evict|invalidate|reset|refresh|bust)\w*cache[sd]?$|cache[-_.:]?(?:invalidat|clear|flush|purge|evict|reset|refresh|bust)\w*$|(?:^|[-_.:/])caches?(?:[-_.:/]|$)/i;
/** Classes that keep a cache: within the process they tell that it has changed. */
const CACHES = /Caches?$/;
/** Events by which a connection tells of its own state, when they say no more than that. */
const STATES = /^(?:(?:re|dis)?connect(?:ed|ing)?|ready|closed?|open(?:ed)?)$/i;
/** Where instances of a service tell each other what to push to browsers: those who are not connected miss it anyway. */
const SOCKETS = /web-?sockets?/i;

/** Where an error is made: what is told there reports the failure, and nothing of the data. */
const OF_FAILURE = /(?:Error|Exception)\.constructor$/;

/** Methods that store the lines of a log, `Logger.warn`. What an `AuditLogger` keeps is more than that. */
const LOG_LINE =
  /^(?!.*(?:Audit|Activity|Event|History))(?:\w*[a-z])?Logger\.(?:log|trace|debug|verbose|silly|info|notice|success|warn(?:ing)?|error|fatal)$/;

const lookups = new Map<string, boolean>();
const isBook = oncePerText((table) => BOOKS.test(table));
const isNote = oncePerText((table) => HANDLED.test(table) || PROGRESS.test(table) || AUDIT.test(table));
const isCalledLock = oncePerText((name) => LOCKS.test(name));
const isCalledLogLine = oncePerText((name) => LOG_LINE.test(name));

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
    ((isInProcess || isFleeting === true) && CACHE.test(name)) ||
    (isInProcess && message === null && STATES.test(name));
  if (stack.some(({ callee }) => OF_FAILURE.test(callee.name))) return true;
  return (
    (isInProcess && CACHES.test(publisher.className ?? '')) ||
    (destination !== null && (TELEMETRY.test(destination) || isOfInstances(destination))) ||
    (bus === 'redis' && (SOCKETS.test(span.file) || stack.some(isToldToPush)))
  );
}

/** Whether a call tells a gateway of websockets what to push: what that publishes reaches the browsers that other instances are connected to. */
function isToldToPush({ caller, callee }: CallNode): boolean {
  return SOCKETS.test(callee.file) && !SOCKETS.test(caller.file);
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
    MAKES.test(effect.operation) ||
    RENEWED.test(effect.target ?? '')
  )
    return true;
  return isAnyFrom(
    stack,
    parting,
    (call) => isLookup(call) && (!FINDS.test(nameOf(call)) || RENEWED.test(nameOf(call))),
  );
}

function isLookup(call: CallNode): boolean {
  if (call.result === 'dropped' || call.isGivenChange === true) return false;
  let known = lookups.get(call.callee.name);
  if (known === undefined) {
    const name = nameOf(call);
    lookups.set(call.callee.name, (known = LOOKUP.test(name) && !CHANGES.test(name)));
  }
  return known;
}

/** What a function is called for: `getShelf` of `GetShelf.execute`. */
function nameOf({ callee }: CallNode): string {
  const [method = '', owner = ''] = callee.name.split('.').toReversed();
  return RUNS.test(method) ? owner.charAt(0).toLowerCase() + owner.slice(1) : method;
}
