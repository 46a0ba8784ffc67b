// A module of the Node runtime has a source file, such as `brokers/kafka/kafkajs-bus`, and a name, such as `buses/kafkajs`.
// The name is the path that releases have promised, so it stays when the source moves. A module that has only ever had one
// place is named by that. outboxify refers to modules by name. The tables are in `packages/runtime/build`.
import path from 'node:path';
import { isRelative, replaceSpecifiers } from '../core/import-specifiers.js';
import { oncePerText } from '../core/memo.js';
import { toStrings } from './json.js';
import { hasPackageFile, readPackageFile, runtimeSources } from './package.js';

const readTable = oncePerText(
  (name: string): ReadonlyMap<string, unknown> =>
    new Map(Object.entries(JSON.parse(readPackageFile(`${runtimeSources}/../build/${name}.json`)) as object)),
);

const sourcesByName = (): ReadonlyMap<string, string> => readTable('module-names') as ReadonlyMap<string, string>;

/** By the name of a module: the files that now define some of its released exports. Types are listed as 'type Name'. */
type MovedExports = ReadonlyMap<string, Readonly<Record<string, readonly string[]>>>;
const movedExports = (): MovedExports => readTable('moved-exports') as MovedExports;

/** By source: where the copies of 0.7 to 0.11 have that file. */
const formerSources = (): ReadonlyMap<string, string> => readTable('former-sources') as ReadonlyMap<string, string>;

let namesBySource: ReadonlyMap<string, string> | undefined;

function withStem(file: string, replace: (stem: string) => string | undefined): string {
  const stem = file.replace(/\.[jt]s$/, '');
  return (replace(stem) ?? stem) + file.slice(stem.length);
}

/** Returns a module's path among the sources, and in a copy. An extension is kept. */
export function toSourcePath(name: string): string {
  return withStem(name, (stem) => sourcesByName().get(stem));
}

/** Returns the paths that a module has, or has had in some release: its name, its source, and a former source. */
export function listModulePaths(name: string): readonly string[] {
  return [...new Set([name, toSourcePath(name), toFormerSource(toSourcePath(name))])];
}

/** Returns where a source was before it moved, or else its argument. */
export function toFormerSource(source: string): string {
  return withStem(source, (stem) => formerSources().get(stem));
}

/** The reverse of `toSourcePath`, also for a former source. A default variant has the name of its module. */
export function toModuleName(source: string): string {
  namesBySource ??= new Map(
    [...sourcesByName()].flatMap(([name, each]) =>
      [each, toFormerSource(each)].map((stem) => [stem, name.replace(/\.default$/, '')] as const),
    ),
  );
  return withStem(source, (stem) => namesBySource?.get(stem));
}

/** Whether a module is part of the public API. */
export function isEntryPoint(name: string): boolean {
  return readTable('entry-points').has(name.replace(/\.[jt]s$/, ''));
}

/** Returns the public module that exports a value of this name, or null. The names of types begin with a capital letter. */
export function findEntryPoint(name: string): string | null {
  const isValue = /^(?:[a-z]|DualPublish$|StoreOnly$|WithOutbox$)/.test(name);
  return [...readTable('entry-points')].find(([, names]) => isValue && toStrings(names).includes(name))?.[0] ?? null;
}

/** Whether a file's path ends like that of one of these modules, in any layout. */
export function endsLikeModule(file: string, ...names: readonly string[]): boolean {
  const stem = /^(.*)\.[jt]s$/.exec(`/${file}`)?.[1] ?? '';
  return names.flatMap(listModulePaths).some((each) => stem.endsWith(`/${each}`));
}

/** True if the runtime has a file of this name or source path, such as `relay/rows.js`, in either language. */
export function isInLibrary(file: string): boolean {
  // A relay with a driver of its own has a second copy of `database`.
  const given = file.replace('relay/database.', 'database.').replace(/\.js$/, '.ts');
  return [given, toModuleName(given)].some((name) => hasPackageFile(`${runtimeSources}/${toSourcePath(name)}`));
}

