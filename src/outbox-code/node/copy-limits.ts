// A copy of the runtime is built by the service's own compiler. Where that cannot work, set-up takes the package.
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { formatVersion, isBefore, type Version } from '../../core/version-range.js';
import { findNodeVersions } from '../../workspace/node-version.js';
import { findRange } from '../../workspace/ranges.js';
import { usesPackage } from '../../workspace/runtime-package.js';
import { findTsconfig } from '../../workspace/tsconfig.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import type { Workspace } from '../../workspace/workspace.js';
import { outboxLanguage } from '../common/language.js';
import { findOldTarget } from './compiler-settings.js';
import { isOlder } from './floor.js';

const oldestTools: Readonly<Record<string, Version>> = { typescript: [4, 1], '@types/node': [14, 14] };

/** The typings of older versions lack names that a copy imports. */
const oldestTypings: Readonly<Record<string, Version>> = { knex: [0, 95], sequelize: [6, 0], mongodb: [4, 0] };

/** Returns what a service's compiler lacks for a copy. Each completes 'A copy of the runtime needs'. */
export function listCompilerNeeds(workspace: Workspace, service: ServiceConfig): string[] {
  const { root } = service;
  if (outboxLanguage(workspace, service) !== 'ts')
    return isOlder(workspace, root, 'babel-core', [7, 0]) ? ['Babel 7 or later'] : [];
  const tools = Object.entries(oldestTools)
    .filter(([name, oldest]) => isOlder(workspace, root, name, oldest))
    .map(([name, oldest]) => `${name} ${formatVersion(oldest)} or later`);
  const old = findOldTarget(workspace, root);
  const ofTarget = old === null ? listTargetNeeds(workspace, root) : [`a target of ES2015 or later in '${old.file}'`];
  return [...tools, ...ofTarget];
}

/** The service's own code may have no syntax that its Node cannot read, but the runtime has. */
function listTargetNeeds(workspace: Workspace, root: string): string[] {
  const tsconfig = findTsconfig(workspace, root);
  const target = /^es(next|202\d)$/i.exec(String(tsconfig?.written['target']))?.[1];
  if (tsconfig === null || target === undefined) return [];
  const oldest: Version = target === '2020' ? [14, 0] : [15, 0];
  const node = findNodeVersions(workspace, root).find(({ highest }) => isBefore(highest, oldest));
  return node === undefined ? [] : [`a target in '${tsconfig.file}' that Node ${node.highest[0]} can run`];
}

/** Like `listCompilerNeeds`, with the typings of the data layer. */
export function listCopyNeeds(workspace: Workspace, service: ServiceConfig): string[] {
  const needs = listCompilerNeeds(workspace, service);
  if (outboxLanguage(workspace, service) !== 'ts') return needs;
  const name = dataLayerOf(service) ?? '';
  const oldest = oldestTypings[name];
  if (oldest !== undefined && isOlder(workspace, service.root, name, oldest))
    needs.push(`the typings of ${name} ${formatVersion(oldest)} or later`);
  const has = (driver: string): boolean => findRange(workspace, service.root, driver) !== null;
  if (name === 'mysql2' && (has('mysql') || has('mariadb')) && !has('mysql2')) needs.push('the typings of mysql2');
  return needs;
}

/** For a service that has a copy already, or cannot have the package. */
export function refuseCopy(workspace: Workspace, service: ServiceConfig): Reason[] {
  if (usesPackage(service) || platformOf(service) === 'symfony') return [];
  return listCompilerNeeds(workspace, service).map((need) => ({
    code: 'old-compiler',
    message: `A copy of the runtime needs ${need}, and '${service.name}' cannot use the package instead. Change that first.`,
  }));
}
