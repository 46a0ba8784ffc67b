// Opens a default scope, or joins the one around it. Scopes of one transaction are in `open`, which a service may lack.
import { findOrigin } from '../prove/trace-text.js';
import { isTraceOn, Trace } from '../prove/trace.js';
import { isSwitchedOff } from './off-switch.js';
import { runLevel } from './quiet/levels.js';
import { frames, openFrame, outside, runIn, switchedOff } from './state/frames.js';
import { findRunningJoinCheck, isJoinBroken, isPoolJoined, startJoinCheck } from './state/join-link.js';
import type { LevelOptions } from './state/options.js';
import { createEventIds, createQuietScope, findQuiet, isQuiet } from './state/scope.js';
import type { Frame } from './state/scope.js';
import { findSharedFunction, runWithSharedFunctions } from './state/shared-functions.js';

/** See `openScope`. */
export function enterScope<T>(options: LevelOptions, work: () => PromiseLike<T>): Promise<T> {
  const thrown: unknown[] = [];
  const result = enter(options, () => {
    try {
      return Promise.resolve(work());
    } catch (error) {
      thrown.push(error);
      throw error;
    }
  });
  if (options.quiet !== true || thrown.length === 0) return result;
  result.catch((): undefined => undefined);
  throw thrown[0];
}

async function enter<T>(options: LevelOptions, work: () => Promise<T>): Promise<T> {
  startJoinCheck();
  if (options.inbox !== undefined) return open(options, work);
  // The work of a default scope has to start at once, so its first statement waits instead.
  const check = findRunningJoinCheck();
  if (options.quiet !== true && check !== null) await check;
  const needsJoin = options.isUnjoined !== true && options.stage === 'dual-publish';
  const isOff = isSwitchedOff(options.events) || (isJoinBroken() && needsJoin);
  const given = isOff ? { ...options, isOff } : options;
  if (!isTraceOn()) return open(given, work);
  const trace = new Trace(options.origin ?? findOrigin(enterScope), options.events, isOff, {
    get isActive() {
      return isPoolJoined();
    },
    get holdsOutput() {
      return findQuiet(openFrame()?.scope)?.holdsOutput === true;
    },
  });
  // Without a scope, a shared library still has to find `capture`, which records its messages.
  return trace.run(() => open(given, () => trace.attempt(openFrame()?.scope, () => runWithSharedFunctions(work))));
}

function open<T>(options: LevelOptions, work: () => Promise<T>): Promise<T> {
  const outer = openFrame();
  if (outer === null ? options.quiet === true && options.isOff !== true : isQuiet(outer.scope))
    return openQuiet(outer, options, work);
  if (outer === null && options.isOff === true)
    return switchedOff.run({ options, eventIds: createEventIds() }, () => runWithSharedFunctions(() => outside(work)));
  // Either the caller or the scope around it has come through `open`.
  return (findSharedFunction('openTransaction') as OpenTransaction)(outer, options, work);
}

export type OpenTransaction = <T>(outer: Frame | null, options: LevelOptions, work: () => Promise<T>) => Promise<T>;

function openQuiet<T>(parent: Frame | null, options: LevelOptions, work: () => Promise<T>): Promise<T> {
  if (options.quiet !== true || options.isOff === true) return leaveQuiet(() => open(options, work));
  const scope = parent?.scope ?? createQuietScope(options);
  const frame: Frame = { scope, options, parent, level: { caller: parent }, queue: { last: Promise.resolve() } };
  return runLevel(frame, () => runIn(frame, work));
}

/** Commits the caller's default scope, and runs work outside it. That can then roll back without taking earlier writes along. */
export async function leaveQuiet<T>(work: () => Promise<T>): Promise<T> {
  await findQuiet(openFrame()?.scope)?.commitSoFar();
  return frames.run(undefined as unknown as Frame, work);
}
