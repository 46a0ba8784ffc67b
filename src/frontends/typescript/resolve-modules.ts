import { isBuiltin } from 'node:module';
import { posix } from 'node:path';
import { oncePerText } from '../../core/memo.js';
import { AT_RUN_TIME, isPath, LAYER, packageName, type ModuleLinks, type ModuleResolver } from '../../ir/modules.js';
import { parseLooseJson, readObject, toObject, toStrings } from '../../workspace/json.js';
import { isDeclaration } from '../../workspace/paths.js';
import { readTsconfig } from '../../workspace/tsconfig.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import {
  packageFinder,
  pathsInPackage,
  pathsOfAlias,
  pathsOfImports,
  workspacePackages,
  type WorkspacePackage,
} from './package-entries.js';
import { endingFinder } from './path-endings.js';
import { ANY_PACKAGE_NAME, findPackageSource, isPackageSource } from '../../workspace/runtime-package.js';

/** What has code comes before what only declares. */
const EXTENSIONS = ['.ts', '.tsx', '.mts', '.cts', '.js', '.jsx', '.mjs', '.cjs', '.d.ts'];

/** Specifiers that no package can have; SvelteKit makes some modules of them itself. */
const ALIAS = /^(?:~|@\/|\$(?!env\/|app\/|service-worker))/;

interface PathConfig {
  /** Folder that `paths` are relative to. */
  readonly base: string;
  readonly hasBaseUrl: boolean;
  readonly paths: readonly (readonly [string, readonly string[]])[];
}

/** Makes a resolver that knows relative paths, tsconfig `paths` and `baseUrl`, and workspace packages by their name. */
export function moduleResolver(workspace: Workspace): ModuleResolver {
  return moduleLinks(workspace).resolve;
}

/** As `moduleResolver`, and tells what it can't reach. */
export function moduleLinks(workspace: Workspace): ModuleLinks {
  const top = workspace.surroundings?.root ?? '.';
  const find = fileFinder(workspace);
  const packages = workspacePackages(workspace);
  const configs = new Map<string, PathConfig | null>();
  const relative = new Map<string, string | null>();
  const named = new Map<PathConfig | null, Map<string, string | null>>();
  const aliased = new Map<string, string | null>();
  const packageAround = packageFinder(workspace, top);
  const versionOf = declaredVersions(workspace);
  const inheriting = new Map<string, boolean>();

  const configOf = (directory: string): PathConfig | null => {
    const known = configs.get(directory);
    if (known !== undefined) return known;
    const own =
      readPathConfig(workspace, posix.join(directory, 'tsconfig.json')) ??
      readPathConfig(workspace, posix.join(directory, 'jsconfig.json')) ??
      nodePathOf(workspace, directory) ??
      findBabelRoot(workspace, directory);
    const result = own ?? (directory === top ? null : configOf(posix.join(directory, '..')));
    configs.set(directory, result);
    return result;
  };

  /** What a name means depends on the compiler's paths for the folder, on nothing else. */
  const resolveName = (specifier: string, config: PathConfig | null): string | null => {
    const mapped = config === null ? null : firstFile(find, pathsOf(config, specifier));
    return findPackageSource(specifier) ?? mapped ?? throughPackages(find, packages, specifier);
  };
  const endingWith = endingFinder(workspace);
  const resolveIn = (directory: string, specifier: string): string | null => {
    if (specifier.startsWith('.')) {
      const path = posix.join(directory, specifier);
      // Of the package's inner modules, the analysis needs only the one that defines `transaction`.
      if (isPackageSource(path))
        return path.endsWith('/scope/explicit/transaction.js') ? path.replace(/js$/, 'ts') : null;
      return relative.getOrInsertComputed(path, () => findFile(find, path));
    }
    if (LAYER.test(specifier)) return endingWith(specifier.replace(LAYER, '${}/'), directory);
    const config = configOf(directory);
    const found = named
      .getOrInsertComputed(config, () => new Map<string, string | null>())
      .getOrInsertComputed(specifier, () => resolveName(specifier, config));
    const own = found === null && !isBuiltin(specifier) ? packageAround(directory) : null;
    if (own === null) return found;
    return aliased.getOrInsertComputed(`${own.directory}\0${specifier}`, () =>
      firstFile(find, specifier.startsWith('#') ? pathsOfImports(own, specifier) : pathsOfAlias(own, specifier)),
    );
  };
  const ofFolder = oncePerText((directory) => oncePerText((specifier) => resolveIn(directory, specifier)));
  const ofFile = oncePerText((file) => ofFolder(posix.dirname(file)));
  const resolve: ModuleResolver = (specifier, from) =>
    specifier.startsWith(AT_RUN_TIME)
      ? relative.getOrInsertComputed(`${specifier}\0${posix.dirname(from)}`, () => endingWith(specifier, from))
      : ofFile(from)(specifier);
  const beyond = posix.join(top, '..');
  const isOut = (path: string): boolean => path === beyond || path.startsWith(`${beyond}/`);
  const isOutsideBase = (path: string): boolean =>
    isOut(path) && !/(?:^|\/)(?:node_modules\/|package\.json$)/.test(path);
  /** Whether a tsconfig of the project inherits from one that is out of reach: a name that no manifest declares may be one of its `paths`. */
  const inheritsFromOutside = (directory: string): boolean =>
    inheriting.getOrInsertComputed(
      directory,
      () =>
        readTsconfig(workspace, posix.join(directory, 'tsconfig.json')).missing.some(isOutsideBase) ||
        (directory !== '.' && !isBeside(directory) && inheritsFromOutside(posix.dirname(directory))),
    );
  return {
    resolve,
    leadsOut: (specifier, from) => {
      const directory = posix.dirname(from);
      if (isPath(specifier))
        return specifier.startsWith('.') ? isOut(posix.join(directory, specifier)) : LAYER.test(specifier);
      if (ALIAS.test(specifier)) return true;
      const config = configOf(directory);
      if (config !== null && pathsOf({ ...config, hasBaseUrl: false }, specifier).some(isOut)) return true;
      const name = packageName(specifier);
      if (ANY_PACKAGE_NAME.test(name)) return false;
      const version = versionOf(name);
      if (packages.has(name) || (version === null && config !== null && isMapped(config, specifier))) return true;
      return version === null
        ? !isBuiltin(specifier) && inheritsFromOutside(directory)
        : /^(?:file|link|portal|workspace):/.test(version);
    },
  };
}

