/**
 * Checks whether a subscriber's `withInbox` or `skipDuplicates` can read a message's id from a header, an
 * attribute or a job's options.
 *
 * A scope of one write sends the id there, and leaves the body alone. An inbox that is given only the parsed body would find
 * no id, and could not drop a duplicate.
 */
import type { ServiceConfig } from '../../../core/config.js';
import type { Subscriber } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import type { Span } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, findCall, findIn, findNode, findPropertyValue, unwrap } from '../../../editing/ast.js';
import { isTestFile, projectOf, type Project } from '../../../editing/project.js';
import { findVariable } from '../../../editing/scope.js';
import { serviceOf } from '../../../workspace/services.js';
import type { Workspace } from '../../../workspace/workspace.js';

/**
 * Why an inbox cannot read such an id.
 *
 * - `no-scope`: the subscriber has neither call.
 * - `body-only`: the subscriber passes only the body.
 * - `wrapper`: a wrapper that calls the subscriber passes only the body.
 * - `no-attributes`: the SQS client does not request the attributes.
 */
export type HeaderObstacle = 'no-scope' | 'body-only' | 'wrapper' | 'no-attributes';

/** Returns why a Node subscriber's inbox cannot read an id outside the body, or null if it can. */
export function findHeaderObstacle(
  workspace: Workspace,
  services: readonly ServiceConfig[],
  subscriber: Subscriber,
): HeaderObstacle | null {
  const project = projectOf(workspace);
  const service = serviceOf(services, subscriber.file);
  // `forwardsTo` is the function that the subscriber delegates to, and `via` a wrapper's call of the subscriber.
  const message = [subscriber.span, subscriber.forwardsTo?.span]
    .map((span) => (span === undefined ? undefined : findMessageOption(project, span)))
    .find((each) => each !== undefined);
  if (message === undefined) return 'no-scope';
  if (!partsOf(message).some((part) => isClientMessage(part, subscriber))) return 'body-only';
  if (subscriber.via !== undefined && !passesClientMessage(project, subscriber.via)) return 'wrapper';
  if (service === null) return null;
  if (!lacksAttributes(project, service, subscriber)) return null;
  return 'no-attributes';
}

export const ASK_FOR_ATTRIBUTES = note(
  'task',
  'A rewritten publisher sends the id as an attribute, which SQS returns only on request. Give the consumer "messageAttributeNames: [\'All\']".',
);

/** True for an SQS service that never lists `eventId` or all in `MessageAttributeNames`. SQS returns only requested attributes. */
export function lacksAttributes(project: Project, { root }: ServiceConfig, { bus }: Subscriber): boolean {
  // Without its first letter, the name matches both `MessageAttributeNames` and `messageAttributeNames`.
  const requestsAttributes = (file: string): boolean =>
    !isTestFile(file) && /essageAttributeNames\s*:\s*\[[^\]]*['"](?:All|\.?\*|eventId)['"]/.test(textOf(project, file));
  return bus === 'aws-sqs' && !project.filesMentioning('essageAttributeNames', root).some(requestsAttributes);
}

function textOf(project: Project, file: string): string {
  return project.source(file)?.text ?? '';
}

/** Returns the message that is given to the first inbox in a source range. */
function findMessageOption(project: Project, span: Span): ts.Expression | undefined {
  const source = project.source(span.file);
  const isInbox = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    /\b(?:withInbox|skipDuplicates)$/.test(node.expression.getText()) &&
    node.getStart() >= span.start &&
    node.end <= span.end;
  if (source === null) return undefined;
  const call = findIn(findNode(source, span) ?? source, isInbox);
  if (call === undefined || !ts.isCallExpression(call)) return undefined;
  const [options, message] = call.arguments;
  if (call.expression.getText().endsWith('skipDuplicates')) return message;
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return undefined;
  const option = options.properties.find(({ name }) => name?.getText() === 'message');
  if (option === undefined) return undefined;
  return valueOf(option);
}

function valueOf(property: ts.ObjectLiteralElementLike): ts.Expression | undefined {
  const value = findPropertyValue(property);
  return value === null ? undefined : unwrap(value);
}

/** Returns the values in `message: { payload, context }`, or else the expression itself. */
function partsOf(message: ts.Expression): readonly ts.Expression[] {
  return ts.isObjectLiteralExpression(message) ? message.properties.flatMap((each) => valueOf(each) ?? []) : [message];
}

/** True if an expression is the broker client's full message, including its headers. */
function isClientMessage(node: ts.Expression, { bus }: Pick<Subscriber, 'bus'>): boolean {
  if (isFromMessage(node)) return true;
  if (ts.isPropertyAccessExpression(node))
    return node.name.text === 'message' && bus === 'kafkajs' && isClientMessage(node.expression, { bus });
  if (!ts.isIdentifier(node)) return false;
  const declaration = findVariable(node, node.text);
  if (declaration === null) return false;
  if (ts.isBindingElement(declaration))
    return /^(?:message|headers|properties)$/.test((declaration.propertyName ?? declaration.name).getText());
  if (!ts.isParameter(declaration)) return ts.isForOfStatement(declaration.parent.parent);
  const decorators = decoratorNames(declaration);
  // Nest and golevelup pass the parsed body first. The full message comes in another parameter.
  if (bus === 'nest-clientproxy') return decorators.includes('Ctx');
  if (bus !== 'golevelup-rabbitmq') return true;
  if (decorators.length === 0) return declaration.parent.parameters[1] === declaration;
  return decorators.includes('RabbitRequest');
}

/** True if a wrapper's call of the subscriber passes the client's full message first, or `fromMessage(…)` anywhere. */
function passesClientMessage(project: Project, via: Span): boolean {
  const source = project.source(via.file);
  if (source === null) return false;
  const [first, ...rest] = findCall(source, via)?.arguments ?? [];
  return rest.some(isFromMessage) || (first !== undefined && isClientMessage(unwrap(first), { bus: 'kafkajs' }));
}

/** True for `fromMessage(message, body)`, the runtime helper that links a parsed body to its message, so an inbox finds the headers. */
export function isFromMessage(node: ts.Node): node is ts.CallExpression {
  return ts.isCallExpression(node) && node.expression.getText() === 'fromMessage';
}
