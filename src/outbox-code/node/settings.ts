// The one file that tells a project's runtime what differs from other projects.
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { tableName } from '../../sql/identifiers.js';
import { withOwnColumns } from '../../sql/tables.js';
import { version } from '../../workspace/package.js';
import type { CodeStyle } from './code-style.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readCodeFile } from '../common/language.js';
import { packageName } from '../../workspace/runtime-package.js';

export function renderSettings(service: ServiceConfig, tables: TablesConfig, style: CodeStyle): string {
  // This rejects a name that would need an escape.
  for (const role of ['outbox', 'inbox'] as const) tableName(tables, role);
  const name = style.packageName ?? packageName;
  const comment = '// To rename a table, change outboxify.json and run `outboxify update`.';
  const database = dataLayerOf(service) === 'mongodb' ? "  database: '',\n" : '';
  const fields = `  outbox: '${tables.outbox}',
  inbox: '${tables.inbox}',
  schema: '${tables.schema ?? ''}',
  columns: {
    aggregateType: '${withOwnColumns('aggregate_type', tables)}',
    aggregateId: '${withOwnColumns('aggregate_id', tables)}',
    messageType: '${withOwnColumns('message_type', tables)}',
  },
  insertsAtCommit: true,
  traceparent: ${tables.traceparent === true},`;
  const adapters = Object.entries(chooseAdapters(service, tables, style));
  return `import { configure } from '${name}';
${adapters.map(([kind, subpath]) => `import { ${kind} } from '${name}/${subpath}';\n`).join('')}
${comment}
configure({
  minVersion: '${version()}',
${adapters.map(([kind]) => `  ${kind},\n`).join('')}${database}${fields}
});
`;
}

/** Returns the subpaths of the package for the service's stack. */
function chooseAdapters(service: ServiceConfig, tables: TablesConfig, style: CodeStyle): Record<string, string> {
  const dialect = service.database === 'mariadb' ? 'mysql' : (service.database ?? 'postgresql');
  let dataLayer: string = dataLayerOf(service) ?? 'typeorm';
  if (dataLayer === 'kysely' && dialect === 'mysql') dataLayer += '-mysql';
  else if (dataLayer === 'mysql2') dataLayer = style.mysqlDriver ?? dataLayer;
  else if (['kysely', 'drizzle'].includes(dataLayer) && style.hasPostgresJs === true) dataLayer += '-postgres-js';
  return {
    dataLayer: `data-layers/${dataLayer}`,
    dialect: `dialects/${dialect}`,
    ...(style.metrics === undefined ? {} : { metrics: `metrics/${style.metrics}` }),
    ...(style.tracing === undefined || tables.traceparent !== true ? {} : { tracing: `tracing/${style.tracing}` }),
  };
}

/** Changes settings that are plain strings, and keeps the rest of the file as the team has it. */
export function withSettings(text: string, values: Readonly<Record<string, string>>): string {
  return text.replace(/\b(\w+): (['"])[^'"]*\2/g, (setting, key: string, quote: string) =>
    Object.hasOwn(values, key) ? `${key}: ${quote}${values[key]}${quote}` : setting,
  );
}

const INSERTS_AT_COMMIT = /^([ \t]*insertsAtCommit:\s*)true\b/m;

export function insertsAtCommit(settings: string): boolean {
  return INSERTS_AT_COMMIT.test(settings);
}

export function withoutInsertsAtCommit(settings: string): string {
  return settings.replace(INSERTS_AT_COMMIT, '$1false');
}

/** Returns the MongoDB database of a service's collections, if it is not that of the connection string. */
export function findDatabaseName(workspace: Workspace, service: ServiceConfig): string | undefined {
  const settings = readCodeFile(workspace, service, 'runtime-settings') ?? '';
  return /\bdatabase: ['"]([\w-]+)['"]/.exec(settings)?.[1];
}
