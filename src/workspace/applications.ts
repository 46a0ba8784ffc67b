// Tells the applications of a workspace from its other projects, and from each other where they share a package.json.
import { hasPoolCall } from '../core/scope-names.js';
import { readObject } from './json.js';
import { readNestApplications, type NestProject } from './manifests.js';
import { isInFolder, isOfTests, joinPath } from './paths.js';
import { hasOwnConnection } from './standalone.js';
import { filesIn, type Workspace } from './workspace.js';

const SCRIPT = /\.[cm]?[jt]sx?$/;
const TEST_SUPPORT = /(?:^|\/)(?:support|fixtures|helpers|cypress)\/|\.(?:config|d|cy)\.[cm]?[jt]s$|(?:^|\/)\.[^/]+$/;
const ENTRY = /^(?:(?:apps|services)\/[^/]+\/(?:src\/)?(?:main|server)|apps\/[^/]+\/src\/(?:index|app))\.[cm]?[jt]s$/;

/** A variable of the environment, or the literal value of the option `database`. */
const ADDRESS = /(?<=(?:env\.|['"]))[A-Z][A-Z\d_]+\b|(?<=\bdatabase['"]?\s*:\s*)['"][\w-]+['"]/g;
const NAMES_DATABASE =
  /^['"]|(?:^|_)(?:DB|DATABASE|POSTGRES(?:QL)?|PG|MYSQL|MARIADB|MONGO(?:DB)?)_(?:\w+_)?(?:URL|URI|DSN|NAME|DATABASE|DB)$/;
const SIDE_DATABASE = /(?:^|[_'"-])(?:test|shadow|replica|read|readonly|direct)(?:$|[_'"-])/i;

/** Returns the scripts below a folder, relative to it. */
function listScripts(workspace: Workspace, root: string): readonly string[] {
  const start = root === '.' ? 0 : root.length + 1;
  return filesIn(workspace, root).flatMap((file) => (SCRIPT.test(file) ? file.slice(start) : []));
}

export function isSetUpIn(workspace: Workspace, root: string): boolean {
  return filesIn(workspace, root).some((file) => file.endsWith('/.generated.json'));
}

/** True for a project of end-to-end tests, and for any that has nothing but tests and what those need. */
export function isTestProject(workspace: Workspace, root: string): boolean {
  if (/(?:^|[/_.-])e2e(?:[_.-][^/]*)?$/.test(root)) return true;
  const scripts = listScripts(workspace, root);
  return scripts.some(isOfTests) && scripts.every((file) => isOfTests(file) || TEST_SUPPORT.test(file));
}

export function isNxLibrary(workspace: Workspace, root: string): boolean {
  return readObject(workspace, joinPath(root, 'project.json'))['projectType'] === 'library';
}

/** Returns the applications of a package if they use different databases, so that each needs its own outbox. Otherwise none. */
export function findSeparateApplications(workspace: Workspace, root: string): readonly NestProject[] {
  const applications = readNestApplications(workspace, root) ?? findByEntry(workspace, root);
  if (applications.length < 2) return [];
  const listSources = (folder: string): readonly string[] =>
    listScripts(workspace, folder).flatMap((file) => (isOfTests(file) ? [] : joinPath(folder, file)));
  // Earlier releases gave all of them one outbox.
  const usesOuterOutbox = (each: NestProject): boolean =>
    !isSetUpIn(workspace, each.root) &&
    listSources(each.root).some((file) => hasPoolCall(workspace.read(file) ?? '', '%'));
  const outside = listSources(root).filter((file) => applications.every((each) => !isInFolder(file, each.root)));
  const connected = applications.filter((each) => hasOwnConnection(workspace, each.root));
  const migrated = connected.filter((each) =>
    filesIn(workspace, each.root).some((file) => /\/migrations\//.test(file)),
  );
  const databases = applications
    .map((each) => nameDatabases(workspace, connected.includes(each) ? listSources(each.root) : outside))
    .filter((names) => names !== '');
  const differ = migrated.length > 1 || new Set(databases).size > 1;
  return differ && !applications.some(usesOuterOutbox) ? applications : [];
}

function findByEntry(workspace: Workspace, root: string): readonly NestProject[] {
  const folders = listScripts(workspace, root)
    .filter((file) => ENTRY.test(file))
    .map((file) => file.split('/').slice(0, 2).join('/'));
  return [...new Set(folders)]
    .filter((folder) => workspace.read(joinPath(root, folder, 'package.json')) === null)
    .map((folder) => ({ name: folder.slice(folder.indexOf('/') + 1), root: joinPath(root, folder), source: null }));
}

/** Returns the variables and literals by which these files name a database, as one string. */
function nameDatabases(workspace: Workspace, files: readonly string[]): string {
  const names = files
    .filter((file) => !/[/-]outbox\//.test(file))
    .flatMap((file) => workspace.read(file)?.match(ADDRESS) ?? [])
    .filter((name) => NAMES_DATABASE.test(name) && !SIDE_DATABASE.test(name))
    .map((name) => name.replace(/['"]/g, ''));
  return [...new Set(names)].sort().join();
}
