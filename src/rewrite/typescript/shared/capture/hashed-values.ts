/**
 * Finds the values that a message carries as they are, while the service stores only their hash:
 *
 *     await codes.insert({ userId, digest: sha256(code) });
 *     await queue.add('mail', { userId, code });
 *
 * The service treats such a value as a secret, whatever its name.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, listReturned, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { HASH_FUNCTION } from '../../../engine/secrets.js';
import type { Code } from '../code/code.js';
import { levelsOf, type PublishStep } from '../code/steps.js';
import { calleeFunctions } from '../values/origins.js';

const MAX_DEPTH = 4;

type Variable = NonNullable<ReturnType<typeof findVariable>>;

/** Returns the names of those values. */
export function findHashedValues(code: Code, step: PublishStep): readonly string[] {
  const sent = new Set<Variable>();
  const followed = new Set<FunctionNode>();
  const collect = (node: ts.Node, depth: number): void => {
    if (ts.isCallExpression(node)) {
      if (isHashCall(code, node, 0) || isQueryCall(code, node)) return;
      for (const fn of depth < MAX_DEPTH ? listCallees(code, node) : []) {
        if (followed.has(fn)) continue;
        followed.add(fn);
        for (const result of listReturned(fn)) collect(result, depth + 1);
      }
    }
    if (ts.isPropertyAssignment(node)) return collect(node.initializer, depth);
    if (ts.isPropertyAccessExpression(node)) return collect(node.expression, depth);
    if (!ts.isIdentifier(node)) return void node.forEachChild((child) => collect(child, depth));
    const variable = findVariable(node, node.text);
    if (variable === null || sent.has(variable) || enclosingFunction(variable) === null) return;
    sent.add(variable);
    const { initializer } = ts.isBindingElement(variable) ? variable.parent.parent : variable;
    if (initializer !== undefined) collect(initializer, depth);
  };
  for (const { node } of levelsOf({ frame: step.frame, node: step.call }))
    if (ts.isCallExpression(node)) for (const argument of node.arguments) collect(argument, 0);
  return [...sent].filter((variable) => isOnlyStoredHashed(code, variable)).map(({ name }) => name.getText());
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
