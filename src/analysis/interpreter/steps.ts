// Interprets statements ("steps"), and builds the tree of effects with a `choice` node for each branch that cannot be decided.
import type { Expression, Step } from '../../ir/facts.js';
import type { Node } from '../domain/effects.js';
import {
  Names,
  NOTHING,
  orElse,
  plain,
  THERE,
  truthOf,
  UNDEFINED,
  UNKNOWN,
  type ExternalValue,
  type Value,
} from '../domain/values.js';
import { copyCollaborators } from './assigning.js';
import { pushSettled } from './chains.js';
import { chosenCase, decideComparison, decideFlagTest } from './constants.js';
import { readKeyCopy } from './copied-by-key.js';
import { evaluate, nameValue, withAccessSite } from './evaluate.js';
import { asChoices } from './exclusive-tests.js';
import { runLoop } from './loops.js';
import { bind } from './parameters.js';
import {
  asksForAmount,
  callAt,
  isEmptyLiteral,
  isFailure,
  outcomeOf,
  resultTestIn,
  type ResultTest,
} from './result-values.js';
import { emptyWrite, PRESENCE_OPERATORS, withoutWrite } from './row-count-tests.js';
import type { Frame, InterpreterState } from './state.js';
import { decideInstanceOf, decideIsArray } from './type-tests.js';
import { filledByType, typeValue } from './typing.js';
import { holdsHandle } from './transaction-handles.js';

/** Interprets statements in order, and appends their effects to `frame.nodes`. */
export function runSteps(state: InterpreterState, frame: Frame, steps: readonly Step[]): void {
  for (const step of asChoices(steps, (id) => state.program.functionFact(frame.file, id).body)) {
    runStep(state, frame, step);
    const copy = state.isJavaScript ? readKeyCopy(state.program, frame.file, step) : null;
    if (copy !== null) copyCollaborators(state, frame, copy);
    if (frame.nodes.at(-1)?.kind === 'exit') return; // the remaining statements are unreachable
  }
}

function runStep(state: InterpreterState, frame: Frame, step: Step): void {
  switch (step.kind) {
    case 'expression':
      evaluate(state, frame, step.expression);
      break;
    case 'declare':
      declare(state, frame, step);
      break;
    case 'if':
      runIf(state, frame, step);
      break;
    case 'switch': {
      evaluate(state, frame, step.subject);
      const chosen = chosenCase(state, frame, step); // a case's index; null if none matches; undefined if unknown
      if (chosen !== undefined) {
        if (chosen !== null)
          pushChoice(frame, [collect(frame, () => runSteps(state, frame, fallThrough(step.cases, chosen)))], true);
        break;
      }
      const arms = step.cases.map((_, index) =>
        collect(frame, () => runSteps(state, frame, fallThrough(step.cases, index))),
      );
      pushChoice(frame, step.hasDefault ? arms : [...arms, []], true);
      break;
    }
    case 'loop':
      runLoop(state, frame, step);
      break;
    case 'try':
      runTry(state, frame, step);
      break;
    case 'return':
      frame.returns.push(step.value === null ? UNKNOWN : evaluate(state, frame, step.value));
      if (step.value !== null) pushSettled(frame, step.value);
      if (!isThrow(frame.nodes.at(-1)))
        frame.nodes.push({ kind: 'exit', by: 'return', ...returnedResult(state, frame, step.value) });
      break;
    case 'throw':
      if (step.value !== null) evaluate(state, frame, step.value);
      frame.nodes.push({ kind: 'exit', by: 'throw' });
      break;
    case 'jump':
      frame.nodes.push({ kind: 'exit', by: step.by, ...labelled(step.label) });
      break;
    case 'block':
      runBlock(state, frame, step);
      break;
  }
}

/** Returns what is known of a returned value: its truthiness (`says`, as for `{ ok: false }`), or the call whose result it is (`passes`). */
function returnedResult(
  state: InterpreterState,
  frame: Frame,
  value: Expression | null,
): Pick<Extract<Node, { kind: 'exit' }>, 'says' | 'passes' | 'isEmpty'> {
  if (value === null) return { isEmpty: true };
  const says = outcomeOf(state, frame.file, value);
  if (says !== null) return { says, isEmpty: isFailure(says) };
  if (isEmptyLiteral(value)) return { isEmpty: true };
  const passes = callAt(frame.nodes.slice(-2), value.kind === 'await' ? value.of : value);
  return passes === null ? {} : { passes };
}

function isThrow(node: Node | undefined): boolean {
  return node?.kind === 'exit' && node.by === 'throw';
}

