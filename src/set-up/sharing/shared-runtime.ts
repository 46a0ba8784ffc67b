import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { projectOf } from '../../editing/project.js';
import { runtimeKind } from '../../outbox-code/node/runtime-kind.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { manifestIn } from '../../workspace/json.js';
import { sharesRuntime, withoutRuntime } from '../../workspace/layout.js';
import { packageOf } from '../../workspace/libraries.js';
import { findManifests, isNestApplication } from '../../workspace/manifests.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { applicationRoots } from '../../workspace/services.js';
import type { RuntimePlace } from '../../workspace/shared-runtimes.js';
import type { Change } from '../../workspace/sink.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { filesImportedBy, findRuntimeLibrary, type Group } from './runtime-library.js';
import { planRuntimePackage, refuse } from './runtime-package.js';
import { usesPackage } from '../../workspace/runtime-package.js';
import { hasGeneratedCode } from '../../workspace/generated.js';

export interface Sharing {
  readonly services: readonly ServiceConfig[];
  readonly changes: readonly Change[];
  readonly notes: readonly string[];
}

/** Gives services with the same stack one runtime: in the folder that is asked for, else in a library that they all use. */
export function shareRuntimes(
  workspace: Workspace,
  given: readonly ServiceConfig[],
  wish: string | false | undefined,
): Sharing {
  if (wish === false) return { services: given.map(withoutRuntime), changes: [], notes: [] };
  const hasCode = (service: ServiceConfig): boolean => hasGeneratedCode(workspace, service);
  const open = given.filter(
    (each) => canShare(workspace, each) && (wish === undefined ? !hasCode(each) && !sharesRuntime(each) : true),
  );
  const groups = [...Map.groupBy(open, (service) => runtimeKind(workspace, service)).values()]
    .flatMap(([first, ...rest]): Group[] => (first === undefined || rest.length === 0 ? [] : [[first, ...rest]]))
    .sort((a, b) => b.length - a.length);
  if (wish !== undefined && groups.length === 0)
    refuse('No two Node services have the same ORM, database and compiler settings.', "Leave out '--shared-runtime'.");
  let services = given;
  const changes: Change[] = [];
  const notes: string[] = [];
  for (const group of groups) {
    const names = group.map(({ name }) => `'${name}'`).join(', ');
    const asked = wish !== undefined && group === groups[0] ? planFolder(workspace, group, wish) : null;
    const place = asked?.place ?? findRuntimeLibrary(workspace, group, services);
    if (place === null) {
      if (hasCommonInstall(workspace, group))
        notes.push(
          `${names} each get a runtime of their own, because no library of theirs can take it. To share one runtime, run 'outboxify init --force --shared-runtime <new folder>'.`,
        );
      continue;
    }
    services = services.map((each) => (group.includes(each) ? withPlace(each, place) : each));
    changes.push(...(asked?.changes ?? []));
    notes.push(`${names} share one runtime in '${place.runtime}'. ${adviceOn(place, asked !== null)}`);
    if (group.some(hasCode))
      notes.push("To move the code that they have, run 'outboxify update --move-runtime --write'.");
  }
  return { services, changes, notes };
}

/** Services that are each installed and built alone have nowhere to share code. */
function hasCommonInstall(workspace: Workspace, group: Group): boolean {
  return (
    workspace.read('pnpm-workspace.yaml') !== null ||
    manifestIn(workspace, '.')['workspaces'] !== undefined ||
    new Set(group.map(({ root }) => packageOf(workspace, root)?.root)).size === 1
  );
}

export function withPlace(
  { runtimeImport: _, ...service }: ServiceConfig,
  { runtime, runtimeImport }: RuntimePlace,
): ServiceConfig {
  return { ...service, runtime, ...(runtimeImport === undefined ? {} : { runtimeImport }) };
}

/** A runtime serves one service in a process, so a package that another one loads keeps its own. */
function canShare(workspace: Workspace, service: ServiceConfig): boolean {
  const { root, database } = service;
  return (
    hasCodeFor(service) &&
    database !== null &&
    root !== '.' &&
    !usesPackage(service) &&
    !isLoadedByOthers(workspace, service)
  );
}

/** True for an application that other code imports, and for any package that is not known to be an application. */
export function isLoadedByOthers(workspace: Workspace, { root }: ServiceConfig): boolean {
  const manifests = findManifests(workspace);
  const name = manifests.find((each) => each.root === root)?.name ?? '';
  if (manifests.some(({ dependencies }) => dependencies.has(name))) return true;
  const isApplication = applicationRoots(workspace).includes(root) || isNestApplication(workspace, root);
  if (!isApplication) return true;
  return projectOf(workspace)
    .filesMentioning(path.posix.basename(root))
    .some((file) => !isInFolder(file, root) && filesImportedBy(workspace, file).some((each) => isInFolder(each, root)));
}

function planFolder(workspace: Workspace, group: Group, given: string): ReturnType<typeof planRuntimePackage> {
  const folder = joinPath(given).replace(/\/$/, '');
  if (
    !/^(?:[\w@][\w.-]*\/)*[a-z\d][a-z\d-]*[a-z\d]$/.test(folder) ||
    filesIn(workspace, folder).length > 0 ||
    workspace.read(folder) !== null
  )
    refuse(
      `'${given}' cannot take the runtime.`,
      "Name a new folder in the project, in lower case, such as 'packages/outbox'.",
    );
  const isSamePackage = group.every(
    ({ root }) => packageOf(workspace, root)?.root === packageOf(workspace, folder)?.root,
  );
  return isSamePackage ? { place: { runtime: folder }, changes: [] } : planRuntimePackage(workspace, group, folder);
}

function adviceOn({ runtimeImport }: RuntimePlace, isNew: boolean): string {
  if (!isNew)
    return `${runtimeImport === undefined ? '' : 'Rebuild that package after a step adds to it. '}For a copy in each, run 'outboxify init --force --no-shared-runtime'.`;
  return runtimeImport === undefined
    ? 'Add that folder to their images. If they import nothing else from outside their own folders, tsc will put its output one level deeper.'
    : 'Install the dependencies again, build that package before the services, and add it to their images.';
}
