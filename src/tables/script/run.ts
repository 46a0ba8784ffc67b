import type { BindingFact, Expression, FileFacts, FunctionFact, Step } from '../../ir/facts.js';
import { visitExpression } from '../../ir/visit.js';
import type { Own } from './classes.js';
import { evaluate } from './evaluate.js';
import { noFiles, type ProjectFiles } from './files.js';
import { chainOf, unknown, type Chain, type Closure, type Scope, type Value } from './values.js';

/** A file whose code has a part in a migration. */
export interface Module {
  readonly facts: FileFacts;
  readonly text: string;
  readonly scope: Scope;
}

/** What runs a migration without running it: the steps of its way up, in order, with what they call on the tool. */
export interface Runner {
  readonly load: (from: string, specifier: string) => Module | null;
  /** A chain of calls has come to its end. `from`: links before it have been performed already. */
  readonly perform: (chain: Chain, from: number) => void;
  /** How a question is answered that the code asks. `either`: whether something is there, `unknown`: anything else. `got`: the calls that its variables are from. */
  readonly ask: (test: Expression, module: Module, got?: string) => boolean | 'either' | 'unknown';
  /** Under what kind of question the code stands that is being run. */
  doubt: 'none' | 'either' | 'unknown';
  /** How deep functions are in each other: a recursion ends somewhere. */
  depth: number;
  readonly shared: Shared;
}

/** What all that runs for one file has in common. */
export interface Shared {
  /** How many functions have been run so far: code that is no migration may call without end. */
  calls: number;
  /** Files that have been begun: two may import each other. */
  readonly modules: Map<string, Module>;
  readonly files: ProjectFiles;
  /** The class that is run, and those that it extends. */
  self: readonly Own[];
  /** The migration itself, the line of its last call, and the file of the call that is performed: what a helper does is told where it is called. */
  readonly main: string;
  line: number;
  here: string;
}

export const newShared = (files: ProjectFiles = noFiles, main = ''): Shared => ({
  calls: 0,
  modules: new Map(),
  files,
  self: [],
  main,
  line: 1,
  here: main,
});

const DEEPEST = 12;
const MOST_CALLS = 5000;

/** Runs a function with what it is given; what it returns. */
export function call(runner: Runner, { fact, module, scope }: Closure, args: readonly Value[]): Value {
  if (runner.depth >= DEEPEST || runner.shared.calls >= MOST_CALLS) return unknown();
  runner.shared.calls += 1;
  runner.depth += 1;
  const inner: Scope = { names: new Map(), parent: scope };
  fact.parameters.forEach(({ binding }, index) =>
    bind(binding, binding.isRest === true ? { kind: 'list', items: args.slice(index) } : args[index], inner),
  );
  const result = runSteps(runner, fact.body, { module, scope: inner });
  runner.depth -= 1;
  return result ?? unknown();
}

export interface ScriptFrame {
  readonly module: Module;
  readonly scope: Scope;
}

/** Null: the steps return nothing. */
export function runSteps(runner: Runner, steps: readonly Step[], frame: ScriptFrame): Value | null {
  for (const step of steps) {
    const result = runStep(runner, step, frame);
    if (result !== null) return result;
  }
  return null;
}

function runStep(runner: Runner, step: Step, frame: ScriptFrame): Value | null {
  const value = (e: Expression): Value => evaluate(runner, e, frame);
  const inner = (steps: readonly Step[]): Value | null =>
    runSteps(runner, steps, { ...frame, scope: { names: new Map(), parent: frame.scope } });
  switch (step.kind) {
    case 'expression':
      value(step.expression);
      return null;
    case 'declare':
      declare(step.binding, step.value === null ? undefined : value(step.value), frame);
      return null;
    case 'return':
      return step.value === null ? unknown() : value(step.value);
    case 'if':
      return runIf(runner, step, frame, inner);
    case 'loop':
      runLoop(runner, step, frame);
      return null;
    case 'try':
      inner(step.block);
      if (step.finalizer !== null) inner(step.finalizer);
      return null;
    case 'switch':
      for (const steps of chosenCases(runner, step, frame)) inner(steps);
      return null;
    case 'block':
      return inner(step.body);
    default:
      return null;
  }
}

/** A function that is hoisted, and what another module gives, are found by their facts. */
function declare(binding: BindingFact, value: Value | undefined, { module, scope }: ScriptFrame): void {
  if (value === undefined && binding.kind === 'name' && module.facts.declarations[binding.name]?.kind === 'function')
    return;
  if (value?.kind !== 'chain' || value.root !== 'require') bind(binding, value, scope);
}

