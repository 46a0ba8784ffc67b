import type { ServiceConfig } from '../core/config.js';
import { oncePerObject, oncePerPair } from '../core/memo.js';
import { lineIn, type Place } from '../core/place.js';
import { isExported } from './entry.js';
import { SCOPE_CALL, type PoolCall } from '../core/scope-names.js';
import { isInFolder, isOfTests } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';
import { libraryOutboxes } from './library-outboxes.js';
import { assumeSharedPool, sharedPoolOf } from './shared-pools.js';
import { isSettingsFile } from './layout.js';

type Service = Pick<ServiceConfig, 'root' | 'outbox'>;

/** Matches a call, or a provider of Nest that names the function, outside a comment. */
const toCall = (name: string): RegExp =>
  new RegExp(
    String.raw`^(?!\s*(?://|/?\*))(?:(?!//).)*(?:(?<!function |host\.)\b${name}\(|\.then\(${name}\)|\buseFactory:\s*${name}\b)`,
    'm',
  );
const JOIN = toCall('joinPool');
const REGISTRATION = toCall('registerDatabase');
const UNJOINED_ROUTER = /^(?!\s*(?:\/\/|\/?\*)).*(?<!(?:joinPool|registerDatabase)\(\s*)\bwithReplicas\(/m;
const MONGODB_CLIENT = /\bMongoClient(?:\.connect)?\(|['"](?:mongojs|mongoist|[\w@/-]+[/-]mongodb?)['"]/;
const SCOPE = new RegExp(String.raw`^(?!\s*(?://|/?\*)).*${SCOPE_CALL.source}`, 'm');

const knownOf = oncePerObject((_: Workspace) => new Map<string, boolean>());

/** Whether a service's own code calls `joinPool`, or its entry lets `registerDatabase` do so. */
export function isJoined(workspace: Workspace, service: Service): boolean {
  return knownOf(workspace).getOrInsertComputed(
    `${service.root} ${service.outbox}`,
    () =>
      callsJoin(workspace, service) ||
      (isExported(workspace, service, 'joinsPool') && isRegistered(workspace, service)),
  );
}

/** Whether a service passes its pool to the generated `registerDatabase`. Its first scope then adds the join. */
export function isRegistered(workspace: Workspace, service: Service): boolean {
  return knownOf(workspace).getOrInsertComputed(
    `registered ${service.root} ${service.outbox}`,
    () => isExported(workspace, service, 'registerDatabase') && callsRegistration(workspace, service),
  );
}

export function callsJoinPool(workspace: Workspace, service: Service): boolean {
  return findUse(workspace, service, JOIN) !== null;
}

export function callsRegistration(workspace: Workspace, service: Service): boolean {
  return passesPool(workspace, service, REGISTRATION);
}

/** Whether the runtime knows the service's database, as the explicit form, recovery and claims need it. */
export function hasDatabase(workspace: Workspace, service: Service): boolean {
  return isJoined(workspace, service) || isRegistered(workspace, service);
}

function callsJoin(workspace: Workspace, service: Service): boolean {
  // The maker of a shared pool only offers it, and the entry of each service decides what that does with it.
  const onlyRegisters =
    sharedPoolOf(workspace, service) !== null &&
    isExported(workspace, service, 'registerDatabase') &&
    !isExported(workspace, service, 'joinPool');
  return !onlyRegisters && passesPool(workspace, service, JOIN);
}

function passesPool(workspace: Workspace, service: Service, call: RegExp): boolean {
  const pool = sharedPoolOf(workspace, service);
  // Until a package has its own set-up, a call in it serves only the services that import it.
  const isForOthers = libraryOutboxes(workspace).some((outbox) => sharedPoolOf(workspace, { outbox }) === service.root);
  if (pool === null) return !isForOthers && findUse(workspace, service, call) !== null;
  // A command that runs inside one package does not list the files of the others.
  if (filesIn(workspace, pool).length === 0) return true;
  return [JOIN, REGISTRATION].some((each) => findUse(workspace, { ...service, root: pool }, each) !== null);
}

/** For a workspace that stands for the project after its set-up. */
export function assumeJoined(
  workspace: Workspace,
  service: Service,
  { call, isByName }: { readonly call: PoolCall; readonly isByName: boolean },
): void {
  knownOf(workspace).set(`${call === 'joinPool' ? '' : 'registered '}${service.root} ${service.outbox}`, true);
  assumedIn(workspace).set(service.outbox, isByName);
}

/** Makes an edited workspace count on the same set-up of a service as its original does. */
export function keepAssumedJoin(original: Workspace, edited: Workspace, service: Service): void {
  if (!isJoinAssumed(original, service)) return;
  assumeJoined(edited, service, {
    call: isJoined(original, service) ? 'joinPool' : 'registerDatabase',
    isByName: isNameAssumed(original, service),
  });
  const pool = sharedPoolOf(original, service);
  if (pool !== null) assumeSharedPool(edited, service, pool);
}

export function isJoinAssumed(workspace: Workspace, service: Service): boolean {
  return assumedIn(workspace).has(service.outbox);
}

/** True if the assumed set-up passes a name that holds the pool, and does not wrap the place that makes it. */
export function isNameAssumed(workspace: Workspace, service: Service): boolean {
  return assumedIn(workspace).get(service.outbox) === true;
}

const assumedIn = oncePerObject((_: Workspace) => new Map<string, boolean>());

/** Returns the first place where a service opens a scope, or null. */
export function findScope(workspace: Workspace, service: Service): Place | null {
  return findUse(workspace, service, SCOPE);
}

/** Returns where a service that calls `joinPool` leaves the result of Drizzle's `withReplicas` out, or null. */
export const findUnjoinedRouter = oncePerPair((workspace: Workspace, service: ServiceConfig): Place | null => {
  const maker = { ...service, root: sharedPoolOf(workspace, service) ?? service.root };
  const found = service.orm === 'drizzle' ? findUse(workspace, maker, UNJOINED_ROUTER) : null;
  return found !== null && [JOIN, REGISTRATION].some((each) => findUse(workspace, maker, each) !== null) ? found : null;
});

/** Mongoose is joined at its driver, so `Model.collection` takes part too. A client of the project's own would not. */
export const hasOnlyMongooseClient = oncePerPair((workspace: Workspace, { orm, outbox }: ServiceConfig): boolean => {
  const isOurs = (file: string): boolean => isInFolder(file, outbox) || isSettingsFile(file);
  const makesClient = (file: string): boolean =>
    /\.[cm]?[jt]sx?$/.test(file) &&
    !isOfTests(file) &&
    !isOurs(file) &&
    MONGODB_CLIENT.test(workspace.read(file) ?? '');
  return orm === 'mongoose' && !workspace.files().some(makesClient);
});

function findUse(workspace: Workspace, { root, outbox }: Service, pattern: RegExp): Place | null {
  for (const file of workspace.files()) {
    if (!/\.[cm]?[jt]sx?$/.test(file) || !isInFolder(file, root) || isInFolder(file, outbox) || isOfTests(file))
      continue;
    const text = workspace.read(file) ?? '';
    const found =
      /joinPool|registerDatabase|withReplicas/.test(text) || SCOPE_CALL.test(text) ? pattern.exec(text) : null;
    if (found !== null) return { file, line: lineIn(text, found.index + found[0].length) };
  }
  return null;
}
