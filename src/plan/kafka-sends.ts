// What the captured Kafka sends of a service pass besides topic, key and value, as far as their source shows it.
import { ts } from '../core/typescript.js';
import { callsIn, findIn, isFunctionNode, lineOf, unwrap, walk } from '../editing/ast.js';
import type { Project } from '../editing/project.js';
import { findDeclaration, propertyNameOf } from '../editing/reachable.js';

/** A part of a send that a connector cannot repeat. */
export interface SendObstacle {
  readonly file: string;
  readonly line: number;
  readonly what: string;
}

export interface KafkaSends {
  /** The constant names of their headers, sorted. */
  readonly headers: readonly string[];
  readonly obstacles: readonly SendObstacle[];
}

interface Reading {
  readonly project: Project;
  readonly headers: Set<string>;
  readonly obstacles: Map<ts.Node, string>;
  /** Whether a message is built where the send does not show it. */
  hasUnseenMessage: boolean;
}

const buses: readonly string[] = ['kafkaBus', 'nestBus', 'rdkafkaBus'];
const varyingHeaders = 'headers whose names are not constant';

/** Reads the calls of `capture` and `captureCall` in these files. */
export function readKafkaSends(project: Project, files: readonly string[]): KafkaSends {
  const reading: Reading = { project, headers: new Set(), obstacles: new Map(), hasUnseenMessage: false };
  const sourcesWith = (word: RegExp): readonly ts.SourceFile[] =>
    files.filter((file) => word.test(project.text(file) ?? '')).flatMap((file) => project.source(file) ?? []);
  for (const call of sourcesWith(/\bcapture(?:Call)?\b/).flatMap(callsIn)) readCall(reading, call);
  // Field-based fallback: any object that looks like a message may be that one.
  if (reading.hasUnseenMessage)
    for (const source of sourcesWith(/\b(?:headers|partition|timestamp)\b/))
      walk(source, (node) => (looksLikeMessage(node) ? readMessage(reading, node) : undefined));
  return {
    headers: [...reading.headers].toSorted(),
    obstacles: [...reading.obstacles].map(([node, what]) => ({
      file: node.getSourceFile().fileName,
      line: lineOf(node),
      what,
    })),
  };
}

function readCall(reading: Reading, call: ts.CallExpression): void {
  const [first, second] = call.arguments;
  const bus = first === undefined ? '' : lastName(first);
  if (!buses.includes(bus) || second === undefined) return;
  const args = lastName(call.expression) === 'captureCall' ? argumentsOfBlock(second) : argumentsOfMethod(call);
  if (args === null || args.some(ts.isSpreadElement)) reading.hasUnseenMessage = true;
  else if (bus === 'rdkafkaBus') readProduce(reading, args);
  else if (bus === 'kafkaBus') for (const record of findObjects(reading, args[0])) readRecord(reading, record);
  else for (const data of findObjects(reading, args[1]).filter(isNestRecord)) readMessage(reading, data);
}

function lastName(node: ts.Expression): string {
  return ts.isPropertyAccessExpression(node) ? node.name.text : node.getText();
}

function argumentsOfMethod({ parent }: ts.CallExpression): readonly ts.Expression[] | null {
  return ts.isPropertyAccessExpression(parent) && ts.isCallExpression(parent.parent) ? parent.parent.arguments : null;
}

function argumentsOfBlock(call: ts.Expression): readonly ts.Expression[] | null {
  const args = ts.isObjectLiteralExpression(call) ? valueOf(call, 'args') : undefined;
  return args !== undefined && ts.isArrayLiteralExpression(args) ? args.elements : null;
}

function readRecord(reading: Reading, record: ts.ObjectLiteralExpression): void {
  for (const part of findObjects(reading, valueOf(record, 'topicMessages'))) readRecord(reading, part);
  for (const message of findObjects(reading, valueOf(record, 'messages'))) readMessage(reading, message);
}

/** `produce(topic, partition, value, key, timestamp, opaque, headers)`. A HighLevelProducer has no `opaque`, and a callback. */
function readProduce(reading: Reading, [, partition, , , timestamp, sixth, seventh]: readonly ts.Expression[]): void {
  const isGiven = (node: ts.Expression | undefined): node is ts.Expression =>
    node !== undefined && !isNothing(node) && !isFunctionNode(node) && node.getText() !== '-1';
  if (isGiven(partition)) reading.obstacles.set(partition, 'a partition');
  if (isGiven(timestamp) && timestamp.getText() !== 'Date.now()') reading.obstacles.set(timestamp, 'a timestamp');
  const headers = [seventh, sixth].find(isGiven);
  if (headers !== undefined) readHeaders(reading, headers);
}

function readMessage(reading: Reading, message: ts.ObjectLiteralExpression): void {
  for (const name of ['partition', 'timestamp']) {
    const value = valueOf(message, name);
    if (value !== undefined && !isNothing(value)) reading.obstacles.set(value, `a ${name}`);
  }
  const headers = valueOf(message, 'headers');
  if (headers !== undefined) readHeaders(reading, headers);
}

function readHeaders(reading: Reading, given: ts.Expression): void {
  for (const headers of findValues(reading.project, given)) {
    if (!ts.isObjectLiteralExpression(headers)) reading.obstacles.set(given, varyingHeaders);
    else for (const member of headers.properties) readHeader(reading, member);
  }
}

