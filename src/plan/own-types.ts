import type { ServiceConfig } from '../core/config.js';
import { readRouteFiles } from '../scaffold/node/captured-routes.js';
import { readCodeFile } from '../scaffold/common/language.js';
import { readRoutedTypes } from '../scaffold/node/routes.js';
import type { Workspace } from '../workspace/workspace.js';

/** Returns the message types that a service has routes for. Undefined if it has none or computes some: then every row may be its own. */
export function findOwnTypes(workspace: Workspace, service: ServiceConfig | null): readonly string[] | undefined {
  if (service === null) return undefined;
  const text = readCodeFile(workspace, service, 'routes');
  const listed = text === null ? [] : readRoutedTypes(text);
  const captured = readRouteFiles(workspace, service).map(({ type }) => type);
  if (listed === null || !captured.every((type) => type !== null)) return undefined;
  return listed.length + captured.length === 0 ? undefined : [...new Set([...listed, ...captured])];
}
