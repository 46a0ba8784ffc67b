/**
 * Finds the values that a message carries as they are, while the service stores only their hash:
 *
 *     await codes.insert({ userId, digest: sha256(code) });
 *     await queue.add('mail', { userId, code });
 *
 * The service treats such a value as a secret, whatever its name.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, listReturned, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { HASH_FUNCTION } from '../../../engine/secrets.js';
import type { Code } from '../../reading/code/code.js';
import { levelsOf, type PublishStep } from '../../reading/code/steps.js';
import { calleeFunctions } from '../../reading/values/origins.js';

const MAX_DEPTH = 4;

type Variable = NonNullable<ReturnType<typeof findVariable>>;

/** The fields that are read from a value, outermost first: `['a', 'b']` for `value.a.b`. Empty for the whole value. */
type Path = readonly string[];

/** Returns the names of those values. */
export function findHashedValues(code: Code, step: PublishStep): readonly string[] {
  const roots = levelsOf({ frame: step.frame, node: step.call }).flatMap(({ node }) =>
    ts.isCallExpression(node) ? [...node.arguments] : [],
  );
  return findSources(code, roots)
    .filter((variable) => isOnlyStoredHashed(code, variable))
    .map(({ name }) => name.getText());
}

/** Returns the local variables whose values reach these expressions without being hashed. */
function findSources(code: Code, roots: readonly ts.Node[]): readonly Variable[] {
  const sources = new Set<Variable>();
  const visited = new Map<ts.Node, Set<string>>();
  /** What is read from each variable. A function is visited once, and its parameters' reads apply to every call. */
  const reads = new Map<ts.Node, readonly Path[]>();

  const visit = (expression: ts.Node, path: Path, depth: number): void => {
    const node = ts.isExpression(expression) ? unwrap(expression) : expression;
    const paths = visited.getOrInsertComputed(node, () => new Set<string>());
    if (paths.has(path.join()) || path.length > MAX_DEPTH) return;
    paths.add(path.join());
    if (ts.isCallExpression(node)) visitCall(node, path, depth);
    else if (ts.isIdentifier(node)) visitVariable(node, path, depth);
    else if (ts.isPropertyAccessExpression(node)) visit(node.expression, [node.name.text, ...path], depth);
    else if (ts.isPropertyAssignment(node) || ts.isShorthandPropertyAssignment(node)) {
      const key = keyOf(node.name);
      const isRead = path.length === 0 || key === null || key === path[0];
      if (isRead) visit(ts.isPropertyAssignment(node) ? node.initializer : node.name, path.slice(1), depth);
    } else node.forEachChild((child) => visit(child, path, depth));
  };

  const visitCall = (call: ts.CallExpression, path: Path, depth: number): void => {
    if (isHashCall(code, call, 0) || isQueryCall(code, call)) return;
    const callees = depth < MAX_DEPTH ? listCallees(code, call) : [];
    for (const fn of callees) {
      for (const result of listReturned(fn)) visit(result, path, depth + 1);
      fn.parameters.forEach((parameter, at) => {
        const passed = call.arguments.slice(at, parameter.dotDotDotToken === undefined ? at + 1 : undefined);
        for (const read of reads.get(parameter) ?? []) for (const argument of passed) visit(argument, read, depth);
      });
    }
    // One field of a known function's result holds only the arguments that were traced to it.
    if (callees.length > 0 && path.length > 0) return;
    const receiver = ts.isPropertyAccessExpression(call.expression) ? call.expression.expression : call.expression;
    for (const input of [receiver, ...call.arguments]) visit(input, [], depth);
  };

  const visitVariable = (name: ts.Identifier, path: Path, depth: number): void => {
    const variable = findVariable(name, name.text);
    if (variable === null || enclosingFunction(variable) === null) return;
    if (path.length === 0) sources.add(variable);
    const whole = findDestructured(variable, path);
    reads.set(whole.variable, [...(reads.get(whole.variable) ?? []), whole.path]);
    const value = whole.variable.initializer;
    if (value !== undefined) visit(value, whole.path, depth);
  };

  for (const root of roots) visit(root, [], 0);
  return [...sources];
}

