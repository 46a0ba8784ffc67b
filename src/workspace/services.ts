import { factsOf, orms, platformOf } from '../adapters/orms.js';
import { OUTER_FOLDERS, type Config, type OrmId, type ServiceConfig } from '../core/config.js';
import { findSeparateApplications, isNxLibrary, isSetUpIn, isTestProject } from './applications.js';
import { composerDatabase, composerPackages, findComposerManifests, phpBusPackages } from './composer.js';
import type { PartialServiceConfig } from './config.js';
import { findDatabaseVariable, variablesIn } from './database-variable.js';
import { findManifests, findManifestsBeside, findNestProjects, isNestApplication, type Manifest } from './manifests.js';
import { manifestIn, readObject, toObject, toStrings } from './json.js';
import { declaredOrms, detectOrm, findImportedDrivers } from './orm.js';
import { foldersUp, isInFolder, isOfTests, joinPath } from './paths.js';
import { namedDatabase } from './compose.js';
import { hasPrismaSchema, prismaDatabase } from './prisma.js';
import { isStandalone } from './standalone.js';
import { busPackages } from './stacks.js';
import {
  databaseByDrivers,
  detectConnection,
  detectMigrationDirectory,
  isInInnerPackage,
  withMysqlFlavour,
  type Detected,
} from './storage.js';
import { filesIn, readingOnce, type Workspace } from './workspace.js';
import { listCopiedPaths, listDockerfiles } from './dockerfile.js';
import { libraryOutboxes } from './library-outboxes.js';
import { oncePerObject } from '../core/memo.js';
import { outerFolders, phpOutboxFolder } from './php-sources.js';
import { connectsToMongodb } from './typeorm-mongodb.js';

/** The services of a project: as configured, else as detected. Never empty. */
export function resolveServices(workspace: Workspace, config: Config): readonly ServiceConfig[] {
  if (config.services.length > 0) return config.services;
  const known = detected.get(workspace);
  if (known) return known;
  const services = detectServices(workspace);
  detected.set(workspace, services);
  return services;
}

/** Asked for every finding of a scan, and the same as long as the workspace is. */
const detected = new WeakMap<Workspace, readonly ServiceConfig[]>();

/** The service that a file belongs to: the one with the deepest root around it. */
export function serviceOf(services: readonly ServiceConfig[], file: string): ServiceConfig | null {
  const around = services.filter(({ root }) => isInFolder(file, root));
  const [nearest] = around.sort((a, b) => depth(b.root) - depth(a.root));
  if (factsOf(nearest?.orm).platform === 'symfony' || !file.endsWith('.php')) return nearest ?? null;
  return services.find((service) => !around.includes(service) && isInService(service, file)) ?? nearest ?? null;
}

/** Whether a file lies in a service's folder, or in another one that its composer.json loads classes from. */
export function isInService(service: ServiceConfig, file: string): boolean {
  return [service.root, ...(service[OUTER_FOLDERS] ?? [])].some((folder) => isInFolder(file, folder));
}

/** Fills up what the configuration leaves out. */
export function completeServices(
  project: Workspace,
  partial: readonly PartialServiceConfig[],
): readonly ServiceConfig[] {
  if (partial.length === 0) return [];
  const workspace = readingOnce(project);
  const manifests = inheritingManifests(workspace);
  return partial.map((service) => {
    const { root, name } = service;
    const found = describe(workspace, { root, name, manifest: manifestOf(manifests, root) }, service.orm);
    // A driver that was named after `init` tells the database that was left open then.
    const isTold = service.database === null && /^(?:pg|mysql2|mongodb)$/.test(service.orm ?? '');
    const complete = { ...found, ...withoutRuntimeSettings(service), ...(isTold && { database: found.database }) };
    return isUnusedNodeFolder(workspace, complete) ? { ...complete, outbox: found.outbox } : complete;
  });
}

function withoutRuntimeSettings({
  runtime: _,
  runtimeImport: __,
  ...service
}: PartialServiceConfig): PartialServiceConfig {
  return service;
}

