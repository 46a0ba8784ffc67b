/**
 * Evaluates an expression on one call stack, as far as constants and transactions tell. It follows arguments and local
 * variables, and a transaction also through objects:
 *
 *     db.transaction((trx) => save(order, { trx }));   // in `save`, `options.trx` is an object
 *     save(order);                                     // in `save`, `options?.trx` is undefined
 *     notify({ kind: Kind.Paid });                     // in `notify`, `'tag' in notice` is false
 */
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, enclosingFunction, findPropertyValue, isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { assignmentsOf } from '../../../../editing/outline.js';
import { assignedNames, findVariable } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { findChain } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { levelsOf, type TraceFrame } from '../code/steps.js';
import { follow } from './constants.js';
import { listGuards, toPresence } from './guards.js';
import { isUnchangedAt } from './object-uses.js';
import { keyOf } from './origins.js';
import { readPrimitive, toConstant, type Constant } from './primitives.js';
import { mayNameHandle } from '../code/usual-names.js';

/** What is known of a value, or null if nothing is. Of a `truthy` one nothing else is known. */
export type Known = Constant | Literal | { readonly kind: 'truthy' } | null;

interface Literal {
  readonly kind: 'literal';
  readonly node: ts.ObjectLiteralExpression;
  readonly frame: TraceFrame;
  /** No code can have changed it on its way here. */
  readonly isIntact: boolean;
}

const TRUTHY: Known = { kind: 'truthy' };
const UNDEFINED: Known = { kind: 'constant', value: undefined };

/** Returns whether a value is truthy, or null if that is not known. */
export function isTruthy(known: Known): boolean | null {
  if (known === null) return null;
  return known.kind !== 'constant' || Boolean(known.value);
}

/** Evaluates literals, variables, `!`, `?.`, `?:`, logical operators and comparisons. */
export function evaluate(code: Code, written: ts.Expression, frame: TraceFrame): Known {
  if (isNeverKnown(code, written)) return null;
  const node = unwrap(written);
  const result = resultOf(frame, node);
  if (result.known === undefined) {
    // A variable may be defined by itself.
    result.known = null;
    result.known = evaluateOnce(code, node, frame) ?? (isGuardedAsTruthy(code, node) ? TRUTHY : null);
  }
  return result.known;
}

const resultOf = oncePerPair((_frame: TraceFrame, _node: ts.Node): { known?: Known } => ({}));

/** True for the common expressions that are unknown on every call stack, such as `this.isOpen`. Keep it in step with `evaluateOnce`. */
export const isNeverKnown: (code: Code, node: ts.Expression) => boolean = oncePerView((code, written) => {
  const node = unwrap(written);
  if (endsInTransactionName(node)) return false;
  if (ts.isPropertyAccessExpression(node)) {
    const owner = unwrap(node.expression);
    const mayBeIntact = ts.isOptionalChain(node) || (ts.isIdentifier(owner) && isUnchangedAt(code, owner));
    return readPrimitive(code, node) === null && (!mayBeIntact || isNeverKnown(code, owner));
  }
  if (ts.isAwaitExpression(node)) return !opensTransaction(code, unwrap(node.expression));
  if (ts.isCallExpression(node)) return !opensTransaction(code, node);
  if (ts.isPrefixUnaryExpression(node)) return isNeverKnown(code, node.operand);
  if (ts.isBinaryExpression(node)) {
    if (node.operatorToken.kind === ts.SyntaxKind.InKeyword) return isNeverKnown(code, node.right);
    const mayTakeRight = /^(?:\|\||\?\?)$/.test(node.operatorToken.getText());
    return isNeverKnown(code, node.left) && (!mayTakeRight || isNeverKnown(code, node.right));
  }
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (declaration === null || !ts.isVariableDeclaration(declaration)) return false;
  // Following only earlier declarations rules out a cycle.
  return (
    declaration.end <= node.pos && declaration.initializer !== undefined && isNeverKnown(code, declaration.initializer)
  );
});

