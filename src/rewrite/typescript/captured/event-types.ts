import { findEventName, type Finding } from '../../../core/finding.js';
import { isSameSpan } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isAssignment } from '../../../editing/ast.js';
import { callBusRewriter } from '../stacks/buses.js';
import type { ArgumentPath } from '../stacks/seams.js';
import type { PlanState } from '../rules/plan-state.js';
import { fieldOf, followFurther, toPatterns } from '../trace/alternatives.js';
import type { Code } from '../trace/code.js';
import { follow, injectionsOf, propertyOf, type Bound } from '../trace/constants.js';
import { endsOf } from '../trace/origins.js';
import { callName } from '../trace/package-publish.js';
import { levelsOf, rangeOf, type PublishStep } from '../trace/trace.js';

/** A message type that a publish can have, and the patterns of its destinations. */
export interface PublishedEvent {
  readonly step: PublishStep;
  readonly type: string;
  readonly destinations: readonly string[];
}

/** Returns the events that a publish can have, under the names that the source gives them. */
export function eventsOf({ code, findings, subject }: PlanState, step: PublishStep): readonly PublishedEvent[] {
  const destinations = destinationsOf(code, step);
  const spans = levelsOf(step).map(({ node }) => rangeOf(node));
  const own = findings.filter(({ publish }) => isSameSpan(publish.span, rangeOf(step.call)));
  const isOnPath = ({ publish }: Finding): boolean =>
    publish.path.every(({ span }) => spans.some((each) => isSameSpan(each, span)));
  const finding = own.find(isOnPath) ?? own[0];
  if (code.context.event !== null && findings.length === 1 && finding !== undefined)
    return [{ step, type: code.context.event, destinations }];
  const isFixed = (names: readonly string[]): boolean => names.every((name) => name !== '' && !name.includes('*'));
  const keys = routingKeysOf(code, step);
  const found = finding === undefined ? null : findEventName(finding.publish);
  const isBorrowed = finding !== undefined && !isOnPath(finding);
  const isOneOf = (names: readonly string[]): boolean =>
    isFixed(names) && (found === null || isBorrowed || names.includes(found));
  if (isOneOf(keys) && (keys.length > 1 || isBorrowed)) return keys.map((type) => ({ step, type, destinations }));
  if (isOneOf(destinations)) return destinations.map((type) => ({ step, type, destinations: [type] }));
  return [{ step, type: found ?? subject.name, destinations }];
}

function routingKeysOf(code: Code, step: PublishStep): readonly string[] {
  return step.bus.transport === 'amqp' && step.method === 'publish' ? valuesAt(code, step, [1]) : ['*'];
}

function destinationsOf(code: Code, step: PublishStep): readonly string[] {
  const { bus, method, client, frame } = step;
  if (bus === callBusRewriter) return [callName(code, step)];
  const path = bus.methods[method];
  if (path === null || path === undefined) return ['*'];
  if (path === 'client')
    return clientsOf(code, { node: client, frame }).flatMap((each) => toPatterns(code, clientArgument(code, each)));
  // The default exchange has no name: there the routing key is the queue.
  return valuesAt(code, step, path).flatMap((name) => (name === '' ? valuesAt(code, step, [path[0] + 1]) : name));
}

function valuesAt(code: Code, { call, frame }: PublishStep, [index, ...properties]: ArgumentPath): readonly string[] {
  const host = ts.findAncestor(call, (node) => ts.isCallExpression(node) && code.generatedName(node) === 'captureCall');
  const given =
    host !== undefined && ts.isCallExpression(host) && host.arguments[1]
      ? propertyOf(code, { node: host.arguments[1], frame }, 'args')?.node
      : undefined;
  const args = given !== undefined && ts.isArrayLiteralExpression(given) ? given.elements : call.arguments;
  const node = args[index];
  const start = node === undefined || args.slice(0, index + 1).some(ts.isSpreadElement) ? null : { node, frame };
  return toPatterns(
    code,
    properties.reduce<Bound | null>((value, name) => value && fieldOf(code, value, name), start),
  );
}

/** Returns each client of a table such as `queues[name]`, if the source fixes its entries. Otherwise returns the client itself. */
function clientsOf(code: Code, client: Bound): readonly Bound[] {
  const { node, frame } = followFurther(code, unwrapCapture(code, client));
  if (!ts.isElementAccessExpression(node) || !ts.isIdentifier(node.expression)) return [client];
  const table = follow(code, { node: node.expression, frame });
  if (!ts.isObjectLiteralExpression(table.node) || !ts.isVariableDeclaration(table.node.parent)) return [client];
  const { name, parent: list } = table.node.parent;
  const mayChange = (use: ts.Node): boolean =>
    ts.isIdentifier(use) &&
    use !== name &&
    use.text === name.getText() &&
    (!(ts.isElementAccessExpression(use.parent) || ts.isPropertyAccessExpression(use.parent)) ||
      (ts.isBinaryExpression(use.parent.parent) && isAssignment(use.parent.parent)));
  const isExported = ts.isVariableStatement(list.parent) && list.parent.modifiers !== undefined;
  const entries = table.node.properties.map((each) =>
    ts.isPropertyAssignment(each) ? each.initializer : ts.isShorthandPropertyAssignment(each) ? each.name : null,
  );
  if (isExported || entries.length === 0 || findIn(name.getSourceFile(), mayChange) !== undefined) return [client];
  return entries.map((entry) => (entry === null ? client : { node: entry, frame: table.frame }));
}

/** Returns the name that a client was made or injected with: `new Queue('mail')`, `@InjectQueue('mail')`. */
function clientArgument(code: Code, client: Bound): Bound | null {
  const { node } = followFurther(code, unwrapCapture(code, client));
  const maker = injectionsOf(node).find(({ expression }) => expression.getText() === 'InjectQueue') ?? node;
  const name =
    ts.isCallOrNewExpression(maker) && /(?:Queue|Bull|createSender)$/.test(maker.expression.getText())
      ? maker.arguments?.[0]
      : undefined;
  const isOfProject =
    ts.isCallOrNewExpression(maker) &&
    endsOf(code, maker.expression).some((each) => ts.isClassLike(each) || ts.isFunctionLike(each));
  return name === undefined || isOfProject ? null : { node: name, frame: null };
}

export function unwrapCapture(code: Code, { node, frame }: Bound): Bound {
  const isWrapped = ts.isCallExpression(node) && code.generatedName(node) === 'capture';
  return { node: (isWrapped ? node.arguments[1] : node) ?? node, frame };
}