/**
 * Returns the text of a module such as `relay/rows.ts`, or null if there is none of that name. The text imports other modules
 * by name, and exports all that a release has exported under this name.
 */
export const readRuntimeModule = oncePerText((name: string): string | null => {
  const source = withStem(name, (stem) => sourcesByName().get(`${stem}.default`) ?? sourcesByName().get(stem));
  if (toModuleName(source) !== name || !hasPackageFile(`${runtimeSources}/${source}`)) return null;
  const text = readPackageFile(`${runtimeSources}/${source}`).replaceAll('\r\n', '\n');
  return name.endsWith('.ts') ? withMovedExports(name, importByName(text, source, name)) : text;
});

/** Points the imports of a text that lies at `source` to the modules' names, as seen from `name`. */
export function importByName(text: string, source: string, name = source): string {
  return replaceSpecifiers(text, (specifier) =>
    isRelative(specifier) ? toSpecifier(name, toModuleName(path.posix.join(source, '..', specifier))) : specifier,
  );
}

export function toSpecifier(from: string, to: string): string {
  const relative = path.posix.relative(path.posix.dirname(from), path.posix.dirname(to));
  return path.posix.join(relative, path.posix.basename(to)).replace(/^(?!\.\.\/)/, './');
}

const NAMED_IMPORT = /^import (type )?\{([^}]*)\} from '(\.[^']*)\.js';\n/gm;

function withMovedExports(name: string, text: string): string {
  const imported = new Set([...text.matchAll(NAMED_IMPORT)].flatMap(({ 2: list = '' }) => list.match(/\w+/g) ?? []));
  const stem = name.slice(0, -'.ts'.length);
  const publicExports = toStrings(readTable('entry-points').get(stem));
  const lines = Object.entries(movedExports().get(stem) ?? {}).flatMap(([source, exports]) => {
    const from = ` from '${toSpecifier(name, toModuleName(source))}.js'`;
    return exports.map((each) => {
      const [exported, kind] = each.startsWith('type ') ? [each.slice('type '.length), 'type '] : [each, ''];
      // As CommonJS, a name that is both imported and re-exported would be declared twice.
      return `export ${kind}{ ${publicExports.includes(exported) ? '' : '/** @deprecated */ '}${exported} }${imported.has(exported) ? '' : from};\n`;
    });
  });
  return lines.length === 0 ? text : `${text}\n// Earlier releases defined these in this file.\n${lines.join('')}`;
}

/**
 * Makes a file import moved exports from the module that had them in earlier releases, if `isWanted` agrees. That works
 * beside a runtime of any release.
 */
export function importAsReleased(
  name: string,
  text: string,
  isWanted: (module: string, source: string) => boolean = () => true,
): string {
  return text.replace(NAMED_IMPORT, (statement, kind: string | undefined, list: string, specifier: string) => {
    const source = path.posix.join(name, '..', specifier);
    const exports = list.split(',').flatMap((each) => each.trim() || []);
    const homes = exports.map((each) => findReleasedHome(source, each));
    const chosen = homes.map((home) => (home !== undefined && isWanted(home, source) ? home : source));
    if (chosen.every((home) => home === source)) return statement;
    const importFrom = (home: string): string =>
      `import ${kind ?? ''}{ ${exports.filter((_, at) => chosen[at] === home).join(', ')} } from '${toSpecifier(name, home)}.js';\n`;
    return [...new Set(chosen)].map(importFrom).join('');
  });
}

function findReleasedHome(source: string, exported: string): string | undefined {
  const isIt = (each: string): boolean => each === exported || each === `type ${exported}`;
  // A file that has moved is named by its former path.
  const file = toFormerSource(toSourcePath(source)) === source ? toSourcePath(source) : source;
  return [...movedExports()].find(([, moved]) => moved[file]?.some(isIt))?.[0];
}
