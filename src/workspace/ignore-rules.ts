import { existsSync } from 'node:fs';
import path from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { readTextFile } from './decode.js';
import { toPosix } from './paths.js';

interface Rules {
  /** A path of the project as the patterns see it, from the folder that they stand in. */
  readonly toOwn: (file: string) => string;
  readonly matcher: Ignore;
}

/**
 * Whether git ignores a file, by the `.gitignore` of every level: those given (relative to `root`), those of the
 * folders above `root` up to the top of its repository, and `.git/info/exclude`. The deepest file that has an
 * opinion decides, as in git.
 */
export function readIgnoreRules(root: string, ignoreFiles: readonly string[]): (file: string) => boolean {
  const byDirectory = new Map<string, Rules>();
  const above = rulesAbove(root);
  for (const file of ignoreFiles) {
    const folder = file.slice(0, file.lastIndexOf('/') + 1);
    byDirectory.set(folder.slice(0, -1), {
      toOwn: (below) => below.slice(folder.length),
      matcher: readRules(path.join(root, file)),
    });
  }
  if (byDirectory.size === 0 && above.length === 0) return () => false;
  const folders = new Map<string, boolean>();
  const decide = (relative: string): boolean => {
    const parent = path.posix.dirname(relative);
    // Nothing below an ignored folder can be taken back in.
    if (parent !== '.' && isFolderIgnored(parent)) return true;
    return decideAt(relative, rulesFor(relative, byDirectory, above));
  };
  const isFolderIgnored = (folder: string): boolean => {
    const known = folders.get(folder);
    if (known !== undefined) return known;
    const rules = rulesFor(folder, byDirectory, above);
    const answer = decide(folder) || decideAt(`${folder}/`, rules);
    // A deeper file has taken the folder back in, so the overruled pattern must not hide what is below it.
    for (const { toOwn, matcher } of answer ? [] : rules)
      if (matcher.ignores(toOwn(`${folder}/`))) matcher.add(`!/${toOwn(folder).replace(/[*?[\\]/g, '\\$&')}/`);
    folders.set(folder, answer);
    return answer;
  };
  return decide;
}

/** Rules that apply to a file, the deepest first. */
function rulesFor(file: string, byDirectory: ReadonlyMap<string, Rules>, above: readonly Rules[]): Rules[] {
  const rules: Rules[] = [];
  for (let folder = path.posix.dirname(file); ; folder = path.posix.dirname(folder)) {
    const found = byDirectory.get(folder === '.' ? '' : folder);
    if (found) rules.push(found);
    if (folder === '.') return [...rules, ...above];
  }
}

function decideAt(file: string, rules: readonly Rules[]): boolean {
  for (const { toOwn, matcher } of rules) {
    const answer = matcher.test(toOwn(file));
    if (answer.ignored) return true;
    if (answer.unignored) return false;
  }
  return false;
}

/** `.gitignore` files between the root of the project and the top of the repository that contains it, the deepest first. */
function rulesAbove(root: string): Rules[] {
  const rules: Rules[] = [];
  for (let directory = root; ; directory = path.dirname(directory)) {
    const file = path.join(directory, '.gitignore');
    const down = directory === root ? '' : `${toPosix(path.relative(directory, root))}/`;
    const toOwn = (below: string): string => down + below;
    if (directory !== root && existsSync(file)) rules.push({ toOwn, matcher: readRules(file) });
    if (existsSync(path.join(directory, '.git'))) {
      const exclude = path.join(directory, '.git', 'info', 'exclude');
      return existsSync(exclude) ? [...rules, { toOwn, matcher: readRules(exclude) }] : rules;
    }
    if (path.dirname(directory) === directory) return [];
  }
}

function readRules(file: string): Ignore {
  try {
    return ignore().add(readTextFile(file));
  } catch {
    return ignore();
  }
}