/** Finds a file under its own name, also where the path to it leads out of the project and in again; null: there is none. `isLoose`: capitals don't matter, as on the disks of Windows and macOS. */
type FindFile = (path: string, isLoose?: boolean) => string | null;

function fileFinder({ files, links, surroundings, read }: Workspace): FindFile {
  // The name in the list is given, not an equal text: tables of files find that one without comparing.
  const own = new Map(files().map((file) => [file, file]));
  let byLowerCase: ReadonlyMap<string, string> | null = null;
  let beside: ReadonlySet<string> | null = null;
  const home = surroundings === null ? null : `${posix.join(surroundings.root, surroundings.project)}/`;
  const find: FindFile = (path, isLoose = false) => {
    const listed = own.get(path);
    if (listed !== undefined) return listed;
    if (isLoose) {
      byLowerCase ??= new Map(files().map((file) => [file.toLowerCase(), file]));
      return byLowerCase.get(path.toLowerCase()) ?? null;
    }
    // Declarations are in no list of files: they are read where an import leads to them.
    if (isDeclaration(path) && !isBeside(path) && !path.includes('node_modules/'))
      return read(path) === null ? null : path;
    for (const [link, target] of links()) {
      if (path === link) return find(target);
      if (path.startsWith(`${link}/`)) return find(posix.join(target, path.slice(link.length)));
    }
    if (surroundings === null || home === null || !isBeside(path)) return null;
    if (path.startsWith(home)) return own.get(path.slice(home.length)) ?? null;
    beside ??= new Set(surroundings.files());
    return beside.has(path) ? path : null;
  };
  return find;
}

function findFile(find: FindFile, path: string): string | null {
  const stems = new Set([path, path.replace(/\.[cm]?jsx?$/, ''), posix.join(path, 'index')]);
  for (const isLoose of [false, true]) {
    let found = find(path, isLoose);
    for (const stem of stems) for (const extension of EXTENSIONS) found ??= find(stem + extension, isLoose);
    if (found !== null) return found;
  }
  return null;
}

