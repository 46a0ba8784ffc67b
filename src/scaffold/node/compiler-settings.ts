import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { isBefore, type Version } from '../../core/version-range.js';
import { parseLooseJson, toObject, toStrings } from '../../workspace/json.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { outboxLanguage } from '../common/language.js';
import { librariesOf } from '../../workspace/prisma.js';
import { whileUnchanged } from '../../workspace/while-unchanged.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

export { isBefore, type Version };

/** Returns the lowest version of a package that the nearest manifest allows; null if it names none. */
export function declaredVersion(workspace: Workspace, root: string, name: string): Version | null {
  for (const folder of foldersUp(root)) {
    const { dependencies, devDependencies } = readJson(workspace, joinPath(folder, 'package.json'));
    const range = toObject(devDependencies)[name] ?? toObject(dependencies)[name];
    if (range !== undefined) return toVersion(range);
  }
  return null;
}

/** Like `declaredVersion`, but also looks in the workspace libraries that a package depends on. */
export function inheritedVersion(workspace: Workspace, root: string, name: string): Version | null {
  const declaring = [root, ...librariesOf(workspace, root)].find(
    (each) => declaredVersion(workspace, each, name) !== null,
  );
  return declaring === undefined ? null : declaredVersion(workspace, declaring, name);
}

export function installedVersion(workspace: Workspace, root: string, name: string): Version | null {
  for (const folder of foldersUp(root)) {
    const version = toVersion(readJson(workspace, joinPath(folder, `node_modules/${name}/package.json`))['version']);
    if (version !== null) return version;
  }
  return null;
}

function toVersion(range: unknown): Version | null {
  const match = typeof range === 'string' ? /^[\^~>=v\s]*(\d+)(?:\.(\d+))?/.exec(range) : null;
  return match === null ? null : [Number(match[1]), Number(match[2] ?? 0)];
}

/** Compiler options, with those of the files that a tsconfig extends. */
export interface Tsconfig {
  readonly file: string;
  /** `outDir`, `rootDir` and `baseUrl` are relative to the project. */
  readonly options: Readonly<Record<string, unknown>>;
  /** Relative to the project. */
  readonly globs: { readonly include?: readonly string[]; readonly exclude?: readonly string[] };
  /** False if a file that it extends is missing, as a package is before an install. */
  readonly isComplete: boolean;
}

/** Returns the tsconfig.json that is nearest to a folder. */
export function findTsconfig(workspace: Workspace, folder: string): Tsconfig | null {
  const file = foldersUp(folder)
    .map((each) => joinPath(each, 'tsconfig.json'))
    .find((each) => workspace.read(each) !== null);
  return file === undefined ? null : readTsconfig(workspace, file);
}

export function readTsconfig(workspace: Workspace, file: string, seen: readonly string[] = []): Tsconfig {
  const json = readJson(workspace, file);
  const folder = path.posix.dirname(file);
  const bases = [json['extends'] ?? []].flat().map((name) => {
    const base = typeof name === 'string' ? findBase(workspace, folder, name) : undefined;
    return base === undefined || seen.includes(base) ? null : readTsconfig(workspace, base, [...seen, file]);
  });
  const own = Object.entries(toObject(json['compilerOptions'])).map(([name, value]): [string, unknown] => [
    name,
    ['outDir', 'rootDir', 'baseUrl'].includes(name) && typeof value === 'string' ? joinPath(folder, value) : value,
  ]);
  const globs = ['include', 'exclude']
    .filter((name) => name in json)
    .map((name): [string, string[]] => [name, toStrings(json[name]).map((glob) => joinPath(folder, glob))]);
  return {
    file,
    globs: Object.fromEntries([...bases.flatMap((base) => Object.entries(base?.globs ?? {})), ...globs]),
    options: Object.fromEntries([...bases.flatMap((base) => Object.entries(base?.options ?? {})), ...own]),
    isComplete: bases.every((base) => base?.isComplete === true),
  };
}

