import type { ServiceConfig } from '../../core/config.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import { findRange } from '../../workspace/ranges.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { ClientSource } from './route-file.js';

/** The generated code needs the structured results of a query runner, which early patches of 0.2 lack. */
const OLDEST_PATCH = 36;

export const oldestTypeorm = `0.2.${OLDEST_PATCH}`;

/** Before 0.3, TypeORM has `Connection` for `DataSource`, and no `withRepository`. */
export function hasOldTypeorm(workspace: Workspace, { root }: Pick<ServiceConfig, 'root'>): boolean {
  return /^\D*0\.[012]\b/.test(findRange(workspace, root, 'typeorm')?.range ?? '');
}

/** Whether neither the declared nor the installed version can run the generated code. */
export function isTypeormTooOld(workspace: Workspace, service: Pick<ServiceConfig, 'root' | 'orm'>): boolean {
  if (service.orm !== 'typeorm' || !hasOldTypeorm(workspace, service)) return false;
  const installed = foldersUp(service.root)
    .map((folder) => workspace.read(joinPath(folder, 'node_modules/typeorm/package.json')))
    .find((text) => text !== null);
  const versions = [
    findRange(workspace, service.root, 'typeorm')?.range,
    toObject(parseLooseJson(installed ?? ''))['version'],
  ];
  return versions.every((version) => Number(/\b0\.2\.(\d+)/.exec(String(version))?.[1] ?? 0) < OLDEST_PATCH);
}

/** Returns a template, or the name of a Nest token, in the words of TypeORM 0.2. */
export function forOldTypeorm(template: string): string {
  const text = template
    .replaceAll('database.isInitialized', 'database.isConnected')
    .replace('database.initialize()', 'database.connect()')
    .replace('await database.destroy()', 'await database.close()');
  if (!text.includes("from 'typeorm'")) return text.replace('getDataSourceToken', 'getConnectionToken');
  return text
    .replaceAll(/\bDataSource\b/g, 'Connection')
    .replace("'useDataSource'", "'useConnection'")
    .replace(
      "entity ?? propertyOf(target, 'manager')",
      "propertyOf((entity as { getRepository(): unknown } | null)?.getRepository() ?? target, 'manager')",
    )
    .replace("'postgres', url, poolSize: 2", "'postgres', url, extra: { max: 2 }")
    .replace('poolSize: 2', 'extra: { connectionLimit: 2 }')
    .replace('database.destroy()', 'database.close()');
}

/** Returns a Nest token by the name that it has beside the service's TypeORM. */
export function forService(
  { workspace, service }: { readonly workspace: Workspace; readonly service: ServiceConfig },
  source: ClientSource,
): ClientSource {
  if (!hasOldTypeorm(workspace, service)) return source;
  return {
    ...source,
    text: forOldTypeorm(source.text),
    imports: source.imports.map((each) => ({ ...each, name: forOldTypeorm(each.name) })),
  };
}
