// Makes a service depend on the runtime's package.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { findHome, findPackageName } from '../../outbox-code/node/package-name.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { editJson, manifestIn, parseLooseJson, toObject } from '../../workspace/json.js';
import { readBytes } from '../../workspace/folder.js';
import { joinPath } from '../../workspace/paths.js';
import { mayBePublished } from '../../workspace/published.js';
import { tarballName } from '../../workspace/runtime-package.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { planBundling } from './bundling.js';
import { admitTarball, findUnmended } from './tarball.js';

/** What has to be packed and installed for a change of the dependency. */
export interface Packing {
  /** What the package is called. */
  readonly name: string;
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

/** The dependency is what the service's package.json has for it, or else a tarball of this release. */
export function planDependency(workspace: Workspace, service: ServiceConfig): Dependency {
  const name = findPackageName(workspace, service);
  const home = findHome(workspace, service.root);
  const isPackedHere = path.posix.basename(findOwnTarball(workspace, home, name) ?? '') === tarballName(name);
  const declared = readDeclared(workspace, home, name);
  if (declared !== null && !isPackedHere)
    return { name, changes: [], homes: [home], tarball: null, advice: describeImage(declared) };
  const isPublished = mayBePublished(workspace, home);
  // Beside the package.json, it is in the context of every image that can copy that.
  const tarball = findOwnTarball(workspace, home, name) ?? joinPath(home, tarballName(name));
  const added = [
    ...addDependency(workspace, home, name, rebase(`file:${tarball}`, '.', home)),
    ...(tarball.startsWith('../') ? [] : admitTarball(workspace, tarball, home)),
  ];
  const changes = chain(added, isPublished ? planBundling(withChanges(workspace, added), home, name) : []);
  const unmended = findUnmended(workspace, tarball, home, changes);
  return { name, changes, homes: [home], tarball, unmended };
}

/** Whether a service gets the package from somewhere that outboxify cannot update, such as the team's own registry. */
export function hasOwnPackageSource(workspace: Workspace, service: ServiceConfig): boolean {
  const [home, name] = [findHome(workspace, service.root), findPackageName(workspace, service)];
  if (readDeclared(workspace, home, name) === null) return false;
  const tarball = findOwnTarball(workspace, home, name);
  return tarball === null || tarball.startsWith('../') || readBytes(workspace.root, tarball) === null;
}

/** Returns the file that a package depends on, if it has the name that some release packs. */
export function findOwnTarball(workspace: Workspace, home: string, name: string): string | null {
  const declared = readDeclared(workspace, home, name) ?? '';
  return /^file:((?![/~])(?:.*\/)?outboxify-runtime-[a-z\d.-]*\d\.tgz)$/.exec(declared)?.[1] ?? null;
}

/** A path in the result is relative to the project's root. */
function readDeclared(workspace: Workspace, home: string, name: string): string | null {
  const range = toObject(manifestIn(workspace, home)['dependencies'])[name];
  return typeof range === 'string' ? rebase(range, home, '.') : null;
}

/** The path of a tarball is relative to the package.json that names it. */
function rebase(range: string, from: string, to: string): string {
  const file = /^(?:file:(?![/~])|(?=\.))(.+)/.exec(range)?.[1];
  return file === undefined ? range : `file:${path.posix.relative(to, joinPath(from, file))}`;
}

function addDependency(workspace: Workspace, home: string, name: string, range: string): Change[] {
  const file = joinPath(home, 'package.json');
  const before = workspace.read(file);
  const manifest = toObject(parseLooseJson(before ?? ''));
  if (name in toObject(manifest['devDependencies']))
    throw new UsageError(`'${file}' has '${name}' as a dev dependency, and production needs it.`, {
      code: 'option-not-possible',
      hint: "Move it to 'dependencies'.",
    });
  if (name in toObject(manifest['dependencies'])) return [];
  return [{ file, before, after: editJson(before ?? '{}', ['dependencies', name], range) }];
}

function describeImage(range: string): string {
  const file = /^file:(.+)/.exec(range)?.[1];
  if (file !== undefined)
    return `A Dockerfile needs 'COPY ${file} ${file}' before each install, so the file must be in its build context, and in neither .gitignore nor .dockerignore.`;
  if (/^git|\.git\b/.test(range)) return "A Dockerfile's install needs git, and access to that repository.";
  if (/^https?:/.test(range)) return "A Dockerfile's install needs access to that address.";
  return "Every install, also a Dockerfile's, needs the .npmrc that leads to your own registry: a package of this name on the public one is not outboxify's.";
}
