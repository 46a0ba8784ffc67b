import { gunzipSync, gzipSync } from 'node:zlib';
import path from 'node:path';
import { ormIds, type Config, type ServiceConfig, type TablesConfig } from '../core/config.js';
import { ToolError } from '../core/errors.js';
import { checksumOf, isChecksum } from './checksum.js';
import { defaultConfig } from './config.js';
import { checkConfig } from './config-check.js';
import { isObject, parseLooseJson, toObject } from './json.js';
import { isRuntimeFile } from './layout.js';
import { joinPath } from './paths.js';
import type { Change } from './sink.js';
import type { Workspace } from './workspace.js';

/** What a service was given as whole files. A newer template is merged with what the service has made of them since. */
export interface GeneratedCode {
  /** The version of outboxify that wrote or last updated the code. Records before schema 3 have none. */
  readonly version?: string | undefined;
  /** What it was written for: flags may have said it. */
  readonly stack: Pick<ServiceConfig, 'orm' | 'database'>;
  readonly tables: TablesConfig;
  /** Root module that the relay starts, `<file>#<class>`; null: there is none. */
  readonly module: string | null;
  /**
   * Texts as they were written, with LF, by their paths relative to the outbox directory of the service: it may be moved.
   * Of a file of the runtime only the checksum is kept, so compare with `isAsRecorded`.
   */
  readonly files: ReadonlyMap<string, string>;
}

/** Name of the record of a service. */
export const recordName = '.generated.json';

const SCHEMA_VERSION = 3;

type Placed = Pick<ServiceConfig, 'root' | 'outbox'>;

/** Where the record of a service is: beside its code, so that it is one, whether a command runs in the service's folder or in that of a whole workspace. */
export function generatedFile({ outbox }: Pick<Placed, 'outbox'>): string {
  return joinPath(outbox, recordName);
}

/** The tables of a service: as configured, or, where the configuration of this folder does not say, as its code was written for them. */
export function tablesOf({ tables }: Pick<Config, 'tables'>, generated: GeneratedCode | null): TablesConfig {
  return tables === defaultConfig.tables && generated !== null ? generated.tables : tables;
}

/** The record of a service; null when nothing was written for it. */
export function readGenerated(workspace: Pick<Workspace, 'read'>, service: Placed): GeneratedCode | null {
  const file = generatedFile(service);
  const text = workspace.read(file);
  if (text === null) return null;
  try {
    return parse(text, service);
  } catch (cause) {
    throw new ToolError(`'${file}' is not a record of generated code that this version can read.`, {
      code: 'bad-generated',
      hint: 'Bring back the version that git has of it.',
      file,
      cause,
    });
  }
}

/** True if the service is set up. */
export function hasGeneratedCode(workspace: Pick<Workspace, 'read'>, service: Pick<Placed, 'outbox'>): boolean {
  return workspace.read(generatedFile(service)) !== null;
}

/** Returns the fields of a record as they are stored, without unpacking its files. Empty if there is none. */
export function peekRecord(
  workspace: Pick<Workspace, 'read'>,
  service: Pick<Placed, 'outbox'>,
): Readonly<Record<string, unknown>> {
  return toObject(parseLooseJson(workspace.read(generatedFile(service)) ?? '{}'));
}

/** The same workspace, with records that list no files. Saving a rewrite adds to these lists after its verification. */
export function withoutRecordedFiles(workspace: Workspace): Workspace {
  const read = (file: string): string | null => {
    const text = workspace.read(file);
    return text !== null && file.endsWith(`/${recordName}`) ? text.replace(/"files": \{[^{}]*\}/, '"files": {}') : text;
  };
  return { ...workspace, read };
}

function parse(text: string, { root, outbox }: Placed): GeneratedCode {
  const { schemaVersion, version, orm, database, tables, module, files } = toObject(JSON.parse(text));
  const known = {
    orm: ormIds.find((id) => id === orm) ?? null,
    database: (['postgresql', 'mysql', 'mariadb', 'sqlite', 'mongodb'] as const).find((id) => id === database) ?? null,
  };
  if (
    ![1, 2, SCHEMA_VERSION].includes(schemaVersion as number) ||
    !isObject(files) ||
    (module !== null && typeof module !== 'string')
  )
    throw new Error('not of this form');
  return {
    version: typeof version === 'string' ? version : undefined,
    stack: known,
    tables: checkConfig({ tables }, generatedFile({ outbox })).tables ?? defaultConfig.tables,
    module: module === null ? null : joinPath(root, module),
    files: new Map(Object.entries(files).map(([name, packed]) => [name, isChecksum(packed) ? packed : unpack(packed)])),
  };
}

/** The change that keeps a record; a sink writes it, after the files that it is about. One line for each file, sorted, so that two branches merge. */
export function writeGenerated(
  workspace: Pick<Workspace, 'read'>,
  service: Placed,
  { version, stack, tables, module, files }: GeneratedCode,
): Change {
  const file = generatedFile(service);
  const before = workspace.read(file);
  const present = toObject(before === null ? null : JSON.parse(before));
  // Another version of zlib packs the same text otherwise: what is the same stays.
  const packed = toObject(present['files']);
  const stored = (name: string, text: string): unknown => {
    if (isChecksum(text)) return text;
    if (isRuntimeFile(service, joinPath(service.outbox, name))) return checksumOf(text);
    return packed[name] !== undefined && unpack(packed[name]) === text ? packed[name] : pack(text);
  };
  const texts = [...files].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, text]) => [name, stored(name, text)]);
  const record = {
    schemaVersion: SCHEMA_VERSION,
    version,
    orm: stack.orm,
    database: stack.database,
    tables,
    module: module === null ? null : path.posix.relative(service.root, module),
    files: Object.fromEntries(texts) as unknown,
  };
  return {
    file,
    before,
    after: JSON.stringify(record) === JSON.stringify(present) ? before : `${JSON.stringify(record, null, 2)}\n`,
  };
}

/** Packed, so that no search and replace over the whole project changes it: an edit of the user would then look like none. */
function pack(text: string): string {
  return gzipSync(text, { level: 9 }).toString('base64');
}

/** Throws when the text is not the one that was packed. */
function unpack(packed: unknown): string {
  return gunzipSync(Buffer.from(String(packed), 'base64')).toString('utf8');
}