/** Returns the steps of a `case` and of those that it falls through to. */
function fallThrough(cases: readonly (readonly Step[])[], from: number): readonly Step[] {
  const steps: Step[] = [];
  for (const body of cases.slice(from)) {
    steps.push(...body);
    if (isEnd(body.at(-1))) break;
  }
  return steps;
}

function isEnd(step: Step | undefined): boolean {
  return (
    step !== undefined &&
    (step.kind === 'jump' ||
      step.kind === 'return' ||
      step.kind === 'throw' ||
      (step.kind === 'block' && isEnd(step.body.at(-1))))
  );
}

/** Interprets `const name: Type = value`. The declared type supplies what the value leaves unknown. */
function declare(state: InterpreterState, frame: Frame, step: Extract<Step, { kind: 'declare' }>): void {
  const initial = step.value === null ? UNDEFINED : plain(evaluate(state, frame, step.value));
  // For a package's export, the declared type is more precise: `const context: OrderContext = RequestContext.current`.
  const isTypeBetter =
    step.type !== null &&
    ((initial.kind === 'undefined' && initial !== NOTHING && step.value !== null) || initial.kind === 'symbol');
  const isKnown = initial.kind !== 'unknown' && !isTypeBetter;
  let value: Value = isKnown
    ? filledByType(state, frame.file, initial, step.type)
    : orElse(typeValue(state, frame.file, step.type), initial);
  if (value.kind === 'array' && value.items.length === 0 && step.type !== null) value = { kind: 'array', items: [] };
  if (step.binding.kind === 'name' && step.value !== null) frame.scope.definitions.set(step.binding.name, step.value);
  if (step.binding.kind === 'name' || step.value === null) bind(state, frame, step.binding, value);
  else withAccessSite(frame, step.value, () => bind(state, frame, step.binding, value));
}

function runIf(state: InterpreterState, frame: Frame, step: Extract<Step, { kind: 'if' }>): void {
  const truth = testTruth(state, frame, step.test);
  if (truth !== null && !(testsOwnField(step.test) && exitsWithoutValue((truth ? step.then : step.otherwise).at(-1)))) {
    runSteps(state, frame, truth ? step.then : step.otherwise);
    return;
  }
  const then = collect(frame, () => runSteps(state, frame, step.then));
  const otherwise = collect(frame, () => runSteps(state, frame, step.otherwise));
  const empty = emptyWrite(state, frame, step.test);
  if (empty !== null) pushChoice(frame, [withoutWrite(empty, then, true), withoutWrite(empty, otherwise, false)]);
  else if (then.length + otherwise.length > 0)
    frame.nodes.push({
      kind: 'choice',
      arms: tagBranches(resultTestIn(state, frame, step.test), then, otherwise),
      isOnAmount: asksForAmount(step.test),
    });
}

/** Tags each branch of a condition on a call's result with the result that selects it. */
function tagBranches(
  question: ResultTest | null,
  then: readonly Node[],
  otherwise: readonly Node[],
): readonly (readonly Node[])[] {
  if (question === null) return [then, otherwise];
  const { call, name, is } = question;
  return [
    [{ kind: 'answered', call, name, is }, ...then],
    [{ kind: 'answered', call, name, is: !is }, ...otherwise],
  ];
}

/** True for `this.transaction` or a unary test of it. Another method may or may not have assigned the field yet. */
function testsOwnField(test: Expression): boolean {
  if (test.kind === 'other' && test.parts.length === 1) return testsOwnField(test.parts[0] as Expression);
  return test.kind === 'member' && test.object.kind === 'this';
}

/** Whether a statement throws or returns no value: `if (this.transaction) throw new Error('It is open.')`. */
function exitsWithoutValue(step: Step | undefined): boolean {
  return (
    step?.kind === 'throw' ||
    (step?.kind === 'return' && step.value === null) ||
    (step?.kind === 'block' && exitsWithoutValue(step.body.at(-1)))
  );
}

/** Evaluates an expression and discards its effects. */
export function collectValue(state: InterpreterState, frame: Frame, e: Expression): Value {
  let value: Value = UNKNOWN;
  collect(frame, () => {
    value = evaluate(state, frame, e);
  });
  return value;
}

