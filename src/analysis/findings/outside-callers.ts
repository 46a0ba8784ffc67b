import type { FunctionRef } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { CallFact, FunctionFact } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import type { PublishEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { chainOf } from '../interpreter/class-hierarchy.js';
import type { InterpreterState } from '../interpreter/state.js';
import { busState } from '../models/bus/state.js';
import { middlewareState } from '../models/middleware/middlewares.js';
import { findHook } from '../models/orm/hooks.js';
import { earlierWriters } from './earlier-handlers.js';
import type { EntryWalk } from './findings.js';
import { describeVendorEvent, listenersOnWay } from './vendor-events.js';

/** Returns a hint if code that is not followed may write and then lead to a publish; undefined if all callers are known. */
export type FindOutsideCaller = (entry: EntryWalk, publish: Occurrence<PublishEffect>) => string | undefined;

const CHECK_CALLER = 'If that caller writes to the database before or after it, this is a dual write.';
const CHECK_EMITTER = 'If that code writes to the database before or after it, this is a dual write.';
const CHECK_MIDDLEWARE = 'If the message is about that write, this is a dual write: do both in one handler.';
const CHECK_ROUTES =
  'If one of them writes what the message is about, this is a dual write: publish in that handler instead.';

/** Nest calls these when the application starts or stops, with no write of its own. */
const LIFECYCLE = /^(?:onModule(?:Init|Destroy)|(?:on|before)Application(?:Bootstrap|Shutdown))$/;

/** Frameworks that run where there is no database. */
const OF_BROWSERS = /^(?:@angular\/|(?:react|preact|vue|lit)(?:\/|$))/;

/** Types through which no package calls a method after a write. */
const NO_CALLER = /^(?:EventEmitter\d?|OnModule(?:Init|Destroy)|(?:On|Before)Application(?:Bootstrap|Shutdown))$/;

/** Finds the callers that libraries are: of overriding methods, of listeners and of middlewares. */
export function outsideCallers(state: InterpreterState, entries: readonly EntryWalk[]): FindOutsideCaller {
  const ofModel = oncePerObject((ref: FunctionRef) => state.model.outsideCaller(state, ref));
  const emitted = entries.flatMap(({ walk }) =>
    [...walk.publishes, ...(walk.privateEvents ?? [])].flatMap(({ effect }) =>
      effect.transport === 'in-process' && !effect.isRequest ? effect : [],
    ),
  );
  const ofEntry = oncePerObject(({ ref, entry }: EntryWalk): string | null => {
    const fact = state.isJavaScript ? state.program.functionAt(ref.span) : null;
    if (fact == null) return null;
    if (entry === 'subscriber') return findEmitter(state, ref.file, fact, emitted);
    return entry === 'unknown' ? findLibraryType(state, ref.file, fact) : null;
  });
  const findEarlierWriter = earlierWriters(state, entries);
  return (entry, { stack, effect }) => {
    const refs = [entry.ref, ...stack.map(({ callee }) => callee)];
    const sites = [...stack, effect].map(({ span }) => span);
    const listeners = listenersOnWay(state, refs, sites);
    const isAtEnd = listeners.some(
      ({ isOfRequest, event }) => isOfRequest && (event === 'finish' || event === 'close'),
    );
    for (const ref of refs) {
      const caller = ofModel(ref) ?? (ref === entry.ref ? ofEntry(entry) : null);
      if (caller !== null) return `'${ref.name}' ${caller}. ${CHECK_CALLER}`;
      // What a middleware publishes for one route has that route as its caller.
      const isForRoute = entry.entry === 'http' && ref !== entry.ref;
      if (state.isJavaScript && !isForRoute && runsAfterHandlers(state, ref, { sites, isAtEnd }))
        return `This publish of a middleware runs after the handlers behind it. ${CHECK_ROUTES}`;
      const writer = state.isJavaScript ? findEarlierWriter(ref) : null;
      if (writer !== null)
        return `'${ref.name}' runs behind the middleware in ${writer.file}:${writer.line}, which may write. ${CHECK_MIDDLEWARE}`;
    }
    const event = listeners.map((each) => describeVendorEvent(state, each)).find((each) => each !== null);
    return event === undefined ? undefined : `${event} ${CHECK_EMITTER}`;
  };
}

/** Says who may emit the event of an in-process listener, besides the publishes that name it. */
function findEmitter(
  state: InterpreterState,
  file: string,
  { id }: FunctionFact,
  emitted: readonly PublishEffect[],
): string | null {
  for (const { value, bus, destination } of busState(state).subscribers.values()) {
    if (value.file !== file || value.id !== id || destination === null) continue;
    const own = emitted.filter((each) => each.bus === bus && state.isTogether(each.span.file, file));
    const open = own.find((each) => each.destination === null);
    if (open !== undefined)
      return `listens to '${destination}', which the call in ${open.span.file}:${open.line} may emit under a name that is not known`;
    const isInProcess = own.length > 0 || EMITTERS.test(bus);
    if (isInProcess && !destination.includes('*') && !own.some((each) => each.destination === destination))
      return `listens to '${destination}', and no code of the project was found to emit it under that name`;
  }
  return null;
}

/** Buses that never leave the process. */
const EMITTERS = /^(?:node-events|nest-event-emitter)$/;

/** Says which package may call a method that the project does not. Its declarations are not read, so any such method may be its own. */
function findLibraryType(state: InterpreterState, file: string, fact: FunctionFact): string | null {
  const { classId, name, isStatic, parent } = fact;
  if (classId === null || parent !== null || isStatic || name === 'constructor' || LIFECYCLE.test(name ?? ''))
    return null;
  if (findHook(state, file, fact) !== null) return null;
  const { program, catalog } = state;
  for (const ref of chainOf(state, { file, id: classId })) {
    const base = program.baseOf(ref);
    const above = [
      ...(base?.kind === 'external' && catalog.isForeign(base.module) ? [base] : []),
      ...program.classFact(ref).interfaces.map((each) => program.lookup(ref.file, each.name)),
    ];
    for (const type of above)
      if (
        type?.kind === 'external' &&
        !catalog.isStore(type.module) &&
        !OF_BROWSERS.test(type.module) &&
        !NO_CALLER.test(type.name)
      )
        return `may be called by '${type.module}', whose type its class extends or implements`;
  }
  return null;
}

/** Whether one of the calls that lead to a publish stands where a middleware has let the handlers run. `isAtEnd`: they pass a listener of the response's end. */
function runsAfterHandlers(
  state: InterpreterState,
  { file, span }: FunctionRef,
  { sites, isAtEnd }: { readonly sites: readonly Span[]; readonly isAtEnd: boolean },
): boolean {
  const fact = state.program.functionAt(span);
  if (fact == null) return false;
  const own = sites.filter((site) => site.file === file && fact.start <= site.start && site.end <= fact.end);
  const behind = [...middlewareState(state).used.values()].find(
    ({ value }) => value.file === file && value.id === fact.id,
  )?.routing.behind;
  if (behind === 'all') return true;
  const second = fact.parameters[1]?.binding;
  const next = behind === 'next' && second?.kind === 'name' ? second.name : 'next';
  const takesNext = fact.parameters.some(({ binding }) => binding.kind === 'name' && binding.name === next);
  if (!takesNext && behind === undefined) return false;
  if (isAtEnd && behind !== undefined) return true;
  const isAfter = (call: CallFact): boolean => {
    const { callee, args, awaited, returned, start, end } = call;
    if (callee.kind === 'name' && callee.name === next)
      return (
        (isAtEnd && args.length === 0 && state.calls.get(call)?.callee.kind !== 'project') ||
        (awaited &&
          (returned !== true || behind === 'next') &&
          state.calls.get(call)?.callee.kind !== 'project' &&
          own.some((site) => site.start >= end))
      );
    const [event] = args;
    const isEnd = typeof behind === 'object' && event?.kind === 'string' && behind.includes(event.value);
    return isEnd && own.some((site) => start <= site.start && site.end <= end);
  };
  return expressionsBelow(fact.body).some((e) => e.kind === 'call' && isAfter(e));
}
