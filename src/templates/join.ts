import type { ServiceConfig, TablesConfig } from '../core/config.js';
import type { NewFile } from '../core/outcome.js';
import type { Workspace } from '../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { declaredVersion } from './compiler-settings.js';
import { inLanguage } from './javascript/convert.js';
import { placeWithImports } from './place.js';
import { hasScopeFor } from './variants.js';

/** Whether `joinPool` is written for a service's stack. MikroORM 7 no longer runs on Knex. */
export function canJoin(workspace: Workspace, service: ServiceConfig): boolean {
  const { orm, database, root } = service;
  if (!hasScopeFor(service) || database === null || database === 'sqlite') return false;
  if ((database === 'mongodb') !== (orm === 'mongoose' || orm === 'mongodb')) return false;
  return orm !== 'mikro-orm' || (declaredVersion(workspace, root, '@mikro-orm/core')?.[0] ?? 7) < 7;
}

/** Returns `joinPool` and all that it imports. With it come the files that scopes load, so that they are of one version. */
export function renderJoinFiles(workspace: Workspace, service: ServiceConfig, tables: TablesConfig): NewFile[] {
  const style = codeStyleOf(workspace, service);
  return inLanguage(placeWithImports({ service, tables, style }, ['join.ts', 'enlist.ts']), style);
}
