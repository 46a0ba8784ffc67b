import type { Expression, Step } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import { plain, UNKNOWN, type Scope, type Value } from '../domain/values.js';
import { EVENT_TYPE_FIELD } from '../heuristics/buses.js';
import { assignersOf } from '../symbols/assignments.js';
import { evaluate, nameValue } from './evaluate.js';
import { decidedTest, optionAt } from './options.js';
import type { Frame, InterpreterState } from './state.js';
import { collect } from './steps.js';

/** An argument as a function gets it: a text that is written at the call, or a member of an enumeration, is that in the whole run of the callee. */
export function asWritten(state: InterpreterState, frame: Frame, arg: Expression, value: Value): Value {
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

/** What a parameter is in this run that the call itself says; null: it may be something else. */
export function givenAs(state: InterpreterState, frame: Frame, e: Expression): Value | null {
  if (e.kind !== 'name' || !isParameter(frame.scope, e.name)) return null;
  // Only the function around can give a parameter another value.
  const { start } = frame.ref.span;
  if (assignersOf(state.program.facts(frame.file), e.name).some((fact) => fact.start <= start && start < fact.end))
    return null;
  return nameValue(state, frame, e.name);
}

/** The text that a parameter is in this run, or the tag of the object that it is, `event.type`; null: it may be another. */
function constantOf(state: InterpreterState, frame: Frame, e: Expression): string | null {
  if (e.kind === 'member' && EVENT_TYPE_FIELD.test(e.name)) {
    const event = givenAs(state, frame, e.object);
    const tag = event?.kind === 'object' ? event.fields.get(e.name) : undefined;
    if (tag?.kind !== 'string' || tag.varies === true) return null;
    state.choosers.add(frame.ref);
    return tag.value;
  }
  const value = givenAs(state, frame, e);
  return value?.kind === 'string' && value.isLiteral === true ? value.value : null;
}

/** What a test comes to whose parts are known, `notify && !silent`; null: either. */
function outcomeOf(test: Expression, partIs: (part: Expression) => boolean | null): boolean | null {
  if (test.kind === 'other' && test.operator === '!') {
    const part = outcomeOf(test.parts[0] as Expression, partIs);
    return part === null ? null : !part;
  }
  if (test.kind !== 'choice' || test.arms.length !== 1) return partIs(test);
  const parts = [test.first, ...test.arms].map((part) => outcomeOf(part, partIs));
  const decisive = test.yieldsFirst; // `||` is true with one part, `&&` false
  return parts.includes(decisive) ? decisive : parts.includes(null) ? null : !decisive;
}

/** Whether a flag is set in this run, `notify`, `notify && !silent`, `options.notify !== false`; null: either. */
export function flagOf(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  return outcomeOf(test, (part) => {
    if (
      part.kind === 'other' &&
      (part.operator === '===' || part.operator === '!==') &&
      part.parts.length === 2 &&
      part.parts[1]?.kind === 'boolean'
    ) {
      const option = optionAt(frame.scope, part.parts[0] as Expression);
      return option === null ? null : (option === part.parts[1].value) === (part.operator === '===');
    }
    const value = givenAs(state, frame, part);
    return value?.kind === 'boolean' ? value.value : (optionAt(frame.scope, part) ?? decidedTest(frame.scope, part));
  });
}

/** Whether a name is that of a parameter, of the function itself or of one around it. */
export function isParameter(scope: Scope, name: string): boolean {
  if (scope.parameters.has(name)) return true;
  return !scope.names.has(name) && scope.parent !== null && isParameter(scope.parent, name);
}

/** What comparing a parameter with texts comes to in this run, `name === 'orders' || name === 'returns'`; null: either. */
export function comparedConstant(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  return outcomeOf(test, (part) => decidedTest(frame.scope, part) ?? compared(state, frame, part));
}

function compared(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  if (test.kind !== 'other' || test.operator === undefined || !/^[!=]==?$/.test(test.operator)) return null;
  const [left, right] = test.parts as [Expression, Expression];
  if (asksForTests(left, right) || asksForTests(right, left)) return test.operator.startsWith('!');
  const constant = constantOf(state, frame, left) ?? constantOf(state, frame, right);
  if (constant === null) return null;
  const other = textOf(state, frame, constantOf(state, frame, left) === null ? left : right);
  return other === null ? null : (other === constant) === test.operator.startsWith('=');
}

/** `process.env.NODE_ENV === 'test'`: what runs only under tests is no part of a service. */
function asksForTests(asked: Expression, text: Expression): boolean {
  return (
    text.kind === 'string' &&
    text.value === 'test' &&
    (asked.kind === 'member' || asked.kind === 'name') &&
    asked.name === 'NODE_ENV'
  );
}

/** The case that a switch over a parameter takes in this run; undefined: any, null: none. */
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

/** A text that is written there, or that a member of an enumeration stands for. */
function textOf(state: InterpreterState, frame: Frame, e: Expression): string | null {
  if (e.kind === 'string') return e.value;
  if (!isEnumMember(state, frame, e)) return null;
  let value: Value = UNKNOWN;
  collect(frame, () => {
    value = evaluate(state, frame, e);
  });
  return (value as Value).kind === 'string' ? (value as Extract<Value, { kind: 'string' }>).value : null;
}
