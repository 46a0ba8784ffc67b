// Matches what a callee returns (`return { ok: false }`) with the caller's test (`if (!result.ok)`), so that impossible paths are dropped.
import { oncePerObject } from '../../core/memo.js';
import type { Expression, FileFacts, FunctionFact, Step } from '../../ir/facts.js';
import { allSteps, dotted, hasPart, visitSteps } from '../../ir/visit.js';
import type { CallNode, Node } from '../domain/effects.js';
import { FAILURE_FACTORY, FAILURE_TEST, SUCCESS_FACTORY, SUCCESS_TEST } from '../heuristics/control-flow.js';
import type { ClassRef } from '../symbols/program.js';
import { methodOf } from './members.js';
import type { Frame, InterpreterState } from './state.js';

/** The known truthiness of a returned value: of each field or method by name, and of the value itself under `''`. */
export type Outcome = ReadonlyMap<string, boolean>;

const ITSELF = '';
/** Maximum call depth when following functions that build a result. */
const MAX_CALL_DEPTH = 3;

/** Returns the outcome of a returned expression, or null if unknown: `{ isError: true }`, `failure(error)`, `new Result(false, error)`, a package's `err(error)`. */
export function outcomeOf(state: InterpreterState, file: string, e: Expression, depth = 0): Outcome | null {
  switch (e.kind) {
    case 'await':
    case 'cast':
      return outcomeOf(state, file, e.of, depth);
    case 'boolean':
      return new Map([[ITSELF, e.value]]);
    case 'name':
      return e.name === 'undefined' ? new Map([[ITSELF, false]]) : null;
    case 'object':
      return new Map([
        [ITSELF, true],
        ...e.properties.flatMap(({ name, value }) =>
          name !== null && value.kind === 'boolean' ? [[name, value.value] as const] : [],
        ),
      ]);
    case 'new': {
      const name = dotted(e.callee);
      const symbol = name === null ? null : state.program.lookup(file, name);
      return symbol?.kind === 'class' ? outcomeOfInstance(state, symbol, e.args) : null;
    }
    case 'call':
      return depth >= MAX_CALL_DEPTH ? null : outcomeOfCall(state, file, e.callee, depth);
    default:
      return null;
  }
}

/** Whether an outcome says that there is nothing, that the call has failed, or that it has not done its work: `{ saved: false }`. */
export function isFailure(outcome: Outcome): boolean {
  return [...outcome].some(([name, is]) => is === FAILURE_TEST.test(name));
}

/** True for `null`, `[]` and `0`. */
export function isEmptyLiteral(e: Expression): boolean {
  if (e.kind === 'cast') return isEmptyLiteral(e.of);
  if (e.kind === 'number') return e.value === 0;
  return e.kind === 'array' ? e.items.length === 0 : e.kind === 'other' && e.parts.length === 0;
}

/** Whether a condition reads how many items a list or a set has. */
export const asksForAmount = oncePerObject((test: Expression): boolean =>
  hasPart(test, (e) => e.kind === 'member' && (e.name === 'length' || e.name === 'size')),
);

function outcomeOfCall(state: InterpreterState, file: string, callee: Expression, depth: number): Outcome | null {
  const name = dotted(callee);
  const symbol = name === null ? null : state.program.lookup(file, name);
  if (symbol?.kind === 'external') return outcomeOfFactory(name?.split('.').at(-1) ?? '');
  if (symbol?.kind === 'function')
    return outcomeOfFunction(state, symbol.file, state.program.functionFact(symbol.file, symbol.id), depth);
  const owner = callee.kind === 'member' ? dotted(callee.object) : null;
  const cls = owner === null ? null : state.program.lookup(file, owner);
  if (cls?.kind !== 'class' || callee.kind !== 'member')
    return cls?.kind === 'external' && callee.kind === 'member' ? outcomeOfFactory(callee.name) : null;
  const method = methodOf(state, cls, callee.name, true);
  return method === null
    ? null
    : outcomeOfFunction(state, method.file, state.program.functionFact(method.file, method.id), depth);
}

/** Guesses the outcome of a package's function from its name: after `err(…)`, `isErr` is true and `isOk` is false. */
function outcomeOfFactory(name: string): Outcome | null {
  const isFailure = FAILURE_FACTORY.test(name);
  if (!isFailure && !SUCCESS_FACTORY.test(name)) return null;
  return new Map([
    ...FAILURE_TEST.words.map((each) => [each, isFailure] as const),
    ...SUCCESS_TEST.words.map((each) => [each, !isFailure] as const),
  ]);
}

/** Returns the part of the outcome on which all of a function's `return` values agree. */
function outcomeOfFunction(
  state: InterpreterState,
  file: string,
  { body }: FunctionFact,
  depth: number,
): Outcome | null {
  const all = allSteps(body).flatMap((step) =>
    step.kind === 'return' && step.value !== null ? [outcomeOf(state, file, step.value, depth + 1)] : [],
  );
  const [first, ...rest] = all;
  if (first == null || rest.some((other) => other === null)) return null;
  return new Map([...first].filter(([name, is]) => rest.every((other) => other?.get(name) === is)));
}