function findBase(workspace: Workspace, folder: string, name: string): string | undefined {
  const places = name.startsWith('.')
    ? [joinPath(folder, name)]
    : foldersUp(folder).map((each) => joinPath(each, `node_modules/${name}`));
  return places
    .flatMap((place) => (place.endsWith('.json') ? [place] : [`${place}.json`, `${place}/tsconfig.json`]))
    .find((file) => workspace.read(file) !== null);
}

function readJson(workspace: Workspace, file: string): Readonly<Record<string, unknown>> {
  return toObject(parseLooseJson(workspace.read(file) ?? ''));
}

const minimums = [
  { name: 'typescript', version: [4, 1], text: '4.1' },
  { name: '@types/node', version: [14, 14], text: '14.14' },
] as const;

/** Returns the settings that a service has to raise before its compiler accepts the generated code. */
export function findOldSettings(workspace: Workspace, service: Pick<ServiceConfig, 'root' | 'outbox'>): Reason[] {
  if (outboxLanguage(workspace, service) !== 'ts') return [];
  const packages = minimums.flatMap(({ name, version, text }) => {
    const declared = declaredVersion(workspace, service.root, name);
    // Before an install, only the major version is certain.
    const found =
      declared === null
        ? null
        : (installedVersion(workspace, service.root, name) ?? ([declared[0], Infinity] as const));
    return found !== null && isBefore(found, version)
      ? [`The generated code needs ${name} ${text} or later. Raise '${name}' in package.json and install it.`]
      : [];
  });
  return [...oldTarget(workspace, service.root), ...packages].map((message) => ({ code: 'old-compiler', message }));
}

/** A connection of Mongoose hands out its client since 5.10. */
const oldestDrivers = { mongoose: [5, 10], mongodb: [4, 0] } as const;

/** In older versions neither a session nor a collection leads to its client, so no write would join a scope. */
export const findOldDriver = whileUnchanged(
  (workspace: Workspace, service: Pick<ServiceConfig, 'root' | 'orm' | 'database'>): Reason[] => {
    const [root, orm] = [service.root, dataLayerOf(service)];
    if (orm !== 'mongoose' && orm !== 'mongodb') return [];
    const version = installedVersion(workspace, root, orm) ?? inheritedVersion(workspace, root, orm);
    if (version === null || !isBefore(version, oldestDrivers[orm])) return [];
    const message = `The generated code needs ${orm} ${oldestDrivers[orm].join('.')} or later, and '${root}' has version ${version.join('.')}. Raise '${orm}' in package.json and install it.`;
    return [{ code: 'database-unsupported', message }];
  },
);

/** Returns the tsconfig if it compiles to ES5, which cannot iterate over a Map or Set, and fails `instanceof` for subclasses of Error. */
export function findOldTarget(workspace: Workspace, root: string): Tsconfig | null {
  const tsconfig = findTsconfig(workspace, root);
  if (tsconfig === null) return null;
  const { target, module } = tsconfig.options;
  if (typeof target === 'string') return /^es[35]$/i.test(target) ? tsconfig : null;
  const version = declaredVersion(workspace, root, 'typescript');
  const isDefault =
    tsconfig.isComplete &&
    version !== null &&
    isBefore(version, [6, 0]) &&
    !/^node/i.test(String(module)) &&
    readJson(workspace, tsconfig.file)['references'] === undefined;
  return isDefault ? tsconfig : null;
}

function oldTarget(workspace: Workspace, root: string): readonly string[] {
  const tsconfig = findOldTarget(workspace, root);
  if (tsconfig === null) return [];
  const { target } = tsconfig.options;
  const setting = typeof target === 'string' ? `the target ${target}` : 'no target, which means ES5';
  return [
    `'${tsconfig.file}' has ${setting}, and the generated code needs ES2015 or later. Set "target": "ES2017" there.`,
  ];
}