function evaluateOnce(code: Code, node: ts.Expression, frame: TraceFrame): Known {
  const primitive = readPrimitive(code, node);
  if (primitive !== null) return primitive;
  if (ts.isIdentifier(node)) return evaluateVariable(code, node, frame);
  if (ts.isObjectLiteralExpression(node)) return { kind: 'literal', node, frame, isIntact: true };
  if (ts.isAwaitExpression(node)) return opensTransaction(code, unwrap(node.expression)) ? TRUTHY : null;
  if (ts.isCallExpression(node)) return opensTransaction(code, node) ? TRUTHY : null;
  if (ts.isBinaryExpression(node)) return evaluateBinary(code, node, frame);
  if (ts.isPrefixUnaryExpression(node) && node.operator === ts.SyntaxKind.ExclamationToken) {
    const operand = isTruthy(evaluate(code, node.operand, frame));
    return operand === null ? null : toConstant(!operand);
  }
  if (ts.isConditionalExpression(node)) {
    const condition = isTruthy(evaluate(code, node.condition, frame));
    if (condition !== null) return evaluate(code, condition ? node.whenTrue : node.whenFalse, frame);
    return [node.whenTrue, node.whenFalse].every((each) => isTruthy(evaluate(code, each, frame))) ? TRUTHY : null;
  }
  if (!ts.isPropertyAccessExpression(node)) return null;
  const holder = evaluate(code, node.expression, frame);
  if (isNullish(holder)) return ts.isOptionalChain(node) ? UNDEFINED : null;
  return readTransaction(code, holder, node.name.text, frame) ?? readOption(code, holder, node.name.text);
}

function isNullish(known: Known): boolean {
  return known?.kind === 'constant' && (known.value === null || known.value === undefined);
}

function evaluateBinary(code: Code, node: ts.BinaryExpression, frame: TraceFrame): Known {
  const operator = node.operatorToken.getText();
  if (!/^(?:&&|\|\||\?\?|[=!]==?|in)$/.test(operator)) return null;
  const [left, right] = [evaluate(code, node.left, frame), evaluate(code, node.right, frame)];
  if (operator === 'in') {
    const has = left?.kind === 'constant' ? hasProperty(right, String(left.value)) : null;
    return has === null ? null : toConstant(has);
  }
  if (operator === '&&') return left && (isTruthy(left) ? right : left);
  if (operator === '||' || operator === '??') {
    // `given ?? await db.transaction()` is a transaction either way.
    if (left === null)
      return right?.kind === 'truthy' && (operator === '||' || namesTransaction(code, node.left)) ? TRUTHY : null;
    const takesRight = operator === '??' ? isNullish(left) : !isTruthy(left);
    return takesRight ? right : left;
  }
  const isStrict = operator === '===' || operator === '!==';
  const isEqual = compare(left, right, isStrict);
  return isEqual === null ? null : toConstant(isEqual === operator.startsWith('='));
}

function compare(left: Known, right: Known, isStrict: boolean): boolean | null {
  if (left === null || right === null) return null;
  if (isStrict && left.kind === 'constant' && right.kind === 'constant') return left.value === right.value;
  return isNullish(left) || isNullish(right) ? isNullish(left) && isNullish(right) : null;
}

/** True for a call that returns a transaction or a session, as `sequelize.transaction()` does without a callback. */
function opensTransaction(code: Code, node: ts.Expression): boolean {
  if (!ts.isCallExpression(node) || !node.arguments.every(ts.isObjectLiteralExpression)) return false;
  const chain = findChain(code, node);
  return chain !== null && (methodOf(node) === 'transaction' || chain.orm.opensSession?.test(methodOf(node)) === true);
}

function namesTransaction(code: Code, node: ts.Expression): boolean {
  return endsInTransactionName(node) && mayGuess(code.context, 'database-name');
}

