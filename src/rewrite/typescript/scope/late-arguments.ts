/**
 * Keeps the arguments of a late call as they were. What may have another value after the commit is evaluated in place:
 *
 *   const sentAt = Date.now();
 *   afterCommit(() => io.emit('placed', { id, sentAt }), 'unawaited');
 */
import { oncePerPair } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isAssignment, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { assignedNames, findVariable, freeName, takenNames } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { fileOf, rangeOf, type Level } from '../reading/code/steps.js';
import { isContinuation } from '../reading/code/uses.js';
import type { ScopeEdits } from '../writing/edits/scope-edits.js';
import { assignedBy, findLater } from '../rules/changed-values.js';
import { isChangingState, listPaths } from '../rules/changing-state.js';

/** Returns the expressions to evaluate in place, in order. Null if one of them cannot be put into a constant. */
export function findEarlyValues(code: Code, late: Level): readonly ts.Expression[] | null {
  const { node, frame } = late;
  const pauses = (each: ts.Node): boolean =>
    (ts.isAwaitExpression(each) || ts.isYieldExpression(each)) && enclosingFunction(each) === enclosingFunction(node);
  if (findIn(node, pauses) !== undefined) return null;
  const isReassigned = (path: ts.Expression): boolean => {
    const text = path.getText();
    const root = /^[\w$]*/.exec(text)?.[0] ?? '';
    // In a callback, TypeScript forgets what such a variable was last given.
    if (/\.[cm]?tsx?$/.test(fileOf(node)) && assignedNames(frame.fn).has(root)) return true;
    return findLater(late, (each) => `${text}.`.startsWith(`${assignedBy(each)?.getText() ?? ' '}.`)) !== undefined;
  };
  const mayDiffer = (value: ts.Expression): boolean =>
    findIn(value, (each) => isComputed(each) || assignedBy(each) !== null) !== undefined ||
    listPaths(value).some((path) => isReassigned(path) || isChangingState(code, path));
  const split = (given: ts.Expression): readonly ts.Expression[] => {
    const value = unwrap(given);
    if (isFunctionNode(value) || !mayDiffer(value)) return [];
    const parts = listParts(value);
    return parts === null ? [given] : parts.flatMap(split);
  };
  const values = listArguments(node).flatMap(split);
  const isConditional = ts.isOptionalChain(node) || listBranches(node).length > 0;
  return values.length > 0 && isConditional ? null : values;
}

function isComputed(node: ts.Node): boolean {
  if (ts.isCallOrNewExpression(node)) return !/^(?:String|Number|Boolean)$/.test(node.expression.getText());
  return ts.isTaggedTemplateExpression(node);
}

/** Returns the values in a literal. The literal itself stays in the call, which gives it its type. */
function listParts(value: ts.Expression): readonly ts.Expression[] | null {
  if (ts.isSpreadElement(value)) return [value.expression];
  if (ts.isArrayLiteralExpression(value)) return value.elements;
  if (!ts.isObjectLiteralExpression(value)) return null;
  const parts = value.properties.flatMap((each) => {
    if (ts.isShorthandPropertyAssignment(each)) return each.name;
    if (ts.isSpreadAssignment(each)) return each.expression;
    return ts.isPropertyAssignment(each) && !ts.isComputedPropertyName(each.name) ? each.initializer : [];
  });
  return parts.length === value.properties.length ? parts : null;
}

/** Returns the arguments of each call in a chain such as `io.to(room).emit(name).catch(log)`, but not those of `catch`. */
function listArguments(node: ts.Node): readonly ts.Expression[] {
  if (ts.isBinaryExpression(node) && isAssignment(node)) return [...listArguments(node.left), node.right];
  if (ts.isElementAccessExpression(node)) return [...listArguments(node.expression), node.argumentExpression];
  if (ts.isPropertyAccessExpression(node) || ts.isDeleteExpression(node)) return listArguments(unwrap(node.expression));
  if (ts.isArrayLiteralExpression(node)) return node.elements.flatMap(listArguments);
  if (!ts.isCallOrNewExpression(node)) return listBranches(node).flatMap(listArguments);
  const given = [...(node.arguments ?? [])];
  if (/^Promise\.\w+$/.test(node.expression.getText())) return given.flatMap(listArguments);
  const isCallbacks = ts.isCallExpression(node) && isContinuation(methodOf(node));
  return [...listArguments(unwrap(node.expression)), ...(isCallbacks ? [] : given)];
}

/** Returns the calls of `isNew && tell()` and `isNew ? tell() : warn()`. */
function listBranches(node: ts.Node): readonly ts.Node[] {
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  return ts.isBinaryExpression(node) && !isAssignment(node) ? [node.right] : [];
}

const getTakenNames = oncePerPair((_: ScopeEdits, fn: ts.Node) => new Set(takenNames(fn)));

/** Wraps a call in `afterCommit`, behind a constant for each of its early values. */
export function writeLateCall(edits: ScopeEdits, call: ts.Node, values: readonly ts.Expression[]): void {
  const statement = ts.findAncestor(call, ts.isExpressionStatement);
  const wrap = (): void => edits.defer(call, 'unawaited');
  if (values.length === 0 || statement === undefined) return wrap();
  const taken = getTakenNames(edits, enclosingFunction(call) ?? call);
  const constants = values.map((value) => {
    const name = freeName(suggestNames(value), taken);
    taken.add(name);
    const { parent } = value;
    const isShorthand = ts.isPropertyAssignment(parent) && parent.name.getText() === name;
    const use = ts.isShorthandPropertyAssignment(parent) ? `${value.getText()}: ${name}` : name;
    edits.set.replace(fileOf(call), rangeOf(isShorthand ? parent : value), use);
    return `const ${name} = ${value.getText()}`;
  });
  edits.insertBefore(statement, constants, wrap);
}

function suggestNames(value: ts.Expression): readonly string[] {
  const { parent } = value;
  const inner = unwrap(value);
  const named = ts.isCallOrNewExpression(inner) ? inner.expression : inner;
  const word = /\w*$/.exec((ts.isPropertyAssignment(parent) ? parent.name : named).getText())?.[0] ?? '';
  const noun = word.replace(/^stringify$|^toJSON$/, 'json').replace(/^(?:get|to|build|make|create)(?=[A-Z])/, '');
  if (!/^[a-z]\w+$/i.test(noun)) return ['value'];
  const name = `${noun.charAt(0).toLowerCase()}${noun.slice(1)}`;
  const isKeyword = ts.identifierToKeywordKind(ts.factory.createIdentifier(name)) !== undefined;
  return [...(isKeyword || findVariable(value, name) !== null ? [] : [name]), `${name}Value`];
}
