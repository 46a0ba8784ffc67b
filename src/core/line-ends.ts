import { diffArrays } from 'diff';

interface Line {
  readonly content: string;
  /** Empty on a last line without a terminator. */
  readonly end: string;
}

/** Returns the terminator that most lines of a text have; LF if it has none. */
export function usualLineEnd(text: string): string {
  const count = (end: RegExp): number => text.match(end)?.length ?? 0;
  return count(/\r\n/g) * 2 > count(/\n/g) ? '\r\n' : '\n';
}

/**
 * Returns `after` with the line ends of `before`. A line that is in both, however it is indented, keeps its own
 * terminator, which matters in a file that mixes them. A new line gets the usual one.
 */
export function withLineEndsOf(before: string | null, after: string): string {
  if (before === null) return after;
  const [oldLines, newLines] = [linesOf(before), linesOf(after)];
  const isMixed = new Set(oldLines.map(({ end }) => end).filter((end) => end !== '')).size > 1;
  const kept = isMixed ? keptEnds(oldLines, newLines) : [];
  const usual = usualLineEnd(before);
  return newLines.map(({ content, end }, index) => (end === '' ? content : content + (kept[index] || usual))).join('');
}

/** Returns the old terminator of each new line, or an empty string for a line that was added. */
function keptEnds(oldLines: readonly Line[], newLines: readonly Line[]): readonly string[] {
  const [oldTexts, newTexts] = [oldLines, newLines].map((lines) => lines.map(({ content }) => content.trimStart()));
  let position = 0;
  return diffArrays(oldTexts ?? [], newTexts ?? []).flatMap(({ added, removed, value }) => {
    if (added) return value.map(() => '');
    position += value.length;
    return removed ? [] : oldLines.slice(position - value.length, position).map(({ end }) => end);
  });
}

function linesOf(text: string): readonly Line[] {
  return [...text.matchAll(/([^\r\n]*)(\r\n?|\n|$)/g)].map(([, content = '', end = '']) => ({ content, end }));
}