/** `init` of 0.1.0 wrote `src/outbox` for PHP too, and generated nothing there. It would make the namespace `App\outbox`. */
function isUnusedNodeFolder(workspace: Workspace, { orm, root, outbox }: ServiceConfig): boolean {
  const isDefault = outbox === joinPath(root, 'src/outbox') || outbox === joinPath(root, 'outbox');
  return platformOf({ orm }) === 'symfony' && isDefault && filesIn(workspace, outbox).length === 0;
}

/**
 * Every package with an ORM or a bus among its dependencies; where one root manifest serves a monorepo, its
 * applications as nest-cli.json or folders with their own tsconfig name them; else the root itself.
 */
export function detectServices(project: Workspace): readonly ServiceConfig[] {
  const workspace = readingOnce(project);
  return findCandidates(workspace)
    .map((service) => describe(workspace, service))
    .sort((a, b) => (a.root < b.root ? -1 : 1));
}

/** The roots of the services that their dependencies show. Libraries with handlers are not among them. */
export const applicationRoots = oncePerObject((workspace: Workspace) =>
  findCandidates(workspace).map(({ root }) => root),
);

/** The `outbox` of each service. Unlike `resolveServices`, it reads none of their code. */
export function outboxFolders(workspace: Workspace, { services }: Config): readonly string[] {
  return services.length > 0
    ? services.map(({ outbox }) => outbox)
    : findCandidates(workspace).map(({ root }) => outboxOf(workspace, root));
}

/** An outbox folder in the root stays there, because earlier versions did not look at the entry point. */
function outboxOf(workspace: Workspace, root: string): string {
  const source = sourceFolder(workspace, root);
  if (isDoctrineProject(workspace, root)) return phpOutboxFolder(workspace, root);
  const isSettled = source !== root || filesIn(workspace, joinPath(root, 'outbox')).length > 0;
  const usual = inImage(workspace, root, (isSettled ? null : entryFolder(workspace, root)) ?? source);
  return libraryOutboxes(workspace).includes(usual) ? joinPath(usual, '../own-outbox') : usual;
}

/** Returns the outbox folder in `parent`, or in the main folder of sources that the service's image has instead. */
function inImage(workspace: Workspace, root: string, parent: string): string {
  const usual = joinPath(parent, 'outbox');
  if (filesIn(workspace, usual).length > 0) return usual;
  // An image that names its folders has no new one at the top.
  const dockerfiles = parent === root ? listDockerfiles(workspace, root) : [];
  const copied = [...new Set([joinPath(root, 'Dockerfile'), ...dockerfiles])]
    .map((file) => listCopiedPaths(workspace, root, file))
    .filter((paths) => !paths.some((folder) => isInFolder(usual, folder)))
    .flat();
  const countSources = (folder: string): number =>
    filesIn(workspace, folder).filter((file) => /\.[cm]?[jt]s$/.test(file) && !isOfTests(file)).length;
  const [main] = copied
    .filter((folder) => !SIDE_FOLDERS.test(folder.split('/').at(-1) ?? '') && countSources(folder) > 0)
    .sort((a, b) => countSources(b) - countSources(a));
  // An image may also get only what was built from the sources.
  const isBetter = main !== undefined && (parent === root || countSources(main) > countSources(parent));
  return isBetter ? joinPath(main, 'outbox') : usual;
}

/** Doctrine is the service's ORM unless a package.json beside it has one. */
function isDoctrineProject(workspace: Workspace, root: string): boolean {
  const packages = composerPackages(workspace, root, ['require']);
  if (!orms.doctrine.packages.some((name) => packages.has(name))) return false;
  const { dependencies } = manifestOf(manifestsOf(workspace), root);
  return (
    detectOrm(workspace, { root, outbox: joinPath(sourceFolder(workspace, root), 'outbox') }, dependencies) ===
    'doctrine'
  );
}

/** Returns the top folder of the file that `npm start` or `main` names, if that folder holds sources. */
function entryFolder(workspace: Workspace, root: string): string | null {
  const { main, scripts } = manifestIn(workspace, root);
  const start = String(toObject(scripts)['start']);
  const started =
    /\b(?:node|nodemon|tsx|ts-node)\s+(?:(?:-r|--require|--import|--loader|--env-file)\s+\S+\s+|--\S+\s+)*([\w.][\w./-]*)/.exec(
      start,
    );
  // Earlier versions took a preload or `main` for the entry point. Code that they put there stays.
  const settled = [started?.[1], ...start.split(/\s+/), main]
    .map((entry) => topFolder(workspace, root, entry))
    .find((folder) => folder !== null && workspace.read(joinPath(folder, 'outbox/.generated.json')) !== null);
  return settled ?? topFolder(workspace, root, started?.[1] ?? main);
}

