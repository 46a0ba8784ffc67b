import { structuredPatch } from 'diff';
import { escapeControlCharacters } from '../core/control-characters.js';
import { toBinaryPatch } from './binary-patch.js';
import type { Change } from './sink.js';

interface PatchedChange extends Change {
  /** The file on disk, where the caller has read it. */
  readonly bytes?: { readonly before: Buffer | null; readonly after: Buffer | null };
}

/** One hunk of a unified diff as the `diff` package gives it. */
interface Hunk {
  readonly oldStart: number;
  readonly oldLines: number;
  readonly newStart: number;
  readonly newLines: number;
  readonly lines: readonly string[];
}

/**
 * A unified diff that `git apply` takes: files made, changed and deleted, CRLF, no line end at the end of a file.
 * `isExecutable` is asked for files that exist.
 */
export function toPatch(
  changes: readonly PatchedChange[],
  isExecutable: (file: string) => boolean = () => false,
): string {
  return changes
    .filter(({ before, after }) => before !== after)
    .map((change) => filePatch(change, isExecutable))
    .join('');
}

/**
 * A text diff applies only to a file whose bytes are its text in UTF-8, and is printed unchanged only without control
 * characters. Any other change gets a binary patch, after the diff as a comment.
 */
function filePatch(change: PatchedChange, isExecutable: (file: string) => boolean): string {
  const diff = textPatch(change, isExecutable);
  const { before, after } = change.bytes ?? {};
  if (!before || !after) return diff;
  if (before.equals(Buffer.from(change.before ?? '')) && escapeControlCharacters(diff) === diff) return diff;
  const header = diff.slice(0, diff.indexOf('\n') + 1);
  const comment = diff.slice(header.length).replace(/[^\n]*\n/g, '# $&');
  return comment + header + toBinaryPatch(before, after);
}

function textPatch({ file, before, after }: Change, isExecutable: (file: string) => boolean): string {
  const [oldName, newName] = [quoteName(`a/${file}`), quoteName(`b/${file}`)];
  const mode = before !== null && isExecutable(file) ? '100755' : '100644';
  let text = `diff --git ${oldName} ${newName}\n`;
  if (before === null) text += `new file mode ${mode}\n`;
  if (after === null) text += `deleted file mode ${mode}\n`;
  const hunks = findHunks(before ?? '', after ?? '');
  if (hunks.length === 0) return text;
  text += `--- ${before === null ? '/dev/null' : withTab(oldName)}\n+++ ${after === null ? '/dev/null' : withTab(newName)}\n`;
  return text + hunks.map(hunkText).join('');
}

function findHunks(before: string, after: string): readonly Hunk[] {
  // A set-up creates hundreds of files, which need no search for common lines.
  if (before === '' && after.endsWith('\n')) {
    const lines = after
      .slice(0, -1)
      .split('\n')
      .map((line) => `+${line}`);
    return [{ oldStart: 1, oldLines: 0, newStart: 1, newLines: lines.length, lines }];
  }
  return structuredPatch('', '', before, after, undefined, undefined, { context: 3 }).hunks;
}

function hunkText({ oldStart, oldLines, newStart, newLines, lines }: Hunk): string {
  // A side without lines stands after the line before it: `-0,0`, not `-1,0`.
  const old = `${oldLines === 0 ? oldStart - 1 : oldStart},${oldLines}`;
  const now = `${newLines === 0 ? newStart - 1 : newStart},${newLines}`;
  return `@@ -${old} +${now} @@\n${lines.join('\n')}\n`;
}

/** git ends a name with spaces by a tab in the `---` and `+++` lines. */
function withTab(name: string): string {
  return name.includes(' ') && !name.startsWith('"') ? `${name}\t` : name;
}

/** git's C-style quoting, used for names that hold a quote, a backslash or a control character. */
function quoteName(name: string): string {
  if (!/["\\\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u.test(name)) return name;
  const escaped = name.replace(/["\\\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, (character) => {
    if (character === '"' || character === '\\') return `\\${character}`;
    return [...Buffer.from(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  });
  return `"${escaped}"`;
}