/** Evaluates a condition, such as whether an argument was passed. Returns null if either branch may run. */
function testTruth(state: InterpreterState, frame: Frame, test: Expression): boolean | null {
  const given = evaluate(state, frame, test);
  if (given === NOTHING || given === THERE) return given === THERE; // certainly absent, certainly present
  const flag = decideFlagTest(state, frame, test);
  if (flag !== null) return flag;
  if (test.kind === 'name') {
    const value = nameValue(state, frame, test.name);
    // Only a missing value, a library handle or a callback decides the test. Strings and objects are data, which may vary.
    return value.kind === 'undefined' ||
      (value.kind === 'external' && !isEntity(state, value)) ||
      value.kind === 'function'
      ? truthOf(value)
      : null;
  }
  if (test.kind === 'call' && test.args.length === 0) return truthOfTransaction(state, given);
  if (test.kind === 'member' || test.kind === 'index') {
    const value = collectValue(state, frame, test);
    return value.kind === 'undefined' || (value.kind === 'external' && value.transaction.kind !== 'none')
      ? truthOf(value)
      : null;
  }
  const typeTest =
    test.kind === 'other' && test.operator === 'instanceof'
      ? decideInstanceOf(state, frame, test)
      : (decideIsArray(state, frame, test) ?? decideComparison(state, frame, test));
  if (typeTest !== null) return typeTest;
  const [operand] = test.kind === 'other' && test.parts.length === 1 ? test.parts : [];
  const sense = test.kind === 'other' ? PRESENCE_OPERATORS.get(test.operator ?? '') : undefined;
  if (sense === undefined || operand === undefined) return null;
  const isArray = decideIsArray(state, frame, operand);
  if (isArray !== null) return isArray === sense;
  const isPlace = operand.kind === 'name' || operand.kind === 'member' || operand.kind === 'index';
  if (!isPlace && (operand.kind !== 'call' || operand.args.length > 0)) return null;
  const truth = isPlace
    ? testTruth(state, frame, operand)
    : truthOfTransaction(state, collectValue(state, frame, operand));
  return truth === null ? null : truth === sense;
}

/** Decides a test for the current transaction, such as `storage.getStore()`. Returns null for any other value. */
function truthOfTransaction(state: InterpreterState, value: Value): boolean | null {
  if (value.kind === 'undefined') return value.otherwise === undefined ? null : false;
  const isOpen = value.kind === 'external' && value.transaction.kind === 'handle' && holdsHandle(state, value);
  return isOpen ? truthOf(value) : null;
}

/** Whether a library value is plain data or an entity, such as `User` of a generated client. Such a value may be absent. */
function isEntity(state: InterpreterState, { module, type, transaction }: ExternalValue): boolean {
  const shape = state.catalog.type(`${module}:${type}`);
  return transaction.kind === 'none' && (shape === undefined || shape.isEntity === true);
}

function runBlock(state: InterpreterState, frame: Frame, { body, label }: Extract<Step, { kind: 'block' }>): void {
  if (label === undefined) runSteps(state, frame, body);
  else pushChoice(frame, [collect(frame, () => runSteps(state, frame, body))], label);
}

export function labelled(label: string | undefined): { readonly label?: string } {
  return label === undefined ? {} : { label };
}

function runTry(state: InterpreterState, frame: Frame, step: Extract<Step, { kind: 'try' }>): void {
  frame.tries += 1;
  const block = collect(frame, () => runSteps(state, frame, step.block));
  frame.tries -= 1;
  const handler = step.handler === null ? null : runCatch(state, frame, step.handler);
  const finalizer = collect(frame, () => runSteps(state, frame, step.finalizer ?? []));
  if (block.length + (handler?.length ?? 0) + finalizer.length > 0)
    frame.nodes.push({ kind: 'try', block, handler, finalizer });
}

/** Returns the effects of a `catch` block, run in a scope of its own. */
function runCatch(state: InterpreterState, frame: Frame, steps: readonly Step[]): readonly Node[] {
  const scope = {
    parent: frame.scope,
    names: new Names(),
    parameters: new Map(),
    definitions: new Map(),
    isBoundary: false,
    isCaught: true,
  };
  const inside: Frame = { ...frame, scope };
  const nodes = collect(inside, () => runSteps(state, inside, steps));
  frame.reads ||= inside.reads;
  return nodes;
}

/** Runs `work` and returns its effects without adding them to the frame. */
export function collect(frame: Frame, work: () => void): Node[] {
  const outer = frame.nodes;
  const inner: Node[] = [];
  frame.nodes = inner;
  work();
  frame.nodes = outer;
  // Copy to save memory: after a push V8 reserves 17 slots, but most of these lists hold one node, and all stay alive.
  return inner.length === 0 ? inner : inner.slice();
}

/** Adds a branch node, unless all arms are empty. A string for `isSwitch` is the label of a block that `break label` leaves. */
export function pushChoice(frame: Frame, arms: readonly (readonly Node[])[], isSwitch: boolean | string = false): void {
  if (arms.some((arm) => arm.length > 0))
    frame.nodes.push({ kind: 'choice', arms, ...(typeof isSwitch === 'string' ? { label: isSwitch } : { isSwitch }) });
}
