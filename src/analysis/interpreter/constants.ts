// Propagates constant arguments into the callee, to decide its branches per calling context.
import type { Expression, Step } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import { plain, UNKNOWN, type Scope, type Value } from '../domain/values.js';
import { EVENT_TYPE_FIELD } from '../heuristics/buses.js';
import { assignersOf } from '../symbols/assignments.js';
import { evaluate, nameValue } from './evaluate.js';
import { decidedTest, optionAt } from './options.js';
import type { Frame, InterpreterState } from './state.js';
import { collect } from './steps.js';

/** Returns an argument's value, marked as constant (`isLiteral`) if it is a literal or enum member. Only a variable passes the mark on. */
export function markConstant(state: InterpreterState, frame: Frame, arg: Expression, value: Value): Value {
  if (arg.kind === 'boolean') return { kind: 'boolean', value: arg.value };
  if (value.kind !== 'string') return value;
  if (arg.kind === 'string' || isEnumMember(state, frame, arg))
    return { kind: 'string', value: value.value, isLiteral: true, varies: value.varies };
  return arg.kind === 'name' ? value : plain(value);
}

function isEnumMember(state: InterpreterState, { file }: Frame, e: Expression): boolean {
  const name = e.kind === 'member' ? dotted(e.object) : null;
  return name !== null && state.program.lookup(file, name)?.kind === 'enum';
}

/** Returns the argument bound to a parameter. Null if `e` is not a parameter, or may be reassigned. */
export function boundArgument(state: InterpreterState, frame: Frame, e: Expression): Value | null {
  if (e.kind !== 'name' || !isParameter(frame.scope, e.name)) return null;
  // Only an enclosing function can reassign the parameter.
  const { start } = frame.ref.span;
  if (assignersOf(state.program.facts(frame.file), e.name).some((fact) => fact.start <= start && start < fact.end))
    return null;
  return nameValue(state, frame, e.name);
}

/** Returns the constant string in a parameter or in its tag field, `event.type`. Null if it may vary. */
function constantOf(state: InterpreterState, frame: Frame, e: Expression): string | null {
  if (e.kind === 'member' && EVENT_TYPE_FIELD.test(e.name)) {
    const event = boundArgument(state, frame, e.object);
    const tag = event?.kind === 'object' ? event.fields.get(e.name) : undefined;
    if (tag?.kind !== 'string' || tag.varies === true) return null;
    state.choosers.add(frame.ref); // this run skips the function's code for other event types
    return tag.value;
  }
  const value = boundArgument(state, frame, e);
  return value?.kind === 'string' && value.isLiteral === true ? value.value : null;
}

/** Evaluates `!`, `&&` and `||` over the operands that `decide` decides: `notify && !silent`. Null if undecided. */
function outcomeOf(test: Expression, decide: (part: Expression) => boolean | null): boolean | null {
  if (test.kind === 'other' && test.operator === '!') {
    const part = outcomeOf(test.parts[0] as Expression, decide);
    return part === null ? null : !part;
  }
  if (test.kind !== 'choice' || test.arms.length !== 1) return decide(test);
  const parts = [test.first, ...test.arms].map((part) => outcomeOf(part, decide));
  const decisive = test.yieldsFirst; // true for `||`, which one true operand decides; false for `&&`
  return parts.includes(decisive) ? decisive : parts.includes(null) ? null : !decisive;
}

/** Evaluates a test of flags in this context: `notify`, `notify && !silent`, `options.notify !== false`. Null if undecided. */
export function decideFlagTest(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  return outcomeOf(test, (part) => {
    if (isTestRunnerVariable(part)) return false;
    if (
      part.kind === 'other' &&
      (part.operator === '===' || part.operator === '!==') &&
      part.parts.length === 2 &&
      part.parts[1]?.kind === 'boolean'
    ) {
      const option = optionAt(frame.scope, part.parts[0] as Expression);
      return option === null ? null : (option === part.parts[1].value) === (part.operator === '===');
    }
    const value = boundArgument(state, frame, part);
    return value?.kind === 'boolean' ? value.value : (optionAt(frame.scope, part) ?? decidedTest(frame.scope, part));
  });
}

/** True if a name is a parameter of this function or of an enclosing one. */
export function isParameter(scope: Scope, name: string): boolean {
  if (scope.parameters.has(name)) return true;
  return !scope.names.has(name) && scope.parent !== null && isParameter(scope.parent, name);
}

/** Evaluates a comparison of a parameter with strings: `name === 'orders' || name === 'returns'`. Null if undecided. */
export function decideComparison(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  return outcomeOf(test, (part) => decidedTest(frame.scope, part) ?? decideEquality(state, frame, part));
}

/** True for a variable that only Jest or Vitest sets. */
function isTestRunnerVariable(e: Expression): boolean {
  return e.kind === 'member' && /^(?:JEST_WORKER_ID|VITEST(?:_WORKER_ID)?)$/.test(e.name);
}

/** Evaluates one `===` or `!==` of a constant parameter with a string. Null if undecided. */
function decideEquality(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  if (test.kind !== 'other' || test.operator === undefined || !/^[!=]==?$/.test(test.operator)) return null;
  const [left, right] = test.parts as [Expression, Expression];
  if (isTestEnvCheck(left, right) || isTestEnvCheck(right, left)) return test.operator.startsWith('!');
  const constant = constantOf(state, frame, left) ?? constantOf(state, frame, right);
  if (constant === null) return null;
  const other = textOf(state, frame, constantOf(state, frame, left) === null ? left : right);
  return other === null ? null : (other === constant) === test.operator.startsWith('=');
}

/** True for the operands of `process.env.NODE_ENV === 'test'`. Test-only code is not part of the service. */
function isTestEnvCheck(variable: Expression, text: Expression): boolean {
  return (
    text.kind === 'string' &&
    text.value === 'test' &&
    (variable.kind === 'member' || variable.kind === 'name') &&
    variable.name === 'NODE_ENV'
  );
}

/** Returns the index of the case that a switch on a parameter takes. Undefined if unknown, null if none matches. */
export function chosenCase(
  state: InterpreterState,
  frame: Frame,
  { subject, labels }: Extract<Step, { kind: 'switch' }>,
): number | null | undefined {
  const constant = constantOf(state, frame, subject);
  if (constant === null) return undefined;
  const texts = labels.map((label) => (label === null ? undefined : textOf(state, frame, label)));
  if (texts.includes(null)) return undefined;
  const index = texts.indexOf(constant);
  if (index >= 0) return index;
  return labels.includes(null) ? labels.indexOf(null) : null;
}

/** Returns the value of a string literal or enum member, or null. */
function textOf(state: InterpreterState, frame: Frame, e: Expression): string | null {
  if (e.kind === 'string') return e.value;
  if (!isEnumMember(state, frame, e)) return null;
  let value: Value = UNKNOWN;
  collect(frame, () => {
    value = evaluate(state, frame, e);
  });
  return (value as Value).kind === 'string' ? (value as Extract<Value, { kind: 'string' }>).value : null;
}
