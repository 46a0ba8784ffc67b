import { oncePerObject, oncePerText } from '../core/memo.js';
import type { SkippedFile } from '../core/report.js';
import { isObject, lineOfError, parseLooseJson, readObject, toObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** A package.json of the project. */
export interface Manifest {
  /** Folder of the package, relative to the project root. */
  readonly root: string;
  readonly name: string | null;
  /** Names it needs at run time. */
  readonly dependencies: ReadonlySet<string>;
}

/** Every readable package.json, the root's first. The root of a part of a package has the manifest of that package. */
export function findManifests(workspace: Workspace): readonly Manifest[] {
  const own = manifestsAmong(workspace, workspace.files());
  if (own[0]?.root === '.' || workspace.surroundings === null) return own;
  for (let folder = '..'; ; folder = joinPath(folder, '..')) {
    const file = joinPath(folder, 'package.json');
    if (workspace.read(file) !== null) return [{ ...toManifest(workspace, file), root: '.' }, ...own];
    if (folder === workspace.surroundings.root) return own;
  }
}

/** The manifests that are no JSON: what the packages depend on is unknown. The root's first. */
export function brokenManifests(workspace: Workspace): readonly SkippedFile[] {
  return manifestsAmong(workspace, workspace.files()).flatMap(({ root }) => {
    const file = joinPath(root, 'package.json');
    const text = workspace.read(file);
    if (text === null || isObject(parseLooseJson(text))) return [];
    const line = lineOfError(text);
    return [{ file, line, reason: 'unparsable', message: `not a JSON object, see line ${line}` }];
  });
}

/** The manifests of the packages beside the project. */
export function findManifestsBeside(workspace: Workspace): readonly Manifest[] {
  return manifestsAmong(workspace, workspace.surroundings?.files() ?? []);
}

function manifestsAmong(workspace: Workspace, files: readonly string[]): readonly Manifest[] {
  return manifestFiles(files)
    .map((file) => toManifest(workspace, file))
    .sort((a, b) => Number(b.root === '.') - Number(a.root === '.') || (a.root < b.root ? -1 : 1));
}

const manifestFiles = oncePerObject((files: readonly string[]): readonly string[] =>
  files.filter((file) => file === 'package.json' || file.endsWith('/package.json')),
);

/** A rewrite asks for the manifests at every edit. Each is read every time, so that a cache sees the dependency, but parsed once. */
function toManifest(workspace: Workspace, file: string): Manifest {
  return manifestAt(file)(workspace.read(file) ?? '');
}

const manifestAt = oncePerText((file) =>
  oncePerText((text): Manifest => {
    const content = toObject(parseLooseJson(text));
    const names = [content['dependencies'], content['peerDependencies']].flatMap((group) =>
      Object.keys(toObject(group)),
    );
    return {
      root: joinPath(file, '..'),
      name: typeof content['name'] === 'string' ? content['name'] : null,
      dependencies: new Set(names),
    };
  }),
);

/** An application of a monorepo that has no package.json of its own. */
export interface NestProject {
  readonly name: string;
  readonly root: string;
  readonly source: string | null;
}

const monorepoFolder = /^(?:apps|services|packages)\/([^/]+)\/tsconfig(?:\.app)?\.json$/;

/** Applications that the root's nest-cli.json names, those that are gone left out; without it, folders under apps/, services/ and packages/ with a tsconfig. */
export function findNestProjects(workspace: Workspace): readonly NestProject[] {
  return readNestApplications(workspace, '.') ?? projectsAmong(workspace.files());
}

/** Whether the nest-cli.json of any folder around `root` names it as an application. */
export function isNestApplication(workspace: Workspace, root: string): boolean {
  return foldersUp(root).some((folder) => readNestApplications(workspace, folder)?.some((each) => each.root === root));
}

/** Returns null if the folder has no nest-cli.json with projects. */
export function readNestApplications(workspace: Workspace, folder: string): readonly NestProject[] | null {
  const projects = readObject(workspace, joinPath(folder, 'nest-cli.json'))['projects'];
  if (!isObject(projects)) return null;
  return Object.entries(projects).flatMap(([name, value]) => {
    const { root, sourceRoot, type } = toObject(value);
    if (typeof root !== 'string' || type === 'library') return [];
    if (filesIn(workspace, joinPath(folder, root)).length === 0) return [];
    const source = typeof sourceRoot === 'string' ? joinPath(folder, sourceRoot) : null;
    return [{ name, root: joinPath(folder, root), source }];
  });
}

/** Asked for each service. */
const projectsAmong = oncePerObject((files: readonly string[]): readonly NestProject[] => {
  const folders = new Map<string, NestProject>();
  for (const file of files) {
    const name = monorepoFolder.exec(file)?.[1];
    if (name !== undefined) folders.set(name, { name, root: joinPath(file, '..'), source: null });
  }
  return [...folders.values()];
});

/** Folders of the parts of a project: of its packages, of Nest's applications, and those that Nx knows by a `project.json`. */
export function findParts(workspace: Workspace): readonly string[] {
  const ofNx = workspace
    .files()
    .filter((file) => file.endsWith('/project.json'))
    .map((file) => joinPath(file, '..'));
  return [
    ...new Set([
      ...findManifests(workspace).map(({ root }) => root),
      ...findNestProjects(workspace).map(({ root }) => root),
      ...ofNx,
    ]),
  ];
}