function topFolder(workspace: Workspace, root: string, entry: unknown): string | null {
  const [top = '.'] = typeof entry === 'string' ? joinPath(entry).split('/') : [];
  if (/^(?:\.|$|(?:bin|scripts|dist|build|out|node_modules)$)/.test(top)) return null;
  return filesIn(workspace, joinPath(root, top)).length > 0 ? joinPath(root, top) : null;
}

const inheritingManifests = oncePerObject((workspace: Workspace): readonly Manifest[] => {
  const declared = manifestsOf(workspace);
  const byName = new Map(
    [...declared, ...findManifestsBeside(workspace)].reverse().map((manifest) => [manifest.name, manifest]),
  );
  return declared.map((manifest) => withLibraries(manifest, byName));
});

function findCandidates(workspace: Workspace): readonly Candidate[] {
  const manifests = inheritingManifests(workspace);
  // One that was set up stays a service.
  const isNoApplication = (folder: string): boolean =>
    (isTestProject(workspace, folder) || isNxLibrary(workspace, folder)) && !isSetUpIn(workspace, folder);
  const own = manifests.filter(
    (manifest) =>
      manifest.root !== '.' &&
      isService(manifest) &&
      !isNoApplication(manifest.root) &&
      (!isLibrary(manifest, manifests) || isStandalone(workspace, manifest.root)),
  );
  const root = manifestOf(manifests, '.');
  const found = own.map((manifest) => candidate(manifest.root, manifest, manifest.name));
  if (isService(root)) {
    const isApplication = isRootApplication(workspace);
    // Beside an application, a package has only its own dependencies. One that was set up stays a service.
    const isSeparate = (folder: string): boolean =>
      isApplication && manifests.some((manifest) => manifest.root === folder) && !isSetUpIn(workspace, folder);
    const projects = findNestProjects(workspace)
      .filter((project) => !own.some((manifest) => manifest.root === project.root))
      .filter((project) => !isSeparate(project.root) && !isNoApplication(project.root));
    const withOwn = (folder: string): Manifest => ({
      ...root,
      dependencies: new Set([...root.dependencies, ...manifestOf(manifests, folder).dependencies]),
    });
    found.push(...projects.map((project) => candidate(project.root, withOwn(project.root), project.name)));
    const hasOnlyOwnSource = projects.length === 0 && hasSource(workspace, '.');
    if (found.length === 0 || isApplication || hasOnlyOwnSource) found.push(candidate('.', root, root.name));
  }
  if (found.length === 0) {
    const main = findMainManifest(workspace, manifests);
    found.push(candidate(main.root, main, main.name));
  }
  return distinctNames(found.flatMap((each) => splitByDatabase(workspace, each, found)));
}

/** Returns the applications of a package in its place, if they use different databases. */
function splitByDatabase(workspace: Workspace, whole: Candidate, all: readonly Candidate[]): readonly Candidate[] {
  const { root, manifest } = whole;
  const applications = (manifest.root === root ? findSeparateApplications(workspace, root) : []).filter((application) =>
    all.every((other) => other.root !== application.root),
  );
  if (applications.length === 0) return [whole];
  const parts = applications.map((application) => candidate(application.root, manifest, application.name));
  return hasSource(workspace, root) ? [whole, ...parts] : parts;
}

/** Returns the root's manifest, unless only the package in its source folder, such as `server`, has an ORM. */
function findMainManifest(workspace: Workspace, manifests: readonly Manifest[]): Manifest {
  const hasOrm = ({ dependencies }: Manifest): boolean => declaredOrms(dependencies).candidates.length > 0;
  const [root, inner] = [manifestOf(manifests, '.'), manifestOf(manifests, sourceFolder(workspace, '.'))];
  return !hasOrm(root) && hasOrm(inner) ? inner : root;
}

