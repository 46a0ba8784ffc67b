import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { PoolCall } from '../../core/scope-names.js';
import { findEntry, isExported } from '../../workspace/entry.js';
import { callsJoinPool, findScope, isJoined } from '../../workspace/joins.js';
import { findOldestVersion } from '../../workspace/versions.js';
import type { Exported } from './entry.js';
import { hasCodeFor } from './variants.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import { shellWord, invocation } from '../../core/invocation.js';

/** Whether `registerDatabase` is written for a service's stack. */
export function canRegister(service: ServiceConfig): boolean {
  const { orm, database } = service;
  if (!hasCodeFor(service) || database === null || database === 'sqlite') return false;
  return (database === 'mongodb') === (orm === 'mongoose' || dataLayerOf(service) === 'mongodb');
}

/** Whether `joinPool` is written for a service's stack. MikroORM 7 no longer runs on Knex. */
export function canJoin(workspace: Workspace, service: ServiceConfig): boolean {
  if (!canRegister(service)) return false;
  return service.orm !== 'mikro-orm' || (findOldestVersion(workspace, service.root, '@mikro-orm/core')?.[0] ?? 7) < 7;
}

/** Returns the function to which set-up passes a service's pool, or null if there is none for it. */
export function choosePoolCall(workspace: Workspace, service: ServiceConfig): PoolCall | null {
  const hasScope = (): boolean =>
    canJoin(workspace, service) && (findScope(workspace, service) !== null || callsJoinPool(workspace, service));
  if (hasScope()) return 'joinPool';
  if (canRegister(service) && service.form !== 'captured') return 'registerDatabase';
  return canJoin(workspace, service) && service.form !== 'explicit' ? 'joinPool' : null;
}

/** Whether a service has no generated code yet. */
export function isFirstSetUp(workspace: Workspace, service: ServiceConfig): boolean {
  return findEntry(workspace, service) === null;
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

const POOL_CALLS = {
  joinPool: { own: 'join', shared: 'join-shared' },
  registerDatabase: { own: 'register-database', shared: 'register-shared' },
} as const;

/** Returns the entry's export of the function that gets the pool. A pool that other packages use too has its own modules. */
export function toPoolExport(call: PoolCall, isShared: boolean): Exported {
  return { stem: POOL_CALLS[call][isShared ? 'shared' : 'own'], names: [call] };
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