/** For `b` in `const { a: { b } } = value`, returns the declaration and the path `['a', 'b']`. */
function findDestructured(variable: Variable, path: Path): { readonly variable: Variable; readonly path: Path } {
  if (!ts.isBindingElement(variable)) return { variable, path };
  const { parent: pattern, propertyName, name, dotDotDotToken } = variable;
  if (dotDotDotToken !== undefined || ts.isArrayBindingPattern(pattern)) return findDestructured(pattern.parent, path);
  const key = keyOf(propertyName ?? name);
  return findDestructured(pattern.parent, key === null ? [] : [key, ...path]);
}

/** Null for a computed name. */
function keyOf(name: ts.Node): string | null {
  return ts.isIdentifier(name) || ts.isStringLiteral(name) ? name.text : null;
}

function isQueryCall(code: Code, call: ts.CallExpression): boolean {
  const resolved = code.resolved(call);
  return resolved?.callee.kind === 'external' && (resolved.effects.write || resolved.effects.read);
}

function isOnlyStoredHashed(code: Code, variable: Variable): boolean {
  const uses = listUses(variable);
  const isStored = (use: ts.Node): boolean => {
    const call = ts.findAncestor(use, ts.isCallExpression);
    return call !== undefined && isQueryCall(code, call) && code.resolved(call)?.effects.write === true;
  };
  return uses.some((use) => isHashed(code, use, 0)) && !uses.some(isStored);
}

function listUses(variable: Variable): readonly ts.Identifier[] {
  const name = variable.name.getText();
  const fn = enclosingFunction(variable);
  const isUse = (each: ts.Identifier): boolean =>
    each.text === name && each !== variable.name && findVariable(each, name) === variable;
  return fn === null ? [] : identifiersIn(fn).filter(isUse);
}

/** True if a value goes whole into a hash, here or in the function that it is passed to. */
function isHashed(code: Code, use: ts.Node, depth: number): boolean {
  const { parent } = use;
  const isJoined = ts.isTemplateSpan(parent) || ts.isTemplateExpression(parent) || isConcatenation(parent);
  if (isJoined) return isHashed(code, parent, depth);
  if (!ts.isCallExpression(parent) || parent.expression === use) return false;
  if (/^(?:String|Buffer\.from)$/.test(parent.expression.getText())) return isHashed(code, parent, depth);
  if (isNamedHash(parent)) return true;
  const position = parent.arguments.findIndex((each) => each === use);
  const parameters = depth < MAX_DEPTH ? listCallees(code, parent).flatMap((fn) => fn.parameters[position] ?? []) : [];
  return parameters.flatMap(listUses).some((each) => isHashed(code, each, depth + 1));
}

function isConcatenation(node: ts.Node): boolean {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken;
}

/** True if a call returns a hash. */
function isHashCall(code: Code, call: ts.CallExpression, depth: number): boolean {
  if (isNamedHash(call)) return true;
  const results = depth < MAX_DEPTH ? listCallees(code, call).flatMap(listReturned) : [];
  return results.length > 0 && results.every((each) => ts.isCallExpression(each) && isHashCall(code, each, depth + 1));
}

/** True for `bcrypt.hash(…)`, and for each later link of `createHash(…).update(…)`. */
function isNamedHash({ expression }: ts.CallExpression): boolean {
  if (!ts.isPropertyAccessExpression(expression)) return HASH_FUNCTION.test(expression.getText());
  const { name, expression: receiver } = expression;
  return HASH_FUNCTION.test(name.text) || (ts.isCallExpression(receiver) && isNamedHash(receiver));
}

function listCallees(code: Code, call: ts.CallExpression): readonly FunctionNode[] {
  return calleeFunctions(code, call).filter(isFunctionNode);
}
