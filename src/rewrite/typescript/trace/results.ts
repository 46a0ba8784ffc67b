import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { isLogging } from './external-calls.js';
import { identifiersIn } from './span.js';
import type { Frame, PublishStep } from './trace.js';
import { isTail } from './uses.js';

/** What code does with the result of a publish, where the stand-in of `capture` can serve it. */
export interface ResultUses {
  /** A log line shows the result. */
  isLogged: boolean;
  /** An observer has an `error` callback. */
  observesError: boolean;
  /** That callback does not pass the error on. */
  swallowsError: boolean;
  /** Where the code keeps the id of a job. */
  readonly ids: ts.Node[];
}

/** Returns the uses of a publish's result, or null if one of them needs the broker's own answer. */
export function findResultUses({ call, frame, bus }: PublishStep): ResultUses | null {
  const uses: ResultUses = { isLogged: false, observesError: false, swallowsError: false, ids: [] };

  const isPendingServed = (node: ts.Node, at: Frame): boolean => {
    const { parent } = node;
    if (isWrapping(parent)) return isPendingServed(parent, at);
    if (ts.isAwaitExpression(parent)) return isAnswerServed(parent, at);
    if (ts.isCallExpression(parent) && /^(?:last|first)ValueFrom$/.test(parent.expression.getText()))
      return isPendingServed(parent, at);
    const next = parent.parent;
    if (!ts.isPropertyAccessExpression(parent) || !ts.isCallExpression(next) || next.expression !== parent)
      return isDropped(node) || isServedAbove(node, at);
    const method = parent.name.text;
    if (method === 'subscribe') return isObserverServed(next, at);
    if (method === 'then' && !isNothing(next.arguments[0]))
      return isFollowed(next, at) && isCallbackServed(next.arguments[0], at);
    return /^(?:then|catch|finally|toPromise|promise)$/.test(method) && isPendingServed(next, at);
  };

  const isServedAbove = (node: ts.Node, at: Frame): boolean => {
    const isReturned =
      ts.isReturnStatement(node.parent) || (ts.isArrowFunction(node.parent) && node.parent.body === node);
    return isReturned && enclosingFunction(node) === at.fn && at.kind === 'call' && isSiteServed(at);
  };

  const isSiteServed = ({ site, parent }: Frame): boolean =>
    site !== null && parent !== null && isPendingServed(site, parent);

  const resolves = (node: ts.Node, at: Frame): boolean => settlerOf(node, at) === 'resolve';

  const isCallbackServed = (given: ts.Node | undefined, at: Frame): boolean => {
    if (given === undefined || isNothing(given)) return true;
    if (resolves(given, at)) return isSiteServed(at);
    if (!isFunctionNode(given)) return false;
    const [parameter] = given.parameters;
    return parameter === undefined || (!parameter.dotDotDotToken && isBindingServed(parameter, at));
  };

  const isObserverServed = (subscribe: ts.CallExpression, at: Frame): boolean => {
    const observer = observerOf(subscribe);
    if (observer === null || !isFollowed(subscribe, at)) return false;
    if (!isDropped(subscribe) && !(subscribe.parent === at.fn && /^(?:executor|for-each)$/.test(at.kind))) return false;
    const { next, error, complete } = observer;
    if (![next, error, complete].every((each) => each === undefined || onlyReports(each, at))) return false;
    if (error !== undefined && !isNothing(error)) {
      uses.observesError = true;
      uses.swallowsError ||= identifiersIn(error).every((name) => settlerOf(name, at) !== 'reject');
    }
    return isCallbackServed(next, at);
  };

  const isBindingServed = (declaration: ts.VariableDeclaration | ts.ParameterDeclaration, at: Frame): boolean => {
    const { name } = declaration;
    if (ts.isIdentifier(name)) return referencesOf(declaration, name.text).every((each) => isAnswerServed(each, at));
    return (
      ts.isObjectBindingPattern(name) &&
      name.elements.every((each) => !each.dotDotDotToken && isKnown((each.propertyName ?? each.name).getText(), each))
    );
  };

  const isKnown = (field: string, node: ts.Node): boolean => {
    if (bus.answer !== 'job' || !call.expression.getText().endsWith('.add')) return false;
    if (field === 'id') uses.ids.push(node);
    return field === 'name' || (field === 'id' && !isTakenForNumber(node));
  };

  const isAnswerServed = (node: ts.Node, at: Frame): boolean => {
    const { parent } = node;
    if (isWrapping(parent)) return isAnswerServed(parent, at);
    if (isDropped(node)) return true;
    if (isInLog(node)) return (uses.isLogged = true);
    if (ts.isVariableDeclaration(parent)) return isBindingServed(parent, at);
    if (ts.isCallExpression(parent) && resolves(parent.expression, at)) return isSiteServed(at);
    if (isAssigned(node) && ts.isBinaryExpression(parent) && ts.isIdentifier(parent.left)) {
      const declaration = findVariable(parent.left, parent.left.text);
      const isLocal =
        declaration !== null && ts.isVariableDeclaration(declaration) && enclosingFunction(declaration) === at.fn;
      return isLocal && !ts.isIdentifier(node) && isDropped(parent) && isBindingServed(declaration, at);
    }
    if (bus.answer !== undefined && isTested(node)) return true;
    if (bus.answer === undefined || !ts.isPropertyAccessExpression(parent)) return isServedAbove(node, at);
    if (isInLog(parent)) return (uses.isLogged = true);
    return isKnown(parent.name.text, parent);
  };

  return (bus.isAsync ? isPendingServed : isAnswerServed)(call, frame) ? uses : null;
}

