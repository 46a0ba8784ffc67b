import type { ServiceConfig, TablesConfig } from '../core/config.js';
import { UsageError } from '../core/errors.js';
import { findDatabaseSettings } from '../workspace/database-settings.js';
import { readGenerated, tablesOf } from '../workspace/generated.js';
import { resolveServices } from '../workspace/services.js';
import type { CommandContext } from './context.js';
import type { DatabaseOptions } from './options.js';
import { nameOne, serviceNamed } from './service.js';

/** The database that a command works on. */
export interface DatabaseTarget {
  readonly url: string;
  readonly tables: TablesConfig;
  /** Null: only an address was given, and the project has not exactly one service. */
  readonly service: ServiceConfig | null;
}

/**
 * `--db`, else the environment variable that the configuration names for the service, else what the project's own settings name. The
 * address itself is in no file of ours.
 */
export function databaseTarget(
  { workspace, config, out }: CommandContext,
  options: DatabaseOptions,
  env: NodeJS.ProcessEnv = process.env,
): DatabaseTarget {
  const services = resolveServices(workspace, config);
  const named = options.service === undefined ? null : serviceNamed(workspace, services, options.service);
  const service = named ?? (services.length === 1 ? (services[0] ?? null) : null);
  const tables = tablesOf(config, service === null ? null : readGenerated(workspace, service));
  if (options.db !== undefined) return { url: options.db, tables, service };
  if (service === null) {
    throw new UsageError('The project has several services, each with a database.', {
      code: 'service-needed',
      hint: nameOne(services).replace(/\.$/, "; or give an address with '--db <url>'."),
    });
  }
  const found = findDatabaseSettings(workspace, service, env);
  if (found === null) {
    throw new UsageError(
      `The environment variable '${service.databaseUrlEnv}' of service '${service.name}' is not set, its settings name no database in a way that can be read, and no '--db <url>' is given.`,
      {
        code: 'no-database-url',
        hint: `Set it to '${service.database === 'mysql' || service.database === 'mariadb' ? 'mysql://user:password@host:3306/database' : 'postgres://user:password@host:5432/database'}', or name another one as 'databaseUrlEnv' in outboxify.json.`,
      },
    );
  }
  if (found.file !== `$${service.databaseUrlEnv}`) out.note(`The database is that of ${found.file}.`);
  return { url: found.url, tables, service };
}
