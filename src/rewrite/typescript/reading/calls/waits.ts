/**
 * Tells what code waits for when it awaits something other than a call. The tracer would otherwise have to count each
 * of these as an unknown outside call:
 *
 *     await order.total;                  // a getter, which the tracer can enter
 *     await order.customer;               // a lazy relation of TypeORM, which is a read
 *     await this.connecting;              // the stored promise of a client's connect
 *     for await (const row of rows) …     // a plain list, as opposed to a stream
 */
import { factsOf } from '../../../../adapters/orms.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorNames, findIn, isAsync, isFunctionNode, isInside, unwrap } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { findChain } from '../code/chains.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { findInSources, oncePerService } from '../code/sources.js';
import type { TraceFrame } from '../code/steps.js';
import { bare, calleeFunctions, endsOf, valuesOf } from '../values/origins.js';

type Member = ts.GetAccessorDeclaration | ts.PropertyDeclaration | ts.PropertySignature | ts.PropertyAssignment;

/** Returns every declaration of a property's name in the service. The receiver's type is often not known. */
const membersNamed = oncePerService((code, name: string): readonly Member[] => {
  const isMember = (node: ts.Node): node is Member =>
    (ts.isGetAccessor(node) ||
      ts.isPropertyDeclaration(node) ||
      ts.isPropertySignature(node) ||
      ts.isPropertyAssignment(node)) &&
    node.name.getText() === name;
  return findInSources(code, new RegExp(String.raw`${name.replaceAll('$', '\\$')}\s*[?!]?\s*[(:=;]`), isMember);
});

/** Returns the declarations that a property may have, of those that can hold a promise. */
function findPromiseMembers(code: Code, property: ts.PropertyAccessExpression): readonly ts.Node[] {
  const assigned = valuesOf(code, property);
  if (assigned.length > 0) return assigned;
  const mayHoldPromise = (member: Member): boolean =>
    ts.isGetAccessor(member) || (ts.isPropertyDeclaration(member) && /Promise</.test(member.type?.getText() ?? ''));
  return membersNamed(code, property.name.text).filter(mayHoldPromise);
}

/** Returns the getters that `await order.total` may run. Empty if the property may also be a field. */
export function findGetters(code: Code, operand: ts.Node): readonly ts.GetAccessorDeclaration[] {
  if (!ts.isPropertyAccessExpression(operand)) return [];
  const members = findPromiseMembers(code, operand).filter((member) => !ts.isSetAccessor(member));
  if (!members.every(ts.isGetAccessor)) return [];
  if (!members.every(startsItsPromise)) return [];
  return members;
}

/** False for a getter that hands out a promise which other code has started. */
function startsItsPromise(getter: ts.Node): boolean {
  return hasCall(getter);
}

/** True for `await order.customer`, if TypeORM loads that relation when it is read. */
export function isLazyRelation(code: Code, operand: ts.Node): boolean {
  if (!ts.isPropertyAccessExpression(operand) || factsOf(code.context.service.orm).hasLazyRelations !== true)
    return false;
  const members = findPromiseMembers(code, operand);
  return members.length > 0 && members.every(isRelation);
}

function isRelation(member: ts.Node): boolean {
  return ts.isPropertyDeclaration(member) && decoratorNames(member).some((name) => /^(?:One|Many)To/.test(name));
}

