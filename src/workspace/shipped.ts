// The Node code that projects get. A name such as `relay/rows.ts` is looked up among the team's templates, in the runtime,
// and among the files that only the flat layout has.
import { readObject, toObject } from './json.js';
import { isSettingsFile } from './layout.js';
import { hasPackageFile, isInLibrary, runtimeSources } from './package.js';
import { foldersUp, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';
import { isPackageSource, packagePlace } from './runtime-package.js';

/** Returns the path of a shipped file within outboxify's package, or null if there is none of that name. */
export function findShipped(name: string): string | null {
  const places = ['templates/outbox', runtimeSources, 'templates/legacy'].map((folder) => `${folder}/${name}`);
  return places.find(hasPackageFile) ?? null;
}

/** Returns the folder of the runtime if a file is a copy from the library. It also knows files that are yet to be written. */
export function findRuntimeAround(workspace: Pick<Workspace, 'read'>, file: string): string | null {
  if (isSettingsFile(file)) return null;
  if (isPackageSource(file)) return packagePlace.runtime;
  const { services } = readObject(workspace, 'outboxify.json');
  const stated = (Array.isArray(services) ? services : []).map((service) => toObject(service)['runtime']);
  const folder = foldersUp(joinPath(file, '..')).find((each) => /[/-]runtime$/.test(each) || stated.includes(each));
  if (folder === undefined) return null;
  return isInLibrary(file.slice(folder.length + 1)) ? folder : null;
}