/** A package that is named although nothing tells that it is a service: one that just writes. Null: there is none of this name or in this folder. */
export function serviceIn(workspace: Workspace, named: string): ServiceConfig | null {
  const manifest = manifestsOf(workspace).find(
    ({ name, root }) => root !== '.' && (root === named || name === named || name?.replace(/^[^/]+\//, '') === named),
  );
  const root =
    manifest?.root ??
    workspace
      .files()
      .filter((file) => /\/(?:project|tsconfig(?:\.lib)?)\.json$/.test(file))
      .map((file) => joinPath(file, '..'))
      .find((folder) => folder === named || folder.endsWith(`/${named}`));
  return root === undefined ? null : serviceAt(workspace, root);
}

/** Describes the package or project in a folder as a service. */
export function serviceAt(workspace: Workspace, root: string): ServiceConfig {
  const manifest = manifestOf(inheritingManifests(workspace), root);
  return describe(workspace, candidate(root, manifest, manifest.root === root ? manifest.name : null));
}

/** One for each folder: what package.json and composer.json ask for together. */
function manifestsOf(workspace: Workspace): readonly Manifest[] {
  const [packages, composer] = [findManifests(workspace), findComposerManifests(workspace)];
  const withComposer = packages.map((manifest) => {
    const beside = composer.find(({ root }) => root === manifest.root);
    return beside === undefined
      ? manifest
      : {
          ...manifest,
          name: manifest.name ?? beside.name,
          dependencies: new Set([...manifest.dependencies, ...beside.dependencies]),
        };
  });
  return [...withComposer, ...composer.filter(({ root }) => packages.every((manifest) => manifest.root !== root))];
}

interface Candidate {
  readonly name: string;
  readonly root: string;
  readonly manifest: Manifest;
}

function candidate(root: string, manifest: Manifest, name: string | null): Candidate {
  const folder = root === '.' ? 'app' : (root.split('/').at(-1) ?? root);
  return { root, manifest, name: name?.replace(/^[^/]+\//, '') || folder };
}

function distinctNames(candidates: readonly Candidate[]): Candidate[] {
  return candidates.map((service) =>
    candidates.filter(({ name }) => name === service.name).length > 1 && service.root !== '.'
      ? { ...service, name: service.root }
      : service,
  );
}

function isService({ dependencies }: Manifest): boolean {
  return [...orms.typeorm.packages, ...orms.doctrine.packages, ...Object.values(busPackages).flat()].some((name) =>
    dependencies.has(name),
  );
}

/** What a package gets through the other packages of the project is its own as well: a bus is often in a shared one. */
function withLibraries(manifest: Manifest, byName: ReadonlyMap<Manifest['name'], Manifest>): Manifest {
  const dependencies = new Set(manifest.dependencies);
  // A set goes on over what is added while it is gone through: the libraries of libraries are met, each once.
  for (const name of dependencies)
    for (const inherited of byName.get(name)?.dependencies ?? []) dependencies.add(inherited);
  return { ...manifest, dependencies };
}

/** A package that another one of the project depends on is part of that one, unless it also runs by itself. */
function isLibrary({ name, root }: Manifest, manifests: readonly Manifest[]): boolean {
  // `npm install .` makes a package depend on itself.
  return name !== null && manifests.some((other) => other.root !== root && other.dependencies.has(name));
}

function manifestOf(manifests: readonly Manifest[], root: string): Manifest {
  const around = manifests
    .filter((manifest) => isInFolder(root, manifest.root))
    .sort((a, b) => depth(b.root) - depth(a.root));
  return around[0] ?? { root: '.', name: null, dependencies: new Set() };
}

function describe(
  workspace: Workspace,
  { root, name, manifest }: Candidate,
  configured?: ServiceConfig['orm'],
): ServiceConfig {
  const dependencies = dependenciesOf(workspace, manifest);
  const source = sourceFolder(workspace, root);
  const orm = configured ?? detectOrm(workspace, { root, outbox: outboxOf(workspace, root) }, dependencies);
  const connection = factsOf(orm).hasDataSource === true ? detectConnection(workspace, root).value : null;
  const variables = new Set(
    connection === null || isInInnerPackage(workspace, root, connection.file)
      ? []
      : variablesIn(connection.file, connection.text),
  );
  const [variable] = variables.size === 1 ? variables : [];
  const database = detectDatabase(workspace, { root, orm }, dependencies).value;
  const outer = platformOf({ orm }) === 'symfony' ? outerFolders(workspace, root) : [];
  return {
    ...(outer.length === 0 ? {} : { [OUTER_FOLDERS]: outer }),
    name,
    root,
    orm,
    buses: Object.entries({ ...busPackages, ...phpBusPackages })
      .filter(([, packages]) => packages.some((dependency) => dependencies.has(dependency)))
      .map(([bus]) => bus),
    database,
    migrations:
      orm !== 'typeorm' || database === 'mongodb'
        ? null
        : { tool: orm, directory: detectMigrationDirectory(workspace, root).value ?? joinPath(source, 'migrations') },
    outbox: outboxOf(workspace, root),
    databaseUrlEnv: variable ?? findDatabaseVariable(workspace, root) ?? 'DATABASE_URL',
  };
}

/** A package that names no ORM may get it from its `devDependencies`, if it is bundled, or from a package around it. */
function dependenciesOf(workspace: Workspace, { root, dependencies }: Manifest): ReadonlySet<string> {
  const hasOrm = (names: Iterable<string>): boolean =>
    [...names].some((name) => Object.values(orms).some(({ packages }) => packages.includes(name)));
  if (root === '.' || hasOrm(dependencies)) return dependencies;
  const { devDependencies } = manifestIn(workspace, root);
  const manifests = inheritingManifests(workspace);
  const sources = [
    ...manifests.filter(({ name }) => name !== null && name in toObject(devDependencies)),
    manifestOf(manifests, '.'),
    ...foldersUp(root).map((folder) => manifestOf(manifests, folder)),
  ];
  const inherited = sources.map((each) => each.dependencies).find(hasOrm) ?? [];
  const buses = Object.values({ ...busPackages, ...phpBusPackages }).flat();
  return new Set([
    ...dependencies,
    ...[...inherited].filter((name) => !buses.includes(name) && !orms.doctrine.packages.includes(name)),
  ]);
}

/** Returns the ORMs and drivers that a service may write through. */
export function ormsOf(workspace: Workspace, { root }: Pick<ServiceConfig, 'root'>): readonly OrmId[] {
  const manifest = manifestOf(inheritingManifests(workspace), root);
  const dependencies = dependenciesOf(workspace, manifest);
  const { candidates, drivers } = declaredOrms(dependencies);
  return [...new Set([...candidates, ...drivers, ...findImportedDrivers(workspace, root, dependencies)])];
}

/** Drivers of databases that the tables are not described for. */
const OTHER_DRIVERS = ['mssql', 'tedious', 'oracledb', 'mongodb', '@mikro-orm/mongodb'];

function detectDatabase(
  workspace: Workspace,
  { root, orm }: Pick<ServiceConfig, 'root' | 'orm'>,
  dependencies: ReadonlySet<string>,
): Detected<ServiceConfig['database']> {
  const { database: only, hasDataSource = false } = factsOf(orm);
  if (only === 'mongodb') return { value: only };
  if (platformOf({ orm }) === 'symfony') return { value: composerDatabase(workspace, root)?.database ?? null };
  const connection = hasDataSource ? detectConnection(workspace, root) : { value: null };
  const stated = orm === 'prisma' ? prismaDatabase(workspace, root) : (connection.value?.database ?? null);
  const detected =
    stated === null ? databaseByDrivers(workspace, root, dependencies) : { ...connection, value: stated };
  if (orm === 'typeorm' && detected.value === null && dependencies.has('mongodb') && connectsToMongodb(workspace, root))
    return { value: 'mongodb' };
  // A library that is imported by a path alias is no dependency.
  const elsewhere =
    orm === 'prisma' && detected.value === null && !hasPrismaSchema(workspace, root)
      ? prismaDatabase(workspace, '.')
      : null;
  if (elsewhere !== null)
    return withMysqlFlavour(workspace, root, {
      value: elsewhere,
      guess: 'only a Prisma schema outside the service names it',
    });
  const isOpen =
    detected.value === null &&
    orm !== null &&
    !(orm === 'prisma' && hasPrismaSchema(workspace, root)) &&
    !OTHER_DRIVERS.some((name) => dependencies.has(name));
  // A package may bring the driver.
  if (isOpen && only !== undefined) return withMysqlFlavour(workspace, root, { value: only });
  const named = isOpen ? namedDatabase(workspace, root) : null;
  return withMysqlFlavour(
    workspace,
    root,
    named === null ? detected : { value: named, guess: 'only an image or an address in its settings names it' },
  );
}

/** A field of a detected service that the project does not state. */
export interface Guess {
  readonly service: string;
  readonly field: 'database' | 'migrations';
  readonly reason: string;
}

/** Returns where `detectServices` guesses. */
export function findGuesses(workspace: Workspace): readonly Guess[] {
  return findCandidates(workspace).flatMap(({ name, root, manifest: { dependencies } }) => {
    const orm = detectOrm(workspace, { root, outbox: outboxOf(workspace, root) }, dependencies);
    const database = detectDatabase(workspace, { root, orm }, dependencies);
    const reasons = {
      database: database.guess,
      migrations:
        factsOf(orm).hasDataSource === true && database.value !== 'mongodb'
          ? (detectMigrationDirectory(workspace, root).guess ?? detectConnection(workspace, root).guess)
          : undefined,
    };
    return (['database', 'migrations'] as const).flatMap((field) => {
      const reason = reasons[field];
      return reason === undefined ? [] : [{ service: name, field, reason }];
    });
  });
}

const SOURCE_FOLDERS = ['src', 'server', 'backend', 'api'];
const SIDE_FOLDERS =
  /^(?:db|database|migrations?|seeds?|prisma|drizzle|scripts?|bin|tools|config|@?types|typings|tests?|spec|e2e|__\w+__)$/;

/** Returns the top folders of a tsconfig's `include`, the application's first. One that has generated code keeps it. */
function includedFolders(workspace: Workspace, root: string, globs: readonly string[]): readonly string[] {
  const rank = (folder: string): number => {
    if (workspace.read(joinPath(root, folder, 'outbox/.generated.json')) !== null) return 0;
    return SOURCE_FOLDERS.includes(folder) ? 1 : SIDE_FOLDERS.test(folder) ? 3 : 2;
  };
  // Earlier releases passed over a glob that starts with `./`, and their code may lie in a usual folder or the root.
  const isSettled = [...SOURCE_FOLDERS, '.'].some((folder) => rank(folder) === 0);
  return globs
    .filter((glob) => !isSettled || !glob.startsWith('./'))
    .map((glob) => joinPath(glob).split('/')[0] ?? '')
    .filter((folder) => /^\w[\w.-]*$/.test(folder))
    .sort((a, b) => rank(a) - rank(b));
}

/** Where the service's code lies: nest-cli's sourceRoot, tsconfig's rootDir or include, a folder with the usual name, else the root. */
export function sourceFolder(workspace: Workspace, root: string): string {
  const nest = readObject(workspace, joinPath(root, 'nest-cli.json'));
  const project = findNestProjects(workspace).find((item) => item.root === root);
  const compiler = readObject(workspace, joinPath(root, 'tsconfig.json'));
  const named = [
    nest['sourceRoot'],
    toObject(compiler['compilerOptions'])['rootDir'],
    ...includedFolders(workspace, root, toStrings(compiler['include'])),
    ...SOURCE_FOLDERS,
  ];
  const inside = named
    .filter((folder): folder is string => typeof folder === 'string' && /^[\w./-]+$/.test(folder))
    .map((folder) => joinPath(root, folder))
    .filter((folder) => folder !== root && folder !== '.' && !folder.startsWith('..') && isInFolder(folder, root));
  const found = [...(project?.source ? [project.source] : []), ...inside].find(
    (folder) => filesIn(workspace, folder).length > 0,
  );
  return found ?? root;
}

/** True if the root has an entry point of its own, and no nest-cli.json lists the applications. */
function isRootApplication(workspace: Workspace): boolean {
  const hasEntry = filesIn(workspace, 'src').some((file) => /^src\/(?:main|server|app)\.[cm]?[jt]s$/.test(file));
  return hasEntry && !findNestProjects(workspace).some(({ root }) => isNestApplication(workspace, root));
}

function hasSource(workspace: Workspace, root: string): boolean {
  return filesIn(workspace, joinPath(root, 'src')).length > 0;
}

function depth(folder: string): number {
  return folder === '.' ? 0 : folder.split('/').length;
}
