import type { Expression, TypeFact } from '../../ir/facts.js';
import { alternatives } from '../domain/values.js';
import { chainOf } from './class-hierarchy.js';
import { evaluate, nameValue } from './evaluate.js';
import type { Frame, InterpreterState } from './state.js';
import { typeValue } from './typing.js';

/** Evaluates `order instanceof Order` for a parameter that is untyped or whose type fully resolves. Null if undecided. */
export function decideInstanceOf(
  state: InterpreterState,
  frame: Frame,
  { parts: [value, cls] }: Extract<Expression, { kind: 'other' }>,
): boolean | null {
  const index = value?.kind === 'name' ? frame.scope.parameters.get(value.name) : undefined;
  if (value?.kind !== 'name' || cls?.kind !== 'name' || index === undefined || !isKnownType(state, frame, index))
    return null;
  const classValue = evaluate(state, frame, cls);
  if (classValue.kind !== 'class') return null;
  const answers = new Set(
    alternatives(nameValue(state, frame, value.name)).map((each) => {
      if (each.kind === 'instance')
        return chainOf(state, each.ref).some(
          ({ file, id }) => file === classValue.ref.file && id === classValue.ref.id,
        );
      return each.kind === 'class' || each.kind === 'undefined' ? false : null;
    }),
  );
  return answers.size === 1 ? ([...answers][0] ?? null) : null;
}

/** Evaluates `Array.isArray(orders)` for a parameter of a type like `Order | Order[]`. Null if undecided. */
export function decideIsArray(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  const {
    callee,
    args: [value],
  } = test.kind === 'call' ? test : { callee: null, args: [] };
  const isArrayTest =
    callee?.kind === 'member' &&
    callee.name === 'isArray' &&
    callee.object.kind === 'name' &&
    callee.object.name === 'Array';
  const index = isArrayTest && value?.kind === 'name' ? frame.scope.parameters.get(value.name) : undefined;
  if (value?.kind !== 'name' || index === undefined || !isOneOrMany(state, frame, index)) return null;
  const answers = new Set(
    alternatives(nameValue(state, frame, value.name)).map(({ kind }) =>
      kind === 'array' ? true : kind === 'instance' ? false : null,
    ),
  );
  return answers.size === 1 ? ([...answers][0] ?? null) : null;
}

/** True for `Order | Order[]`. False for `string | string[]`, whose abstract value would show only the array. */
function isOneOrMany(state: InterpreterState, frame: Frame, index: number): boolean {
  const parts = partsOfType(state, frame, index);
  return (
    parts.some(({ kind }) => kind === 'array') &&
    parts.every(
      (part) =>
        part.kind === 'array' || (part.kind === 'reference' && typeValue(state, frame.file, part).kind !== 'unknown'),
    )
  );
}

/** Whether every named type in the declaration of the parameter at `index` resolves. */
function isKnownType(state: InterpreterState, frame: Frame, index: number): boolean {
  return partsOfType(state, frame, index).every(
    (part) => part.kind !== 'reference' || typeValue(state, frame.file, part).kind !== 'unknown',
  );
}

/** Returns the union members of a parameter's declared type; empty if it has none. */
function partsOfType({ program }: InterpreterState, { ref }: Frame, index: number): readonly TypeFact[] {
  const type = program.functionAt(ref.span)?.parameters[index]?.type ?? null;
  return type?.kind === 'union' ? type.args : type === null ? [] : [type];
}
