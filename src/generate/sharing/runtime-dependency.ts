import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { hasCodeFor } from '../../scaffold/node/variants.js';
import { editJson, parseLooseJson, toObject } from '../../workspace/json.js';
import { version } from '../../workspace/package.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import { findRange } from '../../workspace/ranges.js';
import { packageName, packagePlace, packCommand, usesPackage } from '../../workspace/runtime-package.js';
import { recordedRuntime } from '../../workspace/shared-runtimes.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { isLoadedByOthers, withPlace, type Sharing } from './shared-runtime.js';
import { admitTarball } from './tarball.js';
import { hasGeneratedCode } from '../../workspace/generated.js';

/** `init --runtime package`. The dependency is what a package.json of the project has for it, or else a tarball in the root. */
export function dependOnRuntime(workspace: Workspace, given: readonly ServiceConfig[]): Sharing {
  const obstacles = new Map(
    given.filter(hasCodeFor).map((each) => [each, findPackageObstacle(workspace, each, given)]),
  );
  const users = given.filter((each) => obstacles.get(each) === null);
  const reasons = [...obstacles.values()].filter((each) => each !== null);
  if (users.length === 0)
    throw new UsageError(reasons.join(' ') || 'No Node service with a supported ORM or driver was found.', {
      code: 'option-not-possible',
      hint: "Leave out '--runtime package' to have a copy of the run time.",
    });
  const homes = [...new Set(users.map(({ root }) => findHome(workspace, root)))];
  const declared = findDeclared(workspace, homes);
  const range = declared ?? `file:${tarballName()}`;
  return {
    services: given.map((each) => (users.includes(each) ? withPlace(each, packagePlace) : each)),
    changes: homes.flatMap((home) => addDependency(workspace, home, rebase(range, '.', home))),
    notes: [
      ...reasons.map((reason) => `${reason} It stays with a copy of the run time.`),
      ...(declared === undefined
        ? [`Make the run time's tarball in this folder, and commit it: ${packCommand()}`]
        : []),
      `Install the dependencies, and commit the lock file. ${describeImage(range)}`,
      ...(users.length > 1 ? ['The package serves one service in a process, so run each in its own.'] : []),
    ],
  };
}

/** What set-up changes for a service that it gives the package. */
export interface Dependency {
  readonly changes: readonly Change[];
  /** The file that has to be packed. Null if the project has a source for the package. */
  readonly tarball: string | null;
}

/** A new tarball lies beside the service's package.json, where its image can reach it. */
export function planDependency(workspace: Workspace, { root }: ServiceConfig): Dependency {
  const home = findHome(workspace, root);
  const declared = findDeclared(workspace, [home]);
  if (declared !== undefined)
    return { changes: addDependency(workspace, home, rebase(declared, '.', home)), tarball: null };
  const tarball = joinPath(home, tarballName());
  const changes = [...addDependency(workspace, home, `file:${tarballName()}`), ...admitTarball(workspace, tarball)];
  return { changes, tarball };
}

function tarballName(): string {
  return `outboxify-runtime-${version()}.tgz`;
}

function findHome(workspace: Workspace, root: string): string {
  return foldersUp(root).find((folder) => workspace.read(joinPath(folder, 'package.json')) !== null) ?? '.';
}

function findDeclared(workspace: Workspace, homes: readonly string[]): string | undefined {
  return ['.', ...homes].flatMap((home) => {
    const range = findRange(workspace, home, packageName)?.range;
    return range === undefined ? [] : rebase(range, home, '.');
  })[0];
}

/** Returns why a service cannot have the run time as a package, as a sentence. Returns null if it can. */
export function findPackageObstacle(
  workspace: Workspace,
  service: ServiceConfig,
  all: readonly ServiceConfig[],
): string | null {
  const recorded = recordedRuntime(workspace, service.outbox);
  if (recorded !== null && usesPackage(recorded)) return null;
  if (hasGeneratedCode(workspace, service))
    return `'${service.name}' has generated code already, which cannot be moved to the package.`;
  if (all.length > 1 && service.root !== '.' && isLoadedByOthers(workspace, service))
    return `Other code imports '${service.name}', and the package serves one service in a process.`;
  return null;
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
