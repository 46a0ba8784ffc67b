import type { NewFile } from '../core/outcome.js';
import { biomeFormatter } from '../workspace/biome.js';
import type { Change } from '../workspace/sink.js';
import { readingOnce, type Workspace } from '../workspace/workspace.js';
import { maxLineLength } from '../workspace/style-tools.js';
import { columns, wrapComments } from './comment-width.js';
import { withLintHeader } from './lint-header.js';
import { prettierFormatter } from './prettier.js';
import { directoriesUp } from './style.js';
import { findRuntimeAround } from '../workspace/shipped.js';
import { withLintFixes } from '../workspace/eslint.js';

/**
 * Formats changed files with the project's own Prettier or Biome. A file that was not
 * formatted with it before is left as the codemod wrote it: otherwise lines would change that the rewrite does not touch.
 */
export async function formatChanges(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const formatted: Change[] = [];
  for (const change of changes) formatted.push(withinMaxLength(workspace, await formatChange(workspace, change)));
  return formatted;
}

/** Applies the project's ESLint fixes to formatted changes, and formats again what they alter. Returns the same list if there are none. */
export async function lintChanges(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const linted = withLintFixes(workspace, changes);
  const fixed = linted.filter((change) => !changes.includes(change));
  if (fixed.length === 0) return changes;
  const formatted = await formatNewChanges(workspace, await formatChanges(workspace, fixed));
  return linted.map((change) => formatted[fixed.indexOf(change)] ?? change);
}

async function formatChange(workspace: Workspace, change: Change): Promise<Change> {
  const { file, before, after } = change;
  if (before === null || after === null || findRuntimeAround(workspace, file) !== null) return change;
  try {
    for (const format of [await prettierFormatter(workspace, file), biomeFormatter(workspace, file)])
      if (format !== null && (await format(before)) === before) return { ...change, after: await format(after) };
    return change;
  } catch {
    return change; // a formatter that fails must not stop a rewrite that is verified without it
  }
}

/** A comment that moves into a callback is indented further, and may then fail the project's max-len. */
function withinMaxLength(workspace: Workspace, change: Change): Change {
  const { file, before, after } = change;
  if (before === null || after === null || findRuntimeAround(workspace, file) !== null) return change;
  const width = maxLineLength(workspace, file);
  if (width === null) return change;
  const tooLong = new Set(before.split('\n').flatMap((line) => (columns(line) > width ? line.trim() : [])));
  return { ...change, after: wrapComments(file, after, width, (line) => tooLong.has(line.trim())) };
}

/** Formats generated files with the project's Prettier, except those of the run time, and marks them for its ESLint. */
export async function formatNewFiles(project: Workspace, files: readonly NewFile[]): Promise<readonly NewFile[]> {
  const workspace = readingOnce(project);
  const formatted: NewFile[] = [];
  for (const { file, content: plain } of files) {
    const content = withLintHeader(workspace, file, plain);
    try {
      const format = findRuntimeAround(workspace, file) === null ? await prettierFormatter(workspace, file) : null;
      // Prettier does not always settle in one pass, and its check would then fail.
      formatted.push({ file, content: format === null ? content : await format(await format(content)) });
    } catch {
      formatted.push({ file, content }); // no parser for this kind of file
    }
  }
  return formatted;
}

/** The changes with their new files formatted, and with CRLF where the sources beside them have it. */
export async function formatNewChanges(project: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const workspace = readingOnce(project);
  const added = changes.flatMap(({ file, before, after }): readonly NewFile[] =>
    before === null && after !== null ? [{ file, content: after }] : [],
  );
  const formatted = new Map(
    (await formatNewFiles(workspace, added)).map(({ file, content }) => [
      file,
      hasCrlf(workspace, file) ? content.replace(/\r?\n/g, '\r\n') : content,
    ]),
  );
  return changes.map((change) => ({ ...change, after: formatted.get(change.file) ?? change.after }));
}

/** Files that are looked at to tell the line ends of a project. */
const sampleSize = 20;

/** Whether most sources in the nearest folder that has some end their lines with CRLF. */
function hasCrlf(workspace: Workspace, file: string): boolean {
  for (const directory of directoriesUp(file)) {
    const sources = workspace
      .files()
      .filter((other) => other.startsWith(directory) && /\.[cm]?[jt]s$/.test(other))
      .slice(0, sampleSize);
    if (sources.length > 0)
      return sources.filter((source) => workspace.read(source)?.includes('\r\n')).length * 2 > sources.length;
  }
  return false;
}

/** Whether the project's Prettier formats a new file here. */
export async function hasPrettier(workspace: Workspace, file: string): Promise<boolean> {
  return (await prettierFormatter(workspace, file).catch(() => null)) !== null;
}
