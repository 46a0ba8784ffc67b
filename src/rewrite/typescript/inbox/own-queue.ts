/**
 * Finds subscriptions that each replica has for itself, such as an exclusive queue on a fanout exchange. All replicas
 * share the inbox, so only one of them would handle a message that each is meant to.
 */
import type { Subscriber } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { callsIn, decoratorsOf, findIn, walk, type FunctionNode } from '../../../editing/ast.js';
import { assignedTo } from '../../../editing/outline.js';
import { findVariable } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { sourcesWith, findInSources } from '../reading/code/sources.js';
import { describe } from '../reading/code/steps.js';
import { follow } from '../reading/values/constants.js';
import { configuresTransport } from '../rules/id-place.js';

/** Expressions whose value differs from process to process. */
const OF_PROCESS =
  /^(?:process\.pid|process\.env\.(?:HOSTNAME|POD_NAME|NODE_APP_INSTANCE)|(?:[\w$]+\.)?(?:hostname|random\w*|uuid\w*|v4|nanoid|now)\(.*\))$/;

/** Refuses a subscriber whose queue is exclusive or unnamed, or whose queue or group is named after its process. */
export function guardSharedQueue(code: Code, subscriber: Subscriber): void {
  const sign = findOwnQueue(code, subscriber);
  if (sign === undefined) return;
  refuse(
    'subscriber-shape',
    `${describe(sign)} gives each replica a queue of its own. All replicas share the inbox, so only one would run '${subscriber.name}' for a message that each is meant to handle. If a second copy does no harm, pass '--idempotent <reason>'.`,
  );
}

