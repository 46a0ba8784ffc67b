/** Finds a field `eventId` that the project itself puts into a message, or expects there. */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, nodesBelow, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { fileOf } from '../reading/code/steps.js';
import { listReturns } from '../reading/values/exits.js';
import { findCallees, listReachableCode } from './reachable-calls.js';

/** The keys under which a client or a query takes the body or its headers. An `eventId` elsewhere is not read. */
const CARRIER = /message|value|data|body|payload|detail|entries|content|headers|attributes|properties/i;
/** Such an id is new for each message. */
const NEW_ID = /^(?:[\w$.]+\.)?(?:randomUUID|uuid(?:v?[47])?|v[47])\(\)$/i;

/** Returns a place where the value of an argument, or the type of a parameter, gets that field. */
export function findOwnEventId(code: Code, starts: readonly ts.Node[]): ts.Node | undefined {
  const seen = new Set<ts.Node>(starts);
  // The loop also visits the nodes that it adds.
  for (const node of seen) {
    if (code.isGenerated(fileOf(node))) continue;
    if (isOwnField(node)) return node;
    for (const source of listSources(code, node)) if (source !== undefined) seen.add(source);
  }
  return undefined;
}

/** Whether a subscriber names the field, or a function that it calls reads it. */
export function readsEventId(code: Code, host: ts.Node): boolean {
  const isRead = (node: ts.Node): boolean =>
    isField(node) && (ts.isPropertyAccessExpression(node.parent) || ts.isBindingElement(node.parent));
  return (
    findIn(host, isField) !== undefined ||
    listReachableCode(code, host).some((each) => !code.isGenerated(fileOf(each)) && findIn(each, isRead) !== undefined)
  );
}

function isField(node: ts.Node | undefined): boolean {
  return node !== undefined && (ts.isIdentifier(node) || ts.isStringLiteralLike(node)) && node.text === 'eventId';
}

function isOwnField(node: ts.Node): boolean {
  if (ts.isPropertyAssignment(node)) return isField(node.name) && !NEW_ID.test(node.initializer.getText());
  // `inbox` declares an optional one for a ValidationPipe.
  if (ts.isPropertyDeclaration(node))
    return isField(node.name) && node.questionToken === undefined && !NEW_ID.test(node.initializer?.getText() ?? '');
  if (ts.isShorthandPropertyAssignment(node))
    return isField(node.name) && !NEW_ID.test(findVariable(node, 'eventId')?.initializer?.getText() ?? '');
  if (ts.isPropertyAccessExpression(node) && ts.isBinaryExpression(node.parent) && node.parent.left === node)
    return isField(node.name) && !NEW_ID.test(node.parent.right.getText());
  if (ts.isPropertyAccessExpression(node) || ts.isPropertySignature(node)) return isField(node.name);
  if (ts.isBindingElement(node)) return isField(node.propertyName ?? node.name);
  return ts.isParameter(node) && ts.isConstructorDeclaration(node.parent) && isField(node.name);
}

/** Returns the nodes from which a value or a type takes its fields. */
function listSources(code: Code, node: ts.Node): readonly (ts.Node | undefined)[] {
  const declared = (name: ts.Node): ts.Node | undefined => code.project.findType(fileOf(name), name.getText())?.node;
  if (ts.isObjectLiteralExpression(node)) return node.properties;
  if (ts.isPropertyAssignment(node)) return CARRIER.test(node.name.getText()) ? [node.initializer] : [];
  if (ts.isShorthandPropertyAssignment(node)) return CARRIER.test(node.name.text) ? [node.name] : [];
  if (ts.isSpreadAssignment(node) || ts.isSpreadElement(node) || ts.isAwaitExpression(node)) return [node.expression];
  if (ts.isArrayLiteralExpression(node)) return node.elements;
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (ts.isBinaryExpression(node)) return [node.left, node.right];
  if (ts.isAsExpression(node)) return [node.expression, node.type];
  if (ts.isNewExpression(node)) return [declared(node.expression), ...(node.arguments ?? [])];
  if (ts.isCallExpression(node)) {
    const isConversion = /\.(?:to[A-Z]\w*|get|map)$/.test(node.expression.getText());
    const receiver =
      isConversion && ts.isPropertyAccessExpression(node.expression) ? node.expression.expression : undefined;
    return [...node.arguments.filter((each) => !isId(each)), ...findCallees(code, node), receiver];
  }
  if (isFunctionNode(node)) return [node.type, ...listReturns(node).map(({ expression }) => expression), node.body];
  if (ts.isIdentifier(node)) return [findVariable(node, node.text) ?? undefined, ...listFieldUses(node)];
  if (ts.isPropertyAccessExpression(node)) return listFieldUses(node);
  if (ts.isVariableDeclaration(node)) {
    const loop = node.parent.parent;
    return [node.type, node.initializer, ts.isForOfStatement(loop) ? loop.expression : undefined];
  }
  if (ts.isParameter(node)) {
    const index = node.parent.parameters.indexOf(node);
    const callers = isFunctionNode(node.parent) ? code.callersOf(node.parent) : [];
    return [node.type, ...callers.map((call) => call.arguments[index])];
  }
  if (ts.isTypeReferenceNode(node)) return [declared(node.typeName), ...(node.typeArguments ?? [])];
  if (ts.isExpressionWithTypeArguments(node)) return [declared(node.expression), ...(node.typeArguments ?? [])];
  if (ts.isTypeAliasDeclaration(node)) return [node.type];
  if (ts.isArrayTypeNode(node)) return [node.elementType];
  if (ts.isUnionTypeNode(node) || ts.isIntersectionTypeNode(node)) return node.types;
  if (ts.isPropertySignature(node)) return CARRIER.test(node.name.getText()) ? [node.type] : [];
  if (ts.isTypeLiteralNode(node)) return node.members;
  if (ts.isClassLike(node) || ts.isInterfaceDeclaration(node))
    return [
      ...(node.heritageClauses ?? []).flatMap(({ types }) => types),
      ...[...node.members].flatMap((member): readonly ts.Node[] => {
        if (!ts.isConstructorDeclaration(member)) return isFunctionNode(member) ? [] : [member];
        return [...member.parameters.filter(isOwnField), ...nodesBelow(member).filter(isOwnField)];
      }),
    ];
  return ts.isExpression(node) ? [unwrap(node)] : [];
}

/** The id itself may be an argument of a lookup, which says nothing about the result. */
function isId(node: ts.Node): boolean {
  return ts.isPropertyAccessExpression(node) && isField(node.name);
}

/** Returns each `value.eventId` and `{ eventId } = value` in the function around a value. */
function listFieldUses(value: ts.Expression): readonly ts.Node[] {
  const text = value.getText();
  return nodesBelow(enclosingFunction(value) ?? value).filter(
    (node) =>
      (ts.isPropertyAccessExpression(node) && isField(node.name) && node.expression.getText() === text) ||
      (ts.isBindingElement(node) && node.parent.parent.initializer?.getText() === text),
  );
}
