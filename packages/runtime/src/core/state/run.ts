// Runs a publisher or a handler in the async context where `capture` finds it.
import { findOrigin } from '../../prove/trace-text.js';
import { isTraceOn, Trace } from '../../prove/trace.js';
import { openFrame, outside, runIn, switchedOff } from './frames.js';
import { isPoolJoined } from './join-link.js';
import { runLevel } from './levels.js';
import type { LevelOptions } from './options.js';
import { createEventIds, findOneWrite } from './scope.js';
import type { Frame, Scope } from './scope.js';
import { runWithSharedFunctions } from './shared-functions.js';

type Work<T> = () => Promise<T>;

export function runInLevel<T>(scope: Scope, parent: Frame | null, options: LevelOptions, work: Work<T>): Promise<T> {
  const frame: Frame = { scope, options, parent, level: { caller: parent }, queue: { last: Promise.resolve() } };
  return runLevel(frame, () => runIn(frame, work));
}

export function runSwitchedOff<T>(options: LevelOptions, work: Work<T>): Promise<T> {
  return switchedOff.run({ options, eventIds: createEventIds() }, () => runWithSharedFunctions(() => outside(work)));
}

/** Passes `work` to `open`, and records it if `outboxify prove` is running. */
export function runTraced<T>(options: LevelOptions, open: (work: Work<T>) => Promise<T>, work: Work<T>): Promise<T> {
  if (!isTraceOn()) return open(work);
  const trace = new Trace(options.origin ?? findOrigin(runTraced), options.events, options.isOff === true, {
    get isActive() {
      return isPoolJoined();
    },
    get holdsOutput() {
      return findOneWrite(openFrame()?.scope)?.holdsOutput === true;
    },
  });
  // Without a scope, a shared library still has to find `capture`, which records its messages.
  return trace.run(() => open(() => trace.attempt(openFrame()?.scope, () => runWithSharedFunctions(work))));
}
