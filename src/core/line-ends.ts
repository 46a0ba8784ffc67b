import { diffArrays } from 'diff';

interface Line {
  readonly content: string;
  /** Empty on a last line without a terminator. */
  readonly end: string;
}

/** Returns the terminator that most lines of a text have; LF if it has none. */
export function usualLineEnd(text: string): string {
  const ends = text.match(/\r\n?|\n/g) ?? [];
  const count = (end: string): number => ends.filter((other) => other === end).length;
  return ['\n', '\r\n', '\r'].reduce((best, end) => (count(end) > count(best) ? end : best));
}

/**
 * Returns `after` with the line ends of `before`. A line that is in both, however it is indented, keeps its own
 * terminator, which matters in a file that mixes them. A new line gets the usual one.
 */
export function withLineEndsOf(before: string | null, after: string): string {
  if (before === null) return after;
  return alignLineEnds(before, after)
    .map(({ content, inherited }) => content + inherited)
    .join('');
}

/** Returns the lines of `after`, each with the terminator that it inherits from `before`. */
export function alignLineEnds(before: string, after: string): readonly (Line & { readonly inherited: string })[] {
  const [oldLines, newLines] = [linesOf(before), linesOf(after)];
  const isMixed = new Set(oldLines.map(({ end }) => end).filter((end) => end !== '')).size > 1;
  const kept = isMixed ? keptEnds(oldLines, newLines) : [];
  const usual = usualLineEnd(before);
  return newLines.map((line, index) => ({ ...line, inherited: line.end === '' ? '' : kept[index] || usual }));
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
