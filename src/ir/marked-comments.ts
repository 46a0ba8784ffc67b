// What the front ends share to tell which code a comment is about.
import type { Range } from './facts.js';

export function listOffsets(text: string, mark: string): readonly number[] {
  return [...text.matchAll(new RegExp(RegExp.escape(mark), 'g'))].map(({ index }) => index);
}

/**
 * Returns an offset in the code that a comment is about: the code before it on its line, or else the next. Null at the
 * end of a block. `previous` is where the code before it ends, and `next` is where the code behind it begins.
 */
export function findAnchor(
  text: string,
  { start }: Range,
  { previous, next }: { readonly previous: number; readonly next: number },
): number | null {
  const lineStart = text.lastIndexOf('\n', start - 1) + 1;
  if (previous > lineStart) return lineStart + text.slice(lineStart).search(/\S/);
  return next >= text.length || text[next] === '}' ? null : next;
}
