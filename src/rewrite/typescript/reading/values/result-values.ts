/**
 * Evaluates a test of a helper's result, given the expression that the helper has returned:
 *
 *     return failure('No such berth');   // with `const failure = (error) => ({ isSuccess: false, error })`
 *     if (isFailure(result)) return;     // true, with `const isFailure = (result) => !result.isSuccess`
 *
 * It follows functions and getters that consist of one `return`, and constructors that only set fields.
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, findIn, isAsync, isFunctionNode, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { assignedTo } from '../../../../editing/outline.js';
import { findVariable } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { isUnchangedBefore } from './object-uses.js';
import { calleeFunctions, endsOf, keyOf, packageExportOf } from './origins.js';
import { readPrimitive, toConstant, type Constant } from './primitives.js';

/** Null if nothing is known. */
export type ResultValue = Constant | Instance | null;

interface Instance {
  readonly kind: 'object';
  readonly read: (name: string) => ResultValue;
  /** The project's class, if `new` has made it. */
  readonly type?: ts.ClassLikeDeclaration;
  /** Set for a result of fp-ts or neverthrow. */
  readonly isFailure?: boolean;
}

/** The values of variables by their declaration, of calls by their node, and of `this`. */
export type Bindings = ReadonlyMap<ts.Node | 'this', ResultValue>;

const MAX_DEPTH = 10;
const RESULT_PACKAGES = /^(?:fp-ts(?:\/|$)|neverthrow$)/;

export function isTrue(value: ResultValue): boolean | null {
  return value && (value.kind === 'object' || Boolean(value.value));
}

export function evaluateResult(code: Code, written: ts.Expression, bindings: Bindings, depth = 0): ResultValue {
  const node = unwrap(written);
  const evaluate = (inner: ts.Expression): ResultValue => evaluateResult(code, inner, bindings, depth + 1);
  if (depth > MAX_DEPTH) return null;
  const given = bindings.get(node.kind === ts.SyntaxKind.ThisKeyword ? 'this' : node) ?? readPrimitive(code, node);
  if (given !== null) return given;
  if (ts.isIdentifier(node)) {
    const value = bindings.get(findVariable(node, node.text) ?? node) ?? null;
    return value?.kind === 'object' && !isUnchangedBefore(code, node) ? null : value;
  }
  if (ts.isAwaitExpression(node)) return evaluate(node.expression);
  if (ts.isPropertyAccessExpression(node)) {
    const holder = evaluate(node.expression);
    if (holder?.kind === 'object') return holder.read(node.name.text);
    return holder !== null && holder.value == null && ts.isOptionalChain(node) ? toConstant(undefined) : null;
  }
  if (ts.isPrefixUnaryExpression(node)) {
    const operand = node.operator === ts.SyntaxKind.ExclamationToken ? isTrue(evaluate(node.operand)) : null;
    return operand === null ? null : toConstant(!operand);
  }
  if (ts.isBinaryExpression(node)) return evaluateBinary(code, node, evaluate);
  if (ts.isObjectLiteralExpression(node)) return { kind: 'object', read: (name) => readProperty(node, name, evaluate) };
  if (ts.isArrayLiteralExpression(node))
    return { kind: 'object', read: (name) => (name === 'length' && node.elements.length === 0 ? toConstant(0) : null) };
  if (ts.isNewExpression(node)) return construct(code, node, evaluate, depth);
  return ts.isCallExpression(node) ? evaluateCall(code, node, evaluate, depth) : null;
}

type Evaluate = (node: ts.Expression) => ResultValue;

function evaluateBinary(code: Code, node: ts.BinaryExpression, evaluate: Evaluate): ResultValue {
  const [operator, left] = [node.operatorToken.getText(), evaluate(node.left)];
  if (left === null) return null;
  if (operator === '&&' || operator === '||') return isTrue(left) === (operator === '&&') ? evaluate(node.right) : left;
  if (operator === 'instanceof')
    return left.kind === 'object' && left.type !== undefined && left.type === findClass(code, node.right)
      ? toConstant(true)
      : null;
  const right = evaluate(node.right);
  if (right?.kind !== 'constant') return null;
  const value = left.kind === 'constant' ? left.value : left;
  if (operator === '===' || operator === '!==') return toConstant((value === right.value) === (operator === '==='));
  if (right.value == null && /^[=!]=$/.test(operator)) return toConstant((value == null) === (operator === '=='));
  return operator === '>' && value === 0 && right.value === 0 ? toConstant(false) : null;
}

function readProperty({ properties }: ts.ObjectLiteralExpression, name: string, evaluate: Evaluate): ResultValue {
  const property = properties.findLast(
    (each) => each.name === undefined || ts.isComputedPropertyName(each.name) || keyOf(each) === name,
  );
  if (property === undefined) return name in {} ? null : toConstant(undefined);
  if (keyOf(property) !== name) return null;
  if (ts.isShorthandPropertyAssignment(property)) return evaluate(property.name);
  return ts.isPropertyAssignment(property) ? evaluate(property.initializer) : null;
}

