import { oncePerObject } from '../../core/memo.js';
import type { InterpreterState } from './state.js';

/** Declares state that one model owns. Returns its accessor, which creates the state on first use in each analysis. */
export function modelState<T extends object>(create: (state: InterpreterState) => T): (state: InterpreterState) => T {
  return oncePerObject(create);
}
