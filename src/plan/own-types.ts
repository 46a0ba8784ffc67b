import { platformOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import { PhpProject } from '../rewrite/php/reading/source/project.js';
import { readRouteFiles } from '../outbox-code/node/captured-routes.js';
import { readCodeFile } from '../outbox-code/common/language.js';
import { readRoutedTypes } from '../outbox-code/node/routes.js';
import { hasUnreadableRoute, readSymfonyRoutes } from '../outbox-code/symfony/whitelist.js';
import type { Workspace } from '../workspace/workspace.js';

/** Returns the message types that a service has routes for, or null if it computes some. */
export function readOwnTypes(workspace: Workspace, service: ServiceConfig): readonly string[] | null {
  const types =
    platformOf(service) === 'symfony' ? readSymfonyTypes(workspace, service) : readNodeTypes(workspace, service);
  return types === null ? null : [...new Set(types)];
}

/** Like `readOwnTypes`, for commands that only read rows. Undefined if it finds none: then they count every row. */
export function findOwnTypes(workspace: Workspace, service: ServiceConfig | null): readonly string[] | undefined {
  const types = service === null ? null : readOwnTypes(workspace, service);
  return types === null || types.length === 0 ? undefined : types;
}

function readNodeTypes(workspace: Workspace, service: ServiceConfig): readonly string[] | null {
  const text = readCodeFile(workspace, service, 'routes');
  const listed = text === null ? [] : readRoutedTypes(text);
  const captured = readRouteFiles(workspace, service).map(({ type }) => type);
  if (listed === null || !captured.every((type) => type !== null)) return null;
  return [...listed, ...captured];
}

/** A row has the class of its message, and a route may name a parent class or an interface. */
function readSymfonyTypes(workspace: Workspace, service: ServiceConfig): readonly string[] | null {
  if (hasUnreadableRoute(workspace, service)) return null;
  const project = new PhpProject(workspace, service.root);
  return readSymfonyRoutes(workspace, service)
    .filter(({ kind }) => kind === 'message')
    .flatMap(({ type }) => [type, ...project.descendants(type).map(({ name }) => name)]);
}