function readHeader(reading: Reading, member: ts.ObjectLiteralElementLike): void {
  if (ts.isSpreadAssignment(member)) return readHeaders(reading, member.expression);
  const name = propertyNameOf(member) ?? computedName(reading.project, member.name);
  const isList = ts.isPropertyAssignment(member) && ts.isArrayLiteralExpression(unwrap(member.initializer));
  if (name === null) reading.obstacles.set(member, varyingHeaders);
  else if (!/^[\w.-]+$/.test(name)) reading.obstacles.set(member, `a header with the name '${name}'`);
  else if (isList) reading.obstacles.set(member, `several values for the header '${name}'`);
  else reading.headers.add(name);
}

function computedName(project: Project, name: ts.PropertyName): string | null {
  const [value, second] = ts.isComputedPropertyName(name) ? findValues(project, name.expression) : [];
  return value !== undefined && second === undefined && ts.isStringLiteralLike(value) ? value.text : null;
}

/** Returns the object literals that a record, a message or a list of them can be, with those that they spread. */
function findObjects(reading: Reading, given: ts.Expression | undefined): readonly ts.ObjectLiteralExpression[] {
  return (given === undefined ? [] : findValues(reading.project, given)).flatMap((value) => {
    if (ts.isObjectLiteralExpression(value))
      return [
        value,
        ...value.properties.filter(ts.isSpreadAssignment).flatMap((each) => findObjects(reading, each.expression)),
      ];
    reading.hasUnseenMessage = true;
    const isHeadersOfValue = (node: ts.Node): boolean =>
      ts.isPropertyAccessExpression(node) &&
      node.name.text === 'headers' &&
      node.expression.getText() === value.getText();
    const use = findIn(ts.findAncestor(value, isFunctionNode) ?? value, isHeadersOfValue);
    if (use !== undefined) reading.obstacles.set(use, varyingHeaders);
    return [];
  });
}

/** Returns what an expression, or an element of it, can be. A part that cannot be followed is returned as it is. */
function findValues(project: Project, given: ts.Expression, depth = 0): readonly ts.Expression[] {
  const node = unwrap(given);
  if (isNothing(node)) return [];
  const parts = depth > 12 ? null : findParts(project, node);
  return parts === null ? [node] : parts.flatMap((part) => findValues(project, part, depth + 1));
}

function findParts(project: Project, node: ts.Expression): readonly ts.Expression[] | null {
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken)
    return [node.right];
  if (ts.isArrayLiteralExpression(node)) return node.elements;
  if (ts.isSpreadElement(node)) return [node.expression];
  if (ts.isIdentifier(node)) return findConstant(project, node);
  const callback = ts.isCallExpression(node) && lastName(node.expression) === 'map' ? node.arguments[0] : undefined;
  return callback !== undefined && ts.isArrowFunction(callback) && !ts.isBlock(callback.body) ? [callback.body] : null;
}

/** Returns the initializer of a `const`, unless its file may change the object. */
function findConstant(project: Project, name: ts.Identifier): readonly ts.Expression[] | null {
  const declared = findLocal(name) ?? findDeclaration(project, name.getSourceFile().fileName, name.text)?.node;
  if (declared === undefined || !ts.isVariableDeclaration(declared) || declared.initializer === undefined) return null;
  if ((declared.parent.flags & ts.NodeFlags.Const) === 0 || !ts.isIdentifier(declared.name)) return null;
  const mayChange = (node: ts.Node): boolean =>
    ts.isIdentifier(node) && node.text === name.text && node !== name && mayChangeObject(node);
  const isChanged = findIn(declared.parent.parent.parent, mayChange) !== undefined;
  return isChanged && !ts.isStringLiteralLike(declared.initializer) ? null : [declared.initializer];
}

/** Returns the parameter, variable or binding of this name in the nearest scope that has one. */
function findLocal(name: ts.Identifier): ts.Node | undefined {
  const declares = (node: ts.Node): boolean =>
    (ts.isVariableDeclaration(node) || ts.isParameter(node) || ts.isBindingElement(node)) &&
    node.name.getText() === name.text;
  for (let scope: ts.Node | undefined = name.parent; scope !== undefined; scope = scope.parent) {
    let found: ts.Node | undefined;
    walk(scope, (node) => {
      if (declares(node)) found ??= node;
      return !isFunctionNode(node) && !ts.isBlock(node);
    });
    if (found !== undefined) return found;
  }
  return undefined;
}

function mayChangeObject(use: ts.Identifier): boolean {
  const { parent } = use;
  if (ts.isPropertyAccessExpression(parent) || ts.isElementAccessExpression(parent)) return parent.expression === use;
  return ts.isCallExpression(parent) || ts.isVariableDeclaration(parent) ? parent.getChildAt(0) !== use : false;
}

function valueOf(object: ts.ObjectLiteralExpression, name: string): ts.Expression | undefined {
  const member = object.properties.find((each) => propertyNameOf(each) === name);
  if (member === undefined) return undefined;
  if (ts.isShorthandPropertyAssignment(member)) return member.name;
  return ts.isPropertyAssignment(member) ? member.initializer : undefined;
}

function isNothing(node: ts.Expression): boolean {
  return node.kind === ts.SyntaxKind.NullKeyword || (ts.isIdentifier(node) && node.text === 'undefined');
}

/** Nest sends any other object as the value. */
function isNestRecord(data: ts.ObjectLiteralExpression): boolean {
  return valueOf(data, 'key') !== undefined || valueOf(data, 'value') !== undefined;
}

function looksLikeMessage(node: ts.Node): node is ts.ObjectLiteralExpression {
  if (!ts.isObjectLiteralExpression(node) || valueOf(node, 'value') === undefined) return false;
  return ['key', 'headers', 'partition'].some((name) => valueOf(node, name) !== undefined);
}
