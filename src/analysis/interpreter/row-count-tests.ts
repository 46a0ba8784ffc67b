import type { Expression } from '../../ir/facts.js';
import type { Node, WriteEffect } from '../domain/effects.js';
import { nameValue } from './evaluate.js';
import type { Frame, InterpreterState } from './state.js';
import { collectValue } from './steps.js';

/** Operators that ask whether there is something, and which answer means that there is. */
export const SENSES: ReadonlyMap<string, boolean> = new Map([
  ['!', false],
  ['absent', false],
  ['present', true],
]);

/** A write, and when a test says that nothing was written. */
interface EmptyWrite {
  readonly write: WriteEffect;
  readonly whenTrue: boolean;
}

/** A test that asks whether a write changed any row, and which arm runs when it did not: `!result.affected`, `result.rowCount === 0`, `!updated`, `updated === null`; or whether it failed: `if (error) …` in its callback. */
export function emptyWrite(state: InterpreterState, frame: Frame, test: Expression): EmptyWrite | null {
  let isError = false;
  const writeOf = (e: Expression): WriteEffect | null => {
    if (e.kind !== 'member' && e.kind !== 'name') return null;
    const value = e.kind === 'name' ? nameValue(state, frame, e.name) : collectValue(state, frame, e);
    isError = value.kind === 'written' && value.isError === true;
    return value.kind === 'written' ? value.write : null;
  };
  const direct = writeOf(test);
  if (direct !== null) return { write: direct, whenTrue: isError };
  if (test.kind !== 'other' || test.operator === undefined) return null;
  const [left, right] = test.parts as [Expression, Expression?];
  const write = writeOf(left);
  if (write === null) return null;
  const sense = SENSES.get(test.operator);
  if (sense !== undefined) return { write, whenTrue: sense === isError };
  if (right?.kind !== 'number') return null;
  if (right.value === 0 && /^===?$/.test(test.operator)) return { write, whenTrue: true };
  if (right.value === 0 && /^(>|!==?)$/.test(test.operator)) return { write, whenTrue: false };
  return right.value === 1 && test.operator === '<' ? { write, whenTrue: true } : null;
}

/** What an arm of such a test does, which runs where that is true or false. */
export function withoutWrite(empty: EmptyWrite | null, arm: readonly Node[], isTrue: boolean): readonly Node[] {
  return empty?.whenTrue === isTrue ? [{ kind: 'unwritten', write: empty.write }, ...arm] : arm;
}
