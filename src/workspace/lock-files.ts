import path from 'node:path';
import { oncePerFileText } from '../core/memo.js';
import { toObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

interface Dependency {
  readonly name: string;
  /** As package.json has it. Null for a dependency of a dependency. */
  readonly range: string | null;
  /** The package that depends on it, from the folder of the lock file. */
  readonly importer: string;
}

type Reader = (file: string, text: string, dependency: Dependency) => string | undefined;

const readers: Readonly<Record<string, Reader>> = {
  'npm-shrinkwrap.json': readNpm,
  'package-lock.json': readNpm,
  'yarn.lock': readYarn,
  'pnpm-lock.yaml': readPnpm,
};

export function isLockFile(file: string): boolean {
  return Object.hasOwn(readers, path.posix.basename(file));
}

/** Returns the versions that the nearest lock files have for a dependency, each with its file. Projects often keep two. */
export function findLockedVersions(
  workspace: Pick<Workspace, 'read'>,
  root: string,
  dependency: Omit<Dependency, 'importer'>,
): readonly { readonly version: string; readonly file: string }[] {
  for (const folder of foldersUp(root)) {
    const importer = path.posix.relative(folder, root) || '.';
    const found = Object.entries(readers).flatMap(([name, read]) => {
      const file = joinPath(folder, name);
      const text = workspace.read(file);
      const version = text === null ? undefined : read(file, text, { ...dependency, importer });
      return version === undefined ? [] : [{ version, file }];
    });
    if (found.length > 0) return found;
  }
  return [];
}

const parseNpm = oncePerFileText((text): Readonly<Record<string, unknown>> => {
  try {
    return toObject(JSON.parse(text.replace(/^\uFEFF/, '')));
  } catch {
    // A lock file with the marks of a merge tells nothing.
    return {};
  }
});

function readNpm(file: string, text: string, { name, importer }: Dependency): string | undefined {
  const { packages, dependencies } = parseNpm(file, text);
  const entries = foldersUp(importer).map((folder) => toObject(packages)[joinPath(folder, 'node_modules', name)]);
  return [...entries, toObject(dependencies)[name]]
    .map((entry) => toObject(entry)['version'])
    .find((version) => typeof version === 'string');
}

/** Both Yarn 1 and its successors head each entry with the ranges that it serves. */
function readYarn(_file: string, text: string, { name, range }: Dependency): string | undefined {
  const isWanted = (descriptor: string): boolean =>
    range === null
      ? descriptor.startsWith(`${name}@`)
      : [`${name}@${range}`, `${name}@npm:${range}`].includes(descriptor);
  for (const [, heading = '', version] of text.matchAll(/^([^\s#].*):\r?\n +version:? "?([^"\s]+)/gm))
    if (heading.replaceAll('"', '').split(', ').some(isWanted)) return version;
  return undefined;
}

/** Reads by indentation, since parsing the whole of a large file takes seconds. */
function readPnpm(_file: string, text: string, { name, range, importer }: Dependency): string | undefined {
  const lines = text.replaceAll('\r', '');
  if (range === null)
    return new RegExp(String.raw`^  '?/?${RegExp.escape(name)}[@/](\d+\.\d+\.\d+)`, 'm').exec(lines)?.[1];
  const section = /^importers:/m.test(lines)
    ? String.raw`^  '?${RegExp.escape(importer)}'?:\n(?:(?:   .*)?\n)*`
    : '^[^]*?(?=^packages:|$(?![^]))';
  const own = new RegExp(section, 'm').exec(lines)?.[0] ?? '';
  // Before version 6 of the format, `specifiers` precedes the versions and looks like them.
  const entry = new RegExp(
    String.raw`^ +'?${RegExp.escape(name)}'?:(?:\n +specifier:.*\n +version:)? '?(\d+\.\d+\.\d+)`,
    'gm',
  );
  return [...own.matchAll(entry)].at(-1)?.[1];
}