const endsInTransactionName = oncePerObject((node: ts.Expression) =>
  mayNameHandle(/[\w$]*$/.exec(unwrap(node).getText())?.[0] ?? ''),
);

/** True for a node that runs only if no transaction is given, as in `trx ? work(trx) : db.transaction(work)`. */
export function runsWithoutGivenTransaction(code: Code, node: ts.Node): boolean {
  return listGuards(node)
    .map(toPresence)
    .some(({ test, holds }) => !holds && namesTransaction(code, test));
}

/** True for the second `trx` in `if (trx) work(trx)`. */
function isGuardedAsTruthy(code: Code, node: ts.Expression): boolean {
  if (!namesTransaction(code, node)) return false;
  const toPath = (each: ts.Node): string => each.getText().replaceAll('?.', '.');
  const isChanged = (): boolean =>
    assignmentsOf(enclosingFunction(node) ?? node).some(({ left }) => toPath(left) === toPath(node));
  return (
    listGuards(node)
      .map(toPresence)
      .some(({ test, holds }) => holds && toPath(test) === toPath(node)) && !isChanged()
  );
}

/**
 * Returns a property that carries a transaction. Others stay unknown, because any call may have changed them. `frame`
 * is where the code reads it.
 */
function readTransaction(code: Code, holder: Known, name: string, frame: TraceFrame): Known {
  if (holder?.kind !== 'literal' || !mayNameHandle(name) || !mayGuess(code.context, 'database-name')) return null;
  const isAssigned = levelsOf({ frame, node: frame.fn }).some(({ frame: { fn } }) =>
    assignmentsOf(fn).some(({ left }) => ts.isPropertyAccessExpression(left) && left.name.text === name),
  );
  if (isAssigned) return null;
  // Backwards, because a later property or spread overrides an earlier one.
  for (const property of holder.node.properties.toReversed()) {
    if (ts.isSpreadAssignment(property)) {
      const spread = evaluate(code, property.expression, holder.frame);
      const lacksIt = isNullish(spread) || (spread?.kind === 'literal' && !mayHave(spread.node, name));
      if (!lacksIt) return isTruthy(readTransaction(code, spread, name, frame)) ? TRUTHY : null;
    } else if (!ts.isIdentifier(property.name)) return null;
    else if (property.name.text !== name) continue;
    else {
      const written = findPropertyValue(property);
      const value = written ? evaluate(code, written, holder.frame) : null;
      return value?.kind === 'literal' ? { ...value, isIntact: false } : value;
    }
  }
  return UNDEFINED;
}

/** Returns a property of a literal that nothing can have changed. An object in it is only known to be there. */
function readOption(code: Code, holder: Known, name: string): Known {
  const has = hasProperty(holder, name);
  if (has !== true || holder?.kind !== 'literal') return has === false ? UNDEFINED : null;
  const property = holder.node.properties.findLast((each) => keyOf(each) === name);
  const written = property && findPropertyValue(property);
  const value = written ? evaluate(code, written, holder.frame) : null;
  return value?.kind === 'literal' ? TRUTHY : value;
}

/** Returns null unless the literal spells out all of its keys. A method or an accessor could change it. */
function hasProperty(holder: Known, name: string): boolean | null {
  if (holder?.kind !== 'literal' || !holder.isIntact || !/^\w+$/.test(name) || name in {}) return null;
  const isPlain = (each: ts.ObjectLiteralElementLike): boolean =>
    ts.isShorthandPropertyAssignment(each) || (ts.isPropertyAssignment(each) && !ts.isComputedPropertyName(each.name));
  const { properties } = holder.node;
  return properties.every(isPlain) ? properties.some((each) => keyOf(each) === name) : null;
}

function mayHave({ properties }: ts.ObjectLiteralExpression, name: string): boolean {
  return properties.some((each) => each.name === undefined || !ts.isIdentifier(each.name) || each.name.text === name);
}

