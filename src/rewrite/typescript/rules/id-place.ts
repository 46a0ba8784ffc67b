/** Where the id of a message travels: in its body, or beside it in a header, an attribute or a job's options. */
import type { Finding, Publish } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, findCall } from '../../../editing/ast.js';
import { isTestFile, type Project } from '../../../editing/project.js';

/** Buses that have a place for the id in every message. */
const WITH_HEADERS =
  /^(?:kafkajs|node-rdkafka|amqplib|amqp-connection-manager|golevelup-rabbitmq|bullmq|aws-s[qn]s|nats|azure-service-bus|google-pubsub)$/;

/** Whether a quiet scope puts the id into the body of this publish. If the code does not tell, it may. */
export function hasIdInBody(project: Project, { bus, span }: Pick<Publish, 'bus' | 'span'>): boolean {
  const text = project.source(span.file)?.text.slice(span.start, span.end) ?? '';
  if (bus === 'redis') return !/\.xadd\(/i.test(text);
  if (bus === 'nest-clientproxy') return !hasNestHeaders(project);
  return !WITH_HEADERS.test(bus) || text.includes('MessageStructure');
}

/** Whether all of Nest's transports in the project have headers, and Nest's own serializer. */
export function hasNestHeaders(project: Project): boolean {
  const texts = project
    .filesMentioning('Transport.')
    .filter((file) => !isTestFile(file))
    .map((file) => project.source(file)?.text ?? '');
  const transports = texts.flatMap(
    (text) => text.match(/(?<=\bTransport\.)(?:RMQ|KAFKA|NATS|MQTT|REDIS|TCP)\b/g) ?? [],
  );
  return (
    transports.length > 0 &&
    transports.every((name) => /^(?:RMQ|KAFKA|NATS)$/.test(name)) &&
    !texts.some((text) => /\bserializer\b/.test(text))
  );
}

/** True if a rewritten handler's message may carry its id only outside the body, such as in a header. */
export function mayHaveIdOnlyBeside(project: Project, finding: Finding): boolean {
  const { publish, stage } = finding;
  if (stage === 'legacy' || !isInQuietScope(project, finding)) return false;
  return publish.bus === 'nest-clientproxy' || !hasIdInBody(project, publish);
}

/** True if the innermost scope around the publish has `quiet: true`. */
function isInQuietScope(project: Project, { publish }: Finding): boolean {
  const options = [...publish.path, publish].flatMap(({ span }) => {
    const source = project.source(span.file);
    const call = source === null ? null : findCall(source, span);
    const scope = call === null ? undefined : ts.findAncestor(call, (node) => scopeOptionsOf(node) !== undefined);
    return scope === undefined ? [] : (scopeOptionsOf(scope) ?? []);
  });
  return /\bquiet\s*:\s*true\b/.test(options.at(-1)?.getText() ?? '');
}

function scopeOptionsOf(node: ts.Node): ts.Expression | undefined {
  const calls = ts.isMethodDeclaration(node) ? decoratorsOf(node).map(({ expression }) => expression) : [node];
  return calls.filter(ts.isCallExpression).find(({ expression }) => /\b[wW]ithOutbox$/.test(expression.getText()))
    ?.arguments[0];
}
