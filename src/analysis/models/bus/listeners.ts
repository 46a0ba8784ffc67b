import type { Emitter } from '../../domain/effects.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { busState } from './state.js';

/** A function that hears an event of an in-process bus; the name of the event may not be known. */
export interface Hearing {
  readonly bus: string;
  readonly destination: string | null;
  readonly emitter: Emitter;
  readonly listener: string;
}

/** Notes who hears an event. */
export function noteHeard(state: InterpreterState, heard: Hearing): void {
  const { hearing } = busState(state);
  hearing.set([heard.bus, heard.destination, heard.emitter[0], heard.listener].join('\0'), heard);
}

/** A subscriber that the code does not tell. */
export const SOMEBODY = '?';

/** Ends the name of a subscriber that is what resolves a promise: `new Promise((resolve) => this.events.once('done', resolve))`. */
export const RESOLVER = '#resolve';
