import path from 'node:path';
import type { Dialect } from '../../../sql/tables.js';
import { manifestIn, toObject } from '../../../workspace/json.js';
import { isInFolder, joinPath } from '../../../workspace/paths.js';
import { datasourceIn, generatesInto, librariesOf, providerIn } from '../../../workspace/prisma.js';
import { modelsOf, narrowSchemas } from '../../../workspace/prisma-choice.js';
import { filesIn } from '../../../workspace/workspace.js';
import { firstFile } from '../script.js';
import type { MigrationSource, ToolProject } from '../tool.js';

/** The project's schema, read as text: the file with the datasource, and those that belong to it. */
export interface PrismaSchema {
  readonly main: MigrationSource;
  readonly files: readonly MigrationSource[];
  /** As the datasource names it. */
  readonly provider: string | null;
  /** Schemas of the database that the datasource lists; null: it lists none. */
  readonly schemas: readonly string[] | null;
  /** Folder of the migrations. */
  readonly migrations: string;
  readonly models: readonly PrismaModel[];
  /** The service's other files with a datasource. */
  readonly others: readonly string[];
}

export interface PrismaModel {
  readonly name: string;
  readonly table: string;
  readonly file: string;
  readonly fields: readonly string[];
}

/** Every schema that may be the service's: one, unless nothing tells which. Those of the whole project count where the service has none. */
export function readSchemas(project: ToolProject): readonly PrismaSchema[] {
  const { workspace, root } = project;
  const all = workspace
    .files()
    .filter((file) => file.endsWith('.prisma'))
    .map((file) => ({ file, text: workspace.read(file) ?? '' }));
  const mains = all.filter(({ text }) => datasourceIn(text) !== null);
  const own = mains.filter(({ file }) => isInFolder(file, root));
  const configured = settings(project);
  const named = mains.filter(({ file }) => configured.schema !== null && isInFolder(file, configured.schema));
  const libraries = librariesOf(workspace, root);
  const imported = mains.filter(({ file }) => libraries.some((library) => isInFolder(file, library)));
  const usual = mains.filter(
    ({ file }) => isInFolder(file, joinPath(root, 'prisma')) || generatesInto(workspace, file, root),
  );
  const near = [named, usual, own, imported].find((schemas) => schemas.length > 0) ?? mains;
  return choose(project, near).map((main) => {
    const folder =
      configured.schema !== null && isInFolder(main.file, configured.schema) && configured.schema !== main.file
        ? configured.schema
        : path.posix.dirname(main.file);
    const beside = all.filter((each) => each !== main && isInFolder(each.file, folder) && !mains.includes(each));
    const others = near.filter((each) => each !== main).map(({ file }) => file);
    return { ...describe(main, [main, ...beside], configured.migrations ?? migrationsOf(project, main)), others };
  });
}

/** Returns the schemas for the service's database that it most likely writes to. Of copies of one schema, that with the migrations counts. */
function choose(project: ToolProject, near: readonly MigrationSource[]): readonly MigrationSource[] {
  const { workspace, root, database } = project;
  const prefer = (
    all: readonly MigrationSource[],
    test: (each: MigrationSource) => boolean,
  ): readonly MigrationSource[] => (all.some(test) ? all.filter(test) : all);
  const files = near.map(({ file }) => file);
  const fitting = prefer(near, ({ text }) =>
    dialectsOf(providerIn(datasourceIn(text) ?? '')).some((each) => each === database),
  );
  const narrowed = narrowSchemas(
    workspace,
    root,
    fitting.map(({ file }) => file),
  );
  const likely = fitting.filter(({ file }) => narrowed.includes(file));
  const contents = likely.map(({ file, text }) =>
    [providerIn(datasourceIn(text) ?? ''), ...[...modelsOf(workspace, file, files)].sort()].join(),
  );
  if (new Set(contents).size !== 1) return likely;
  const migrated = prefer(likely, (each) => filesIn(workspace, migrationsOf(project, each)).length > 0);
  return prefer(migrated, ({ file }) => path.posix.basename(file) === 'schema.prisma');
}

