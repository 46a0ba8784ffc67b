import { SQL_DRIVERS } from '../adapters/orm-facts.js';
import { orms } from '../adapters/orms.js';
import { ormIds, type OrmId, type ServiceConfig } from '../core/config.js';
import { findSpecifiers } from '../core/import-specifiers.js';
import { readObject } from './json.js';
import { isInFolder, isOfTests, joinPath } from './paths.js';
import { findRange } from './ranges.js';
import { filesIn, type Workspace } from './workspace.js';
import { librariesOf } from './prisma.js';

const MIGRATION = /(?:^|\/)(?:migrat(?:e|ions?)|seed(?:er)?s?|knexfile)[/.]/;

/**
 * Returns the ORM or driver that a service writes through. An ORM comes before its driver. Of several that remain, it is
 * the one that the service's outbox was generated for, else the one that most of its source files import, or of its libraries'.
 */
export function detectOrm(
  workspace: Workspace,
  { root, outbox }: Pick<ServiceConfig, 'root' | 'outbox'>,
  dependencies: ReadonlySet<string>,
): OrmId | null {
  const { candidates, drivers } = declaredOrms(dependencies);
  const record = readObject(workspace, joinPath(outbox, '.generated.json'));
  const recorded = [...candidates, ...declaredSqlDrivers(dependencies)].find((id) => id === record['orm']);
  if (recorded !== undefined) return recorded;
  if (candidates.length + drivers.length < 2) return candidates[0] ?? null;
  const mostImported = (ids: readonly OrmId[], folders: readonly string[]): OrmId | undefined => {
    const imports = readSources(workspace, folders, outbox).map(importsIn);
    const counts = ids.map((id) => imports.filter((names) => names.some((name) => isOf(id, name))).length);
    return ids[counts.indexOf(Math.max(1, ...counts))];
  };
  return (
    mostImported(candidates, [root]) ??
    mostImported(
      candidates,
      librariesOf(workspace, root).filter((each) => each !== root),
    ) ??
    mostImported(drivers, [root]) ??
    candidates[0] ??
    null
  );
}

/** Returns the ORMs and drivers among some dependencies, without the drivers that they stand on. `drivers` are those of a lone Knex. */
export function declaredOrms(dependencies: ReadonlySet<string>): {
  readonly candidates: readonly OrmId[];
  readonly drivers: readonly OrmId[];
} {
  const declared = ormIds.filter((id) => orms[id].packages.some((name) => dependencies.has(name)));
  const candidates = declared.filter((id) => !declared.some((orm) => orms[orm].standsOn?.includes(id)));
  // Knex often only runs the migrations of a service that queries through the driver.
  return { candidates, drivers: candidates.join() === 'knex' ? declared.filter((id) => id !== 'knex') : [] };
}

/** Returns the SQL drivers that a service's own source imports. It may write through one beside its ORM, or in place of it. */
export function findImportedDrivers(
  workspace: Workspace,
  root: string,
  dependencies: ReadonlySet<string>,
): readonly OrmId[] {
  const isImported = (id: OrmId, text: string): boolean =>
    orms[id].packages.some((name) => text.includes(name)) && importsIn(text).some((name) => isOf(id, name));
  return declaredSqlDrivers(dependencies).filter((id) =>
    readSources(workspace, [root]).some((text) => isImported(id, text)),
  );
}

function declaredSqlDrivers(dependencies: ReadonlySet<string>): readonly OrmId[] {
  return SQL_DRIVERS.filter((id) => orms[id].packages.some((name) => dependencies.has(name)));
}

/** Returns the package that the generated code imports. The data layer `mysql2` also works with `mysql` and `mariadb`. */
export function findMainPackage(workspace: Workspace, root: string, orm: OrmId): string {
  const [main = orm] = orms[orm].packages;
  if (orm !== 'mysql2') return main;
  const declared = orms.mysql2.packages.filter((name) => findRange(workspace, root, name) !== null);
  if (declared.length < 2 || !declared.includes('mariadb')) return declared[0] ?? main;
  // Beside mariadb, the other driver may be there only for Knex's migrations.
  const imported = readSources(workspace, [root]).flatMap(importsIn);
  return (imported.includes('mariadb') ? 'mariadb' : declared[0]) ?? main;
}

/** Returns the text of the source files in some folders, without tests and migrations. */
function readSources(workspace: Workspace, folders: readonly string[], outbox?: string): readonly string[] {
  return folders
    .flatMap((folder) => filesIn(workspace, folder))
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isOfTests(file) && !MIGRATION.test(file))
    .filter((file) => outbox === undefined || !isInFolder(file, outbox))
    .map((file) => workspace.read(file) ?? '');
}

function importsIn(text: string): readonly string[] {
  return findSpecifiers(text.replaceAll(/^[ \t]*\/\/.*$/gm, ''));
}

function isOf(id: OrmId, specifier: string): boolean {
  if (orms[id].importedAs?.test(specifier) === true) return true;
  return orms[id].packages.some((name) => specifier === name || specifier.startsWith(`${name}/`));
}
