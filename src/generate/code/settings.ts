// The one file that tells a project's copy of the run time what differs from other projects.
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { tableName } from '../../sql/identifiers.js';
import { withOwnColumns } from '../../sql/tables.js';
import { sharesRuntime } from '../../workspace/layout.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

/** Takes the place of the library's default settings. */
export const settingsLink = "export { settings } from './runtime-settings.js';\n";

export function renderSettings(service: ServiceConfig, tables: TablesConfig): string {
  // This rejects a name that would need an escape.
  for (const role of ['outbox', 'inbox'] as const) tableName(tables, role);
  const name = `${sharesRuntime(service) ? service.runtime : service.name}:${service.orm}`;
  return `// To rename a table, change outboxify.json and run \`outboxify update\`.
export const settings = {
${dataLayerOf(service) === 'mongodb' ? "  database: '',\n" : ''}  name: '${name.replace(/[^\p{L}\d@/.:-]/gu, '_')}',
  outbox: '${tables.outbox}',
  inbox: '${tables.inbox}',
  schema: '${tables.schema ?? ''}',
  columns: {
    aggregateType: '${withOwnColumns('aggregate_type', tables)}',
    aggregateId: '${withOwnColumns('aggregate_id', tables)}',
    messageType: '${withOwnColumns('message_type', tables)}',
  },
  traceparent: ${tables.traceparent === true},
};
`;
}

/** Changes settings that are plain strings, and keeps the rest of the file as the team has it. */
export function withSettings(text: string, values: Readonly<Record<string, string>>): string {
  return text.replace(/\b(\w+): (['"])[^'"]*\2/g, (setting, key: string, quote: string) =>
    Object.hasOwn(values, key) ? `${key}: ${quote}${values[key]}${quote}` : setting,
  );
}