/** Whether the broker may hand each message to every replica, where the runtime cannot tell that from the message. */
export function isBroadcast(code: Code, { bus, via }: Subscriber): boolean {
  const { service } = code.context;
  // NATS Streaming takes the group between the subject and the options.
  const hasGroup = (call: ts.CallExpression): boolean =>
    findOption(call, 'queue') !== undefined || (call.arguments.length === 3 && !call.arguments.some(ts.isFunctionLike));
  if (bus === 'nats') {
    // The messages of NATS Streaming do not show their subscription.
    const isStreaming = code.project.dependency(service.root, 'node-nats-streaming') !== null;
    if (via === undefined && !isStreaming) return false;
    const subscribes = (call: ts.CallExpression): boolean => methodOf(call) === 'subscribe';
    return !findInSources(code, /\.subscribe\(/, ts.isCallExpression)
      .filter(subscribes)
      .every(hasGroup);
  }
  if (bus !== 'nest-clientproxy') return bus === 'redis';
  const servesNats = (node: ts.Node): node is ts.CallExpression =>
    ts.isCallExpression(node) && methodOf(node).endsWith('Microservice') && node.getText().includes('Transport.NATS');
  const servers = findInSources(code, /Transport\.NATS/, servesNats);
  const hasGroups = servers.length > 0 && servers.every(hasGroup);
  const uses = (transport: RegExp): boolean =>
    sourcesWith(code, transport).some(({ text }) => configuresTransport(text));
  return (uses(/Transport\.NATS/) && !hasGroups) || uses(/Transport\.(?:REDIS|MQTT)\b/);
}

function findOwnQueue(code: Code, { bus, span, via }: Subscriber): ts.Node | undefined {
  const fn = code.functionAt(via ?? span);
  if (fn === null) return undefined;
  if (bus === 'golevelup-rabbitmq') return decoratorsOf(fn).find((each) => declaresOwnQueue(code, each.expression));
  const call = findSubscribingCall(fn, bus === 'kafkajs' ? 'run' : 'consume');
  if (call === undefined) return undefined;
  if (bus === 'kafkajs') {
    const groups = listOrigins(code, call.expression).flatMap((each) => findOption(each, 'groupId') ?? []);
    return groups.find((group) => isOfProcess(code, group));
  }
  const [queue] = call.arguments;
  if (!bus.startsWith('amqp') || queue === undefined) return undefined;
  const origins = listOrigins(code, queue);
  const isOfQueue = (each: ts.CallExpression): boolean =>
    origins.some((origin) => callsIn(origin).includes(each)) || each.arguments[0]?.getText() === queue.getText();
  const declaration = callsIn(fn.getSourceFile())
    .filter((each) => methodOf(each) === 'assertQueue' && isOfQueue(each))
    .find(({ arguments: [name, options] }) => isUnnamed(code, name) || isExclusive(code, options));
  return declaration ?? (isUnnamed(code, queue) || isOfProcess(code, queue) ? call : undefined);
}

/** Returns the call in the function's file that has the function, or its name, in an argument. */
export function findSubscribingCall(fn: FunctionNode, method: string): ts.CallExpression | undefined {
  const name = ts.getNameOfDeclaration(fn)?.getText();
  const calls = callsIn(fn.getSourceFile()).filter((call) => methodOf(call) === method);
  const has = (test: (node: ts.Node) => boolean) => (call: ts.CallExpression) => findIn(call, test) !== undefined;
  return (
    calls.find(has((node) => node === fn)) ?? calls.find(has((node) => ts.isIdentifier(node) && node.text === name))
  );
}

function declaresOwnQueue(code: Code, decorator: ts.Expression): boolean {
  if (!ts.isCallExpression(decorator) || methodOf(decorator) !== 'RabbitSubscribe') return false;
  const [options] = decorator.arguments;
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return false;
  // `name` refers to settings in the module.
  const mayBeElsewhere = options.properties.some(ts.isSpreadAssignment) || findOption(options, 'name') !== undefined;
  const queue = findOption(options, 'queue');
  if (queue === undefined) return !mayBeElsewhere;
  return isUnnamed(code, queue) || isOfProcess(code, queue) || isExclusive(code, findOption(options, 'queueOptions'));
}

function isUnnamed(code: Code, name: ts.Expression | undefined): boolean {
  return (
    name === undefined || /^(?:['"`]{2}|null|undefined)$/.test(follow(code, { node: name, frame: null }).node.getText())
  );
}

function isExclusive(code: Code, options: ts.Expression | undefined): boolean {
  if (options === undefined) return false;
  return findOption(follow(code, { node: options, frame: null }).node, 'exclusive')?.kind === ts.SyntaxKind.TrueKeyword;
}

function isOfProcess(code: Code, name: ts.Expression): boolean {
  const varies = (node: ts.Node): boolean => OF_PROCESS.test(node.getText());
  const variesIn = (origin: ts.Node): boolean =>
    varies(origin) || (!ts.isFunctionLike(origin) && ts.forEachChild(origin, variesIn) === true);
  return listOrigins(code, name).some(variesIn);
}

function findOption(root: ts.Node, name: string): ts.Expression | undefined {
  const found = findIn(root, (node) => ts.isObjectLiteralElement(node) && node.name?.getText() === name);
  if (found === undefined) return undefined;
  if (ts.isShorthandPropertyAssignment(found)) return found.name;
  return ts.isPropertyAssignment(found) ? found.initializer : undefined;
}

/** Returns an expression, and those from which its variables and fields get their values. */
function listOrigins(code: Code, expression: ts.Expression): readonly ts.Node[] {
  const found = new Set<ts.Node>([expression]);
  const visit = (node: ts.Node): boolean => {
    if (ts.isCallExpression(node)) node.arguments.forEach((each) => visit(each) && walk(each, visit));
    if (ts.isCallExpression(node) || ts.isFunctionLike(node)) return false;
    if (!ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node)) return true;
    const constant = follow(code, { node, frame: null }).node;
    for (const value of constant === node ? listValues(node) : [constant]) found.add(value);
    if (constant === node && ts.isPropertyAccessExpression(node)) visit(node.expression);
    return false;
  };
  // The loop also visits the nodes that it adds.
  for (const node of found) if (visit(node)) walk(node, visit);
  return [...found];
}

/** The parameter of a callback gets its value from the call that takes the callback, or that its `then` follows. */
function listValues(name: ts.Identifier | ts.PropertyAccessExpression): readonly ts.Node[] {
  const variable = ts.isIdentifier(name) ? findVariable(name, name.text) : null;
  const owner = ts.findAncestor(
    variable ?? undefined,
    (each) => ts.isVariableDeclaration(each) || ts.isParameter(each),
  );
  if (owner?.initializer !== undefined) return [owner.initializer];
  if (owner === undefined || !ts.isParameter(owner)) return assignedTo(name.getSourceFile(), name.getText());
  const call = owner.parent.parent;
  if (!ts.isCallExpression(call)) return [];
  return methodOf(call) === 'assertQueue' ? [call] : [call.expression];
}
