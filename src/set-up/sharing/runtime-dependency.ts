import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { listCopyNeeds } from '../../outbox-code/node/copy-limits.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { editJson, manifestIn, parseLooseJson, toObject } from '../../workspace/json.js';
import { version } from '../../workspace/package.js';
import { findManifests } from '../../workspace/manifests.js';
import { findInstallFolder } from '../../workspace/package-manager.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { packageName, packagePlace, usesPackage } from '../../workspace/runtime-package.js';
import { recordedRuntime } from '../../workspace/shared-runtimes.js';
import type { Change } from '../../workspace/sink.js';
import { applicationRoots } from '../../workspace/services.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { isLoadedByOthers, withPlace, type Sharing } from './shared-runtime.js';
import { listImages } from './build-context.js';
import { mayBePublished } from './published.js';
import { admitTarball, findUnmended } from './tarball.js';
import { NAME_THE_ORM } from '../../workspace/handles.js';
import { hasGeneratedCode } from '../../workspace/generated.js';

/** `init --runtime package`. The dependency itself comes with the code that imports it. */
export function dependOnRuntime(workspace: Workspace, given: readonly ServiceConfig[]): Sharing {
  const obstacles = new Map(
    given.filter(hasCodeFor).map((each) => [each, findPackageObstacle(workspace, each, given)]),
  );
  const users = given.filter((each) => obstacles.get(each) === null);
  const reasons = [...obstacles.values()].filter((each) => each !== null);
  if (users.length === 0 && !given.some((each) => each.orm === 'doctrine' || wouldPublishTarball(workspace, each)))
    throw new UsageError(reasons.join(' ') || 'No Node service with a supported ORM or driver was found.', {
      code: 'option-not-possible',
      hint:
        reasons.length === 0 && given.some(({ orm }) => orm === null)
          ? `Run 'outboxify init' without '--runtime package'. ${NAME_THE_ORM}`
          : "Leave out '--runtime package' to get a copy of the runtime.",
    });
  return {
    services: given.map((each) => (users.includes(each) ? withPlace(each, packagePlace) : each)),
    changes: [],
    notes: [
      ...reasons.map((reason) => `${reason} It stays with a copy of the runtime.`),
      ...(users.length > 1 ? ['The package serves one service in a process, so run each in its own.'] : []),
    ],
  };
}

/** What has to be packed and installed for a change of the dependency. */
export interface Packing {
  /** The folders of the packages that depend on the runtime. */
  readonly homes: readonly string[];
  /** Null if the project has its own source for the package. */
  readonly tarball: string | null;
  /** The tarball of an earlier release. */
  readonly replaced?: string;
  /** The files with an install that cannot be shown to find the tarball. */
  readonly unmended?: readonly string[];
}

export interface Dependency extends Packing {
  readonly changes: readonly Change[];
  /** What an image needs, where outboxify cannot provide it. */
  readonly advice?: string;
}

/** The dependency is what a package.json of the project has for it, or else a tarball of this release. */
export function planDependency(workspace: Workspace, service: ServiceConfig): Dependency {
  if (wouldPublishTarball(workspace, service))
    throw new UsageError(describePublished(service), {
      code: 'option-not-possible',
      hint: `Run 'outboxify init --force --runtime copy', or set "private": true in its package.json.`,
    });
  const home = findHome(workspace, service.root);
  const isPackedHere = (folder: string): boolean =>
    path.posix.basename(findOwnTarball(workspace, folder) ?? '') === tarballName();
  const [declared] = [home, ...findManifests(workspace).map((each) => each.root)]
    .filter((folder) => findOwnTarball(workspace, folder) === null || (folder === home && !isPackedHere(home)))
    .flatMap((folder) => readDeclared(workspace, folder) ?? []);
  if (declared !== undefined && !isPackedHere(home)) {
    const changes = addDependency(workspace, home, rebase(declared, '.', home));
    return { changes, homes: [home], tarball: null, advice: describeImage(declared) };
  }
  const tarball = findOwnTarball(workspace, home) ?? joinPath(findTarballFolder(workspace, home), tarballName());
  const changes = [
    ...addDependency(workspace, home, rebase(`file:${tarball}`, '.', home)),
    ...(tarball.startsWith('../') ? [] : admitTarball(workspace, tarball, home)),
  ];
  return { changes, homes: [home], tarball, unmended: findUnmended(workspace, tarball, home, changes) };
}

/** The members of a workspace share one tarball if their images can reach it: that of a package around them, or in the root. */
function findTarballFolder(workspace: Workspace, home: string): string {
  const root = findInstallFolder(workspace.root, home);
  if (root === home || root.startsWith('..')) return home;
  if (listImages(workspace, home).some(({ context }) => context === home)) return home;
  const hasTarball = (folder: string): boolean => findOwnTarball(workspace, folder) === joinPath(folder, tarballName());
  return foldersUp(home).find((folder) => isInFolder(folder, root) && hasTarball(folder)) ?? root;
}

export function tarballName(): string {
  return `outboxify-runtime-${version()}.tgz`;
}

