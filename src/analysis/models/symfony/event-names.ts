/** Resolves the name in `$dispatcher->dispatch($event, $name)` to strings. An unknown part is a hole: `"order.$verb"` gives `order.${}`. */
import type { Expression } from '../../../ir/facts.js';
import { alternatives, mayVary, type Value } from '../../domain/values.js';
import { evaluate } from '../../interpreter/evaluate.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { constantText } from '../php/classes.js';

/** Stands for a part of a name that is not known. */
export const HOLE = '${}';
/** A name with more possible strings than this counts as unknown. */
const MAX_NAMES = 24;

/** Returns an event name's possible strings from its expression `e`, or from its abstract `value` if `e` leaves holes and that is better. */
export function eventNamesOf(
  state: InterpreterState,
  frame: Frame,
  e: Expression | undefined,
  value: Value,
): readonly string[] {
  const fromSyntax = e === undefined ? [HOLE] : namesFromSyntax(state, frame, e);
  const evaluated = textsOf(value);
  const isBetter = fromSyntax.includes(HOLE) ? evaluated.length >= fromSyntax.length : !evaluated.some(hasHole);
  return [...new Set(fromSyntax.some(hasHole) && isBetter ? evaluated : fromSyntax)];
}

export function hasHole(name: string): boolean {
  return name.includes(HOLE);
}

/** True if a name is complete, or has three known letters in a row, which is enough to select its listeners. */
export function isSpecific(name: string): boolean {
  return !hasHole(name) || /[a-z]{3}/i.test(name);
}

/** True if a name, with its holes as wildcards, matches `subject`, the event name that a listener is registered for. */
export function matchesPartialName(name: string, subject: string): boolean {
  const pieces = name.split(HOLE).map(RegExp.escape);
  return new RegExp(`^${pieces.join('.*')}$`).test(subject);
}

/** Returns the strings that an expression spells out, through constants, ternaries and interpolation. `isLate` marks `static::NAME`. */
function namesFromSyntax(state: InterpreterState, frame: Frame, e: Expression): readonly string[] {
  if (e.kind === 'member' && e.isLate === true) {
    const texts = textsOf(evaluate(state, frame, e));
    if (!texts.some(hasHole)) return texts;
  }
  const constant = e.kind === 'template' ? null : constantText(state, frame.file, e);
  if (constant !== null) return [constant];
  if (e.kind === 'choice')
    return [...(e.yieldsFirst ? [e.first] : []), ...e.arms].flatMap((arm) => namesFromSyntax(state, frame, arm));
  if (e.kind === 'template')
    return e.parts.reduce<readonly string[]>(
      (starts, part) => {
        const texts = namesFromSyntax(state, frame, part);
        const ends = starts.length * texts.length > MAX_NAMES ? [HOLE] : texts;
        return starts.flatMap((start) => ends.map((end) => start + end));
      },
      [''],
    );
  // Only variables are evaluated again: a call would add its effects twice.
  const isVariable = e.kind === 'name' || (e.kind === 'member' && e.object.kind === 'this');
  return isVariable ? textsOf(evaluate(state, frame, e)) : [HOLE];
}

function textsOf(value: Value): readonly string[] {
  const texts = alternatives(value).map((each) =>
    each.kind === 'string' ? each.value : each.kind === 'template' ? each.text : HOLE,
  );
  return alternatives(value).some(mayVary) ? [...texts, HOLE] : texts;
}
