// Traces a local variable back to its initializer, or to the parameter that it comes from.
import type { MessageExpression } from '../../core/finding.js';
import type { CallFact, Expression, Step } from '../../ir/facts.js';
import { dotted, stepsBelow, visitExpression } from '../../ir/visit.js';
import { Names, type Scope, type Value } from '../domain/values.js';
import { spanOf } from '../symbols/keys.js';
import type { Program } from '../symbols/program.js';
import { variableValue } from '../symbols/tokens.js';

/** Returns the expression that becomes the message, and its encoding: `x` and `json-buffer` for `Buffer.from(JSON.stringify(x))`. */
export function messageExpression(file: string, scope: Scope, e: Expression): MessageExpression {
  const unwrapped = unwrap(scope, e, 0);
  return { span: spanOf(file, unwrapped.expression), encoding: unwrapped.encoding };
}

function unwrap(
  scope: Scope,
  e: Expression,
  depth: number,
): { expression: Expression; encoding: MessageExpression['encoding'] } {
  if (e.kind === 'call' && depth < 6) {
    const [first] = e.args;
    if (first !== undefined && isWholeJson(e))
      return { expression: unwrapName(scope, first, depth), encoding: 'json-string' };
    if (first !== undefined && isUtf8(e)) {
      const inner = unwrap(scope, first, depth + 1);
      if (inner.encoding !== 'plain') return { ...inner, encoding: 'json-buffer' };
    }
  }
  if (e.kind === 'name' && depth < 6) {
    const definition = definitionOf(scope, e.name);
    const inner = definition === null ? null : unwrap(scope, definition, depth + 1);
    if (inner !== null && inner.encoding !== 'plain') return inner;
  }
  return { expression: e.kind === 'await' || e.kind === 'cast' ? e.of : e, encoding: 'plain' };
}

/** True for `JSON.stringify` without a replacer, which would pick or change fields. An `other` without parts stands for `null`. */
function isWholeJson({ callee, args: [, replacer] }: CallFact): boolean {
  return (
    dotted(callee) === 'JSON.stringify' &&
    (replacer === undefined ||
      (replacer.kind === 'name' && replacer.name === 'undefined') ||
      (replacer.kind === 'other' && replacer.parts.length === 0))
  );
}

/** True for `Buffer.from` with UTF-8, the encoding in which the outbox relay sends messages. */
function isUtf8({ callee, args: [, encoding] }: CallFact): boolean {
  return (
    dotted(callee) === 'Buffer.from' &&
    (encoding === undefined || (encoding.kind === 'string' && /^utf-?8$/i.test(encoding.value)))
  );
}

function unwrapName(scope: Scope, e: Expression, depth: number): Expression {
  return e.kind === 'cast' ? unwrap(scope, e.of, depth + 1).expression : e;
}

/** Returns a variable's initializer; null if it has none or is a parameter. */
export function definitionOf(scope: Scope, name: string): Expression | null {
  for (let current: Scope | null = scope; current !== null; current = current.parent) {
    const found = current.definitions.get(name);
    if (found !== undefined) return found;
    if (current.names.has(name)) return null;
  }
  return null;
}

/** Returns the index of the parameter that an expression derives from; null if there is none, or several. */
export function sourceParameter(scope: Scope, e: Expression, depth = 0): number | null {
  const found = new Set<number>();
  visitExpression(e, (part) => {
    if (part.kind !== 'name') return;
    const index = parameterOfName(scope, part.name, depth);
    if (index !== null) found.add(index);
  });
  const [only] = found;
  return found.size === 1 ? (only ?? null) : null;
}

/**
 * Returns the index of the enclosing function's parameter that an expression passes on unchanged, or only encoded as JSON or bytes.
 * Null for anything else, such as `order.id` or `{ order }`. A scope with `isBoundary` is a called function's, not an inlined callback's.
 */
export function passedParameter(program: Program, file: string, scope: Scope, e: Expression, depth = 0): number | null {
  if (depth > 6) return null;
  if (e.kind === 'cast' || e.kind === 'await') return passedParameter(program, file, scope, e.of, depth + 1);
  if (e.kind === 'call') {
    const [first] = e.args;
    return first !== undefined && isEncoder(program, file, e, depth)
      ? passedParameter(program, file, scope, first, depth + 1)
      : null;
  }
  if (e.kind !== 'name') return null;
  for (let current: Scope | null = scope; current !== null; current = current.parent) {
    if (current.parameters.has(e.name)) return current.isBoundary ? (current.parameters.get(e.name) ?? null) : null;
    const definition = current.definitions.get(e.name);
    if (definition !== undefined) return passedParameter(program, file, current, definition, depth + 1);
    if (current.isBoundary) return null;
  }
  return null;
}

/** True for `JSON.stringify`, `Buffer.from`, or a project function that only returns its first parameter, as it is or encoded by these. */
function isEncoder(program: Program, file: string, call: CallFact, depth: number): boolean {
  const name = dotted(call.callee);
  if (isWholeJson(call) || isUtf8(call)) return true;
  const fn = name === null || depth > 4 ? null : functionNamed(program, file, name);
  if (fn === null) return false;
  const fact = program.functionFact(fn.file, fn.id);
  const scope: Scope = {
    parent: null,
    names: new Names(),
    definitions: new Map(),
    isBoundary: true,
    parameters: new Map(
      fact.parameters.flatMap((p, index) => (p.binding.kind === 'name' ? [[p.binding.name, index] as const] : [])),
    ),
  };
  const returned = returnedBy(fact.body, scope);
  return (
    returned.length > 0 &&
    returned.every((value) => value !== null && passedParameter(program, fn.file, scope, value, depth + 1) === 0)
  );
}

/** Returns the function that is declared under a name or held by a constant of that name, or null. */
function functionNamed(program: Program, file: string, name: string): { file: string; id: number } | null {
  const symbol = program.lookup(file, name);
  if (symbol?.kind === 'function') return symbol;
  const value = symbol?.kind === 'variable' ? variableValue(program, symbol.file, symbol.name) : null;
  return symbol?.kind === 'variable' && value?.kind === 'function' ? { file: symbol.file, id: value.id } : null;
}

/** Returns the expressions of all `return` statements, and adds the declarations that it passes to `scope`. */
function returnedBy(steps: readonly Step[], scope: Scope): (Expression | null)[] {
  return steps.flatMap((step) => {
    if (step.kind === 'declare' && step.binding.kind === 'name' && step.value !== null)
      scope.definitions.set(step.binding.name, step.value);
    return step.kind === 'return' ? [step.value] : returnedBy(stepsBelow(step), scope);
  });
}

function parameterOfName(scope: Scope, name: string, depth: number): number | null {
  for (let current: Scope | null = scope; current !== null; current = current.parent) {
    if (current.parameters.has(name)) return current.isBoundary ? (current.parameters.get(name) ?? null) : null;
    const definition = current.definitions.get(name);
    if (definition !== undefined && depth < 6) return sourceParameter(current, definition, depth + 1);
    if (current.isBoundary) return null;
  }
  return null;
}

/** Returns the value of the enclosing function's parameter at `index`. */
export function parameterValue(scope: Scope, index: number | null): Value | null {
  if (index === null) return null;
  for (let current: Scope | null = scope; current !== null; current = current.parent) {
    if (!current.isBoundary) continue;
    for (const [name, at] of current.parameters) if (at === index) return current.names.get(name) ?? null;
    return null;
  }
  return null;
}

/** True inside a `catch` block, including its closures. */
export function isCaught(scope: Scope): boolean {
  return scope.isCaught === true || (scope.parent !== null && isCaught(scope.parent));
}
