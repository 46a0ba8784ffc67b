import type { ServiceConfig, TablesConfig } from '../core/config.js';
import { editJson, parseLooseJson, toObject } from './json.js';
import type { Change } from './sink.js';

/** What a command was told, and the next ones have to know. */
export interface Answers {
  readonly tables: Partial<TablesConfig>;
  /** Fields of one service. `among`: all services, as the configuration names all or none. */
  readonly service: {
    readonly name: string;
    readonly fields: Partial<Pick<ServiceConfig, 'database' | 'form' | 'pool'>>;
    readonly among: readonly ServiceConfig[];
  } | null;
}

/** The configuration file with these answers; the rest of it stays as it is written. `configured`: the names of its services, in their order. */
export function changeConfig(
  file: string,
  before: string | null,
  { tables, service }: Answers,
  configured: readonly string[],
): Change {
  const start = before ?? `${JSON.stringify({ schemaVersion: 1 }, null, 2)}\n`;
  const named = Object.entries(tables).reduce((text, [name, value]) => editJson(text, ['tables', name], value), start);
  return { file, before, after: service === null ? named : withFields(named, service, configured) };
}

function withFields(
  text: string,
  { name, fields, among }: NonNullable<Answers['service']>,
  configured: readonly string[],
): string {
  const index = configured.indexOf(name);
  if (index !== -1)
    return Object.entries(fields).reduce(
      (edited, [field, value]) => editJson(edited, ['services', index, field], value),
      text,
    );
  const { services } = toObject(parseLooseJson(text));
  const written: readonly unknown[] = Array.isArray(services) ? services : [];
  const added = among
    .filter((each) => !configured.includes(each.name))
    .map((each) => ({ name: each.name, root: each.root, ...(each.name === name ? fields : {}) }));
  return editJson(text, ['services'], [...written, ...added]);
}
