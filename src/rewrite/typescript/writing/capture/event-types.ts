/**
 * Reads from the source where a publish sends its messages, and derives the names of their event types. Both go into
 * the event's route, which lists the destinations that recovery and the relay may send to.
 *
 * A destination is a pattern in which `*` (`ANY_STRING`) stands for a part that is computed at run time.
 */
import { findEventName, type Finding } from '../../../../core/finding.js';
import { isSameSpan } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, isAssignment } from '../../../../editing/ast.js';
import { wordsOf } from '../../../../outbox-code/node/route-file.js';
import { callName } from '../../reading/calls/package-publish.js';
import type { Code } from '../../reading/code/code.js';
import { isPublish, levelsOf, rangeOf, type PublishStep } from '../../reading/code/steps.js';
import type { PlanState } from '../../rules/plan-state.js';
import { callBusRewriter } from '../../reading/stacks/buses.js';
import type { ArgumentPath } from '../../reading/stacks/seams.js';
import { fieldOf, followFurther, toPatterns } from '../../reading/values/alternatives.js';
import {
  ANY_STRING,
  follow,
  injectionsOf,
  isFixedPattern,
  propertyOf,
  type Bound,
} from '../../reading/values/constants.js';
import { baseCallOf, makersOf } from '../../reading/values/makers.js';

/** A message type that a publish can have, and the patterns of its destinations. */
export interface PublishedEvent {
  readonly step: PublishStep;
  readonly type: string;
  readonly destinations: readonly string[];
}

/**
 * Returns the events that a publish can have. A type is named by `--event`, or else by fixed routing keys or
 * destinations, the scan, a guess, or the handler's name.
 */
export function eventsOf({ code, findings, subject, steps }: PlanState, step: PublishStep): readonly PublishedEvent[] {
  const destinations = destinationsOf(code, step);
  const spans = levelsOf(step).map(({ node }) => rangeOf(node));
  const isOfCall = ({ publish }: Finding): boolean => isSameSpan(publish.span, rangeOf(step.call));
  const findingsOfCall = findings.filter(isOfCall);
  const isOnPath = ({ publish }: Finding): boolean =>
    publish.path.every(({ span }) => spans.some((each) => isSameSpan(each, span)));
  const finding = findingsOfCall.find(isOnPath) ?? findingsOfCall[0];
  // The name from `--event` applies only if there is one publish that it can mean.
  if (code.context.event !== null && findings.length === 1 && finding !== undefined)
    return [{ step, type: code.context.event, destinations }];
  const isFixed = (names: readonly string[]): boolean => names.every((name) => name !== '' && isFixedPattern(name));
  const keys = routingKeysOf(code, step);
  const scannedName = finding === undefined ? null : findEventName(finding.publish);
  // The finding is about another call path to this publish, so the name that it has may not apply here.
  // The same goes for the finding of a helper, whose own scope should get the same route.
  const isBorrowed = finding === undefined ? code.context.analysis.result.findings.some(isOfCall) : !isOnPath(finding);
  const isOneOf = (names: readonly string[]): boolean =>
    isFixed(names) && (scannedName === null || isBorrowed || names.includes(scannedName));
  if (isOneOf(keys) && (keys.length > 1 || isBorrowed)) return keys.map((type) => ({ step, type, destinations }));
  if (isOneOf(destinations)) return destinations.map((type) => ({ step, type, destinations: [type] }));
  // The runtime could not choose between two routes that allow the same destinations.
  const canGuess = scannedName === null && steps.filter(isPublish).length === 1;
  const hinted = canGuess ? guessName(code, step, destinations) : null;
  return [{ step, type: scannedName ?? hinted ?? subject.name, destinations }];
}

const GENERIC_WORDS =
  /^(?:queues?|topics?|exchange|channel|subject|stream|pattern|events?|destination|sender|client|name|key|url|arn|id|type|sqs|sns|kafka|aws|https?)$/;

/** Names a destination that is computed: by its fixed part, or else by the setting that holds it, such as `ORDERS_QUEUE_URL`. */
function guessName(code: Code, step: PublishStep, [pattern = ANY_STRING, other]: readonly string[]): string | null {
  const setting = findSettingName(code, step);
  if (other !== undefined) return null;
  const fixedPart = pattern.split(/[/:]/).findLast((part) => /\w/.test(part));
  const source = pattern === ANY_STRING ? setting : fixedPart;
  const words = wordsOf(source ?? '').filter((word) => !GENERIC_WORDS.test(word));
  return words.join('-') || null;
}

/** Returns `ORDERS_QUEUE_URL` for the destination `process.env.ORDERS_QUEUE_URL`. */
function findSettingName(code: Code, step: PublishStep): string | null {
  const given = findDestinationArgument(code, step);
  if (given === null) return null;
  const { node } = followFurther(code, given);
  if (!ts.isPropertyAccessExpression(node)) return null;
  if (!/env|config|settings/i.test(node.expression.getText())) return null;
  return node.name.text;
}

function findDestinationArgument(code: Code, step: PublishStep): Bound | null {
  const path = step.bus.methods[step.method];
  if (path === null || path === undefined) return null;
  if (path === 'client') return clientArguments(code, { node: step.client, frame: step.frame })[0] ?? null;
  return argumentAt(code, step, path);
}