/** Returns the outcome of `new C(…)`: boolean fields, stored constructor arguments, and methods with a constant result. */
function outcomeOfInstance(state: InterpreterState, ref: ClassRef, args: readonly Expression[]): Outcome {
  const cls = state.program.classFact(ref);
  const outcome = new Map([
    [ITSELF, true],
    ...cls.fields.flatMap(({ name, value, isStatic }) =>
      !isStatic && value?.kind === 'boolean' ? [[name, value.value] as const] : [],
    ),
  ]);
  const booleanArgs = new Map<string, boolean>();
  const ctor = cls.constructorId === null ? null : state.program.functionFact(ref.file, cls.constructorId);
  ctor?.parameters.forEach(({ binding, isField }, index) => {
    const arg = args[index];
    if (binding.kind !== 'name' || arg?.kind !== 'boolean') return;
    booleanArgs.set(binding.name, arg.value);
    if (isField) outcome.set(binding.name, arg.value);
  });
  for (const step of ctor?.body ?? []) {
    if (step.kind !== 'expression' || step.expression.kind !== 'assign') continue;
    const { target, value } = step.expression;
    const is = constantBoolean(value, (e) => (e.kind === 'name' ? booleanArgs.get(e.name) : undefined));
    if (target.kind === 'member' && target.object.kind === 'this' && is !== undefined) outcome.set(target.name, is);
  }
  for (const { name, id } of cls.methods) {
    const [only, ...others] = state.program.functionFact(ref.file, id).body;
    if (only?.kind !== 'return' || only.value === null || others.length > 0) continue;
    const is = constantBoolean(only.value, (e) =>
      e.kind === 'member' && e.object.kind === 'this' ? outcome.get(e.name) : undefined,
    );
    if (is !== undefined) outcome.set(name, is);
  }
  return outcome;
}

function constantBoolean(e: Expression, known: (e: Expression) => boolean | undefined): boolean | undefined {
  if (e.kind === 'boolean') return e.value;
  if (e.kind !== 'other' || e.operator !== '!') return known(e);
  const is = constantBoolean(e.parts[0] as Expression, known);
  return is === undefined ? undefined : !is;
}

/** A condition on a call's result: `await save(order)`, `result.isError`, `!result.ok`, `result.isErr()`, `!isSaved`. */
export interface ResultTest {
  readonly call: CallNode;
  /** The field or method tested, or `ITSELF` for the result itself. */
  readonly name: string;
  /** The truthiness of `name` when the condition holds. */
  readonly is: boolean;
}

/** Parses a condition as a test of a project function's result. Returns null for other conditions. */
export function resultTestIn(state: InterpreterState, frame: Frame, test: Expression): ResultTest | null {
  if (test.kind === 'other' && test.operator === '!') {
    const question = resultTestIn(state, frame, test.parts[0] as Expression);
    return question === null ? null : { ...question, is: !question.is };
  }
  if (test.kind === 'other' && /^[!=]==?$/.test(test.operator ?? '') && test.parts[1]?.kind === 'boolean') {
    const question = resultTestIn(state, frame, test.parts[0] as Expression);
    return question === null
      ? null
      : { ...question, is: question.is === (test.parts[1].value === (test.operator?.startsWith('=') === true)) };
  }
  // `if (await save(order)) return;`
  const called = test.kind === 'await' && test.of.kind === 'call' ? callAt(frame.nodes, test.of) : null;
  if (called !== null) return { call: called, name: ITSELF, is: true };
  const asked = test.kind === 'call' && test.args.length === 0 ? test.callee : test;
  const of = asked.kind === 'member' ? asked.object : asked;
  if (of.kind !== 'name' || (test.kind === 'call' && asked.kind !== 'member')) return null;
  let definition = frame.scope.definitions.get(of.name);
  while (definition?.kind === 'await' || definition?.kind === 'cast') definition = definition.of;
  if (definition?.kind !== 'call' || assignedIn(state.program.facts(frame.file)).has(of.name)) return null;
  const call = callAt(frame.nodes, definition);
  return call === null ? null : { call, name: asked.kind === 'member' ? asked.name : ITSELF, is: true };
}

/** Returns the call node of an expression, if it is an awaited call of a project function. */
export function callAt(nodes: readonly Node[], { start, end }: Expression): CallNode | null {
  const found = nodes.findLast((node) => node.kind === 'call' && node.span.start === start && node.span.end === end);
  return found?.kind === 'call' ? found : null;
}

/** Returns the variables that are reassigned somewhere in a file. */
const assignedIn = oncePerObject((facts: FileFacts): ReadonlySet<string> => {
  const found = new Set<string>();
  const steps: readonly Step[] = [...facts.top, ...facts.functions.flatMap(({ body }) => body)];
  visitSteps(steps, (e) => {
    if (e.kind === 'assign' && e.target.kind === 'name') found.add(e.target.name);
  });
  return found;
});
