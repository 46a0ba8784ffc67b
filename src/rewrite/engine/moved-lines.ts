/** Moves statements up within their block, line by line, so that each keeps its comments and its layout. */
import type { Edit } from '../../core/edit.js';

export interface PlacedStatement {
  /** Where the previous statement ends, or the brace that opens the block. */
  readonly previousEnd: number;
  readonly start: number;
  readonly end: number;
}

const REST_OF_LINE = /[ \t]*(?:\/\*(?:(?!\*\/).)*\*\/[ \t]*)*(?:(?:\/\/|#).*)?\r?\n/y;
const BLANK_LINES = /^(?:[ \t]*\r?\n)*/;

/** Returns the edits that put `moved` before `target`, in their order. Null if one of them shares a line with other code. */
export function moveLinesUp(
  file: string,
  text: string,
  target: PlacedStatement,
  moved: readonly PlacedStatement[],
): readonly Edit[] | null {
  const before = findNextLine(text, target.previousEnd);
  const ranges = moved.map(({ previousEnd, end }) => ({
    start: findNextLine(text, previousEnd),
    end: findNextLine(text, end),
  }));
  if (before < 0 || ranges.some(({ start, end }) => start < 0 || end < 0)) return null;
  const lines = ranges.map(({ start, end }) => text.slice(start, end)).join('');
  // The blank line that parted the publish from the call now follows it.
  const blank = BLANK_LINES.exec(lines)?.[0] ?? '';
  const offset = before + (BLANK_LINES.exec(text.slice(before, target.start))?.[0].length ?? 0);
  return [
    { file, start: offset, end: offset, text: lines.slice(blank.length) + blank },
    ...ranges.map((range) => ({ file, ...range, text: '' })),
  ];
}

/** Returns where the next line begins, or -1 if more than a comment is left of this one. */
function findNextLine(text: string, offset: number): number {
  REST_OF_LINE.lastIndex = offset;
  return REST_OF_LINE.test(text) ? REST_OF_LINE.lastIndex : -1;
}