function routingKeysOf(code: Code, step: PublishStep): readonly string[] {
  const hasRoutingKey = step.bus.transport === 'amqp' && step.method === 'publish';
  return hasRoutingKey ? valuesAt(code, step, [1]) : [ANY_STRING];
}

/** Returns the patterns of a publish's destinations, in which `*` stands for a part that is computed at run time. */
export function destinationsOf(code: Code, step: PublishStep): readonly string[] {
  const { bus, method, client, frame } = step;
  if (bus === callBusRewriter) return [callName(code, step)];
  const path = bus.methods[method];
  if (path === null || path === undefined) return [ANY_STRING];
  if (path === 'client') return destinationsOfClient(code, { node: client, frame });
  // The default exchange has no name: there the routing key is the queue.
  return valuesAt(code, step, path).flatMap((name) => (name === '' ? valuesAt(code, step, [path[0] + 1]) : name));
}

/** Returns the patterns of the destinations that a client such as a queue is made for. */
export function destinationsOfClient(code: Code, client: Bound): readonly string[] {
  return [...new Set(clientArguments(code, client).flatMap((each) => toPatterns(code, each)))];
}

function valuesAt(code: Code, step: PublishStep, path: ArgumentPath): readonly string[] {
  return toPatterns(code, argumentAt(code, step, path));
}

/**
 * Returns the argument at a path such as `[0, 'topic']`, which means `topic` of the first argument. Null if it cannot
 * be told.
 */
function argumentAt(code: Code, { call, frame }: PublishStep, [index, ...properties]: ArgumentPath): Bound | null {
  const host = ts.findAncestor(call, (node) => ts.isCallExpression(node) && code.generatedName(node) === 'captureCall');
  // In the callback of `captureCall`, the call's own arguments are in the option `args`.
  const options = host !== undefined && ts.isCallExpression(host) ? host.arguments[1] : undefined;
  const given = options === undefined ? undefined : propertyOf(code, { node: options, frame }, 'args')?.node;
  const args = given !== undefined && ts.isArrayLiteralExpression(given) ? given.elements : call.arguments;
  const node = args[index];
  if (node === undefined) return null;
  if (args.slice(0, index + 1).some(ts.isSpreadElement)) return null;
  return properties.reduce<Bound | null>((value, name) => value && fieldOf(code, value, name), { node, frame });
}

/** Returns each client of a table such as `queues[name]`, if the source fixes its entries. Otherwise returns the client itself. */
function clientsOf(code: Code, client: Bound): readonly Bound[] {
  const { node, frame } = followFurther(code, unwrapCapture(code, client));
  if (!ts.isElementAccessExpression(node) || !ts.isIdentifier(node.expression)) return [client];
  const table = follow(code, { node: node.expression, frame });
  if (!ts.isObjectLiteralExpression(table.node) || !ts.isVariableDeclaration(table.node.parent)) return [client];
  const { name, parent: list } = table.node.parent;
  // The table is passed on as a whole, or one of its entries is in an assignment.
  const mayChange = (use: ts.Node): boolean =>
    ts.isIdentifier(use) &&
    use !== name &&
    use.text === name.getText() &&
    (!(ts.isElementAccessExpression(use.parent) || ts.isPropertyAccessExpression(use.parent)) ||
      (ts.isBinaryExpression(use.parent.parent) && isAssignment(use.parent.parent)));
  const isExported = ts.isVariableStatement(list.parent) && list.parent.modifiers !== undefined;
  const entries = table.node.properties.map((each) => {
    if (ts.isPropertyAssignment(each)) return each.initializer;
    if (!ts.isShorthandPropertyAssignment(each)) return null;
    return each.name;
  });
  if (isExported || entries.length === 0 || findIn(name.getSourceFile(), mayChange) !== undefined) return [client];
  return entries.map((entry) => (entry === null ? client : { node: entry, frame: table.frame }));
}

/** Returns each name that a client can be made or injected with: `new Queue('mail')`, `@InjectQueue('mail')`. */
function clientArguments(code: Code, client: Bound): readonly (Bound | null)[] {
  return clientsOf(code, client)
    .flatMap((each) => makersOf(code, unwrapCapture(code, each)))
    .map(({ node }) => {
      const maker = injectionsOf(node).find(({ expression }) => expression.getText() === 'InjectQueue') ?? node;
      const call = ts.isCallOrNewExpression(maker) ? baseCallOf(code, maker) : null;
      if (call?.first === undefined) return null;
      const first = { node: call.first, frame: null };
      if (/Producer(?:\.create)?$/.test(call.callee.getText())) return fieldOf(code, first, 'queueUrl');
      if (!/(?:Queue|Bull|createSender)$/.test(call.callee.getText())) return null;
      return first;
    });
}

/** Returns the client in `capture(bus, client)`, and any other expression as it is. */
export function unwrapCapture(code: Code, { node, frame }: Bound): Bound {
  const isWrapped = ts.isCallExpression(node) && code.generatedName(node) === 'capture';
  if (!isWrapped) return { node, frame };
  return { node: node.arguments[1] ?? node, frame };
}
