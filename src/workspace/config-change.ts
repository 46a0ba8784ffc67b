import type { ServiceConfig, TablesConfig } from '../core/config.js';
import { editJson } from './json.js';
import type { Change } from './sink.js';

/** What a command was told, and the next ones have to know. */
export interface Answers {
  readonly tables: Partial<TablesConfig>;
  /** The database of a service. `among`: all services, as the configuration names all or none. */
  readonly database: {
    readonly service: string;
    readonly name: NonNullable<ServiceConfig['database']>;
    readonly among: readonly ServiceConfig[];
  } | null;
}

/** The configuration file with these answers; the rest of it stays as it is written. `configured`: the names of its services, in their order. */
export function changeConfig(
  file: string,
  before: string | null,
  { tables, database }: Answers,
  configured: readonly string[],
): Change {
  const start = before ?? `${JSON.stringify({ schemaVersion: 1 }, null, 2)}\n`;
  const named = Object.entries(tables).reduce((text, [name, value]) => editJson(text, ['tables', name], value), start);
  return { file, before, after: database === null ? named : withDatabase(named, database, configured) };
}

function withDatabase(
  text: string,
  { service, name, among }: NonNullable<Answers['database']>,
  configured: readonly string[],
): string {
  const index = configured.indexOf(service);
  if (index !== -1) return editJson(text, ['services', index, 'database'], name);
  return editJson(
    text,
    ['services'],
    among.map((each) => ({ name: each.name, root: each.root, ...(each.name === service ? { database: name } : {}) })),
  );
}
