// A database has one history of migrations, however many projects of a workspace use it.
import { findSpecifiers } from '../../core/import-specifiers.js';
import { oncePerPair } from '../../core/memo.js';
import { projectOf } from '../../editing/project.js';
import { findParts } from '../../workspace/manifests.js';
import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { librariesOf } from '../../workspace/prisma.js';
import { hasOwnConnection } from '../../workspace/standalone.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

/** Returns the root of the project with the migrations of a service's database. That is the service's own, unless just one other fits. */
export function findMigratingProject(
  workspace: Workspace,
  root: string,
  hasMigrations: (root: string) => boolean,
): string {
  const others = listProjects(workspace).filter((each) => !isInFolder(root, each));
  if (others.length === 0 || hasMigrations(root)) return root;
  const connects = (each: string): boolean => hasOwnConnection(workspace, each);
  const libraries = findLibraries(workspace, root);
  const connecting = connects(root) ? [] : libraries.filter(connects);
  const usesSameConnection = (each: string): boolean =>
    findLibraries(workspace, each).some((library) => connecting.includes(library));
  const preferences: readonly (() => readonly string[])[] = [
    () => connecting.filter(hasMigrations),
    // A library without a connection has the schema for the connection of its users.
    () => libraries.filter((each) => !connects(each) && hasMigrations(each)),
    () =>
      others.filter(
        (each) => connecting.length > 0 && hasMigrations(each) && !connects(each) && usesSameConnection(each),
      ),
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