type Observer = Readonly<Record<'next' | 'error' | 'complete', ts.Node | undefined>>;

function observerOf({ arguments: [first, error, complete] }: ts.CallExpression): Observer | null {
  if (first === undefined || !ts.isObjectLiteralExpression(first)) return { next: first, error, complete };
  if (first.properties.some(({ name }) => !/^(?:next|error|complete)$/.test(name?.getText() ?? ''))) return null;
  const callback = (name: string): ts.Node | undefined => {
    const member = first.properties.find((each) => each.name?.getText() === name);
    return member !== undefined && ts.isPropertyAssignment(member) ? unwrap(member.initializer) : member;
  };
  return { next: callback('next'), error: callback('error'), complete: callback('complete') };
}

/** Whether a callback does nothing but log, and settle the promise of an executor. */
function onlyReports(callback: ts.Node, at: Frame): boolean {
  if (!isFunctionNode(callback))
    return isNothing(callback) || settlerOf(callback, at) !== null || /^console\.\w+$/.test(callback.getText());
  const isPlain = (argument: ts.Node): boolean =>
    (!ts.isCallExpression(argument) ||
      /^(?:JSON\.stringify|String)$|\.toString$/.test(argument.expression.getText())) &&
    argument.forEachChild((child) => !isPlain(child)) !== true;
  const reports = (node: ts.Node | undefined): boolean => {
    if (node === undefined || isNothing(node)) return true;
    if (ts.isBlock(node)) return node.statements.every(reports);
    if (ts.isExpressionStatement(node) || ts.isReturnStatement(node)) return reports(node.expression);
    if (!ts.isCallExpression(node)) return false;
    return (isLogging(node) || settlerOf(node.expression, at) !== null) && node.arguments.every(isPlain);
  };
  return reports(callback.body);
}

/** Whether `flowOf` sees that a continuation settles the promise of its executor, if it does. */
function isFollowed(continuation: ts.CallExpression, at: Frame): boolean {
  const names = identifiersIn(continuation).map((name) => settlerOf(name, at));
  if (names.every((name) => name === null)) return true;
  const isObserver = continuation.expression.getText().endsWith('subscribe');
  const isNamed = isObserver || (at.fn.parameters[1]?.name.getText() ?? 'reject') === 'reject';
  return isNamed && names.includes('resolve') && isTail(continuation, at.fn);
}

/** Returns which parameter of the frame's `new Promise` a node names. */
function settlerOf(node: ts.Node, { kind, fn }: Frame): 'resolve' | 'reject' | null {
  const declaration = kind === 'executor' && ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  return declaration === fn.parameters[0] ? 'resolve' : declaration === fn.parameters[1] ? 'reject' : null;
}

/** Returns where a variable is read. */
function referencesOf(declaration: ts.Node, name: string): readonly ts.Identifier[] {
  return identifiersIn(enclosingFunction(declaration) ?? declaration.getSourceFile()).filter(
    (each) =>
      each.text === name &&
      !(ts.isBinaryExpression(each.parent) && each.parent.left === each && isAssigned(each.parent.right)) &&
      findVariable(each, name) === declaration,
  );
}

function isAssigned(node: ts.Node): boolean {
  const { parent } = node;
  return (
    ts.isBinaryExpression(parent) && parent.right === node && parent.operatorToken.kind === ts.SyntaxKind.EqualsToken
  );
}

function isWrapping(node: ts.Node): boolean {
  return ts.isParenthesizedExpression(node) || ts.isAsExpression(node) || ts.isNonNullExpression(node);
}

function isDropped({ parent }: ts.Node): boolean {
  return ts.isExpressionStatement(parent) || ts.isVoidExpression(parent);
}

function isNothing(node: ts.Node | undefined): boolean {
  return node === undefined || /^(?:undefined|null)$/.test(node.getText());
}

function isTested(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isPrefixUnaryExpression(parent)) return parent.operator === ts.SyntaxKind.ExclamationToken;
  return ts.isIfStatement(parent) || (ts.isConditionalExpression(parent) && parent.condition === node);
}

function isTakenForNumber({ parent }: ts.Node): boolean {
  if (isWrapping(parent)) return isTakenForNumber(parent);
  return /^(?:\+|(?:Number|Number\.parseInt|parseInt|BigInt)\()/.test(parent.getText());
}

/** Whether a value goes into a log line as it is. */
function isInLog(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isCallExpression(parent))
    return isLogging(parent) || (parent.expression.getText() === 'JSON.stringify' && isInLog(parent));
  const isPart =
    isWrapping(parent) ||
    ts.isTemplateSpan(parent) ||
    ts.isTemplateExpression(parent) ||
    ts.isPropertyAssignment(parent) ||
    ts.isShorthandPropertyAssignment(parent) ||
    ts.isObjectLiteralExpression(parent) ||
    (ts.isBinaryExpression(parent) && parent.operatorToken.kind === ts.SyntaxKind.PlusToken);
  return isPart && isInLog(parent);
}