function evaluateVariable(code: Code, name: ts.Identifier, frame: TraceFrame): Known {
  const declaration = findVariable(name, name.text);
  const fn = declaration === null ? null : enclosingFunction(declaration);
  if (declaration === null || fn === null || mayBeReassigned(code, name, fn)) return null;
  let owner: TraceFrame | null = frame;
  while (owner !== null && owner.fn !== fn) owner = owner.parent;
  const known = owner === null ? null : evaluateDeclaration(code, declaration, owner);
  return known?.kind === 'literal' && known.isIntact && !isUnchangedAt(code, name)
    ? { ...known, isIntact: false }
    : known;
}

/** False for the first `trx` in `if (!trx) trx = await db.transaction()`, which precedes every assignment. */
function mayBeReassigned(code: Code, name: ts.Identifier, fn: ts.Node): boolean {
  if (!assignedNames(fn).has(name.text)) return false;
  if (!namesTransaction(code, name)) return true;
  const assignments = assignmentsOf(fn).filter(({ left }) => left.getText() === name.text);
  // In a loop or a closure, an assignment further down may already have run.
  const host = ts.findAncestor(name, (node) => isFunctionNode(node) || ts.isIterationStatement(node, false));
  const isLater = (each: ts.Node): boolean => each.end >= name.end && enclosingFunction(each) === fn;
  return host !== fn || assignments.length === 0 || !assignments.every(isLater);
}

function evaluateDeclaration(code: Code, declaration: ts.Node, frame: TraceFrame): Known {
  if (ts.isVariableDeclaration(declaration)) {
    // A `var` may be declared again, or on a branch that has not run.
    const isScoped = (declaration.parent.flags & ts.NodeFlags.BlockScoped) !== 0;
    return isScoped && declaration.initializer !== undefined ? evaluate(code, declaration.initializer, frame) : null;
  }
  if (!(ts.isParameter(declaration) || ts.isBindingElement(declaration)) || declaration.dotDotDotToken) return null;
  const given = ts.isParameter(declaration)
    ? evaluateArgument(code, declaration, frame)
    : evaluateElement(code, declaration, frame);
  const takesDefault = given?.kind === 'constant' && given.value === undefined;
  return takesDefault && declaration.initializer !== undefined ? evaluate(code, declaration.initializer, frame) : given;
}

function evaluateElement(code: Code, element: ts.BindingElement, frame: TraceFrame): Known {
  const { parent: pattern, propertyName, name } = element;
  if (!ts.isObjectBindingPattern(pattern)) return null;
  const holder = evaluateDeclaration(code, pattern.parent, frame);
  const key = (propertyName ?? name).getText();
  return readTransaction(code, holder, key, frame) ?? readOption(code, holder, key);
}

/** Returns what is passed for a parameter. Only a direct call is certain to pass its arguments unchanged. */
function evaluateArgument(code: Code, parameter: ts.ParameterDeclaration, frame: TraceFrame): Known {
  const { fn, site, parent, kind } = frame;
  if (parent === null || site === null || !ts.isCallExpression(site) || decoratorsOf(fn).length > 0) return null;
  const position = fn.parameters.indexOf(parameter);
  // An ORM passes the transaction to its callback.
  if (kind === 'transaction') return position === 0 && findChain(code, site) !== null ? TRUTHY : null;
  // TypeScript's `this` parameter and a spread both shift the positions of the arguments.
  if (kind !== 'call' || fn.parameters[0]?.name.getText() === 'this' || site.arguments.some(ts.isSpreadElement))
    return null;
  const name = ts.isPropertyDeclaration(fn.parent) ? fn.parent.name : ts.getNameOfDeclaration(fn);
  const isDirect =
    methodOf(site) === name?.getText() || follow(code, { node: site.expression, frame: parent }).node === fn;
  if (!isDirect) return null;
  const argument = site.arguments[position];
  return argument === undefined ? UNDEFINED : evaluate(code, argument, parent);
}
