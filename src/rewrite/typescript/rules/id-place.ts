/**
 * Tells where the id of a message travels: in its body, or beside it in a header, an attribute or a job's options.
 *
 * An id in the body changes what subscribers receive. An id beside it is lost to an inbox that is given only the body.
 */
import type { Finding, Publish, Subscriber } from '../../../core/finding.js';
import { OUTBOX_SCOPE_NAMES } from '../../../core/scope-names.js';
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, findCall } from '../../../editing/ast.js';
import { isTestFile, type Project } from '../../../editing/project.js';
import type { Code } from '../reading/code/code.js';
import { findEventOf, isEventCall } from '../reading/code/event-syntax.js';
import { isInSources } from '../reading/code/sources.js';
import { isOneWriteScope } from '../reading/code/scope-syntax.js';

/** Buses that have headers, attributes or job options in every message. */
const WITH_HEADERS =
  /^(?:kafkajs|node-rdkafka|amqplib|amqp-connection-manager|golevelup-rabbitmq|bullmq|aws-s[qn]s|nats|azure-service-bus|google-pubsub)$/;

/** True if a scope of one write (the default rewrite) may put the id into this message's body, because the call offers no headers. */
export function hasIdInBody(project: Project, { bus, span }: Pick<Publish, 'bus' | 'span'>): boolean {
  const text = project.source(span.file)?.text.slice(span.start, span.end) ?? '';
  // A stream entry has fields, which can hold the id. Other Redis messages have only a body.
  if (bus === 'redis') return !/\.xadd\(/i.test(text);
  if (bus === 'nest-clientproxy') return !hasNestHeaders(project);
  return !WITH_HEADERS.test(bus) || text.includes('MessageStructure');
}

/** False for a health check, which names a transport only to ping its server. */
export function configuresTransport(text: string): boolean {
  return (
    !text.includes('pingCheck') ||
    /ClientsModule|ClientProxyFactory|@Client\(|(?:create|connect)Microservice/.test(text)
  );
}

/** True if all Nest transports in the project support headers, and none sets a custom `serializer`. */
export function hasNestHeaders(project: Project): boolean {
  const texts = project
    .filesMentioning('Transport.')
    .filter((file) => !isTestFile(file))
    .map((file) => project.source(file)?.text ?? '')
    .filter(configuresTransport);
  const transports = texts.flatMap(
    (text) => text.match(/(?<=\bTransport\.)(?:RMQ|KAFKA|NATS|MQTT|REDIS|TCP)\b/g) ?? [],
  );
  return (
    transports.length > 0 &&
    transports.every((name) => /^(?:RMQ|KAFKA|NATS)$/.test(name)) &&
    !texts.some((text) => /\bserializer\b/.test(text))
  );
}

/**
 * True if an inbox may look for an id in the body alone, as those of the explicit form do. A service that calls
 * `integrationEvent` has always put it there, so it may have such subscribers in other repositories too.
 */
export function needsIdInBody(code: Code, findings: readonly Finding[]): boolean {
  const { project } = code;
  if (findings.every(({ publish }) => hasIdInBody(project, publish) && publish.bus !== 'nest-clientproxy'))
    return false;
  const isOwn = (file: string): boolean => !code.isGenerated(file) && !isTestFile(file);
  const readsBody = ({ file }: Subscriber): boolean =>
    isOwn(file) && /\bisFirstDelivery\(/.test(project.text(file) ?? '');
  return isInSources(code, /\bintegrationEvent[(<]/) || code.context.analysis.result.subscribers.some(readsBody);
}

/** True if a rewritten handler's message may carry its id only outside the body, such as in a header. */
export function mayHaveIdOnlyInHeader(project: Project, finding: Finding): boolean {
  const { publish, stage } = finding;
  if (stage === 'legacy' || !isInOneWriteScope(project, finding)) return false;
  return publish.bus === 'nest-clientproxy' || !hasIdInBody(project, publish);
}

/** True if the innermost scope around the publish is a scope of one write or an event's `store`, without `idInBody`. */
function isInOneWriteScope(project: Project, { publish }: Finding): boolean {
  const scopes = [...publish.path, publish].flatMap(({ span }) => {
    const source = project.source(span.file);
    if (source === null) return [];
    const call = findCall(source, span);
    if (call === null) return [];
    const scope = ts.findAncestor(call, (node) => findScopeCall(node) !== undefined);
    if (scope === undefined) return [];
    return findScopeCall(scope) ?? [];
  });
  const hasOption = ({ arguments: [, options] }: ts.CallExpression): boolean =>
    /^\{[^]*\bidInBody: true\b/.test(options?.getText() ?? '');
  return scopes.slice(-1).some((scope) => (isEventCall(scope) || isOneWriteScope(scope)) && !hasOption(scope));
}

/** Returns the node if it is a call that opens a scope, or such a call among a method's decorators. */
function findScopeCall(node: ts.Node): ts.CallExpression | undefined {
  const event = ts.isCallExpression(node) ? findEventOf(node, 'store') : null;
  if (event !== null) return event;
  const calls = ts.isMethodDeclaration(node) ? decoratorsOf(node).map(({ expression }) => expression) : [node];
  return calls
    .filter(ts.isCallExpression)
    .find(({ expression }) => OUTBOX_SCOPE_NAMES.includes(expression.getText().replace(/^.*\./, '')));
}
