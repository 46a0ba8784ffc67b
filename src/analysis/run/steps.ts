import { runLoop } from './loops.js';
import type { Node } from '../effects/effects.js';
import { pushSettled } from './chains.js';
import { chosenCase, comparedConstant, flagOf } from '../values/constants.js';
import { evaluate, nameValue, reading } from './evaluate.js';
import { isInstance, isList } from './instances.js';
import { asChoices } from './exclusive-tests.js';
import type { Expression, Step } from '../facts.js';
import type { Frame, Machine } from './machine.js';
import { callAt, outcomeOf, questionIn, type Question } from './outcomes.js';
import { bind } from './parameters.js';
import { filledByType, typeValue } from '../values/typing.js';
import { emptyWrite, SENSES, withoutWrite } from './written-tests.js';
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
} from '../values/values.js';

/** Runs steps in order; effects go to the frame. */
export function runSteps(machine: Machine, frame: Frame, steps: readonly Step[]): void {
  for (const step of asChoices(steps, (id) => machine.program.functionFact(frame.file, id).body)) {
    runStep(machine, frame, step);
    if (frame.nodes.at(-1)?.kind === 'exit') return; // nothing gets further
  }
}

function runStep(machine: Machine, frame: Frame, step: Step): void {
  switch (step.kind) {
    case 'expression':
      evaluate(machine, frame, step.expression);
      break;
    case 'declare':
      declare(machine, frame, step);
      break;
    case 'if':
      runIf(machine, frame, step);
      break;
    case 'switch': {
      evaluate(machine, frame, step.subject);
      const chosen = chosenCase(machine, frame, step);
      if (chosen !== undefined) {
        if (chosen !== null)
          pushChoice(frame, [collect(frame, () => runSteps(machine, frame, fallThrough(step.cases, chosen)))], true);
        break;
      }
      const arms = step.cases.map((_, index) =>
        collect(frame, () => runSteps(machine, frame, fallThrough(step.cases, index))),
      );
      pushChoice(frame, step.hasDefault ? arms : [...arms, []], true);
      break;
    }
    case 'loop':
      runLoop(machine, frame, step);
      break;
    case 'try':
      runTry(machine, frame, step);
      break;
    case 'return':
      frame.returns.push(step.value === null ? UNKNOWN : evaluate(machine, frame, step.value));
      if (step.value !== null) pushSettled(frame, step.value);
      if (!isThrow(frame.nodes.at(-1)))
        frame.nodes.push({ kind: 'exit', by: 'return', ...saying(machine, frame, step.value) });
      break;
    case 'throw':
      if (step.value !== null) evaluate(machine, frame, step.value);
      frame.nodes.push({ kind: 'exit', by: 'throw' });
      break;
    case 'jump':
      frame.nodes.push({ kind: 'exit', by: step.by, ...labelled(step.label) });
      break;
    case 'block':
      runBlock(machine, frame, step);
      break;
  }
}

/** What a `return` says of how the function went. */
function saying(
  machine: Machine,
  frame: Frame,
  value: Expression | null,
): Pick<Extract<Node, { kind: 'exit' }>, 'says' | 'passes'> {
  if (value === null) return {};
  const says = outcomeOf(machine, frame.file, value);
  if (says !== null) return { says };
  const passes = callAt(frame.nodes.slice(-2), value.kind === 'await' ? value.of : value);
  return passes === null ? {} : { passes };
}

function isThrow(node: Node | undefined): boolean {
  return node?.kind === 'exit' && node.by === 'throw';
}

/** The steps of a case and, when it does not end, of those behind it. */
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

function declare(machine: Machine, frame: Frame, step: Extract<Step, { kind: 'declare' }>): void {
  const given = step.value === null ? UNDEFINED : plain(evaluate(machine, frame, step.value));
  // Of something that a package exports, a declared type tells more: `const context: OrderContext = RequestContext.current`.
  const isTypeBetter =
    step.type !== null &&
    ((given.kind === 'undefined' && given !== NOTHING && step.value !== null) || given.kind === 'symbol');
  const isKnown = given.kind !== 'unknown' && !isTypeBetter;
  let value: Value = isKnown
    ? filledByType(machine, frame.file, given, step.type)
    : orElse(typeValue(machine, frame.file, step.type), given);
  if (value.kind === 'array' && value.items.length === 0 && step.type !== null) value = { kind: 'array', items: [] };
  if (step.binding.kind === 'name' && step.value !== null) frame.scope.definitions.set(step.binding.name, step.value);
  if (step.binding.kind === 'name' || step.value === null) bind(machine, frame, step.binding, value);
  else reading(frame, step.value, () => bind(machine, frame, step.binding, value));
}

function runIf(machine: Machine, frame: Frame, step: Extract<Step, { kind: 'if' }>): void {
  const truth = testTruth(machine, frame, step.test);
  if (truth !== null && !(isOfThis(step.test) && refuses((truth ? step.then : step.otherwise).at(-1)))) {
    runSteps(machine, frame, truth ? step.then : step.otherwise);
    return;
  }
  const then = collect(frame, () => runSteps(machine, frame, step.then));
  const otherwise = collect(frame, () => runSteps(machine, frame, step.otherwise));
  const empty = emptyWrite(machine, frame, step.test);
  if (empty !== null) pushChoice(frame, [withoutWrite(empty, then, true), withoutWrite(empty, otherwise, false)]);
  else
    pushChoice(
      frame,
      then.length + otherwise.length === 0 ? [] : answered(questionIn(machine, frame, step.test), then, otherwise),
    );
}

