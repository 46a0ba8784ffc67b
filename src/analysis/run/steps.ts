import type { Node } from '../effects/effects.js';
import { runAccessor } from '../values/accessors.js';
import { pushSettled } from './chains.js';
import { isEmptyList, itemsOf } from '../values/collections.js';
import { chosenCase, comparedConstant, flagOf } from '../values/constants.js';
import { evaluate, nameValue, reading } from './evaluate.js';
import { isInstance, isList } from './instances.js';
import { asChoices } from './exclusive-tests.js';
import type { Expression, Step } from '../facts.js';
import type { Frame, Machine } from './machine.js';
import { chainOf } from '../values/heritage.js';
import { memberValue } from '../values/members.js';
import { definitionOf } from '../effects/messages.js';
import { noteLoop } from '../buses/note-subscribers.js';
import { callAt, outcomeOf, questionIn, type Question } from './outcomes.js';
import { bind } from './run.js';
import { frameOfLoop } from '../values/modules.js';
import { filledByType, typeValue } from '../values/typing.js';
import { allSteps, visitSteps } from '../walk-expressions.js';
import { emptyWrite, SENSES, withoutWrite } from './written-tests.js';
import { alternatives, MOST_ALTERNATIVES, Names, NOTHING, orElse, plain, THERE, truthOf, UNDEFINED, union, UNKNOWN, type ExternalValue, type Value } from '../values/values.js';

/** Runs steps in order; effects go to the frame. */
export function runSteps(machine: Machine, frame: Frame, steps: readonly Step[]): void {
  for (const step of asChoices(steps, (id) => machine.program.functionFact(frame.file, id).body)) {
    runStep(machine, frame, step);
    if (frame.nodes.at(-1)?.kind === 'exit') return; // nothing gets further
  }
}

function runStep(machine: Machine, frame: Frame, step: Step): void {
  switch (step.kind) {
    case 'expression': evaluate(machine, frame, step.expression); break;
    case 'declare': declare(machine, frame, step); break;
    case 'if': runIf(machine, frame, step); break;
    case 'switch': {
      evaluate(machine, frame, step.subject);
      const chosen = chosenCase(machine, frame, step);
      if (chosen !== undefined) {
        if (chosen !== null) pushChoice(frame, [collect(frame, () => runSteps(machine, frame, fallThrough(step.cases, chosen)))], true);
        break;
      }
      const arms = step.cases.map((_, index) => collect(frame, () => runSteps(machine, frame, fallThrough(step.cases, index))));
      pushChoice(frame, step.hasDefault ? arms : [...arms, []], true);
      break;
    }
    case 'loop': runLoop(machine, frame, step); break;
    case 'try': runTry(machine, frame, step); break;
    case 'return':
      frame.returns.push(step.value === null ? UNKNOWN : evaluate(machine, frame, step.value));
      if (step.value !== null) pushSettled(frame, step.value);
      if (!isThrow(frame.nodes.at(-1))) frame.nodes.push({ kind: 'exit', by: 'return', ...saying(machine, frame, step.value) });
      break;
    case 'throw':
      if (step.value !== null) evaluate(machine, frame, step.value);
      frame.nodes.push({ kind: 'exit', by: 'throw' });
      break;
    case 'jump': frame.nodes.push({ kind: 'exit', by: step.by, ...labelled(step.label) }); break;
    case 'block': runBlock(machine, frame, step); break;
  }
}

/** What a `return` says of how the function went. */
function saying(machine: Machine, frame: Frame, value: Expression | null): Pick<Extract<Node, { kind: 'exit' }>, 'says' | 'passes'> {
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
  return step !== undefined && (step.kind === 'jump' || step.kind === 'return' || step.kind === 'throw' || (step.kind === 'block' && isEnd(step.body.at(-1))));
}

function declare(machine: Machine, frame: Frame, step: Extract<Step, { kind: 'declare' }>): void {
  const given = step.value === null ? UNDEFINED : plain(evaluate(machine, frame, step.value));
  // Of something that a package exports, a declared type tells more: `const context: OrderContext = RequestContext.current`.
  const isTypeBetter = step.type !== null && ((given.kind === 'undefined' && given !== NOTHING && step.value !== null) || given.kind === 'symbol');
  const isKnown = given.kind !== 'unknown' && !isTypeBetter;
  let value: Value = isKnown ? filledByType(machine, frame.file, given, step.type) : orElse(typeValue(machine, frame.file, step.type), given);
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
  else pushChoice(frame, then.length + otherwise.length === 0 ? [] : answered(questionIn(machine, frame, step.test), then, otherwise));
}

