/**
 * Finds which objects some code changes, and which objects an expression holds. Together they tell whether a message
 * changes between being stored and being sent. An object is named by its access path as the source writes it:
 * `order.items.push(…)` changes `['order', 'items', '*']`. An empty path means that there is nothing to name.
 */
import { ts } from '../../../../core/typescript.js';
import { findIn, isAssignment, isFunctionNode, isInside, unwrap, walk } from '../../../../editing/ast.js';
import { findVariable, isReference } from '../../../../editing/scope.js';
import { findChain } from '../../reading/code/chains.js';
import type { Code } from '../../reading/code/code.js';
import { methodOf } from '../../reading/code/method-name.js';
import { calleeFunctions } from '../../reading/values/origins.js';

export interface Mutation {
  readonly node: ts.Node;
  /** What gets a new value. `*` stands for any field. */
  readonly path: readonly string[];
}

/** Method names that suggest a change to their receiver. */
const MUTATORS =
  /^(?:push|pop|shift|unshift|splice|sort|reverse|fill|clear|(?:set|add|remove|delete|append|update|apply|mark|reset|increment|decrement)(?:[A-Z].*)?)$/;
/** Functions that change their first argument. */
const ASSIGNERS = /^(?:assign(?:In)?|merge(?:With)?|defaults(?:Deep)?|extend|definePropert\w+)$/;
const MAX_DEPTH = 4;

/** Returns the changes below a node. Those of a function that it calls are reported at that call. */
export function changesIn(code: Code, root: ts.Node, depth = 0): readonly Mutation[] {
  const found: Mutation[] = [];
  walk(root, (node) => {
    const target = isAssignment(node) ? node.forEachChild((child) => child) : undefined;
    if (target !== undefined) found.push({ node, path: ts.isIdentifier(target) ? [target.text] : pathOf(target) });
    if (ts.isCallExpression(node)) found.push(...changedBy(code, node, depth).map((path) => ({ node, path })));
    // The body of `const f = () => …` counts only where `f` is called.
    return !(isFunctionNode(node) && ts.isVariableDeclaration(node.parent));
  });
  return found;
}

/** Returns the paths that a call changes, as its caller names them. Unknown code is judged by its method's name. */
function changedBy(code: Code, call: ts.CallExpression, depth: number): readonly Mutation['path'][] {
  const callee = unwrap(call.expression);
  const receiver = ts.isPropertyAccessExpression(callee) ? pathOf(callee.expression) : [];
  const functions = depth < MAX_DEPTH ? calleeFunctions(code, call).filter(isFunctionNode) : [];
  if (functions.length === 0) {
    if (ASSIGNERS.test(methodOf(call))) return [[...pathOf(call.arguments[0]), '*']];
    if (!MUTATORS.test(methodOf(call))) return [];
    // A query such as `orders.update(…)` changes rows, and not its receiver.
    if (findChain(code, call) !== null) return [];
    return [[...receiver, '*']];
  }
  return functions.flatMap((fn) =>
    // Translates each path of the callee to the caller: `this` to the receiver, and a parameter to its argument.
    changesIn(code, fn, depth + 1).map(({ node, path }) => {
      const [name = '', ...fields] = path;
      const variable = findVariable(node, name);
      if (name === 'this' && !ts.isArrowFunction(fn)) return [...receiver, ...fields];
      if (variable === null || !isInside(variable, fn)) return path;
      // A new value for the function's own variable changes nothing for its caller.
      if (fields.length === 0) return [];
      const index = fn.parameters.findIndex((each) => isInside(variable, each));
      if (index < 0) return [];
      return [...pathOf(call.arguments[index]), ...(ts.isParameter(variable) ? [] : ['*']), ...fields];
    }),
  );
}

/** Returns the path of an expression, through variables that stand for another path. Empty if it has none. */
export function pathOf(given: ts.Node | undefined): readonly string[] {
  const node = given !== undefined && ts.isExpression(given) ? unwrap(given) : given;
  if (node === undefined) return [];
  if (node.kind === ts.SyntaxKind.ThisKeyword) return ['this'];
  if (ts.isPropertyAccessExpression(node)) return pathOfField(node.expression, node.name.text);
  if (ts.isElementAccessExpression(node)) return pathOfField(node.expression, '*');
  if (!ts.isIdentifier(node)) return [];
  const variable = findVariable(node, node.text);
  const origin = variable === null || isInside(node, variable) ? [] : originOf(variable);
  return origin.length > 0 ? origin : [node.text];
}

function pathOfField(object: ts.Node | undefined, field: string): readonly string[] {
  const path = pathOf(object);
  if (path.length === 0) return [];
  return [...path, field];
}

/**
 * Returns the path that a variable is an alias for: its value, an element of a list, or a part of a destructured
 * object.
 */
function originOf(variable: ts.VariableDeclaration | ts.ParameterDeclaration | ts.BindingElement): readonly string[] {
  const owner = variable.parent.parent;
  if (ts.isBindingElement(variable)) return ts.isVariableDeclaration(owner) ? pathOfField(owner.initializer, '*') : [];
  if (ts.isForOfStatement(owner)) return pathOfField(owner.expression, '*');
  if (!ts.isParameter(variable)) return pathOf(variable.initializer);
  const callee = ts.isCallExpression(owner) ? owner.expression : null;
  const isIteration =
    callee !== null && ts.isPropertyAccessExpression(callee) && /^(?:forEach|map)$/.test(callee.name.text);
  if (!isIteration) return [];
  return pathOfField(callee.expression, '*');
}

/** Returns the paths of the objects that an expression may hold: those that it names, and those that went into them. */
export function heldBy(root: ts.Node, seen = new Set<ts.Node>()): readonly Mutation['path'][] {
  const held: Mutation['path'][] = [];
  // `findIn` only walks here: its callbacks never match.
  findIn(root, (node) => {
    const isThis = node.kind === ts.SyntaxKind.ThisKeyword;
    if (!isThis && !(ts.isIdentifier(node) && isReference(node))) return false;
    const whole = ts.findAncestor(node, ({ parent }) => !ts.isPropertyAccessExpression(parent)) ?? node;
    const isCallee = ts.isCallExpression(whole.parent) && whole.parent.expression === whole;
    if (!isCallee || !isThis) held.push(pathOf(whole).slice(0, isCallee ? -1 : undefined));
    if (isThis) return false;
    const variable = findVariable(node, node.getText());
    if (variable === null || seen.has(variable)) return false;
    seen.add(variable);
    findIn(ts.findAncestor(variable, isFunctionNode) ?? variable, (each) => {
      const isPut = ts.isBinaryExpression(each) && isAssignment(each) && pathOf(each.left)[0] === node.getText();
      if (isPut) {
        held.push(...heldBy(each.right, seen));
      } else if (each === variable) {
        const value = variable.initializer;
        if (value !== undefined && pathOf(value).length === 0) held.push(...heldBy(value, seen));
      }
      return false;
    });
    return false;
  });
  return held.filter((path) => path.length > 0);
}
