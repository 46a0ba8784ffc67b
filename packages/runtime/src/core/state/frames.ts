// Finds the scope that the caller runs in. It travels with the async context.
// Scope functions can nest. `frame.options` are those of the innermost call, and `frame.scope` is the outermost one.
import { AsyncLocalStorage } from 'async_hooks';
import { findRunningCall } from '../../brokers/call/running-call.js';
import { processWide } from '../../common/process-wide.js';
import { currentTrace, inTrace } from '../../prove/trace.js';
import type { EventIds, Frame, Scope } from './scope.js';
import { runWithSharedFunctions, shareFunctions } from './shared-functions.js';

export const frames: AsyncLocalStorage<Frame> = processWide('frames', new AsyncLocalStorage<Frame>());

/**
 * Set for the work of an outermost scope that is switched off. It still tracks event ids, so that `capture` can replace
 * one that the work has copied from a received message. An inbox would drop the new message as a duplicate.
 */
export const switchedOff = processWide('switchedOff', new AsyncLocalStorage<Pick<Scope, 'options' | 'eventIds'>>());

/** What `capture` knows of work that runs in no scope. */
interface Unscoped {
  readonly options: Pick<Scope['options'], 'quiet'>;
  readonly eventIds: EventIds;
}

/** Set for the work of `skipDuplicates`, for the same purpose. */
export const claimed = processWide('claimed', new AsyncLocalStorage<Unscoped & { readonly claimKey: string }>());

export function findUnscoped(): Unscoped | undefined {
  return switchedOff.getStore() ?? claimed.getStore();
}

/** A scope of one write also stores the messages of work that outlives it. */
function sendingFrame(): Frame | null {
  const frame = frames.getStore();
  return frame?.scope.quiet !== undefined && switchedOff.getStore() === undefined ? frame : openFrame();
}

export function currentEventIds(): EventIds | undefined {
  const ids = (sendingFrame()?.scope ?? findUnscoped())?.eventIds;
  claimed.getStore()?.eventIds.received.forEach((id) => ids?.received.add(id));
  return ids;
}

export function runIn<T>(frame: Frame, work: () => T): T {
  return runWithSharedFunctions(() => frames.run(frame, work));
}

/** Runs a call in no scope. A socket or timer keeps the context that it was made in. */
export function outside<T>(call: () => T): T {
  if (frames.getStore() === undefined) return inTrace(undefined, call);
  return frames.run(undefined as unknown as Frame, () => inTrace(undefined, call));
}

/** Returns a callback that runs in the caller's scope, or in none, whoever calls it. */
export function bindToScope<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
  const frame = frames.getStore();
  const trace = currentTrace();
  return function (this: unknown, ...args) {
    const call = (): void => inTrace(trace, () => callback.apply(this, args));
    return frame === undefined ? outside(call) : runIn(frame, call);
  };
}

/** Returns the caller's frame. Work that outlives its scope has none. */
export function openFrame(): Frame | null {
  const frame = frames.getStore();
  return frame?.scope.isOpen === true ? frame : null;
}

/** Tells a bus whether its call is in a scope of one write, and whether the code gets the client's own answer. */
function describeSending(): {
  readonly isQuiet: boolean;
  readonly isAnswered: boolean;
  readonly hasIdInBody?: boolean;
} {
  const frame = sendingFrame();
  if (frame === null && findRunningCall() !== null) return { isQuiet: true, isAnswered: true };
  const isQuiet = (frame ?? findUnscoped())?.options.quiet === true;
  // In place means that the message is sent where the code publishes it, and is neither deferred nor only stored.
  const isInPlace = frame === null || (frame.scope.options.quiet === true && frame.options.stage === 'dual-publish');
  return { isQuiet, isAnswered: isQuiet && isInPlace, hasIdInBody: frame?.options.idInBody === true };
}

shareFunctions({ eventIds: currentEventIds, sending: describeSending });