/** The arms of a test that asks how a call went, each for the ways that it can have gone there. */
function answered(question: Question | null, then: readonly Node[], otherwise: readonly Node[]): readonly (readonly Node[])[] {
  if (question === null) return [then, otherwise];
  const { call, name, is } = question;
  return [[{ kind: 'answered', call, name, is }, ...then], [{ kind: 'answered', call, name, is: !is }, ...otherwise]];
}

/** `this.transaction`, or what asks whether it is there: another method may have put it there, or not yet. */
function isOfThis(test: Expression): boolean {
  if (test.kind === 'other' && test.parts.length === 1) return isOfThis(test.parts[0] as Expression);
  return test.kind === 'member' && test.object.kind === 'this';
}

/** Whether a function goes no further, and gives nothing: `if (this.transaction) throw new Error('It is open.')`. */
function refuses(step: Step | undefined): boolean {
  return step?.kind === 'throw' || (step?.kind === 'return' && step.value === null) || (step?.kind === 'block' && refuses(step.body.at(-1)));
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
    return value.kind === 'undefined' || (value.kind === 'external' && !isEntity(machine, value)) || value.kind === 'function' ? truthOf(value) : null;
  }
  if (test.kind === 'member' || test.kind === 'index') {
    const value = collectValue(machine, frame, test);
    return value.kind === 'undefined' || (value.kind === 'external' && value.transaction.kind !== 'none') ? truthOf(value) : null;
  }
  const told = test.kind === 'other' && test.operator === 'instanceof' ? isInstance(machine, frame, test) : (isList(machine, frame, test) ?? comparedConstant(machine, frame, test));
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

const ITERATORS = ['[Symbol.asyncIterator]', '[Symbol.iterator]'];

/** Going over something of the project calls what it says for that. */
function runIterators(machine: Machine, frame: Frame, over: Value, at: Expression): void {
  for (const each of alternatives(over)) {
    if (each.kind !== 'instance' && each.kind !== 'object') continue;
    for (const name of ITERATORS) {
      const iterator = memberValue(machine, frame, each, name);
      if (iterator.kind === 'function') runAccessor(machine, frame, iterator, [], at);
    }
  }
}

function runLoop(machine: Machine, outer: Frame, step: Extract<Step, { kind: 'loop' }>): void {
  const frame = step.binding === null ? outer : frameOfLoop(outer);
  const gone = step.over === null ? UNKNOWN : evaluate(machine, frame, step.over);
  if (gone === NOTHING) return;
  if (step.over !== null) runIterators(machine, frame, gone, step.over);
  const over = itemsOf(gone);
  noteLoop(machine, frame, over);
  const body = collect(frame, () => {
    const rounds = roundsOver(over, step.body);
    for (const item of rounds) {
      if (step.binding !== null) bind(machine, frame, step.binding, item);
      for (const part of step.head) evaluate(machine, frame, part);
      runSteps(machine, frame, step.body);
    }
    // What a round has handed over to be called later, `bus.on(name, () => listener.hear())`, has the item of that round.
    if (step.binding !== null && rounds.length > 1) bind(machine, frame, step.binding, union(...rounds));
  });
  if (body.length > 0) frame.nodes.push({ kind: 'loop', body, rows: rowsOf(over), ...readAt(frame, step.over), hasItems: step.binding !== null, ...(isEndless(machine, frame, step) ? { isEndless: true } : {}), ...labelled(step.label) });
}

/** Where a function reads what a loop goes over: `const orders = await repository.find()`. */
export function readAt({ scope }: Frame, over: Expression | null): { readonly readAt?: number } {
  const read = over?.kind === 'name' ? definitionOf(scope, over.name) : over;
  return read?.kind === 'await' ? { readAt: read.start } : {};
}

/** `for (;;) …` and `while (true) …` that no code in it leaves, and `while (this.isRunning) …` that goes on until somebody calls `stop()`. */
function isEndless(machine: Machine, frame: Frame, { over, head, body }: Extract<Step, { kind: 'loop' }>): boolean {
  if (over !== null || !head.every((part) => (part.kind === 'boolean' && part.value) || isUntilStopped(machine, frame, part))) return false;
  return allSteps(body).every((step) => step.kind !== 'return' && !(step.kind === 'jump' && step.by === 'break'));
}

const STOPS = /^(?:stop|close|shut_?down|destroy|dispose|terminate|halt|onModuleDestroy|(?:on|before)ApplicationShutdown)/i;

