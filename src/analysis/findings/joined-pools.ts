import type { Config } from '../../core/config.js';
import { hasJoinCode, hasOnlyMongooseClient, isJoined } from '../../workspace/joins.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Whether a write takes part in the scopes of a file without `enlist`. */
export type JoinsAtPool = (scopeFile: string, write: { readonly orm: string }) => boolean;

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
  if (!outboxes.some((outbox) => hasJoinCode(workspace, { outbox }))) return () => false;
  const services = resolveServices(workspace, config);
  return (file, { orm }) => {
    const service = serviceOf(services, file);
    if (service === null) return false;
    const isOwn =
      (BELOW[orm] ?? orm) === service.orm || (orm === 'mongodb' && hasOnlyMongooseClient(workspace, service));
    return (isOwn || GUESSED.test(orm)) && isJoined(workspace, service);
  };
}
