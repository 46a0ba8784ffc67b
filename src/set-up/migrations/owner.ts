// A database has one history of migrations, however many projects of a workspace use it.
import path from 'node:path';
import { findSpecifiers } from '../../core/import-specifiers.js';
import { oncePerPair } from '../../core/memo.js';
import { projectOf } from '../../editing/project.js';
import { findParts } from '../../workspace/manifests.js';
import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { librariesOf } from '../../workspace/prisma.js';
import { hasOwnConnection } from '../../workspace/standalone.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

/** Returns the folder of a project's migrations, or null if it has none. */
type FindFolder = (root: string) => string | null;

/** The files that configure a migration tool. */
const SETTINGS =
  /^(?:knexfile\..*|.*\.prisma|(?:drizzle|mikro-orm|kysely)\.config\..*|database\.json|doctrine_migrations\..*)$/;

/** Returns the folders below `root` that have the settings of a migration tool. */
export function findToolSettings(workspace: Workspace, root: string): readonly string[] {
  const listed = filesIn(workspace, root).filter((file) => SETTINGS.test(path.posix.basename(file)));
  // The workspace lists no hidden files.
  const hidden = workspace.read(joinPath(root, '.sequelizerc')) === null ? [] : [root];
  return [...hidden, ...listed.map((file) => joinPath(file, '..'))];
}

/** Returns the root of the project with the migrations of a service's database. That is the service's own, unless just one other fits. */
export function findMigratingProject(workspace: Workspace, root: string, findFolder: FindFolder): string {
  const projects = listProjects(workspace).filter((each) => each !== root);
  if (projects.length === 0 || findFolder(root) !== null) return root;
  const hasMigrations = (each: string): boolean => findFolder(each) !== null;
  const connects = (each: string): boolean => hasOwnConnection(workspace, each);
  const others = projects.filter((each) => !isInFolder(root, each));
  const libraries = findLibraries(workspace, root);
  const connecting = connects(root) ? [] : libraries.filter(connects);
  const usesSameConnection = (each: string): boolean =>
    !connects(each) && findLibraries(workspace, each).some((library) => connecting.includes(library));
  // A package with a connection of its own is independent of the workspace around it.
  const mayInherit = connecting.length > 0 || workspace.read(joinPath(root, 'package.json')) === null;
  const outer = projects.filter((each) => mayInherit && isInFolder(root, each));
  const isUnconfigured = [root, ...libraries].every((each) => findToolSettings(workspace, each).length === 0);
  const hasOwnMigrations = (each: string): boolean => {
    const folder = findFolder(each);
    return folder !== null && others.every((other) => !isInFolder(folder, other));
  };
  const preferences: readonly (() => readonly string[])[] = [
    // The settings of the workspace may name a folder in a library.
    () => outer.filter((each) => isUnconfigured && findToolSettings(workspace, each).includes(each)).slice(0, 1),
    () => connecting.filter(hasMigrations),
    // A library without a connection has the schema for the connection of its users.
    () => libraries.filter((each) => !connects(each) && hasMigrations(each)),
    () => outer.filter(hasOwnMigrations).slice(0, 1),
    () => others.filter((each) => connecting.length > 0 && hasMigrations(each) && usesSameConnection(each)),
  ];
  for (const find of preferences) {
    const [only, another] = find();
    if (only !== undefined) return another === undefined ? only : root;
  }
  return root;
}

/** The deepest first. A library of Nest's monorepo has only a tsconfig. */
function listProjects(workspace: Workspace): readonly string[] {
  const ofNest = workspace.files().flatMap((file) => (file.endsWith('/tsconfig.lib.json') ? joinPath(file, '..') : []));
  return [...new Set([...findParts(workspace), ...ofNest])].sort((a, b) => b.length - a.length);
}

/** Returns the projects that one depends on or imports, directly or through others. */
function findLibraries(workspace: Workspace, root: string): readonly string[] {
  const reached = new Set([root]);
  // The loop also visits the projects that it adds.
  for (const each of reached) for (const library of findDirectLibraries(workspace, each)) reached.add(library);
  return [...reached].slice(1);
}

/** A library that is imported by a path or an alias is in no package.json. */
const findDirectLibraries = oncePerPair((workspace: Workspace, root: string): readonly string[] => {
  const projects = listProjects(workspace).filter((each) => !isInFolder(root, each));
  const { resolve } = projectOf(workspace);
  const imported = filesIn(workspace, root)
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isOfTests(file))
    .flatMap((file) => findSpecifiers(workspace.read(file) ?? '').flatMap((each) => resolve(each, file) ?? []))
    .filter((file) => !isInFolder(file, root))
    .flatMap((file) => projects.find((each) => isInFolder(file, each)) ?? []);
  return [...new Set([...librariesOf(workspace, root), ...imported])];
});
