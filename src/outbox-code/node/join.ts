import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import type { PoolCall } from '../../core/scope-names.js';
import { isExported } from '../../workspace/entry.js';
import { findCodeFile } from '../common/language.js';
import { supports } from '../api-level.js';
import { callsJoinPool, findScope, isJoined } from '../../workspace/joins.js';
import { findOldestVersion } from '../../workspace/versions.js';
import type { Exported } from './entry.js';
import { inLanguage } from './javascript/convert.js';
import { endsLikeModule } from '../../workspace/runtime-modules.js';
import { placeWithImports, renderWithImports } from './place.js';
import { hasScopeFor } from './variants.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import { inLayout } from './layout.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import { layoutOf } from '../older-layouts/layouts.js';
import { shellWord, invocation } from '../../core/invocation.js';

/** Whether `registerDatabase` is written for a service's stack. */
export function canRegister(service: ServiceConfig): boolean {
  const { orm, database } = service;
  if (!hasScopeFor(service) || database === null || database === 'sqlite') return false;
  return (database === 'mongodb') === (orm === 'mongoose' || dataLayerOf(service) === 'mongodb');
}

/** Whether `joinPool` is written for a service's stack. MikroORM 7 no longer runs on Knex. */
export function canJoin(workspace: Workspace, service: ServiceConfig): boolean {
  if (!canRegister(service)) return false;
  return service.orm !== 'mikro-orm' || (findOldestVersion(workspace, service.root, '@mikro-orm/core')?.[0] ?? 7) < 7;
}

/** Returns the function to which set-up passes a service's pool, or null if there is none for it. */
export function choosePoolCall(workspace: Workspace, service: ServiceConfig): PoolCall | null {
  const hasHookless =
    canRegister(service) && layoutOf(service).hasEntry && supports(workspace, service, 'explicitForm');
  const hasScope = (): boolean =>
    canJoin(workspace, service) && (findScope(workspace, service) !== null || callsJoinPool(workspace, service));
  if (hasScope()) return 'joinPool';
  if (hasHookless && service.form !== 'captured') return 'registerDatabase';
  return canJoin(workspace, service) && service.form !== 'explicit' ? 'joinPool' : null;
}

/** Whether a service has no generated code yet. */
export function isFirstSetUp(workspace: Workspace, service: ServiceConfig): boolean {
  return ['rows', 'scope'].every((name) => findCodeFile(workspace, service, name) === null);
}

/** Whether a service has its pool registered and not joined, or will after its first set-up. */
export function isHookless(workspace: Workspace, service: ServiceConfig): boolean {
  if (isFirstSetUp(workspace, service)) return choosePoolCall(workspace, service) === 'registerDatabase';
  return isExported(workspace, service, 'registerDatabase') && !isJoined(workspace, service);
}

/** With this export of its entry, a service's `registerDatabase` joins the pool. */
export const joinsPool = { stem: 'join-registered', names: ['joinsPool'] } as const satisfies Exported;

/** Returns that export for a service. A pool that other packages use too has a join of its own. */
export function chooseJoinExport(workspace: Workspace, service: ServiceConfig): Exported {
  return sharedPoolOf(workspace, service) === null ? joinsPool : { ...joinsPool, stem: 'join-shared' };
}

export const LOST_JOIN =
  "MikroORM 7 cannot be joined, so the service's scopes protect no event and its claims skip no copy. Go back to MikroORM 6. Or undo the rewrites and inboxes, remove the call of 'joinPool', and run them again.";

/** True for a service that calls `joinPool`, and has since moved to MikroORM 7. */
export function hasLostJoin(workspace: Workspace, service: ServiceConfig): boolean {
  return hasMikroOrm7(workspace, service) && isJoined(workspace, service);
}

export function hasMikroOrm7(workspace: Workspace, { orm, root }: ServiceConfig): boolean {
  return orm === 'mikro-orm' && (findOldestVersion(workspace, root, '@mikro-orm/core')?.[0] ?? 0) >= 7;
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

/** Returns `registerDatabase` and all that it imports. */
export function renderRegistrationFiles(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  pool = sharedPoolOf(workspace, service),
): NewFile[] {
  const surroundings = { service, tables, style: codeStyleOf(workspace, service) };
  if (pool === null) return renderWithImports(surroundings, ['register-database.ts']);
  return withPoolName(renderWithImports(surroundings, ['register-shared.ts']), pool);
}

/** Returns the export of `joinPool` or else of `registerDatabase`, if these files have it. */
export function joinExports(code: readonly NewFile[]): readonly Exported[] {
  const has = (name: string): boolean => code.some(({ file }) => endsLikeModule(file, name));
  const stem = ['join-shared', 'join'].find(has);
  if (stem !== undefined) return [{ stem, names: ['joinPool'] }];
  const ofRegistration = ['register-shared', 'register-database'].find(has);
  return ofRegistration === undefined ? [] : [{ stem: ofRegistration, names: ['registerDatabase'] }];
}

export function withPoolName(files: readonly NewFile[], pool: string): NewFile[] {
  return files.map(({ file, content }) => ({ file, content: content.replace('example-pool', () => pool) }));
}

export function joinCommand({ name }: Pick<ServiceConfig, 'name'>): string {
  return `${invocation} update --join --service ${shellWord(name)} --write`;
}

/** Asks the owner where a service gets its pool, without a full stop. `place` is the object that its queries go through. */
export function adviseNamingPool(service: string, place: string | null = null): string {
  const command = `${invocation} migration outbox --service ${shellWord(service)} --pool '${place ?? '<file>#<variable>'}' --write`;
  return `Name its pool or client once: ${command}. If that object only wraps the pool, add the way to it, such as '.pool'`;
}

/** Says how a service whose runtime does not know its database yet can change that, without a full stop. */
export function adviseRegistration(workspace: Workspace, service: ServiceConfig): string {
  return isExported(workspace, service, 'registerDatabase')
    ? `${adviseNamingPool(service.name)}. Or pass it to 'registerDatabase' of '${service.outbox}' where it is made`
    : `Set its 'form' to 'explicit' in outboxify.json, and run '${invocation} update --write'`;
}