/** Whether a condition asks for a field that a method sets by which the object is stopped. */
function isUntilStopped(machine: Machine, { classRef }: Frame, condition: Expression): boolean {
  const asked = condition.kind === 'other' && condition.operator === '!' ? condition.parts[0] : condition;
  if (asked?.kind !== 'member' || asked.object.kind !== 'this' || classRef === null) return false;
  const sets = (e: Expression): boolean => e.kind === 'assign' && e.target.kind === 'member' && e.target.object.kind === 'this' && e.target.name === asked.name;
  return chainOf(machine, classRef).some(({ file, id }) => machine.program.classFact({ file, id }).methods.some(({ name, id: method }) => {
    let isSet = false;
    if (STOPS.test(name)) visitSteps(machine.program.functionFact(file, method).body, (e) => { isSet ||= sets(e); });
    return isSet;
  }));
}

function runBlock(machine: Machine, frame: Frame, { body, label }: Extract<Step, { kind: 'block' }>): void {
  if (label === undefined) runSteps(machine, frame, body);
  else pushChoice(frame, [collect(frame, () => runSteps(machine, frame, body))], label);
}

function labelled(label: string | undefined): { readonly label?: string } {
  return label === undefined ? {} : { label };
}

function runTry(machine: Machine, frame: Frame, step: Extract<Step, { kind: 'try' }>): void {
  frame.tries += 1;
  const block = collect(frame, () => runSteps(machine, frame, step.block));
  frame.tries -= 1;
  const handler = step.handler === null ? null : runHandler(machine, frame, step.handler);
  const finalizer = collect(frame, () => runSteps(machine, frame, step.finalizer ?? []));
  if (block.length + (handler?.length ?? 0) + finalizer.length > 0) frame.nodes.push({ kind: 'try', block, handler, finalizer });
}

function runHandler(machine: Machine, frame: Frame, steps: readonly Step[]): readonly Node[] {
  const scope = { parent: frame.scope, names: new Names(), parameters: new Map(), definitions: new Map(), isBoundary: false, isCaught: true };
  const inside: Frame = { ...frame, scope };
  const nodes = collect(inside, () => runSteps(machine, inside, steps));
  frame.reads ||= inside.reads;
  return nodes;
}

/** A list of more steps than this is taken for a list of items that are alike. */
const MOST_STEPS = 8;

/** The rounds of a loop that differ: objects and functions of the project that are listed one by one all have their turn, and names of modules that are loaded in it. */
export function roundsOver(over: Value, body: readonly Step[]): readonly Value[] {
  if (isEmptyList(over)) return [];
  const all = [...new Set(alternatives(over).flatMap((each) => (each.kind === 'array' ? each.items : [])))];
  if (all.length > 1 && all.every(({ kind }) => kind === 'string') && loadsByName(body)) return all;
  const items = all.filter(({ kind }) => kind !== 'unknown'); // what nobody in the project gives
  const isList = items.length > 1 && items.length <= MOST_STEPS && items.every(({ kind }) => kind === 'instance' || kind === 'function');
  if (isList) return items;
  // So many handlers, `for (const { queue, handle } of workers) …`, are more than one value can stand for.
  const isCallable = items.length > MOST_ALTERNATIVES && items.every(({ kind }) => kind === 'instance' || kind === 'function' || kind === 'object');
  return isCallable ? all.flatMap((_, index) => (index % MOST_ALTERNATIVES === 0 ? [union(...all.slice(index, index + MOST_ALTERNATIVES))] : [])) : [union(...all)];
}

const loading = new WeakMap<readonly Step[], boolean>();

/** Whether code loads modules by names that it is given: `` require(`./${name}`) ``. */
function loadsByName(body: readonly Step[]): boolean {
  let known = loading.get(body);
  if (known === undefined) {
    known = false;
    visitSteps(body, (e) => { known ||= e.kind === 'call' && e.callee.kind === 'name' && e.callee.name === 'require' && e.args[0]?.kind === 'template'; });
    loading.set(body, known);
  }
  return known;
}

/** The entity or table whose rows a value holds, or what was made of them: `rows.map((row) => ({ id: row.id }))`. */
export function rowsOf(value: Value): string | null {
  const items = value.kind === 'array' ? value.items.flatMap(alternatives) : [];
  const row = items.find((item) => item.kind === 'external' && item.type === 'Row');
  return row?.kind === 'external' ? row.target : (items.map(madeOfRow).find((target) => target !== null) ?? null);
}

/** The table whose columns an object has, where they are all of one. */
function madeOfRow(item: Value): string | null {
  const fields = item.kind === 'object' ? [...item.fields.values()].flatMap(alternatives) : [];
  const [table = null, other] = new Set(fields.flatMap((field) => (field.kind === 'unknown' && field.column !== undefined ? [field.column] : [])));
  return other === undefined ? table : null;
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
  if (arms.some((arm) => arm.length > 0)) frame.nodes.push({ kind: 'choice', arms, ...(typeof isSwitch === 'string' ? { label: isSwitch } : { isSwitch }) });
}
