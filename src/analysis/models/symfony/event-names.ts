import type { Expression } from '../../../ir/facts.js';
import { alternatives, mayVary, type Value } from '../../domain/values.js';
import { evaluate } from '../../interpreter/evaluate.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { constantText } from '../php/classes.js';

/** Stands for a part of a name that is not known. */
export const HOLE = '${}';
/** A name with more possible strings than this counts as unknown. */
const MAX_NAMES = 24;

/** Returns the possible strings of an event name. `value` is the abstract value of `e`. */
export function eventNamesOf(
  state: InterpreterState,
  frame: Frame,
  e: Expression | undefined,
  value: Value,
): readonly string[] {
  const written = e === undefined ? [HOLE] : writtenNames(state, frame, e);
  const evaluated = textsOf(value);
  const isBetter = written.includes(HOLE) ? evaluated.length >= written.length : !evaluated.some(hasHole);
  return [...new Set(written.some(hasHole) && isBetter ? evaluated : written)];
}

export function hasHole(name: string): boolean {
  return name.includes(HOLE);
}

/** Whether enough of a name is known to tell its listeners from those of other events. */
export function isTelling(name: string): boolean {
  return !hasHole(name) || /[a-z]{3}/i.test(name);
}

/** Whether a name, which may have holes, can be a listener's subject. */
export function matchesPartialName(name: string, subject: string): boolean {
  const pieces = name.split(HOLE).map((piece) => piece.replace(/[^\w]/g, '\\$&'));
  return new RegExp(`^${pieces.join('.*')}$`).test(subject);
}

function writtenNames(state: InterpreterState, frame: Frame, e: Expression): readonly string[] {
  if (e.kind === 'member' && e.isLate === true) {
    const texts = textsOf(evaluate(state, frame, e));
    if (!texts.some(hasHole)) return texts;
  }
  const constant = e.kind === 'template' ? null : constantText(state, frame.file, e);
  if (constant !== null) return [constant];
  if (e.kind === 'choice')
    return [...(e.yieldsFirst ? [e.first] : []), ...e.arms].flatMap((arm) => writtenNames(state, frame, arm));
  if (e.kind === 'template')
    return e.parts.reduce<readonly string[]>(
      (starts, part) => {
        const texts = writtenNames(state, frame, part);
        const ends = starts.length * texts.length > MAX_NAMES ? [HOLE] : texts;
        return starts.flatMap((start) => ends.map((end) => start + end));
      },
      [''],
    );
  // Reading a variable once more has no effect; a call would.
  const isVariable = e.kind === 'name' || (e.kind === 'member' && e.object.kind === 'this');
  return isVariable ? textsOf(evaluate(state, frame, e)) : [HOLE];
}

function textsOf(value: Value): readonly string[] {
  const texts = alternatives(value).map((each) =>
    each.kind === 'string' ? each.value : each.kind === 'template' ? each.text : HOLE,
  );
  return alternatives(value).some(mayVary) ? [...texts, HOLE] : texts;
}
