import { posix } from 'node:path';
import { isObject, parseLooseJson, readObject, toObject, type JsonObject } from '../../workspace/json.js';
import type { Workspace } from '../../workspace/workspace.js';

/** A package of the workspace, as its manifest describes it. */
export interface WorkspacePackage {
  readonly directory: string;
  readonly manifest: JsonObject;
}

/** The packages of the project and of what lies beside it, by name. */
export function workspacePackages(workspace: Workspace): ReadonlyMap<string, WorkspacePackage> {
  const packages = new Map<string, WorkspacePackage>();
  for (const file of [...workspace.files(), ...(workspace.surroundings?.files() ?? [])]) {
    if (posix.basename(file) !== 'package.json') continue;
    const manifest = readObject(workspace, file);
    if (typeof manifest['name'] === 'string' && !packages.has(manifest['name']))
      packages.set(manifest['name'], { directory: posix.dirname(file), manifest });
  }
  return packages;
}

/** Finds the package that a folder belongs to, up to the folder `top`. */
export function packageFinder(workspace: Workspace, top: string): (directory: string) => WorkspacePackage | null {
  const known = new Map<string, WorkspacePackage | null>();
  const around = (directory: string): WorkspacePackage | null => {
    let found = known.get(directory);
    if (found === undefined) {
      const text = workspace.read(posix.join(directory, 'package.json'));
      found =
        text !== null
          ? { directory, manifest: toObject(parseLooseJson(text)) }
          : directory === top
            ? null
            : around(posix.join(directory, '..'));
      known.set(directory, found);
    }
    return found;
  };
  return around;
}

/** The paths, without an order of extensions, that may stand behind `@acme/orders` (`rest` is empty) or `@acme/orders/events` (`events`). */
export function pathsInPackage({ directory, manifest }: WorkspacePackage, rest: string): readonly string[] {
  const subpath = rest === '' ? '.' : `./${rest}`;
  if (isObject(manifest['exports']) && manifest['exports'][subpath] === null) return []; // closed on purpose
  const named = targetsOf(manifest['exports'], subpath);
  const entries = ['source', 'types', 'typings', 'module', 'main']
    .map((key) => manifest[key])
    .filter((entry): entry is string => typeof entry === 'string');
  const own =
    rest === ''
      ? [...named, ...entries, 'src/index', 'index']
      : [...named, rest, posix.join('src', rest), posix.join('lib', rest)];
  return within(directory, own);
}

/** The paths behind `#core/events`, as the manifest of the package around it maps them. */
export function pathsOfImports({ directory, manifest }: WorkspacePackage, specifier: string): readonly string[] {
  return within(directory, targetsOf(manifest['imports'], specifier));
}

/** Folders that a project starts from, or has its aliases begin in. */
const HOMES = ['', 'src', 'app', 'server'];

/**
 * The paths behind a name that is no installed package: an alias of `module-alias`, or one that a bundler, Babel or `NODE_PATH` knows, where it is called as
 * the folder is, `@services/orders`, `~/orders`, `$lib/orders`, `services/orders`.
 */
export function pathsOfAlias({ directory, manifest }: WorkspacePackage, specifier: string): readonly string[] {
  const aliases = toObject(manifest['_moduleAliases']);
  const alias = Object.keys(aliases)
    .filter((name) => specifier === name || specifier.startsWith(`${name}/`))
    .sort((a, b) => b.length - a.length)[0];
  const target = alias === undefined ? undefined : aliases[alias];
  if (alias !== undefined && typeof target === 'string')
    return within(directory, [posix.join(target, specifier.slice(alias.length))]);
  const path = specifier.replace(/^(?:~~|[@~$])\/?/, '');
  const isNamed = ['dependencies', 'devDependencies', 'peerDependencies'].some((key) =>
    specifier.split('/').some((_, index, parts) => parts.slice(0, index + 1).join('/') in toObject(manifest[key])),
  );
  return isNamed || (path === specifier && !path.includes('/'))
    ? []
    : within(
        directory,
        HOMES.map((home) => posix.join(home, path)),
      );
}

/** The sources of paths in a package; a path that leads out of it is none. */
function within(directory: string, paths: readonly string[]): readonly string[] {
  const isInside = (path: string): boolean => !posix.normalize(path).startsWith('../');
  return [...new Set(paths.flatMap(sourcesOf).filter(isInside))].map((path) => posix.join(directory, path));
}

/** What a manifest points at is often built: `dist/index.js` was made from `src/index.ts` or `lib/index.ts`, `dist/src/index.d.ts` as well. Where both are there, the source is read. */
function sourcesOf(path: string): readonly string[] {
  const source = path.replace(/\.d\.[cm]?ts$/, '');
  return [
    source.replace(/(^|\/)(dist|build|lib)\//, '$1src/'),
    source.replace(/(^|\/)(dist|build)\//, '$1lib/'),
    source,
    source.replace(/(^|\/)(dist|build|lib)\//, '$1'),
  ];
}

/** The files that `exports` or `imports` of a manifest give for a subpath, under any condition. https://nodejs.org/api/packages.html#subpath-patterns */
function targetsOf(map: unknown, subpath: string): readonly string[] {
  if (!isObject(map) || !Object.keys(map).some((key) => /^[.#]/.test(key))) return subpath === '.' ? leavesOf(map) : [];
  if (subpath in map && !subpath.includes('*')) return leavesOf(map[subpath]);
  for (const [pattern, target] of Object.entries(map).sort(([a], [b]) => b.length - a.length)) {
    const [prefix, suffix] = pattern.split('*') as [string, string | undefined];
    if (
      suffix === undefined ||
      !subpath.startsWith(prefix) ||
      !subpath.endsWith(suffix) ||
      subpath.length < prefix.length + suffix.length
    )
      continue;
    const middle = subpath.slice(prefix.length, subpath.length - suffix.length);
    return leavesOf(target).map((leaf) => leaf.replaceAll('*', middle));
  }
  return [];
}

/** Conditions of code that runs on no server. */
const CLIENTS = new Set(['browser', 'react-native']);

/** The files of a target, those for clients last: `{ "browser": "./src/browser.ts", "default": "./src/index.ts" }`. */
function leavesOf(target: unknown): readonly string[] {
  if (typeof target === 'string') return target.startsWith('.') ? [target] : [];
  if (Array.isArray(target)) return target.flatMap(leavesOf);
  const entries = isObject(target) ? Object.entries(target) : [];
  return [false, true].flatMap((isForClients) =>
    entries.filter(([condition]) => CLIENTS.has(condition) === isForClients).flatMap(([, each]) => leavesOf(each)),
  );
}
