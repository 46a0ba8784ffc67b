import type { ServiceConfig } from '../../core/config.js';
import { DATABASES, type Asker } from '../../wizard/question.js';
import type { PartialServiceConfig } from '../../workspace/config.js';
import type { Database } from '../../workspace/data-source.js';
import { NAME_THE_ORM } from '../../workspace/handles.js';
import { hasSetting, isOnMongodb } from '../../workspace/prisma.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Where the database of a service comes from if its code does not show it, in this order. */
export interface DatabaseSources {
  /** The value of `--database`. */
  readonly given: Database | undefined;
  /** The services of the configuration that is replaced. */
  readonly earlier: readonly PartialServiceConfig[];
  /** Null without a terminal. */
  readonly asker: Asker | null;
}

/** Returns the services with each database that detection left open and the user has named. */
export async function withDatabases(
  workspace: Workspace,
  services: readonly ServiceConfig[],
  { given, earlier, asker }: DatabaseSources,
): Promise<readonly ServiceConfig[]> {
  const completed: ServiceConfig[] = [];
  for (const service of services) {
    const isOpen = lacksDatabase(service) && !isOnMongodb(workspace, service);
    const kept = earlier.find(({ root, orm }) => root === service.root && orm === service.orm)?.database;
    completed.push(isOpen ? { ...service, database: given ?? kept ?? (await askDatabase(asker, service)) } : service);
  }
  return completed;
}

async function askDatabase(asker: Asker | null, { name }: ServiceConfig): Promise<Database | null> {
  const answer = await asker?.choose({
    message: `Which database does '${name}' write to?`,
    choices: [...DATABASES, { value: 'unknown', label: 'Another one, or decide later' }],
  });
  return DATABASES.find(({ value }) => value === answer)?.value ?? null;
}

/** Returns what to do about a service whose database is still unknown. */
export function databaseNotes(workspace: Workspace, service: ServiceConfig, file: string): readonly string[] {
  if (service.orm === null && service.buses.length > 0)
    return [`The database library of '${service.name}' is not known. ${NAME_THE_ORM}`];
  if (!lacksDatabase(service)) return [];
  return [
    isOnMongodb(workspace, service)
      ? `'${service.name}' reaches MongoDB through ${service.orm ?? ''}. 'scan' and 'check' work, but an outbox on MongoDB needs Mongoose or the MongoDB driver, which TypeORM can use too.`
      : `The database of '${service.name}' was not found. Run 'outboxify init --force --database postgresql' (or mysql, mariadb, sqlite), or set 'database' of the service in ${file}.`,
  ];
}

function lacksDatabase({ orm, database }: ServiceConfig): boolean {
  return orm !== null && database === null;
}

const otherSetting =
  /\b(?:(?:type|dialect|client)\s*:|provider\s*=)\s*['"](?:mssql|sqlserver|oracle(?:db)?|cockroachdb|spanner|sap|db2|snowflake)['"]/;

/** Whether only the owner can name a service's database, and it may well be one that has an outbox. */
export function isDatabaseOpen(workspace: Workspace, service: ServiceConfig): boolean {
  return (
    lacksDatabase(service) && !isOnMongodb(workspace, service) && !hasSetting(workspace, service.root, otherSetting)
  );
}