function evaluateCall(code: Code, call: ts.CallExpression, evaluate: Evaluate, depth: number): ResultValue {
  const callee = unwrap(call.expression);
  const receiver = ts.isPropertyAccessExpression(callee) ? evaluate(callee.expression) : null;
  const [first] = call.arguments;
  const library = packageExportOf(code, callee);
  const isOfLibrary = library !== null && RESULT_PACKAGES.test(library.module);
  const name = isOfLibrary ? library.name : methodOf(call);
  if (isOfLibrary && /^(?:left|err|right|ok)$/.test(name))
    return { kind: 'object', read: () => null, isFailure: name === 'left' || name === 'err' };
  const tested = isOfLibrary && first !== undefined ? evaluate(first) : receiver;
  if (tested?.kind === 'object' && tested.isFailure !== undefined && /^is(?:Left|Err|Right|Ok)$/.test(name))
    return toConstant(tested.isFailure === /Left|Err/.test(name));
  const method = receiver?.kind === 'object' && receiver.type ? findMember(receiver.type, name) : undefined;
  const [fn, other] = method === undefined ? calleeFunctions(code, call) : [method];
  if (fn === undefined || other !== undefined || !isFunctionNode(fn) || ts.isGetAccessor(fn)) return null;
  const bindings = bind(fn, call.arguments, evaluate);
  return bindings && run(code, fn, bindings.set('this', receiver), depth);
}

/** Returns the result of a function that consists of one `return`. */
function run(code: Code, fn: FunctionNode, bindings: Bindings, depth: number): ResultValue {
  const { body } = fn;
  if (body === undefined || isAsync(fn) || fn.asteriskToken !== undefined || decoratorsOf(fn).length > 0) return null;
  const [first] = ts.isBlock(body) ? body.statements : [];
  const result = !ts.isBlock(body) ? body : first && ts.isReturnStatement(first) ? first.expression : undefined;
  return result === undefined ? null : evaluateResult(code, result, bindings, depth + 1);
}

function bind(
  { parameters }: ts.SignatureDeclaration,
  given: readonly ts.Expression[],
  evaluate: Evaluate,
): Map<ts.Node | 'this', ResultValue> | null {
  const isShifted = given.some(ts.isSpreadElement) || parameters.some(({ name }) => name.getText() === 'this');
  if (isShifted) return null;
  return new Map(
    parameters.map((parameter, at) => {
      const argument = given[at];
      const value = argument === undefined ? toConstant(undefined) : evaluate(argument);
      const takesDefault =
        parameter.initializer !== undefined && value?.kind === 'constant' && value.value === undefined;
      return [parameter, takesDefault || parameter.dotDotDotToken !== undefined ? null : value];
    }),
  );
}

function findClass(code: Code, name: ts.Expression): ts.ClassLikeDeclaration | undefined {
  const [type, other] = endsOf(code, name);
  return type !== undefined && other === undefined && ts.isClassLike(type) ? type : undefined;
}

function findMember({ members }: ts.ClassLikeDeclaration, name: string): ts.ClassElement | undefined {
  const isStatic = (member: ts.ClassElement): boolean =>
    (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Static) !== 0;
  return members.findLast((each) => each.name?.getText() === name && !isStatic(each));
}

/** True for `this` in `Object.assign(this, fields)`, `this[key] = value` or `this.count += 1`. */
function setsAnyField(node: ts.Node): boolean {
  if (node.kind !== ts.SyntaxKind.ThisKeyword || ts.isReturnStatement(node.parent)) return false;
  if (!ts.isPropertyAccessExpression(node.parent)) return true;
  return /^this\.\w+\s*(?:\+\+|--|[-+*|&?]+=)|^(?:\+\+|--|delete )/.test(node.parent.parent.getText());
}

/** A field is known if the class sets it in one place, which every construction passes. */
function construct(code: Code, node: ts.NewExpression, evaluate: Evaluate, depth: number): ResultValue {
  const type = findClass(code, node.expression);
  // An `await` takes a promise for its result.
  if (type === undefined) return /Error$/.test(node.expression.getText()) ? { kind: 'object', read: () => null } : null;
  if (findMember(type, 'then') !== undefined) return null;
  if (findIn(type, setsAnyField) !== undefined) return { kind: 'object', type, read: () => null };
  const constructor = type.members.findLast(ts.isConstructorDeclaration);
  const bindings = (constructor && bind(constructor, node.arguments ?? [], evaluate)) ?? new Map<ts.Node, null>();
  const read = (name: string): ResultValue => {
    const member = findMember(type, name);
    if (member !== undefined && ts.isGetAccessor(member)) return run(code, member, new Map([['this', self]]), depth);
    const parameter = constructor?.parameters.find(
      (each) => each.name.getText() === name && ts.isParameterPropertyDeclaration(each, constructor),
    );
    const initial = member !== undefined && ts.isPropertyDeclaration(member) ? member.initializer : undefined;
    const [value, other] = [...assignedTo(type, `this.${name}`), initial ?? []].flat();
    if (value === undefined) return (parameter && bindings.get(parameter)) ?? null;
    const isAlwaysSet = value === initial || value.parent.parent.parent === constructor?.body;
    if (other !== undefined || parameter !== undefined || !isAlwaysSet) return null;
    return evaluateResult(code, value, bindings, depth + 1);
  };
  const self: Instance = { kind: 'object', type, read };
  return self;
}