function runIf(
  runner: Runner,
  { test, then, otherwise }: Extract<Step, { readonly kind: 'if' }>,
  frame: ScriptFrame,
  inner: (steps: readonly Step[]) => Value | null,
): Value | null {
  const asked = runner.ask(test, frame.module, gotBy(test, frame.scope));
  const answer = asked === 'unknown' || isConstant(test, frame) ? (truthOf(runner, test, frame) ?? asked) : asked;
  if (typeof answer === 'boolean') return inner(answer ? then : otherwise);
  // Either way may be taken: what one of them returns ends nothing.
  const { doubt } = runner;
  if (doubt !== 'unknown') runner.doubt = answer;
  inner(then);
  inner(otherwise);
  runner.doubt = doubt;
  return null;
}

/** `if (isPostgres)`, `if (!isPostgres)`, where that is a constant: a variable may be set in a way that is not followed. */
function isConstant(test: Expression, { module }: ScriptFrame): boolean {
  const of = test.kind === 'other' && test.operator === '!' ? test.parts[0] : test;
  return of?.kind === 'name' && new RegExp(String.raw`\bconst\s+${of.name.replaceAll('$', '\\$')}\b`).test(module.text);
}

/** Whether a test holds of what is known: `if (statement.trim())`. */
function truthOf(runner: Runner, test: Expression, frame: ScriptFrame): boolean | null {
  if (test.kind === 'other' && test.operator === '!' && test.parts[0] !== undefined) {
    const inner = truthOf(runner, test.parts[0], frame);
    return inner === null ? null : !inner;
  }
  const value = evaluate(runner, test, frame);
  if (value.kind === 'text') return value.text !== '';
  return value.kind === 'plain' ? Boolean(value.value) : null;
}

/** `const columns = await queryInterface.describeTable('outbox')` → `describeTable`. */
function gotBy(test: Expression, scope: Scope): string {
  const found: string[] = [];
  visitExpression(test, (e) => {
    let holder: Scope | null = scope;
    while (e.kind === 'name' && holder !== null && !holder.names.has(e.name)) holder = holder.parent;
    const value = e.kind === 'name' ? holder?.names.get(e.name) : undefined;
    if (value?.kind === 'chain') found.push(...value.links.map(({ name }) => name));
  });
  return found.join(' ');
}

/** Where the cases are databases, that of the one in use; else any may be taken. */
function chosenCases(
  runner: Runner,
  { labels, cases }: Extract<Step, { readonly kind: 'switch' }>,
  { module }: ScriptFrame,
): readonly (readonly Step[])[] {
  const answers = labels.map((label) => (label === null ? null : runner.ask(label, module)));
  if (!answers.some((answer) => typeof answer === 'boolean')) return cases;
  const taken = answers.indexOf(true);
  return cases.slice(taken < 0 ? answers.indexOf(null) : taken).slice(0, taken < 0 && !answers.includes(null) ? 0 : 1);
}

function runLoop(
  runner: Runner,
  { binding, over, head, body }: Extract<Step, { readonly kind: 'loop' }>,
  frame: ScriptFrame,
): void {
  const list = over === null ? null : evaluate(runner, over, frame);
  for (const e of head) evaluate(runner, e, frame);
  const items = list?.kind === 'list' ? list.items : [unknown()];
  for (const item of items) {
    const scope: Scope = { names: new Map(), parent: frame.scope };
    if (binding !== null) bind(binding, item, scope);
    runSteps(runner, body, { ...frame, scope });
  }
}

/** Gives the names of a pattern their values. */
export function bind(binding: BindingFact, value: Value | undefined, scope: Scope): void {
  if (binding.kind === 'name') scope.names.set(binding.name, value ?? chainOf(binding.name));
  else if (binding.kind === 'object') {
    for (const { key, binding: inner } of binding.properties)
      bind(inner, key !== null && value?.kind === 'fields' ? value.fields.get(key) : undefined, scope);
  } else
    binding.items.forEach(
      (item, index) => item !== null && bind(item, value?.kind === 'list' ? value.items[index] : undefined, scope),
    );
}

export function closureOf(fact: FunctionFact, { module, scope }: ScriptFrame): Closure {
  return { kind: 'closure', fact, module, scope };
}
