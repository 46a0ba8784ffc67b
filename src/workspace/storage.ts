import { composedDatabase } from './compose.js';
import { connectionsIn, findWritten, type Connection } from './connections.js';
import {
  databaseTypes,
  isSharedWith,
  readDataSourceTexts,
  readSharedDataSourceTexts,
  type Database,
} from './data-source.js';
import { isInFolder, isOfTests, joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** A detected value. */
export interface Detected<Value> {
  readonly value: Value;
  /** Why it may be wrong; missing if the project states it. */
  readonly guess?: string;
}

/** Returns the TypeORM data source that a service writes to: one of its own, or else one of a library that it uses. */
export function detectConnection(workspace: Workspace, root: string): Detected<Connection | null> {
  const isDescribed = ({ database, folder }: Connection): boolean => database !== null || folder !== null;
  const own = connectionsIn(workspace, readDataSourceTexts(workspace, root), root).filter(isDescribed);
  const all = own.length > 0 ? own : sharedConnections(workspace, root).filter(isDescribed);
  const live = all.filter(({ file }) => !isOfTests(file) && !isInInnerPackage(workspace, root, file));
  const candidates = live.length > 0 ? live : all;
  const written = areAlike(candidates) ? [] : findWritten(workspace, root, candidates);
  const likely = written.length > 0 ? written : candidates;
  const chosen = findDefault(likely, candidates) ?? likely[0];
  if (chosen === undefined) return { value: null };
  // The application and the migration tool often have a copy each, and only the tool's names the folder.
  const twins = candidates.filter((other) => areAlike([chosen, other]));
  const value = {
    ...chosen,
    database: chosen.database ?? twins.find(({ database }) => database !== null)?.database ?? null,
    folder: chosen.folder ?? twins.find(({ folder }) => folder !== null)?.folder ?? null,
  };
  if (areAlike(likely)) return { value };
  const files = [...new Set(likely.map(({ file }) => `'${file}'`))].join(', ');
  return { value, guess: `the service may write to several data sources, in ${files}` };
}

/** The migration tool's copy of a named data source has no name, so it looks like the default one. Its database tells it apart. */
function findDefault(likely: readonly Connection[], all: readonly Connection[]): Connection | undefined {
  const isUnnamed = ({ handles }: Connection): boolean => handles.includes('default');
  const ofNamed = all.filter((each) => !isUnnamed(each)).map(({ database }) => database);
  const unnamed = likely.filter(isUnnamed);
  return unnamed.find(({ database }) => database !== null && !ofNamed.includes(database)) ?? unnamed[0];
}

/** Whether a file below `root` belongs to another package than `root` does. */
export function isInInnerPackage(workspace: Workspace, root: string, file: string): boolean {
  const folder = joinPath(file, '..');
  if (folder === root || !isInFolder(folder, root)) return false;
  return workspace.read(joinPath(folder, 'package.json')) !== null || isInInnerPackage(workspace, root, folder);
}

function sharedConnections(workspace: Workspace, root: string): readonly Connection[] {
  return connectionsIn(workspace, readSharedDataSourceTexts(workspace, root), '.');
}

/** Whether data sources agree in everything that they state. */
function areAlike(connections: readonly Connection[]): boolean {
  return (['database', 'folder'] as const).every(
    (key) => new Set(connections.flatMap((each) => each[key] ?? [])).size <= 1,
  );
}

const drivers: Readonly<Record<string, Database>> = {
  // MikroORM's own come first: it brings the low-level driver with them.
  '@mikro-orm/postgresql': 'postgresql',
  '@mikro-orm/mysql': 'mysql',
  '@mikro-orm/mariadb': 'mariadb',
  pg: 'postgresql',
  'pg-promise': 'postgresql',
  mysql2: 'mysql',
  mysql: 'mysql',
  mariadb: 'mariadb',
  postgres: 'postgresql',
  'kysely-postgres-js': 'postgresql',
  '@prisma/adapter-pg': 'postgresql',
  'better-sqlite3': 'sqlite',
  sqlite3: 'sqlite',
};

/** Returns a service's database by its drivers. If it has none or several, the `client` or `dialect` in its settings decides, or else that of its libraries. */
export function databaseByDrivers(
  workspace: Workspace,
  root: string,
  dependencies: ReadonlySet<string>,
): Detected<Database | null> {
  const installed = Object.keys(drivers).filter((driver) => dependencies.has(driver));
  const databases = [...new Set(installed.flatMap((driver) => drivers[driver] ?? []))];
  if (databases.length === 1) return { value: databases[0] ?? null };
  const own = findNamedDatabases(workspace, filesIn(workspace, root));
  const shared = (): readonly string[] => workspace.files().filter((file) => isSharedWith(workspace, root, file));
  const named = new Set(
    own.length > 0 || databases.length === 0
      ? own
      : findNamedDatabases(workspace, shared()).filter((each) => databases.includes(each)),
  );
  // Beside a server, SQLite is for development and tests.
  if (named.size > 1) named.delete('sqlite');
  const [first] = named;
  if (first !== undefined && named.size === 1) return { value: first };
  if (databases.length === 0) return { value: null };
  return { value: first ?? databases[0] ?? null, guess: `the service has several drivers: ${installed.join(', ')}` };
}

/** A union of names, as in the generated runtime, is a type and no setting. */
const DIALECT_SETTING = /\b(?:client|dialect)['"]?\s*:\s*['"`]([\w-]+)['"`](?!\s*\|[^|])/gi;

function findNamedDatabases(workspace: Workspace, files: readonly string[]): readonly Database[] {
  return files
    .filter((file) => /\.(?:[cm]?[jt]s|json)$/.test(file) && !isOfTests(file))
    .flatMap((file) => [...(workspace.read(file) ?? '').matchAll(DIALECT_SETTING)])
    .flatMap(([, name = '']) => drivers[name] ?? databaseTypes[name] ?? []);
}

/** The drivers and ORMs say `mysql` for MariaDB too. */
export function withMysqlFlavour(
  workspace: Workspace,
  root: string,
  detected: Detected<Database | null>,
): Detected<Database | null> {
  if (detected.value !== 'mysql') return detected;
  const composed = composedDatabase(workspace, root);
  if (composed !== null) return { ...detected, value: composed };
  return { guess: 'the same driver serves MariaDB, and no Compose file tells which it is', ...detected };
}

/** Returns the folder of the migrations of a service's TypeORM data source; null if nothing names one. */
export function detectMigrationDirectory(workspace: Workspace, root: string): Detected<string | null> {
  const connection = detectConnection(workspace, root).value;
  const named = connection?.folder ?? null;
  if (named !== null && filesIn(workspace, named).length > 0) return { value: named };
  const others = connectionsIn(workspace, readDataSourceTexts(workspace, root), root)
    .map(({ folder }) => folder)
    .filter((folder) => folder !== named);
  const around = connection === null || isInFolder(connection.file, root) ? root : joinPath(connection.file, '..');
  const existing = [
    ...new Set(
      filesIn(workspace, around)
        .filter(isMigration)
        .map((file) => joinPath(file, '..')),
    ),
  ].filter((folder) => !others.includes(folder));
  const beside = existing.filter(
    (folder) => connection !== null && isInFolder(folder, joinPath(connection.file, '..')),
  );
  const [folder, second] = (beside.length > 0 ? beside : existing).toReversed();
  if (folder !== undefined && second === undefined) return { value: folder };
  if (named !== null) return { value: named };
  if (folder !== undefined) return { value: folder, guess: `'${second}' has migrations too` };
  const shared = sharedConnections(workspace, root).find(
    (other) => other.folder !== null && other.database === connection?.database,
  );
  return shared === undefined
    ? { value: null, guess: 'no folder of migrations could be read from a data source, so add this one to yours' }
    : { value: shared.folder, guess: `only '${shared.file}', outside the service, names a folder` };
}

function isMigration(file: string): boolean {
  return /(?:^|\/)migrations?\/[^/]*\d{10,}[^/]*\.[cm]?[jt]s$/i.test(file);
}
