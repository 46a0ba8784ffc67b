import type { Emitter } from '../../domain/effects.js';
import type { ExternalValue } from '../../domain/values.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { classKey } from '../../symbols/keys.js';

/** Identifies an in-process bus by the project class that extends it (`heir`) and its bases, or else by its allocation site. Empty if unknown. */
export function emitterOf(state: InterpreterState, { madeAt, heir }: ExternalValue): Emitter {
  return heir === undefined ? (madeAt === undefined ? [] : [madeAt]) : chainOf(state, heir).map(classKey);
}

/** Whether two emitters may be the same object: one is unknown, they are equal, or one's class extends the other's. */
export function mayBeSameEmitter(a: Emitter, b: Emitter): boolean {
  const [first, second] = [a[0], b[0]];
  return first === undefined || second === undefined || a.includes(second) || b.includes(first);
}
