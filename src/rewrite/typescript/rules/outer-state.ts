/** Finds what a function reads or changes outside its arguments. A repeat of its call may then do something else. */
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  isAssignment,
  isFunctionNode,
  isInside,
  nodesBelow,
  unwrap,
  type FunctionNode,
} from '../../../editing/ast.js';
import { findVariable, isReference } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import { calleeFunctions } from '../reading/values/origins.js';

const MAX_FOLLOWED = 50;
const CLOCK =
  /^(?:(?:Date|DateTime|performance|Temporal\.Now)\.(?:now|utc|local|instant)|Date|dayjs|moment|Math\.random|process\.(?:hrtime(?:\.bigint)?|uptime))$/;
const CHANGES_COLLECTION = /^(?:add|set|delete|clear|push|pop|shift|unshift|splice)$/;

/** True if a function, or one that it calls, assigns a variable or field that outlives the call. */
export function assignsOuterState(code: Code, fn: FunctionNode): boolean {
  const functions = new Set([fn]);
  for (const each of functions) {
    const nodes = nodesBelow(each);
    const assigns = (node: ts.Node): boolean =>
      isAssignment(node) && !makesClient(node) && isOuter(findTarget(node) ?? node, each);
    if (nodes.some(assigns)) return true;
    if (functions.size < MAX_FOLLOWED)
      for (const callee of nodes.flatMap((node) => listCallees(code, node))) functions.add(callee);
  }
  return false;
}

/** True if a condition depends on the clock, or on a variable or field outside its function that some code changes. */
export function readsChangingState(code: Code, condition: ts.Node): boolean {
  const reached = new Set([condition]);
  for (const root of reached) {
    const home = isFunctionNode(root) ? root : enclosingFunction(root);
    const nodes = [root, ...nodesBelow(root)];
    const isAwaited = (node: ts.Node): boolean =>
      ts.findAncestor(node, (each) => (each === root.parent ? 'quit' : ts.isAwaitExpression(each))) !== undefined;
    const read = nodes.filter((node) => !isAwaited(node));
    const awaited = nodes.filter(isAwaited).flatMap((node) => listCallees(code, node));
    if (reached.size > MAX_FOLLOWED || read.some((node) => isChanging(code, node, home))) return true;
    if (awaited.some((fn) => assignsOuterState(code, fn))) return true;
    // What an awaited call finds outside the process is judged as its work.
    for (const fn of awaited.filter((each) => !/\b(?:await|query)\b/.test(each.getText()))) reached.add(fn);
    for (const next of read.flatMap((node) => [...listCallees(code, node), ...listLocalValues(node)]))
      reached.add(next);
  }
  return false;
}

function isChanging(code: Code, node: ts.Node, fn: ts.Node | null): boolean {
  if (ts.isCallOrNewExpression(node)) return !node.arguments?.length && CLOCK.test(node.expression.getText());
  if (ts.isBindingElement(node)) return readsChangedField(code, node, fn);
  const name = ts.isPropertyAccessExpression(node) || isVariable(node) ? lastName(node) : null;
  return name !== null && isOuter(node, fn) && isChanged(code, name);
}

/** Reads a pattern, as in `const { isPaused } = this`. */
function readsChangedField(code: Code, element: ts.BindingElement, fn: ts.Node | null): boolean {
  const { initializer } = element.parent.parent;
  const name = (element.propertyName ?? element.name).getText();
  return initializer !== undefined && /^[\w$]+$/.test(name) && isOuter(initializer, fn) && isChanged(code, name);
}

/** True if a function changes something of that name after its object was made. */
const isChanged = oncePerService((code, name: string): boolean => {
  const changes = (node: ts.Node): node is ts.Node => {
    const [target, fn] = [findTarget(node), enclosingFunction(node)];
    if (target === null || fn === null || lastName(target) !== name) return false;
    return !ts.isConstructorDeclaration(fn) && isOuter(target, fn);
  };
  return findInSources(code, new RegExp(name.replaceAll('$', '\\$')), changes).length > 0;
});

/** Returns what an assignment or a method such as `push` changes. For `seen[id] = true`, that is `seen`. */
function findTarget(node: ts.Node): ts.Node | null {
  if (ts.isCallExpression(node)) {
    const { expression: callee } = node;
    return ts.isPropertyAccessExpression(callee) && CHANGES_COLLECTION.test(callee.name.text)
      ? callee.expression
      : null;
  }
  if (!isAssignment(node)) return null;
  const target = node.forEachChild((child) => unwrap(child as ts.Expression)) ?? node;
  return ts.isElementAccessExpression(target) ? target.expression : target;
}

/** True for the assignment of a client that is made at its first use. */
function makesClient(node: ts.Node): boolean {
  if (!ts.isBinaryExpression(node)) return false;
  const test = ts.findAncestor(node, ts.isIfStatement)?.expression.getText();
  const isOnce = /^(?:\?\?|\|\|)=$/.test(node.operatorToken.getText()) || test === `!${node.left.getText()}`;
  return isOnce && /^(?:await|new) (?!Date\b)/.test(node.right.getText());
}

function isOuter(node: ts.Node, fn: ts.Node | null): boolean {
  const inner = unwrap(node as ts.Expression);
  if (ts.isPropertyAccessExpression(inner) || ts.isElementAccessExpression(inner)) return isOuter(inner.expression, fn);
  if (!ts.isIdentifier(inner)) return inner.kind === ts.SyntaxKind.ThisKeyword;
  const variable = findVariable(inner, inner.text);
  return variable === null || fn === null || !isInside(variable, fn);
}

function isVariable(node: ts.Node): node is ts.Identifier {
  return ts.isIdentifier(node) && isReference(node);
}

function lastName(node: ts.Node): string | null {
  if (ts.isPropertyAccessExpression(node)) return node.name.text;
  return ts.isIdentifier(node) ? node.text : null;
}

function listCallees(code: Code, node: ts.Node): readonly FunctionNode[] {
  return ts.isCallExpression(node) ? calleeFunctions(code, node).filter(isFunctionNode) : [];
}

/** Returns the declaration of a function's variable, and the values that it gets later, with their conditions. */
function listLocalValues(node: ts.Node): readonly ts.Node[] {
  const variable = isVariable(node) ? findVariable(node, node.text) : null;
  const fn = variable && enclosingFunction(variable);
  if (variable === null || fn === null) return [];
  const declared = ts.findAncestor(variable, (each) => ts.isVariableDeclaration(each) || ts.isParameter(each));
  const assignments = nodesBelow(fn).filter((each) => findTarget(each)?.getText() === node.getText());
  return [
    ...(declared !== undefined && ts.isVariableDeclaration(declared) ? [declared] : []),
    ...assignments.flatMap((each) => [each, ts.findAncestor(each, ts.isIfStatement)?.expression ?? each]),
  ];
}
