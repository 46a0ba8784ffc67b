// A module of the Node runtime has a source file, such as `brokers/kafka/kafkajs-bus`, and a name, such as `buses/kafkajs`.
// Projects import it by that name, which stays when the source moves. A module without an entry in the table is named by its
// source. outboxify refers to modules by name too. The tables are in `packages/runtime/build`.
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

let namesBySource: ReadonlyMap<string, string> | undefined;

function withStem(file: string, replace: (stem: string) => string | undefined): string {
  const stem = file.replace(/\.[jt]s$/, '');
  return (replace(stem) ?? stem) + file.slice(stem.length);
}

/** Returns the name of the module with this path among the sources. An extension is kept. A default variant has the name of its module. */
export function toModuleName(source: string): string {
  namesBySource ??= new Map([...sourcesByName()].map(([name, stem]) => [stem, name.replace(/\.default$/, '')]));
  return withStem(source, (stem) => namesBySource?.get(stem));
}

/** Whether the package has a module under this name. */
export function isNamedModule(name: string): boolean {
  return sourcesByName().has(name) || name === 'relay/database';
}

/** Returns the names that a public module exports, or null for any other module. */
export function listPublicExports(name: string): readonly string[] | null {
  return readTable('entry-points').has(name) ? toStrings(readTable('entry-points').get(name)) : null;
}

/** Returns the public module that exports a value of this name, or null. The names of types begin with a capital letter. */
export function findEntryPoint(name: string): string | null {
  const isValue = /^(?:[a-z]|DualPublish$|StoreOnly$|WithOutbox$)/.test(name);
  return [...readTable('entry-points')].find(([, names]) => isValue && toStrings(names).includes(name))?.[0] ?? null;
}

/** Returns the text of a module such as `relay/rows.ts`, or null if there is none of that name. It imports others by name. */
export const readRuntimeModule = oncePerText((name: string): string | null => {
  const source = withStem(name, (stem) => sourcesByName().get(`${stem}.default`) ?? sourcesByName().get(stem));
  if (toModuleName(source) !== name || !hasPackageFile(`${runtimeSources}/${source}`)) return null;
  const text = readPackageFile(`${runtimeSources}/${source}`).replaceAll('\r\n', '\n');
  return importByName(text, source, name);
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
