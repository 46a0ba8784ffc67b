import type { Expression } from '../../ir/facts.js';
import type { Node, WriteEffect } from '../domain/effects.js';
import { nameValue } from './evaluate.js';
import type { Frame, InterpreterState } from './state.js';
import { collectValue } from './steps.js';

/** Presence operators, each with its result when the operand is present. The front end emits `absent` for `x == null`, `present` for `x != null`. */
export const PRESENCE_OPERATORS: ReadonlyMap<string, boolean> = new Map([
  ['!', false],
  ['absent', false],
  ['present', true],
]);

/** A write, and whether it is the true branch of a condition in which the write changed nothing. */
interface EmptyWrite {
  readonly write: WriteEffect;
  readonly whenTrue: boolean;
}

/** Recognizes a test for a write that changed no row (`!result.affected`, `result.rowCount === 0`, `!updated`, `updated === null`) or failed (`if (error)` in its callback). */
export function emptyWrite(state: InterpreterState, frame: Frame, test: Expression): EmptyWrite | null {
  let isError = false;
  const writeOf = (e: Expression): WriteEffect | null => {
    if (e.kind !== 'member' && e.kind !== 'name') return null;
    const value = e.kind === 'name' ? nameValue(state, frame, e.name) : collectValue(state, frame, e);
    isError = value.kind === 'written' && value.isError === true; // `written`: the result, or error, of a write
    return value.kind === 'written' ? value.write : null;
  };
  const direct = writeOf(test);
  if (direct !== null) return { write: direct, whenTrue: isError };
  if (test.kind !== 'other' || test.operator === undefined) return null;
  const [left, right] = test.parts as [Expression, Expression?];
  const write = writeOf(left);
  if (write === null) return null;
  const whenPresent = PRESENCE_OPERATORS.get(test.operator);
  if (whenPresent !== undefined) return { write, whenTrue: whenPresent === isError };
  if (right?.kind !== 'number') return null;
  if (right.value === 0 && /^===?$/.test(test.operator)) return { write, whenTrue: true };
  if (right.value === 0 && /^(>|!==?)$/.test(test.operator)) return { write, whenTrue: false };
  return right.value === 1 && test.operator === '<' ? { write, whenTrue: true } : null;
}

/** Prepends an `unwritten` node to the branch in which the write changed nothing. */
export function withoutWrite(empty: EmptyWrite | null, arm: readonly Node[], isTrue: boolean): readonly Node[] {
  return empty?.whenTrue === isTrue ? [{ kind: 'unwritten', write: empty.write }, ...arm] : arm;
}
