import { oncePerObject } from '../core/memo.js';
import type { BindingFact, Expression, FileFacts, Step } from './facts.js';

const NONE: readonly never[] = [];

/** The expressions directly inside an expression. */
export function partsOf(e: Expression): readonly Expression[] {
  switch (e.kind) {
    case 'member':
      return [e.object];
    case 'index':
      return [e.object, e.index];
    case 'call':
    case 'new':
      return [e.callee, ...e.args];
    case 'template':
    case 'other':
      return e.parts;
    case 'object':
      return e.properties.flatMap(({ key, value }) => (key === undefined ? [value] : [key, value]));
    case 'array':
      return e.items;
    case 'await':
    case 'spread':
    case 'cast':
      return [e.of];
    case 'choice':
      return [e.first, ...e.arms];
    case 'assign':
      return [e.target, e.value];
    default:
      return NONE;
  }
}

/** The expressions directly inside a step, and the steps below it. */
function stepParts(step: Step): { expressions: readonly (Expression | null)[]; steps: readonly Step[] } {
  switch (step.kind) {
    case 'expression':
      return { expressions: [step.expression], steps: [] };
    case 'declare':
    case 'return':
    case 'throw':
      return { expressions: [step.value], steps: [] };
    case 'if':
      return { expressions: [step.test], steps: [...step.then, ...step.otherwise] };
    case 'switch':
      return { expressions: [step.subject], steps: step.cases.flat() };
    case 'loop':
      return { expressions: [step.over, ...step.head], steps: step.body };
    case 'try':
      return { expressions: [], steps: [...step.block, ...(step.handler ?? []), ...(step.finalizer ?? [])] };
    case 'block':
      return { expressions: [], steps: step.body };
    case 'jump':
      return { expressions: [], steps: [] };
  }
}

/** Returns the expressions of a step, without those of the steps below it. */
export function ownExpressions(step: Step): readonly Expression[] {
  return stepParts(step).expressions.filter((expression) => expression !== null);
}

/** The steps directly below a step. */
export function stepsBelow(step: Step): readonly Step[] {
  return stepParts(step).steps;
}

/** The steps and all those below them. */
export function allSteps(steps: readonly Step[]): readonly Step[] {
  const found: Step[] = [];
  const add = (step: Step): void => {
    found.push(step);
    stepsBelow(step).forEach(add);
  };
  steps.forEach(add);
  return found;
}

/** The names that a pattern binds. */
export function boundNames(binding: BindingFact): readonly string[] {
  if (binding.kind === 'name') return [binding.name];
  return binding.kind === 'array'
    ? binding.items.flatMap((item) => (item === null ? [] : boundNames(item)))
    : binding.properties.flatMap(({ binding: inner }) => boundNames(inner));
}

/** The expressions that the steps are made of, and those below them: each as a whole. */
export function expressionsOf(steps: readonly Step[]): readonly Expression[] {
  return allSteps(steps).flatMap((step) => stepParts(step).expressions.filter((expression) => expression !== null));
}

/** Calls `visit` for every expression below the steps; functions inside are visited with their own bodies, not here. */
export function visitSteps(steps: readonly Step[], visit: (expression: Expression) => void): void {
  for (const expression of expressionsBelow(steps)) visit(expression);
}

/** Returns every expression below the steps. It is memoized, because each function is searched a dozen times. */
export const expressionsBelow = oncePerObject((steps: readonly Step[]): readonly Expression[] => {
  const found: Expression[] = [];
  const add = (expression: Expression): number => found.push(expression);
  const pending = [...steps];
  for (let step = pending.pop(); step !== undefined; step = pending.pop()) {
    const parts = stepParts(step);
    for (const expression of parts.expressions) if (expression !== null) visitExpression(expression, add);
    for (const below of parts.steps) pending.push(below);
  }
  return found.slice(); // without room to grow
});

export function visitExpression(root: Expression, visit: (expression: Expression) => void): void {
  const pending = [root];
  for (let expression = pending.pop(); expression !== undefined; expression = pending.pop()) {
    visit(expression);
    for (const part of partsOf(expression)) pending.push(part);
  }
}

/** True if an expression, or one below it, passes a test. */
export function hasPart(root: Expression, test: (expression: Expression) => boolean): boolean {
  let isFound = false;
  visitExpression(root, (part) => {
    isFound ||= test(part);
  });
  return isFound;
}

/** Calls `visit` for every expression of a file. */
export function visitFile(facts: FileFacts, visit: (expression: Expression) => void): void {
  visitSteps(facts.top, visit);
  for (const fn of facts.functions) visitSteps(fn.body, visit);
  for (const cls of facts.classes) {
    for (const decorator of cls.decorators) for (const arg of decorator.args) visitExpression(arg, visit);
    for (const field of cls.fields) if (field.value !== null) visitExpression(field.value, visit);
  }
}

/** `a.b.c` of a chain of member accesses; null for anything else. */
export function dotted(expression: { readonly kind: string }): string | null {
  const e = expression as { kind: string; name?: string; object?: { readonly kind: string } };
  if (e.kind === 'name') return e.name ?? null;
  if (e.kind !== 'member' || e.object === undefined) return null;
  const left = dotted(e.object);
  return left === null ? null : `${left}.${e.name ?? ''}`;
}
