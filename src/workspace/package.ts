import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { oncePerText } from '../core/memo.js';
import { parseLooseJson, toObject } from './json.js';

let root: string | null = null;

/** Folder of the installed outboxify package: where templates/ and schemas/ lie, whether run from src/ or from dist/. */
export function packageRoot(): string {
  if (root !== null) return root;
  let folder = path.dirname(fileURLToPath(import.meta.url));
  while (!existsSync(path.join(folder, 'package.json'))) {
    const parent = path.dirname(folder);
    if (parent === folder) throw new Error('the package of outboxify has no package.json');
    folder = parent;
  }
  root = folder;
  return folder;
}

/** Text of a file that ships with outboxify, relative to its package. */
export function readPackageFile(file: string): string {
  return readFileSync(path.join(packageRoot(), file), 'utf8');
}

export const runtimeSources = 'packages/runtime/src';

let ownVersion: string | undefined;

/** Version of outboxify. */
export function version(): string {
  return (ownVersion ??= String(toObject(parseLooseJson(readPackageFile('package.json')))['version']));
}

/** Packages whose version decides what is read from a file. */
const parsers = ['typescript', 'flow-remove-types'];

/** Returns the version of a dependency without loading its code. */
function versionOf(name: string): string {
  return (createRequire(import.meta.url)(`${name}/package.json`) as { readonly version: string }).version;
}

/** Changes with the parsers, and with a folder of outboxify's own code: a checkout keeps its version through edits. */
export const buildOf = oncePerText((folder: string): string => {
  const here = path.dirname(fileURLToPath(import.meta.url));
  // The bundle has all code in one folder.
  const directory = path.basename(here) === 'workspace' ? path.join(here, '..', folder) : here;
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((file) => /(?<!\.d)\.[jt]s$/.test(file))
    .sort();
  const parts = [
    version(),
    ...parsers.map(versionOf),
    ...files.map((file) => {
      const { size, mtimeMs } = statSync(path.join(directory, file));
      return `${file} ${size} ${mtimeMs}`;
    }),
  ];
  return createHash('sha1').update(parts.join('\n')).digest('base64');
});

/** Returns the files in a folder of the package, relative to that folder. */
export const listPackageFiles = oncePerText((folder: string): readonly string[] => {
  const base = path.join(packageRoot(), folder);
  return readdirSync(base, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(base, path.join(entry.parentPath, entry.name)).replaceAll(path.sep, '/'))
    .sort();
});

/** Whether the package ships a file; relative to its root. */
export const hasPackageFile = oncePerText((file: string): boolean => existsSync(path.join(packageRoot(), file)));

/** Returns the path of the configuration's JSON Schema in a project that has outboxify installed. */
export function installedSchema(project: string): string | undefined {
  const file = './node_modules/outboxify/schemas/config.schema.json';
  return existsSync(path.join(project, file)) ? file : undefined;
}
