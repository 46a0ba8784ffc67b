/** What a project says of its database where no source file makes the handle. */
import type { Config, OrmId, ServiceConfig } from '../core/config.js';
import { oncePerObject, oncePerText } from '../core/memo.js';
import { manifestIn, toObject } from './json.js';
import { findManifests } from './manifests.js';
import { declaredOrms } from './orm.js';
import { foldersUp, joinPath } from './paths.js';
import { resolveServices, serviceOf } from './services.js';
import { isKnownStack, isKnownStore } from './stacks.js';
import { filesIn, type Workspace } from './workspace.js';

export interface Storage {
  /** The library that a handle of unknown origin may belong to. */
  readonly orm: OrmId | null;
  /** The models of its Prisma schema, named as the client's properties are. */
  readonly prismaModels: ReadonlySet<string>;
}

/** Words in the name of a package that wraps a driver, or has its typings. */
const WRAPPERS: readonly (readonly [OrmId, RegExp])[] = [
  ['prisma', /(?:^|[/-])prisma(?:-|$)/],
  ['pg', /(?:^|[/-])(?:pg|postgres|postgresql)(?:-|$)/],
  ['mysql2', /(?:^|[/-])(?:mysql2?|mariadb)(?:-|$)/],
  ['mongodb', /(?:^|[/-])mongo(?:db)?(?:-|$)/],
];

/** Returns a function that gives the storage of a file's service. */
export function readStorage(workspace: Workspace, config: Config): (file: string) => Storage {
  const ofService = oncePerObject((service: ServiceConfig): Storage => {
    const orm = service.orm ?? findWrappedOrm(workspace, service.root);
    return { orm, prismaModels: new Set(orm === 'prisma' ? listPrismaModels(workspace, service.root) : []) };
  });
  return oncePerText((file) => {
    const service = serviceOf(resolveServices(workspace, config), file);
    return service === null ? { orm: null, prismaModels: new Set<string>() } : ofService(service);
  });
}

/** Returns the one library that a package of a service wraps, if the service declares none itself. */
export function findWrappedOrm(workspace: Workspace, root: string): OrmId | null {
  const names = [...(findManifests(workspace).find((each) => each.root === root)?.dependencies ?? [])];
  if (names.some(isKnownStore)) return null;
  const named = WRAPPERS.filter(([, pattern]) => names.some((name) => pattern.test(name))).map(([orm]) => orm);
  const [one = null, other] = named.length > 0 ? named : listInstalledOrms(workspace, root, names);
  return other === undefined ? one : null;
}

/** Returns the libraries that some installed packages depend on. That of a queue is for its own tables. */
function listInstalledOrms(workspace: Workspace, root: string, names: readonly string[]): readonly OrmId[] {
  const needed = names
    .filter((name) => !isKnownStack(name))
    .flatMap((name) =>
      [...new Set([root, ...foldersUp(root), '.'])].map((each) => joinPath(each, 'node_modules', name)),
    )
    .flatMap((folder) => Object.keys(toObject(manifestIn(workspace, folder)['dependencies'])));
  return declaredOrms(new Set(needed)).candidates.filter((orm) => WRAPPERS.some(([id]) => id === orm));
}

/** Tells the owner of a service without a known library how to name it. */
export const NAME_THE_ORM =
  "If a package wraps pg, mysql2, prisma or mongodb, set that as 'orm' of the service in outboxify.json.";

function listPrismaModels(workspace: Workspace, root: string): readonly string[] {
  const isSchema = (file: string): boolean => file.endsWith('.prisma');
  const own = filesIn(workspace, root).filter(isSchema);
  return (own.length > 0 ? own : workspace.files().filter(isSchema))
    .flatMap((file) => [...(workspace.read(file) ?? '').matchAll(/^\s*model\s+(\w)(\w*)/gm)])
    .map(([, first = '', rest = '']) => first.toLowerCase() + rest);
}
