import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { isJoined } from '../../workspace/joins.js';
import { findOldestVersion } from '../../workspace/versions.js';
import type { Exported } from './entry.js';
import { inLanguage } from './javascript/convert.js';
import { placeWithImports } from './place.js';
import { hasScopeFor } from './variants.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import { inLayout, withoutExtension } from './layout.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import { layoutOf } from '../older-layouts/layouts.js';
import { shellWord, invocation } from '../../core/invocation.js';

/** Whether `joinPool` is written for a service's stack. MikroORM 7 no longer runs on Knex. */
export function canJoin(workspace: Workspace, service: ServiceConfig): boolean {
  const { orm, database, root } = service;
  if (!hasScopeFor(service) || database === null || database === 'sqlite') return false;
  if ((database === 'mongodb') !== (orm === 'mongoose' || dataLayerOf(service) === 'mongodb')) return false;
  return orm !== 'mikro-orm' || (findOldestVersion(workspace, root, '@mikro-orm/core')?.[0] ?? 7) < 7;
}

export const LOST_JOIN =
  "MikroORM 7 cannot be joined, so the service's scopes protect no event and its claims skip no copy. Go back to MikroORM 6. Or undo the rewrites and inboxes, remove the call of 'joinPool', and run them again.";

/** True for a service that calls `joinPool`, and has since moved to MikroORM 7. */
export function hasLostJoin(workspace: Workspace, service: ServiceConfig): boolean {
  if (service.orm !== 'mikro-orm') return false;
  return (findOldestVersion(workspace, service.root, '@mikro-orm/core')?.[0] ?? 0) >= 7 && isJoined(workspace, service);
}

/** Returns `joinPool` and all that it imports. With it come the files that scopes load, so that they are of one version. */
export function renderJoinFiles(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  pool = sharedPoolOf(workspace, service),
): NewFile[] {
  const style = codeStyleOf(workspace, service);
  const files = placeWithImports({ service, tables, style }, [
    'join.ts',
    ...(layoutOf(service).choosesParts ? [] : ['enlist.ts']),
    ...(pool === null ? [] : ['join-shared.ts']),
  ]);
  return inLayout(service, inLanguage(pool === null ? files : withPoolName(files, pool), style), style);
}

/** Returns the export of `joinPool`, if these files have it. */
export function joinExports(code: readonly NewFile[]): readonly Exported[] {
  const stem = ['join-shared', 'join'].find((name) =>
    code.some(({ file }) => withoutExtension(file).endsWith(`/${name}`)),
  );
  return stem === undefined ? [] : [{ stem, names: ['joinPool'] }];
}

export function withPoolName(files: readonly NewFile[], pool: string): NewFile[] {
  return files.map(({ file, content }) => ({ file, content: content.replace('example-pool', () => pool) }));
}

export function joinCommand({ name }: Pick<ServiceConfig, 'name'>): string {
  return `${invocation} update --join --service ${shellWord(name)} --write`;
}
