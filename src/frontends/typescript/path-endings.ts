import { posix } from 'node:path';
import { commonFolders } from '../../ir/modules.js';
import type { Workspace } from '../../workspace/workspace.js';
import { isScript } from './parse.js';

/**
 * Finds the one script that a path means whose beginning only a run of the program tells, `${ROOT}/bus`: by its ending. Of several, the one that what is
 * assigned to the beginning tells, or that shares the most folders with the file that asks; null: none, or it can't be told.
 */
export function endingFinder({
  files,
  read,
}: Pick<Workspace, 'files' | 'read'>): (path: string, from: string) => string | null {
  let byName: ReadonlyMap<string, readonly string[]> | null = null;
  const folders = new Map<string, string>();
  const endingWith = (path: string): readonly string[] => {
    byName ??= indexOf(files());
    return (byName.get(posix.basename(path)) ?? []).filter((file) => `/${stemOf(file)}`.endsWith(`/${path}`));
  };
  return (written, from) => {
    const [, name = '', ending = ''] = /^\$\{(\w*)\}\/(.*)$/.exec(written) ?? [];
    const path = stemOf(ending);
    let found = endingWith(path);
    if (found.length > 1 && name !== '') {
      if (!folders.has(name)) folders.set(name, folderNamed(name, files().filter(isScript).map(read)));
      const told = endingWith(posix.join(folders.get(name) ?? '', path));
      if (told.length > 0) found = told;
    }
    const most = Math.max(...found.map((file) => commonFolders(file, from)));
    const nearest = found.filter((file) => commonFolders(file, from) === most);
    return nearest.length === 1 ? (nearest[0] as string) : null;
  };
}

/** The folder that some file assigns to a name: `global.QUERIES = '@queries'`, `const QUERIES = path.join(__dirname, 'queries')`. */
function folderNamed(name: string, texts: readonly (string | null)[]): string {
  const assignment = new RegExp(`\\b${name}\\s*[=:]\\s*([^;\\n]+)`);
  const value =
    texts
      .map((text) => (text?.includes(name) === true ? assignment.exec(text)?.[1] : undefined))
      .find((found) => found !== undefined) ?? '';
  return [...value.matchAll(/(['"`])([^'"`$]*)\1/g)]
    .map(([, , text = '']) => text.replace(/^[@~#]/, ''))
    .filter((text) => /\w/.test(text))
    .join('/');
}

/** A path without its extension, and without `index`. */
function stemOf(path: string): string {
  return path.replace(/\.[cm]?[jt]sx?$/, '').replace(/\/index$/, '');
}

function indexOf(files: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const index = new Map<string, string[]>();
  for (const file of files.filter(isScript)) {
    const name = posix.basename(stemOf(file));
    const known = index.get(name);
    if (known === undefined) index.set(name, [file]);
    else known.push(file);
  }
  return index;
}
