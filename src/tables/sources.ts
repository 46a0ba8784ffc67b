import path from 'node:path';
import { findSpecifiers } from '../core/import-specifiers.js';
import { readFacts } from '../frontends/typescript/facts.js';
import { parseScript } from '../frontends/typescript/parse.js';
import { joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { readPhp } from './php/facts.js';
import type { ProjectFiles } from './script/files.js';
import type { Script } from './read-script.js';

/** A file with migrations. */
export interface MigrationFile {
  readonly file: string;
  readonly text: string;
}

export function scriptOf(file: string, text: string): Script {
  return { facts: file.endsWith('.php') ? readPhp(file, text) : readFacts(file, parseScript(file, text)), text };
}

/** What an import of the project's own files leads to; null: it is somebody else's. */
export function loadScript<T>(
  workspace: Workspace,
  from: string,
  specifier: string,
  use: (script: Script) => T,
): T | null {
  const source = sourceAt(workspace, from, specifier);
  return source === null ? null : use(parsedOnce(workspace, source));
}

/** What many migrations import is parsed once. */
const parsed = new WeakMap<Workspace, Map<string, Script>>();

function parsedOnce(workspace: Workspace, { file, text }: MigrationFile): Script {
  const scripts = parsed.get(workspace) ?? new Map<string, Script>();
  parsed.set(workspace, scripts);
  const known = scripts.get(file);
  const script = known?.text === text ? known : scriptOf(file, text);
  scripts.set(file, script);
  return script;
}

function sourceAt(workspace: Workspace, from: string, specifier: string): MigrationFile | null {
  for (const target of targetsOf(from, specifier)) {
    const bare = target.replace(/\.[cm]?js$/, '');
    for (const file of [
      target,
      ...['.ts', '.js', '.mts', '.cts', '.mjs', '.cjs', '/index.ts', '/index.js'].map((end) => bare + end),
    ]) {
      const text = /\.[cm]?[jt]s$/.test(file) ? workspace.read(file) : null;
      if (text !== null) return { file, text };
    }
  }
  return null;
}

/** `./helpers`; `src/helpers` and `@/helpers`, as compilers are told to read them, from each folder above. */
function targetsOf(from: string, specifier: string): readonly string[] {
  if (specifier.startsWith('.')) return [joinPath(from, '..', specifier)];
  if (!/^(?:src|[@~])\//.test(specifier)) return [];
  const parts = path.posix.dirname(from).split('/');
  return parts
    .map((_, index) => joinPath(...parts.slice(0, parts.length - index)))
    .concat('.')
    .map((folder) => joinPath(folder, specifier.replace(/^[@~](?=\/)/, 'src')));
}

const OWN_MODULE = /^(?:\.|src\/|[@~]\/)/;
const SQL_FILE = /(['"`])(?:[^'"`\n]*\/)?([^'"`/\n]+\.sql)\1/g;
/** How many files a migration may bring along. */
const MOST = 40;

/** A migration with what it brings along: the files that it imports, and those of SQL that it names. */
export function broughtAlong(workspace: Workspace, migration: MigrationFile): readonly MigrationFile[] {
  const found = new Map([[migration.file, migration]]);
  for (const { file, text } of found.values()) {
    if (found.size > MOST) break;
    const imported = file.endsWith('.sql')
      ? []
      : findSpecifiers(text)
          .filter((specifier) => OWN_MODULE.test(specifier))
          .flatMap((specifier) => sourceAt(workspace, file, specifier) ?? []);
    const named = file.endsWith('.sql')
      ? []
      : [...text.matchAll(SQL_FILE)].flatMap(([, , name = '']) =>
          workspace.files().filter((each) => each.endsWith(`/${name}`) || each === name),
        );
    for (const each of [...imported, ...named.map((each) => ({ file: each, text: workspace.read(each) ?? '' }))])
      if (!found.has(each.file)) found.set(each.file, each);
  }
  return [...found.values()];
}

/** The files of a project for a script that reads some; those that it has read are noted. */
export function filesFor(workspace: Workspace, read: Set<string>): ProjectFiles {
  return {
    read: (file) => {
      const name = workspace.read(file) === null ? workspace.files().find((each) => each.endsWith(`/${file}`)) : file;
      if (name !== undefined) read.add(name);
      return name === undefined ? null : workspace.read(name);
    },
    list: (folder) =>
      workspace.files().flatMap((file) => (path.posix.dirname(file) === folder ? [path.posix.basename(file)] : [])),
  };
}
