import type { Call } from './calls.js';
import { runCallbacks } from './callbacks.js';
import type { Frame, Machine } from './machine.js';
import { collect, pushChoice } from './steps.js';
import { alternatives, UNKNOWN, type Value } from '../values/values.js';

/** A call that is given what is to run when something goes on, and when it has failed: `catchError(undo)`, `tap(commit, undo)`, `tap({ next: commit, error: undo })`. */
export function callContinuation(machine: Machine, frame: Frame, kind: 'failed' | 'either', call: Call): Value {
  const { done, failed } = kind === 'failed' ? { done: [], failed: call.args } : split(call.args);
  const value = runCallbacks(machine, frame, { ...call, args: done }, []);
  const undone = collect(frame, () => runCallbacks(machine, frame, { ...call, args: failed }, []));
  pushChoice(frame, [[], undone]);
  return kind === 'failed' ? UNKNOWN : value;
}

function split([first = UNKNOWN, second, third]: readonly Value[]): {
  readonly done: readonly Value[];
  readonly failed: readonly Value[];
} {
  const given = alternatives(first).find((value) => value.kind === 'object');
  if (given?.kind !== 'object')
    return { done: [first, ...(third === undefined ? [] : [third])], failed: second === undefined ? [] : [second] };
  const fields = [...given.fields];
  return {
    done: fields.filter(([name]) => name !== 'error').map(([, field]) => field),
    failed: fields.filter(([name]) => name === 'error').map(([, field]) => field),
  };
}
