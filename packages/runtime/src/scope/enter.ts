// Opens a scope of one write, or joins the one around it. Scopes of one transaction are in `open`, which a service may lack.
import { output } from '../output/state.js';
import { isSwitchedOff } from '../core/state/off-switch.js';
import { runInLevel, runSwitchedOff, runTraced } from '../core/state/run.js';
import { frames, openFrame } from '../core/state/frames.js';
import { findRunningJoinCheck, isJoinBroken, startJoinCheck } from '../core/state/join-link.js';
import type { LevelOptions } from '../core/state/options.js';
import { createOneWriteScope, findOneWrite, isQuiet } from '../core/state/scope.js';
import type { Frame } from '../core/state/scope.js';
import { findSharedFunction } from '../core/state/shared-functions.js';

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
  // The work of a scope of one write has to start at once, so its first statement waits instead.
  const check = findRunningJoinCheck();
  if (options.quiet !== true && check !== null) await check;
  const needsJoin = options.isUnjoined !== true && options.stage === 'dual-publish';
  const isOff = isSwitchedOff(options.events) || (isJoinBroken() && needsJoin);
  const given = isOff ? { ...options, isOff } : options;
  return runTraced(given, (each) => open(given, each), work);
}

function open<T>(options: LevelOptions, work: () => Promise<T>): Promise<T> {
  const outer = openFrame();
  if (outer === null ? options.quiet === true && options.isOff !== true : isQuiet(outer.scope))
    return openOneWrite(outer, options, work);
  if (outer === null && options.isOff === true) return runSwitchedOff(options, work);
  // Either the caller or the scope around it has come through `open`.
  return (findSharedFunction('openTransaction') as OpenTransaction)(outer, options, work);
}

export type OpenTransaction = <T>(outer: Frame | null, options: LevelOptions, work: () => Promise<T>) => Promise<T>;

function openOneWrite<T>(parent: Frame | null, options: LevelOptions, work: () => Promise<T>): Promise<T> {
  if (options.quiet !== true || options.isOff === true) return leaveOneWrite(() => open(options, work));
  return runInLevel(parent?.scope ?? createOneWriteScope(options, output.response.getStore()), parent, options, work);
}

/** Commits the caller's scope of one write, and runs work outside it. That can then roll back without taking earlier writes along. */
export async function leaveOneWrite<T>(work: () => Promise<T>): Promise<T> {
  await findOneWrite(openFrame()?.scope)?.commitSoFar();
  return frames.run(undefined as unknown as Frame, work);
}
