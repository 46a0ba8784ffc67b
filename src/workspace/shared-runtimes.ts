// The record of a service says where its runtime is, so that a command finds it without the monorepo's configuration too.
import type { ServiceConfig } from '../core/config.js';
import { parseLooseJson, toObject } from './json.js';
import { isInLibrary } from './runtime-modules.js';
import { joinPath } from './paths.js';
import { findIn } from './style-tools.js';
import type { Workspace } from './workspace.js';
import { isPackageSource, packageName, packagePlace, usesPackage } from './runtime-package.js';

export type RuntimePlace = Required<Pick<ServiceConfig, 'runtime'>> & Pick<ServiceConfig, 'runtimeImport'>;

/** Returns where the record in an outbox folder has a Node runtime; null without a record, and in the flat layout. */
export function recordedRuntime(workspace: Pick<Workspace, 'read'>, outbox: string): RuntimePlace | null {
  const text = workspace.read(joinPath(outbox, '.generated.json')) ?? '';
  if (!/"schemaVersion":\s*2\b/.test(text)) return null;
  const { runtime, runtimeImport } = toObject(parseLooseJson(text));
  if (runtimeImport === packageName && String(runtime).endsWith(packagePlace.runtime)) return packagePlace;
  return {
    runtime: joinPath(outbox, typeof runtime === 'string' ? runtime : 'runtime'),
    ...(typeof runtimeImport === 'string' ? { runtimeImport } : {}),
  };
}

/** Returns the folders of the copies that services import by a package's name, by that specifier. */
export function runtimesByImport(workspace: Workspace): ReadonlyMap<string, string> {
  const places = recordedOutboxes(workspace).flatMap((outbox) => recordedRuntime(workspace, outbox) ?? []);
  return new Map(
    places.flatMap(({ runtime, runtimeImport }) =>
      runtimeImport === undefined || usesPackage({ runtime }) ? [] : [[runtimeImport, runtime]],
    ),
  );
}

/** Returns a test for the files in the project's Node runtimes. */
export function runtimeFileTest(workspace: Workspace): (file: string) => boolean {
  const folders = recordedOutboxes(workspace).flatMap((outbox) => {
    const place = recordedRuntime(workspace, outbox);
    return place === null ? [] : [`${place.runtime}/`, `${outbox}/runtime/`];
  });
  // In the flat layout, the library's files lie among the team's.
  const mixed = workspace
    .files()
    .flatMap((file) => /^(.*\/)sql-names\.[jt]s$/.exec(file)?.[1] ?? [])
    .filter((folder) => findIn(workspace, folder, ['runtime-settings.ts', 'runtime-settings.js']) !== null);
  return (file) =>
    isPackageSource(file) ||
    folders.some((folder) => file.startsWith(folder)) ||
    mixed.some((folder) => file.startsWith(folder) && isInLibrary(file.slice(folder.length)));
}

function recordedOutboxes(workspace: Workspace): readonly string[] {
  return workspace
    .files()
    .filter((file) => file.endsWith('/.generated.json'))
    .map((file) => joinPath(file, '..'));
}
