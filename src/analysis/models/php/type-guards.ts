import { oncePerObject } from '../../../core/memo.js';
import type { Expression, FunctionFact } from '../../../ir/facts.js';
import { SYNTAX } from '../../../ir/php.js';
import { visitSteps } from '../../../ir/visit.js';
import type { FunctionValue, Options } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { boundArgument } from '../../interpreter/constants.js';
import { testKey, usesIn } from '../../interpreter/options.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { constantValue } from './classes.js';

/** `scalar`: a number, a boolean or a numeric string, which PHP may convert to the parameter's type. */
type PhpType = 'string' | 'scalar' | 'array' | 'null' | 'object';

/** A type test's result for each argument type. A missing type means that the result is unknown. */
type Results = Readonly<Partial<Record<PhpType, boolean>>>;

const FALSE_UNLESS_OBJECT: Results = { string: false, scalar: false, array: false, null: false };

const TYPE_TESTS: ReadonlyMap<string, Results> = new Map([
  [SYNTAX.instanceOf, FALSE_UNLESS_OBJECT],
  ['is_a()', FALSE_UNLESS_OBJECT],
  ['is_object()', { ...FALSE_UNLESS_OBJECT, object: true }],
  ['is_array()', { ...FALSE_UNLESS_OBJECT, array: true, object: false }],
  ['is_null()', { ...FALSE_UNLESS_OBJECT, null: true, object: false }],
  // A `Stringable` object may have been converted.
  ['is_string()', { string: true, array: false, null: false }],
  ['is_scalar()', { string: true, scalar: true, array: false, null: false }],
]);

interface Guard {
  readonly test: Expression;
  readonly variable: string;
  readonly results: Results;
}

const guardsIn = oncePerObject(({ body }: FunctionFact): readonly Guard[] => {
  const guards: Guard[] = [];
  const add = (test: Expression, [subject]: readonly Expression[], results: Results | undefined): void => {
    if (subject?.kind === 'name' && results !== undefined) guards.push({ test, variable: subject.name, results });
  };
  visitSteps(body, (e) => {
    if (e.kind === 'other' && e.operator === 'instanceof') add(e, e.parts, FALSE_UNLESS_OBJECT);
    // With a third argument, `is_a` accepts a class name.
    if (e.kind === 'call' && e.callee.kind === 'name' && e.args.length < 3)
      add(e, e.args, TYPE_TESTS.get(e.callee.name));
  });
  return guards;
});

/** Evaluates type guards such as `is_array($x)` on parameters for which the call passes a literal or uses the default. Returns the results by `testKey`, or null. */
export function decideTypeGuards(state: InterpreterState, frame: Frame, fn: FunctionValue, call: Call): Options | null {
  const fact = state.program.functionFact(fn.file, fn.id);
  const { callee, args, argumentNames } = call.fact;
  // A callback or a listener gets other arguments than those that are written at the call.
  const isDirect = callee.kind === 'member' && callee.name === fact.name && args.every(({ kind }) => kind !== 'spread');
  const decided = (isDirect ? guardsIn(fact) : []).flatMap(({ test, variable, results }) => {
    const index = fact.parameters.findIndex(
      ({ binding, rest }) => !rest && binding.kind === 'name' && binding.name === variable,
    );
    if (index === -1 || usesIn(state.program.facts(fn.file))(fact).changed.has(variable)) return [];
    const passed = args.find((_, at) => (argumentNames?.[at] == null ? at === index : argumentNames[at] === variable));
    const type = typeOf(
      state,
      frame,
      constantValue(state, frame.file, passed) ?? fact.parameters[index]?.defaultValue ?? null,
    );
    const result = type === null ? undefined : results[type];
    return result === undefined ? [] : [[testKey(test), result] as const];
  });
  return decided.length === 0 ? null : new Map(decided);
}

function typeOf(state: InterpreterState, frame: Frame, e: Expression | null): PhpType | null {
  switch (e?.kind) {
    case 'string':
      return typeOfText(e.value);
    // A template may be a numeric string, and an `object` expression is an associative array.
    case 'template':
    case 'number':
    case 'boolean':
      return 'scalar';
    case 'array':
    case 'object':
      return 'array';
    case 'new':
      return 'object';
    case 'other':
      return e.operator === SYNTAX.null ? 'null' : null;
    case 'name': {
      const value = boundArgument(state, frame, e);
      return value?.kind === 'string' && value.isLiteral === true ? typeOfText(value.value) : null;
    }
    default:
      return null;
  }
}

function typeOfText(text: string): PhpType {
  return Number.isNaN(Number(text)) ? 'string' : 'scalar';
}
