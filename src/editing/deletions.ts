import type { Edit } from '../core/edit.js';
import type { ts } from '../core/typescript.js';
import type { Range } from '../ir/facts.js';

/** Joins deletions that overlap, such as two statements that each take the blank line between them. */
export function mergeDeletions(edits: readonly Edit[]): readonly Edit[] {
  const merged: Edit[] = [];
  for (const edit of edits.filter(({ text }) => text === '').toSorted((a, b) => a.start - b.start)) {
    const index = merged.findIndex(({ file, end }) => file === edit.file && end > edit.start);
    const other = merged[index];
    if (other === undefined) merged.push(edit);
    else merged[index] = { ...other, end: Math.max(other.end, edit.end) };
  }
  const isDeleted = (edit: Edit): boolean =>
    merged.some(({ file, start, end }) => file === edit.file && start < edit.end && edit.start < end);
  return [...merged, ...edits.filter((edit) => edit.text !== '' && !isDeleted(edit))];
}

/** Returns the ranges that remove elements from a list, with their commas. At least one element must stay. */
export function elementRanges(list: readonly ts.Node[], gone: readonly ts.Node[]): readonly Range[] {
  const lastKept = list.findLastIndex((element) => !gone.includes(element));
  return list.flatMap((element, index) => {
    if (!gone.includes(element)) return [];
    return index < lastKept
      ? { start: element.getStart(), end: list[index + 1]?.getStart() ?? element.end }
      : { start: list[index - 1]?.end ?? element.getStart(), end: element.end };
  });
}
