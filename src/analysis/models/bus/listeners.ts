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

export function addListener(state: InterpreterState, entry: InProcessListener): void {
  const { listeners } = busState(state);
  listeners.set([entry.bus, entry.destination, entry.emitter[0], entry.listener].join('\0'), entry);
}

/** Stands for a listener that could not be resolved. */
export const UNKNOWN_LISTENER = '?';

/** Suffix for a listener that resolves a promise: `new Promise((resolve) => this.events.once('done', resolve))`. */
export const RESOLVER = '#resolve';