/** A schema such as `mysql-schema.prisma` may have its migrations in `mysql-migrations`. */
function migrationsOf({ workspace }: ToolProject, { file }: MigrationSource): string {
  const own = file.replace(/schema([^/]*)\.prisma$/, 'migrations$1');
  return own !== file && filesIn(workspace, own).length > 0 ? own : joinPath(file, '../migrations');
}

function describe(
  main: MigrationSource,
  files: readonly MigrationSource[],
  migrations: string,
): Omit<PrismaSchema, 'others'> {
  const datasource = datasourceIn(main.text) ?? '';
  const listed = /\bschemas\s*=\s*\[([^\]]*)\]/.exec(datasource)?.[1];
  return {
    main,
    files,
    migrations,
    provider: providerIn(datasource),
    schemas: listed === undefined ? null : [...listed.matchAll(/"([^"]+)"/g)].map(([, name = '']) => name),
    models: files.flatMap(modelsIn),
  };
}

function modelsIn({ file, text }: MigrationSource): PrismaModel[] {
  return [...text.matchAll(/^[ \t]*(?:model|view)\s+(\w+)\s*\{([^]*?)^[ \t]*\}/gm)].map(([, name = '', body = '']) => ({
    name,
    file,
    table: /@@map\(\s*(?:name\s*:\s*)?"([^"]+)"/.exec(body)?.[1] ?? name,
    fields: [...body.matchAll(/^\s*([a-z]\w*)\s+\w/gm)].map(([, field = '']) => field),
  }));
}

/** In the order in which Prisma looks for them. Beside Prisma 8, `prisma.config` is that version's. */
const CONFIG_NAMES = [
  /^prisma7\.config\.[cm]?[jt]s$/,
  /^prisma7\.[cm]?[jt]s$/,
  /^prisma\.config\.[cm]?[jt]s$/,
  /^prisma\.[cm]?[jt]s$/,
];

/** The short names count only in `.config`. Elsewhere, such a file makes the client. */
function isConfig({ file }: { readonly file: string }): boolean {
  return /\.config[./]/.test(file);
}

/** What package.json and prisma.config say, as far as it is written out. */
function settings(project: ToolProject): { readonly schema: string | null; readonly migrations: string | null } {
  const { workspace, root } = project;
  const config = CONFIG_NAMES.flatMap((name) => firstFile(project, name) ?? []).find(isConfig) ?? null;
  const folder = config === null ? root : path.posix.dirname(config.file).replace(/(?:^|\/)\.config$/, '') || '.';
  const inConfig = (pattern: RegExp): string | null => pathIn(pattern.exec(config?.text ?? '')?.[1] ?? '', folder);
  const inManifest = toObject(manifestIn(workspace, root)['prisma'])['schema'];
  return {
    schema: inConfig(/\bschema\s*:\s*([^\n]+)/) ?? (typeof inManifest === 'string' ? joinPath(root, inManifest) : null),
    migrations: inConfig(/\bmigrations\s*:\s*\{[^}]*?\bpath\s*:\s*([^\n]+)/),
  };
}

/** `'prisma/schema'` or `path.join('prisma', 'schema')`; null where it is computed. */
function pathIn(expression: string, folder: string): string | null {
  const value =
    /^(?:(?:path\.)?(?:join|resolve)\(\s*)?((?:(?:__dirname|import\.meta\.dirname)\s*,\s*)?(?:["'][^"']*["']\s*,?\s*)+)/.exec(
      expression,
    )?.[1];
  const parts = [...(value ?? '').matchAll(/["']([^"']*)["']/g)].map(([, part = '']) => part);
  return parts.length === 0 ? null : joinPath(folder, ...parts);
}

/** What a provider is here; null for one that the tables are not described for. */
export function dialectsOf(provider: string | null): readonly Dialect[] {
  if (provider === 'postgresql' || provider === 'postgres') return ['postgresql'];
  if (provider === 'mysql') return ['mysql', 'mariadb'];
  return provider === 'sqlite' ? ['sqlite'] : [];
}
