/**
 * Checks the connection options of @golevelup/nestjs-rabbitmq. `RabbitMQModule.forRoot({ serializer })` and
 * `defaultPublishOptions` change every message that the handler sends. The relay does not apply them, so its copy would
 * differ.
 */
import { ts } from '../../../../core/typescript.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { lineOf, walk } from '../../../../editing/ast.js';
import { projectOf, type Declared, type Project } from '../../../../editing/project.js';
import { findReachableNodes, propertyNameOf } from '../../../../editing/reachable.js';
import { hasTestName } from '../../../../workspace/paths.js';

/**
 * Refuses if golevelup's connection may have an option that changes every message. Its options often come from a
 * configuration service, so all of the service's code is searched, as well as what the module's registration imports.
 */
export function guardConnectionOptions({ workspace, service }: CodemodContext): void {
  const project = projectOf(workspace);
  const own = findRegistrations(project, service.root);
  const registrations = own.length > 0 ? own : findRegistrations(project, '.');
  const nodes = [
    ...registrations.flatMap((registration) => findReachableNodes(project, registration)),
    ...['serializer', 'defaultPublishOptions'].flatMap((word) => nodesOfFilesWith(project, word, service.root)),
  ];
  for (const { file, node } of nodes) {
    const option = changingOption(node);
    if (option === null) continue;
    refuse(
      'connection-options',
      `The option '${option}' (${file}:${lineOf(node)}) may change each message that AmqpConnection publishes, and the relay would not apply it. Remove the option, or rewrite this handler by hand and give the relay a publisher that does the same.`,
    );
  }
}

/**
 * Returns the calls that configure a connection: `RabbitMQModule.forRoot(…)`, `forRootAsync(…)` and
 * `new AmqpConnection(…)`.
 */
function findRegistrations(project: Project, root: string): readonly Declared<ts.Node>[] {
  return nodesOfFilesWith(project, '@golevelup/nestjs-rabbitmq', root).filter(
    ({ node }) =>
      (ts.isCallExpression(node) || ts.isNewExpression(node)) &&
      /\bRabbitMQModule\.forRoot(?:Async)?$|\bAmqpConnection$/.test(node.expression.getText()),
  );
}

/** Returns every node of the files, other than tests, that contain a word. */
function nodesOfFilesWith(project: Project, word: string, root: string): readonly Declared<ts.Node>[] {
  const nodes: Declared<ts.Node>[] = [];
  for (const file of project.filesMentioning(word, root)) {
    const source = hasTestName(file) ? null : project.source(file);
    if (source !== null) walk(source, (node) => void nodes.push({ file, node }));
  }
  return nodes;
}

/** Returns the name of the option that a node sets, if that option changes messages. Otherwise null. */
function changingOption(node: ts.Node): string | null {
  const isAssigned = ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.EqualsToken;
  const name = isAssigned && ts.isPropertyAccessExpression(node.left) ? node.left.name.text : propertyNameOf(node);
  if (name === 'serializer') return isOfNestTransport(node) ? null : name;
  if (name !== 'defaultPublishOptions') return null;
  if (isOnlyPersistent(node)) return null;
  return name;
}

/** `{ transport, options: { serializer } }` configures a client or server of @nestjs/microservices. */
function isOfNestTransport({ parent: options }: ts.Node): boolean {
  const owner = propertyNameOf(options.parent) === 'options' ? options.parent.parent : null;
  return (
    owner !== null &&
    ts.isObjectLiteralExpression(owner) &&
    owner.properties.some((each) => propertyNameOf(each) === 'transport')
  );
}

/** The relay publishes persistent messages anyway. */
function isOnlyPersistent(node: ts.Node): boolean {
  const value = ts.isPropertyAssignment(node) ? node.initializer : null;
  return (
    value !== null &&
    ts.isObjectLiteralExpression(value) &&
    value.properties.every((each) => propertyNameOf(each) === 'persistent')
  );
}
