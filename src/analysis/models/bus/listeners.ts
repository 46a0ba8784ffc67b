import type { Emitter } from '../../domain/effects.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { busState } from './state.js';

/** A listener on an in-process bus. The name of its event may be unknown. */
export interface InProcessListener {
  readonly bus: string;
  readonly destination: string | null; // the event's name
  readonly emitter: Emitter; // which instance of the bus
  readonly listener: string; // a function's key, `UNKNOWN_LISTENER`, or a file name plus `RESOLVER`
}

export function addListener(state: InterpreterState, heard: InProcessListener): void {
  const { listeners } = busState(state);
  listeners.set([heard.bus, heard.destination, heard.emitter[0], heard.listener].join('\0'), heard);
}

/** Stands for a listener that could not be resolved. */
export const UNKNOWN_LISTENER = '?';

/** Suffix for a listener that resolves a promise: `new Promise((resolve) => this.events.once('done', resolve))`. */
export const RESOLVER = '#resolve';
