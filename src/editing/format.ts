import type { NewFile } from '../core/outcome.js';
import { biomeFormatter } from '../workspace/biome.js';
import type { Change } from '../workspace/sink.js';
import { readingOnce, type Workspace } from '../workspace/workspace.js';
import { warnOfStyleTool } from '../workspace/style-warnings.js';
import { withLintHeader } from './lint-header.js';
import { prettierFormatter } from './prettier.js';
import { directoriesUp } from './style.js';
import { findRuntimeAround } from '../workspace/layout.js';
import { isEntry } from '../workspace/entry.js';
import { withLintFixes } from '../workspace/eslint.js';

/**
 * Formats changed files with the project's own Prettier or Biome. A file that was not
 * formatted with it before gets only `layOut`:
 * otherwise lines would change that the rewrite does not touch.
 */
export async function formatChanges(
  workspace: Workspace,
  changes: readonly Change[],
  layOut = (change: Change): Change => change,
): Promise<readonly Change[]> {
  const formatted: Change[] = [];
  for (const change of changes) {
    const after = await formatChange(workspace, change);
    if (after !== null) formatted.push({ ...change, after });
    else formatted.push(change.before === null ? change : layOut(change));
  }
  return formatted;
}

/** Formats only the edits of a service's entry, to which several steps of a set-up or an update add lines. */
export async function formatEntries(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const ofEntries = changes.filter(({ file, before }) => isEntry(file, before));
  const formatted = await formatChanges(workspace, ofEntries);
  return changes.map((change) => formatted[ofEntries.indexOf(change)] ?? change);
}

/** Applies the project's ESLint fixes to formatted changes, and formats again what they alter. Returns the same list if there are none. */
export async function lintChanges(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const linted = withLintFixes(workspace, changes);
  const fixed = linted.filter((change) => !changes.includes(change));
  if (fixed.length === 0) return changes;
  const formatted = await formatNewChanges(workspace, await formatChanges(workspace, fixed));
  return linted.map((change) => formatted[fixed.indexOf(change)] ?? change);
}

/** Returns the formatted text, or null if no formatter takes care of the file. */
async function formatChange(workspace: Workspace, { file, before, after }: Change): Promise<string | null> {
  if (before === null || after === null || findRuntimeAround(file) !== null) return null;
  for (const [tool, open] of [
    ['Prettier', () => prettierFormatter(workspace, file, false)],
    ['Biome', () => biomeFormatter(workspace, file)],
  ] as const) {
    try {
      const format = await open();
      if (format !== null && (await format(before)) === before) return await format(after);
    } catch (error) {
      if (FORMATTED_FILE.test(file)) warnOfStyleTool(workspace, tool, file, error);
    }
  }
  return null;
}

/** A formatter may have no parser for other files, which is no failure. */
const FORMATTED_FILE = /\.(?:[cm]?[jt]sx?|json)$/;

async function formatNewText(workspace: Workspace, file: string, text: string): Promise<string | null> {
  try {
    const format = findRuntimeAround(file) === null ? await prettierFormatter(workspace, file) : null;
    // Prettier does not always settle in one pass, and its check would then fail.
    return format === null ? null : await format(await format(text));
  } catch (error) {
    if (FORMATTED_FILE.test(file)) warnOfStyleTool(workspace, 'Prettier', file, error);
    return null;
  }
}

/** Gives undo records the project's indentation, for a hook that does not read .prettierignore. */
export async function formatUndoRecords(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  const formatted: Change[] = [];
  for (const change of changes) {
    const { file, after } = change;
    const isRecord = after !== null && file.startsWith('.outboxify/undo/') && (await hasPrettier(workspace, file));
    formatted.push(isRecord ? { ...change, after: (await formatNewText(workspace, file, after)) ?? after } : change);
  }
  return formatted;
}

/** Formats generated files with the project's Prettier, except those of the runtime, and marks them for its ESLint. */
export async function formatNewFiles(project: Workspace, files: readonly NewFile[]): Promise<readonly NewFile[]> {
  const workspace = readingOnce(project);
  const formatted: NewFile[] = [];
  for (const { file, content: plain } of files) {
    const content = withLintHeader(workspace, file, plain);
    formatted.push({ file, content: (await formatNewText(workspace, file, content)) ?? content });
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
