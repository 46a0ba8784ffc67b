/**
 * Extends the list of services in a monorepo. A handler may lie in a package that cannot import the generated outbox
 * code of any service, such as a shared library. That package is then treated as a service of its own.
 */
import type { Analysis } from '../../analysis/analysis.js';
import type { ServiceConfig } from '../../core/config.js';
import { isForOutbox } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { serviceAt, serviceIn, serviceOf } from '../../workspace/services.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { canImportOutbox, PROJECT_FILES } from '../../workspace/libraries.js';
import { isPhp } from './languages.js';

type Services = readonly ServiceConfig[];

const getCache = oncePerObject((_: Analysis['result']) => new Map<Services, Services>());

/**
 * Adds each package that has a handler or subscriber and cannot import the outbox of a service: a library, or an
 * application whose dependencies name no broker. It gets its own generated code and routes, whichever application runs
 * it.
 */
export function withHandlerPackages(
  workspace: Workspace,
  given: Services,
  { result }: Pick<Analysis, 'result'>,
): Services {
  return getCache(result).getOrInsertComputed(given, () => {
    const { findings, subscribers } = result;
    const places = [
      ...findings.filter(isForOutbox).map(({ handler }) => handler),
      ...subscribers.filter(({ writes }) => writes),
    ];
    const roots = [...new Set(places.map(({ file }) => file))].flatMap(
      (file) => findOwnRoot(workspace, given, file) ?? [],
    );
    const added = [...new Set(roots)]
      .sort()
      .map((root) => serviceAt(workspace, root))
      .filter(({ orm }) => orm !== null);
    const isTaken = (service: ServiceConfig): boolean =>
      [...given, ...added].some((other) => other !== service && other.name === service.name) ||
      serviceIn(workspace, service.name)?.root !== service.root;
    if (added.length === 0) return given;
    return [...given, ...added.map((each) => (isTaken(each) ? { ...each, name: each.root } : each))];
  });
}

/**
 * Returns the root of the package around a file, or null if the file can use the outbox of a service, or has no such
 * package.
 */
function findOwnRoot(workspace: Workspace, services: Services, file: string): string | null {
  const service = serviceOf(services, file) ?? services[0];
  if (isPhp(file) || isBeside(file) || service === undefined || canImportOutbox(workspace, service, file)) return null;
  const folders = foldersUp(file)
    .slice(1, -1)
    .filter((folder) => !services.some(({ root }) => isInFolder(root, folder)));
  const roots = PROJECT_FILES.flatMap((name) =>
    folders.filter((folder) => workspace.read(joinPath(folder, name)) !== null),
  );
  return roots[0] ?? null;
}