/** The arms of a test that asks how a call went, each for the ways that it can have gone there. */
function answered(
  question: Question | null,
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

/** `this.transaction`, or what asks whether it is there: another method may have put it there, or not yet. */
function isOfThis(test: Expression): boolean {
  if (test.kind === 'other' && test.parts.length === 1) return isOfThis(test.parts[0] as Expression);
  return test.kind === 'member' && test.object.kind === 'this';
}

/** Whether a function goes no further, and gives nothing: `if (this.transaction) throw new Error('It is open.')`. */
function refuses(step: Step | undefined): boolean {
  return (
    step?.kind === 'throw' ||
    (step?.kind === 'return' && step.value === null) ||
    (step?.kind === 'block' && refuses(step.body.at(-1)))
  );
}

export function collectValue(machine: Machine, frame: Frame, e: Expression): Value {
  let value: Value = UNKNOWN;
  collect(frame, () => {
    value = evaluate(machine, frame, e);
  });
  return value;
}

/** Truth of a test, when it asks just whether a parameter was given; null when it can go either way. */
function testTruth(machine: Machine, frame: Frame, test: Expression): boolean | null {
  const given = evaluate(machine, frame, test);
  if (given === NOTHING || given === THERE) return given === THERE;
  const flag = flagOf(machine, frame, test);
  if (flag !== null) return flag;
  if (test.kind === 'name') {
    const value = nameValue(machine, frame, test.name);
    // Only what is passed as a handle or callback is decided: strings and objects are data.
    return value.kind === 'undefined' ||
      (value.kind === 'external' && !isEntity(machine, value)) ||
      value.kind === 'function'
      ? truthOf(value)
      : null;
  }
  if (test.kind === 'member' || test.kind === 'index') {
    const value = collectValue(machine, frame, test);
    return value.kind === 'undefined' || (value.kind === 'external' && value.transaction.kind !== 'none')
      ? truthOf(value)
      : null;
  }
  const told =
    test.kind === 'other' && test.operator === 'instanceof'
      ? isInstance(machine, frame, test)
      : (isList(machine, frame, test) ?? comparedConstant(machine, frame, test));
  if (told !== null) return told;
  const [asked] = test.kind === 'other' && test.parts.length === 1 ? test.parts : [];
  const sense = test.kind === 'other' ? SENSES.get(test.operator ?? '') : undefined;
  if (sense === undefined || asked === undefined) return null;
  const isOfMany = isList(machine, frame, asked);
  if (isOfMany !== null) return isOfMany === sense;
  if (asked.kind !== 'name' && asked.kind !== 'member' && asked.kind !== 'index') return null;
  const truth = testTruth(machine, frame, asked);
  return truth === null ? null : truth === sense;
}

/** A type of a package that has nothing to call, or that of what is stored: `User` of a generated client. There may be none. */
function isEntity(machine: Machine, { module, type, transaction }: ExternalValue): boolean {
  const shape = machine.catalog.type(`${module}:${type}`);
  return transaction.kind === 'none' && (shape === undefined || shape.isEntity === true);
}

function runBlock(machine: Machine, frame: Frame, { body, label }: Extract<Step, { kind: 'block' }>): void {
  if (label === undefined) runSteps(machine, frame, body);
  else pushChoice(frame, [collect(frame, () => runSteps(machine, frame, body))], label);
}

export function labelled(label: string | undefined): { readonly label?: string } {
  return label === undefined ? {} : { label };
}

function runTry(machine: Machine, frame: Frame, step: Extract<Step, { kind: 'try' }>): void {
  frame.tries += 1;
  const block = collect(frame, () => runSteps(machine, frame, step.block));
  frame.tries -= 1;
  const handler = step.handler === null ? null : runHandler(machine, frame, step.handler);
  const finalizer = collect(frame, () => runSteps(machine, frame, step.finalizer ?? []));
  if (block.length + (handler?.length ?? 0) + finalizer.length > 0)
    frame.nodes.push({ kind: 'try', block, handler, finalizer });
}

function runHandler(machine: Machine, frame: Frame, steps: readonly Step[]): readonly Node[] {
  const scope = {
    parent: frame.scope,
    names: new Names(),
    parameters: new Map(),
    definitions: new Map(),
    isBoundary: false,
    isCaught: true,
  };
  const inside: Frame = { ...frame, scope };
  const nodes = collect(inside, () => runSteps(machine, inside, steps));
  frame.reads ||= inside.reads;
  return nodes;
}

/** The effects of some work, apart from the frame's own list. */
export function collect(frame: Frame, work: () => void): Node[] {
  const outer = frame.nodes;
  const inner: Node[] = [];
  frame.nodes = inner;
  work();
  frame.nodes = outer;
  // A list that has been pushed to has room for 17 items; most of these have one, and all are kept.
  return inner.length === 0 ? inner : inner.slice();
}

export function pushChoice(frame: Frame, arms: readonly (readonly Node[])[], isSwitch: boolean | string = false): void {
  if (arms.some((arm) => arm.length > 0))
    frame.nodes.push({ kind: 'choice', arms, ...(typeof isSwitch === 'string' ? { label: isSwitch } : { isSwitch }) });
}
