import type { ServiceConfig } from '../core/config.js';
import { isOfTests, joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** Text of one file that opens a connection. */
export interface DataSourceText {
  readonly file: string;
  readonly text: string;
}

/** Where projects keep their connection: it counts before that of any other file. */
const likelyFile = /(?:data-?source|orm|database|db|connection|postgres|mysql|config|module)[^/]*\.[cm]?[jt]s$/i;
/** Where TypeORM looks by itself up to version 0.3. */
const ormconfig = /(?:^|\/)ormconfig\.(?:[cm]?[jt]s|json)$/;
const makesDataSource = /\bnew\s+DataSource\s*\(/;
const opensConnection =
  /new\s+DataSource\s*\(|TypeOrmModule\s*\.\s*forRoot|DataSourceOptions|TypeOrmOptionsFactory|TypeOrmModuleOptions|createConnection\s*\(/;

/** Files of a service that open a database connection, by a textual look; none of the project's code is run. */
export function readDataSourceTexts(workspace: Workspace, root: string): readonly DataSourceText[] {
  const scripts = filesIn(workspace, root).filter((file) => /\.[cm]?[jt]s$/.test(file) || ormconfig.test(file));
  const isLikely = (file: string): boolean => likelyFile.test(file) || ormconfig.test(file);
  const others = scripts.filter((file) => !isLikely(file) && !isOfTests(file));
  return [...scripts.filter(isLikely), ...others].flatMap((file) => {
    const text = workspace.read(file);
    if (text === null || !(ormconfig.test(file) || (isLikely(file) ? opensConnection : makesDataSource).test(text)))
      return [];
    // Names in quotes, as JSON has them, are read like those of a script.
    return [{ file, text: file.endsWith('.json') ? text.replace(/"(\w+)"(?=\s*:)/g, '$1') : text }];
  });
}

/** What speaks SQL. */
export type Database = Exclude<ServiceConfig['database'], 'mongodb' | null>;

/** As TypeORM and Prisma name them. */
export const databaseTypes: Readonly<Record<string, Database>> = {
  postgres: 'postgresql',
  postgresql: 'postgresql',
  cockroachdb: 'postgresql',
  'aurora-postgres': 'postgresql',
  mysql: 'mysql',
  'aurora-mysql': 'mysql',
  mariadb: 'mariadb',
  sqlite: 'sqlite',
  'better-sqlite3': 'sqlite',
};

/** Drivers, for projects whose connection is put together from the environment. */
const drivers: readonly (readonly [string, Database])[] = [
  ['pg', 'postgresql'],
  ['mysql2', 'mysql'],
  ['mysql', 'mysql'],
  ['mariadb', 'mariadb'],
  ['better-sqlite3', 'sqlite'],
  ['sqlite3', 'sqlite'],
];

export function detectDatabase(texts: readonly DataSourceText[], dependencies: ReadonlySet<string>): Database | null {
  for (const { text } of texts) {
    for (const match of text.matchAll(/\btype\s*:\s*['"`]([\w-]+)['"`]/g)) {
      const database = databaseTypes[match[1] ?? ''];
      if (database) return database;
    }
  }
  const installed = drivers.filter(([driver]) => dependencies.has(driver)).map(([, database]) => database);
  return installed[0] ?? null;
}

/** Folder of the migrations: where some are, else where the connection looks for them. Null when neither tells. */
export function detectMigrationDirectory(
  workspace: Workspace,
  service: { readonly root: string; readonly texts: readonly DataSourceText[] },
): string | null {
  const existing = filesIn(workspace, service.root).filter((file) =>
    /(?:^|\/)migrations?\/[^/]*\d{10,}[^/]*\.[cm]?[jt]s$/i.test(file),
  );
  const last = existing.at(-1);
  if (last !== undefined) return joinPath(last, '..');
  for (const { file, text } of service.texts) {
    const list = /\bmigrations\s*:\s*\[([^\]]*)\]/.exec(text)?.[1];
    const folder = list === undefined ? null : folderOf(list, { file, root: service.root });
    if (folder !== null) return folder;
  }
  return null;
}

/** `__dirname + '/migrations/*{.ts,.js}'` is beside the file; `'src/migrations/*.ts'` starts at the service's root. */
function folderOf(list: string, { file, root }: { readonly file: string; readonly root: string }): string | null {
  const literal = /['"`](?:\$\{[^}]*\})?([^'"`]*)['"`]/.exec(list)?.[1];
  if (literal === undefined) return null;
  const path = literal
    .replace(/\/?[^/]*[*{][\s\S]*$/, '')
    .replace(/\/[^/]*\.[cm]?[jt]s$/, '')
    .replace(/^dist\//, 'src/');
  if (path === '' || !/^[\w./-]+$/.test(path)) return null;
  const isBesideFile = /__dirname|import\.meta/.test(list);
  const folder = isBesideFile ? joinPath(file, '..', path) : joinPath(root, path);
  return folder.startsWith('..') || folder.startsWith('/') ? null : folder;
}