/** The paths that tsconfig maps a specifier to, in its order. */
function pathsOf({ base, hasBaseUrl, paths }: PathConfig, specifier: string): readonly string[] {
  const mapped = paths.flatMap(([pattern, targets]) => {
    const [prefix, suffix] = pattern.split('*') as [string, string | undefined];
    const matches =
      suffix === undefined ? specifier === prefix : specifier.startsWith(prefix) && specifier.endsWith(suffix);
    if (!matches) return [];
    const middle = suffix === undefined ? '' : specifier.slice(prefix.length, specifier.length - suffix.length);
    return targets.map((target) => posix.join(base, target.replace('*', middle)));
  });
  return hasBaseUrl ? [...mapped, posix.join(base, specifier)] : mapped;
}

/** Whether tsconfig says by its name that a specifier is a script of the project. One that is not there is made later: a link, or generated code. */
function isMapped(config: PathConfig, specifier: string): boolean {
  const targets = pathsOf(
    { ...config, hasBaseUrl: false, paths: config.paths.filter(([pattern]) => /\w/.test(pattern)) },
    specifier,
  );
  return targets.length > 0 && !targets.some((target) => /node_modules\/|\.(?:vue|svelte|astro)$/.test(target));
}

/** How the project's manifest asks for a package; null: it does not. */
function declaredVersions(workspace: Workspace): (name: string) => string | null {
  const { dependencies, devDependencies, peerDependencies, optionalDependencies } = toObject(
    parseLooseJson(workspace.read('package.json') ?? ''),
  );
  const groups = [dependencies, devDependencies, peerDependencies, optionalDependencies].filter(
    (group): group is Record<string, unknown> => typeof group === 'object' && group !== null,
  );
  return (name) => groups.map((group) => group[name]).find((version) => typeof version === 'string') ?? null;
}

/** The folder below which Node looks for modules as well, as the scripts of a manifest say: `NODE_PATH=src node src/main.js`. */
function nodePathOf(workspace: Workspace, directory: string): PathConfig | null {
  const { scripts } = readObject(workspace, posix.join(directory, 'package.json'));
  const folder = Object.values(toObject(scripts)).flatMap(
    (script) => /\bNODE_PATH=["']?([\w./-]+)/.exec(String(script))?.[1] ?? [],
  )[0];
  return folder === undefined ? null : { base: posix.join(directory, folder), hasBaseUrl: true, paths: [] };
}

/** The same for the `root` of Babel's plugin `module-resolver`. Its configuration may be code, so this only looks at the text. */
function findBabelRoot(workspace: Workspace, directory: string): PathConfig | null {
  if (workspace.read(posix.join(directory, 'package.json')) === null) return null;
  const root = /module-resolver['"],[^]*?\broot['"]?\s*:[^\]'"]*['"]([\w./-]+)['"]/;
  const folder = ['.babelrc', '.babelrc.js', '.babelrc.json', 'babel.config.js', 'babel.config.json', 'package.json']
    .map((name) => root.exec(workspace.read(posix.join(directory, name)) ?? '')?.[1])
    .find((each) => each !== undefined);
  return folder === undefined ? null : { base: posix.join(directory, folder), hasBaseUrl: true, paths: [] };
}

function readPathConfig(workspace: Workspace, file: string): PathConfig | null {
  if (workspace.read(file) === null) return null;
  const { options, pathsBase } = readTsconfig(workspace, file);
  const paths = Object.entries(options.paths ?? {}).map(([pattern, targets]) => [pattern, toStrings(targets)] as const);
  return { base: pathsBase, hasBaseUrl: options.baseUrl !== undefined, paths };
}

function throughPackages(
  find: FindFile,
  packages: ReadonlyMap<string, WorkspacePackage>,
  specifier: string,
): string | null {
  const name = packageName(specifier);
  const found = packages.get(name);
  return found === undefined ? null : firstFile(find, pathsInPackage(found, specifier.slice(name.length + 1)));
}

function firstFile(find: FindFile, paths: readonly string[]): string | null {
  for (const path of paths) {
    const file = findFile(find, path);
    if (file !== null) return file;
  }
  return null;
}
