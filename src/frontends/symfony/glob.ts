import { joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

const WILDCARD = /[*?{[]/;

export function isGlob(path: string): boolean {
  return WILDCARD.test(path);
}

/** Returns the folder before a glob's first wildcard, or the path itself if it has none. */
export function globBase(glob: string): string {
  const parts = glob.split('/');
  const first = parts.findIndex(isGlob);
  return first === -1 ? glob : joinPath('.', ...parts.slice(0, first));
}

/** Whether a glob matches a file, or a folder that holds it. */
export function isCoveredBy(file: string, glob: string): boolean {
  return glob === '.' || new RegExp(`^${toPattern(glob)}(?:/|$)`).test(file);
}

/** Returns the files that match a glob, sorted as Symfony loads them. */
export function findFiles(workspace: Workspace, glob: string): readonly string[] {
  const pattern = new RegExp(`^${toPattern(glob)}$`);
  return filesIn(workspace, globBase(glob)).filter((file) => pattern.test(file));
}

function toPattern(glob: string): string {
  return glob.replace(/\*\*\/|\*\*|\{((?:[^{}]|\{[^{}]*\})*)\}|\[(!?)(\w+|\w-\w)\]|[^\w/]/g, translate);
}

function translate(token: string, ...[choices, negation, characters]: (string | undefined)[]): string {
  if (choices !== undefined) {
    const alternatives = choices.split(/,(?![^{]*\})/);
    return `(?:${alternatives.map(toPattern).join('|')})`;
  }
  if (characters !== undefined) return `[${negation === '' ? '' : '^'}${characters}]`;
  if (token === '**/') return '(?:.*/)?';
  if (token === '**') return '.*';
  if (token === '*') return '[^/]*';
  return token === '?' ? '[^/]' : `\\${token}`;
}
