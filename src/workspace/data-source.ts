import type { ServiceConfig } from '../core/config.js';
import { oncePerObject } from '../core/memo.js';
import { findManifests, findNestProjects } from './manifests.js';
import { isInFolder, isOfTests } from './paths.js';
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
  /new\s+DataSource\s*\(|TypeOrmModule\s*\.\s*forRoot|DataSourceOptions|(?:Postgres|Mysql)ConnectionOptions|TypeOrmOptionsFactory|TypeOrmModuleOptions|createConnection\s*\(/;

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

const layoutOf = oncePerObject((workspace: Workspace) => ({
  texts: readDataSourceTexts(workspace, '.'),
  deepestFirst: findManifests(workspace).toSorted((a, b) => b.root.length - a.root.length),
  applications: findNestProjects(workspace),
}));

/** Returns the data sources outside a service that it can use: those of its libraries and of the repository's root. */
export function readSharedDataSourceTexts(workspace: Workspace, root: string): readonly DataSourceText[] {
  return layoutOf(workspace).texts.filter(({ file }) => isSharedWith(workspace, root, file));
}

/** True for a file outside a service that is in one of its libraries, or belongs to the repository's root. */
export function isSharedWith(workspace: Workspace, root: string, file: string): boolean {
  const { deepestFirst, applications } = layoutOf(workspace);
  const own = deepestFirst.find((manifest) => isInFolder(root, manifest.root));
  if (isInFolder(file, root) || applications.some((application) => isInFolder(file, application.root))) return false;
  const owner = deepestFirst.find((manifest) => isInFolder(file, manifest.root));
  return owner === undefined || owner.root === '.' || owner === own || own?.dependencies.has(owner.name ?? '') === true;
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