export function findHome(workspace: Workspace, root: string): string {
  return foldersUp(root).find((folder) => workspace.read(joinPath(folder, 'package.json')) !== null) ?? '.';
}

/** Returns the file that a package depends on, if it has the name that some release packs. */
export function findOwnTarball(workspace: Workspace, home: string): string | null {
  return (
    /^file:((?![/~])(?:.*\/)?outboxify-runtime-[\d.]+\.tgz)$/.exec(readDeclared(workspace, home) ?? '')?.[1] ?? null
  );
}

/** A path in the result is relative to the project's root. */
function readDeclared(workspace: Workspace, home: string): string | null {
  const range = toObject(manifestIn(workspace, home)['dependencies'])[packageName];
  return typeof range === 'string' ? rebase(range, home, '.') : null;
}

/** Returns why a service cannot have the runtime as a package, as a sentence. Returns null if it can. */
export function findPackageObstacle(
  workspace: Workspace,
  service: ServiceConfig,
  all: readonly ServiceConfig[],
): string | null {
  const recorded = recordedRuntime(workspace, service.outbox);
  if (recorded !== null && usesPackage(recorded)) return null;
  if (hasGeneratedCode(workspace, service))
    return `'${service.name}' has generated code already, which cannot be moved to the package.`;
  const holder = findSoleHolder(workspace, all);
  if (holder !== null && holder.root !== service.root)
    return `'${service.name}' may load '${holder.name}', which gets the package, and that serves one service in a process.`;
  if (holder === null && all.length > 1 && service.root !== '.' && isLoadedByOthers(workspace, service))
    return `'${service.name}' can be loaded by another service, and the package serves one service in a process.`;
  return wouldPublishTarball(workspace, service) ? describePublished(service) : null;
}

/** A service that others load gets the package if it cannot compile a copy, and all others can do with one. */
function findSoleHolder(workspace: Workspace, all: readonly ServiceConfig[]): ServiceConfig | null {
  const needsPackage = (each: ServiceConfig): boolean => usesPackage(each) || listCopyNeeds(workspace, each).length > 0;
  const [only, other] = all.length > 1 ? all.filter(hasCodeFor).filter(needsPackage) : [];
  const holder = only ?? findLargestOfEntangled(workspace, all);
  if (holder === undefined || other !== undefined || holder.root === '.') return null;
  return isLoadedByOthers(workspace, holder) && !wouldPublishTarball(workspace, holder) ? holder : null;
}

/** Of applications that share a package.json and all import each other, one can still have the package. */
function findLargestOfEntangled(workspace: Workspace, all: readonly ServiceConfig[]): ServiceConfig | undefined {
  const applications = all.filter((each) => hasCodeFor(each) && applicationRoots(workspace).includes(each.root));
  const homes = new Set(applications.map(({ root }) => findHome(workspace, root)));
  if (applications.length < 2 || homes.size > 1) return undefined;
  if (!applications.every((each) => isLoadedByOthers(workspace, each))) return undefined;
  const countFiles = ({ root }: ServiceConfig): number => filesIn(workspace, root).length;
  return applications.toSorted((a, b) => countFiles(b) - countFiles(a))[0];
}

/** A library may depend on the runtime from the team's own registry. */
function wouldPublishTarball(workspace: Workspace, { root }: ServiceConfig): boolean {
  const home = findHome(workspace, root);
  const isFile = readDeclared(workspace, home)?.startsWith('file:') ?? true;
  return isFile && mayBePublished(workspace, home);
}

function describePublished({ name }: ServiceConfig): string {
  return `'${name}' is not private and may be published, and nobody could install it with a 'file:' dependency.`;
}

/** The path of a tarball is relative to the package.json that names it. */
function rebase(range: string, from: string, to: string): string {
  const file = /^(?:file:(?![/~])|(?=\.))(.+)/.exec(range)?.[1];
  return file === undefined ? range : `file:${path.posix.relative(to, joinPath(from, file))}`;
}

function addDependency(workspace: Workspace, home: string, range: string): Change[] {
  const file = joinPath(home, 'package.json');
  const before = workspace.read(file);
  const manifest = toObject(parseLooseJson(before ?? ''));
  if (packageName in toObject(manifest['devDependencies']))
    throw new UsageError(`'${file}' has '${packageName}' as a dev dependency, and production needs it.`, {
      code: 'option-not-possible',
      hint: "Move it to 'dependencies'.",
    });
  if (packageName in toObject(manifest['dependencies'])) return [];
  return [{ file, before, after: editJson(before ?? '{}', ['dependencies', packageName], range) }];
}

function describeImage(range: string): string {
  const file = /^file:(.+)/.exec(range)?.[1];
  if (file !== undefined)
    return `A Dockerfile needs 'COPY ${file} ${file}' before each install, so the file must be in its build context, and in neither .gitignore nor .dockerignore.`;
  if (/^git|\.git\b/.test(range)) return "A Dockerfile's install needs git, and access to that repository.";
  if (/^https?:/.test(range)) return "A Dockerfile's install needs access to that address.";
  return "Every install, also a Dockerfile's, needs the .npmrc that leads to your own registry: a package of this name on the public one is not outboxify's.";
}
