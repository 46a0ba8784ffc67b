import type { Config, ServiceConfig } from '../../core/config.js';
import { findEntry } from '../../workspace/entry.js';
import { hasOnlyMongooseClient, isJoined, isRegistered } from '../../workspace/joins.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';

export interface JoinsAtPool {
  /** Whether a write takes part in the scopes of a file without `enlist`. */
  (scopeFile: string, write: { readonly orm: string }): boolean;
  /** Whether the service of a file calls `registerDatabase`. */
  isRegistered(scopeFile: string): boolean;
}

/** The adapters whose writes go through the pool of another ORM. */
const BELOW: Readonly<Record<string, string>> = {
  objection: 'knex',
  bookshelf: 'knex',
  mysql: 'mysql2',
  'pg-promise': 'pg',
};

/** What the analysis calls a write whose ORM it has lost track of. */
const GUESSED = /^(?:database|repository)$/;

/** Whether the service of a file has joined its pool. */
export function hasJoinedPool(file: string, joinsAtPool: JoinsAtPool): boolean {
  return joinsAtPool(file, { orm: 'database' });
}

export function findJoinedPools(workspace: Workspace, config: Config, outboxes: readonly string[]): JoinsAtPool {
  const mayBeJoined = outboxes.some((outbox) => findEntry(workspace, { outbox }) !== null);
  let services: readonly ServiceConfig[] | undefined;
  const findService = (file: string): ServiceConfig | null =>
    serviceOf((services ??= resolveServices(workspace, config)), file);
  const hasRegistration = (file: string): boolean => {
    const service = findService(file);
    return service !== null && isRegistered(workspace, service);
  };
  const joins = (file: string, { orm }: { readonly orm: string }): boolean => {
    const service = mayBeJoined ? findService(file) : null;
    if (service === null) return false;
    const isOwn =
      (BELOW[orm] ?? orm) === service.orm || (orm === 'mongodb' && hasOnlyMongooseClient(workspace, service));
    return (isOwn || GUESSED.test(orm)) && isJoined(workspace, service);
  };
  return Object.assign(joins, { isRegistered: hasRegistration });
}