const CONNECTS = /\b(?:connect|create(?:Confirm)?Channel|waitForConnect|waitUntilReady)\(/;

/** True for `await this.connecting`, if that keeps the promise of a client's connect. */
export function isKeptConnect(code: Code, operand: ts.Node): boolean {
  const connects = (value: ts.Node): boolean =>
    [value, ...calleeFunctions(code, value)].some((each) => CONNECTS.test(each.getText()));
  const values = endsOf(code, operand);
  return values.length > 0 && values.every((value) => ts.isCallExpression(value) && connects(value));
}

/** Matches the type of an array, a set or a map that holds no promises or streams. */
const ARRAY_TYPE = /^(?!.*(?:Promise|Iterable|Generator|Stream))(?:.*\[\]|(?:Readonly)?(?:Array|Set|Map)<.*>)$/s;
const LIST_METHODS = /^(?:filter|slice|concat|sort|toSorted|reverse|toReversed|flat|values|keys|entries)$/;

/** True if the source shows that a value is a plain list, so that `for await` over it waits for nothing new. */
export function isPlainList(code: Code, written: ts.Expression, frame: TraceFrame): boolean {
  const isList = (node: ts.Node, depth: number): boolean => {
    if (depth > 4) return false;
    const value = ts.isExpression(node) ? unwrap(node) : node;
    if (hasListType(code, value)) return true;
    // A call in a list that was built elsewhere may have started work that the trace lacks.
    if (ts.isArrayLiteralExpression(value)) return isStartedIn(frame, value) || !hasCall(value);
    if (ts.isBinaryExpression(value)) return [value.left, value.right].every((each) => isList(each, depth + 1));
    if (ts.isNewExpression(value)) return /^(?:Set|Map|Array)$/.test(value.expression.getText());
    if (ts.isAwaitExpression(value)) return isAwaitedList(code, bare(value));
    if (ts.isCallExpression(value)) return makesList(value, frame, (receiver) => isList(receiver, depth + 1));
    const values = valuesOf(code, value);
    return values.length > 0 && values.every((each) => isList(each, depth + 1));
  };
  return isList(written, 0);
}

function hasListType(code: Code, value: ts.Node): boolean {
  const isListType = ({ type }: { readonly type?: ts.TypeNode }): boolean => ARRAY_TYPE.test(type?.getText() ?? '');
  if (ts.isPropertyAccessExpression(value)) {
    const typed = membersNamed(code, value.name.text).filter((member) => !ts.isPropertyAssignment(member));
    return typed.length > 0 && typed.every(isListType);
  }
  const declaration = ts.isIdentifier(value) ? findVariable(value, value.text) : null;
  return declaration !== null && !ts.isBindingElement(declaration) && isListType(declaration);
}

/** True for the rows of a query, and for what a function of the project declares to be a list. */
function isAwaitedList(code: Code, call: ts.Node): boolean {
  if (!ts.isCallExpression(call)) return false;
  if (/^Promise\.all(?:Settled)?$/.test(call.expression.getText())) return true;
  if (findChain(code, call) !== null) return !/stream|cursor|iterat/i.test(call.getText());
  const returnsList = (fn: ts.Node): boolean =>
    isFunctionNode(fn) && ARRAY_TYPE.test(/^Promise<(.*)>$/s.exec(fn.type?.getText() ?? '')?.[1] ?? '');
  const functions = calleeFunctions(code, call);
  return functions.length > 0 && functions.every(returnsList);
}

/**
 * True for a call that returns a plain list, such as `Object.keys(…)`, or `filter` on a receiver that passes `isList`.
 */
function makesList(call: ts.CallExpression, frame: TraceFrame, isList: (receiver: ts.Node) => boolean): boolean {
  const callee = unwrap(call.expression);
  const method = methodOf(call);
  if (/^Object\.(?:values|keys|entries)$|^(?:(?:_|lodash)\.)?(?:chunk|uniq)$|\.split$/.test(callee.getText()))
    return true;
  if (method === 'map' || method === 'flatMap' || callee.getText() === 'Array.from') {
    const mayStartWork = (each: ts.Node): boolean => isFunctionNode(each) && (isAsync(each) || hasCall(each));
    return isStartedIn(frame, call) || !call.arguments.some(mayStartWork);
  }
  return LIST_METHODS.test(method) && ts.isPropertyAccessExpression(callee) && isList(callee.expression);
}

/**
 * True if the list is built in the traced code, so that the calls that make its promises are steps of the trace
 * themselves.
 */
function isStartedIn({ statements, fn }: TraceFrame, list: ts.Node): boolean {
  return (statements ?? [fn]).some((each) => each.getSourceFile() === list.getSourceFile() && isInside(list, each));
}

function hasCall(node: ts.Node): boolean {
  return findIn(node, ts.isCallExpression) !== undefined;
}
