import { alternatives, UNKNOWN, type Value } from '../../domain/values.js';
import { runCallbacks } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect, pushChoice } from '../../interpreter/steps.js';

/** Evaluates an RxJS operator with failure callbacks only (`failed`) or both kinds (`either`): `catchError(undo)`, `tap(commit, undo)`, `tap({ next: commit, error: undo })`. */
export function callContinuation(state: InterpreterState, frame: Frame, kind: 'failed' | 'either', call: Call): Value {
  const { done, failed } = kind === 'failed' ? { done: [], failed: call.args } : split(call.args);
  const value = runCallbacks(state, frame, { ...call, args: done }, []);
  const failureEffects = collect(frame, () => runCallbacks(state, frame, { ...call, args: failed }, []));
  pushChoice(frame, [[], failureEffects]);
  return kind === 'failed' ? UNKNOWN : value;
}

/** Sorts `(next, error, complete)`, or an object with these keys, into success and failure callbacks. */
function split([first = UNKNOWN, second, third]: readonly Value[]): {
  readonly done: readonly Value[];
  readonly failed: readonly Value[];
} {
  const observer = alternatives(first).find((value) => value.kind === 'object');
  if (observer?.kind !== 'object')
    return { done: [first, ...(third === undefined ? [] : [third])], failed: second === undefined ? [] : [second] };
  const fields = [...observer.fields];
  return {
    done: fields.filter(([name]) => name !== 'error').map(([, field]) => field),
    failed: fields.filter(([name]) => name === 'error').map(([, field]) => field),
  };
}
