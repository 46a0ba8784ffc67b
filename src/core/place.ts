/** A range of UTF-16 code units in one file: `[start, end)`. Files are relative to the project root, with `/`. */
export interface Span {
  readonly file: string;
  readonly start: number;
  readonly end: number;
}

/** Where something stands, for people: 1-based line. */
export interface Place {
  readonly file: string;
  readonly line: number;
}

/** One call on the way from a handler down to an effect. `function` is the qualified name of the function that contains the call. */
export interface CallSite extends Place {
  readonly function: string;
  /** The whole call expression. Internal: not part of the JSON output. */
  readonly span: Span;
  /** The in-process bus that brings the event on from here, where it is no call. Internal, too. */
  readonly bus?: string;
}

/** Whether `inner` lies within `outer` (same file, bounds included). */
export function isWithin(inner: Span, outer: Span): boolean {
  return inner.file === outer.file && inner.start >= outer.start && inner.end <= outer.end;
}

/** Whether two ranges are one. */
export function isSameSpan(a: Span, b: Span): boolean {
  return a.start === b.start && a.end === b.end && a.file === b.file;
}

/** Returns -1 for a span before another one of its file, 0 for one inside it, and 1 for any other. */
export function sideOf(span: Span, other: Span): -1 | 0 | 1 {
  return isWithin(span, other) ? 0 : span.end <= other.start ? -1 : 1;
}

/** Returns the 1-based line of an offset, given the offsets at which lines begin. */
export function lineAt(lineStarts: readonly number[], offset: number): number {
  let [low, high] = [0, lineStarts.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((lineStarts[middle] ?? 0) <= offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the 1-based line of an offset in a text. */
export function lineIn(text: string, offset: number): number {
  const before = text.slice(0, offset);
  let line = 1;
  for (let at = before.indexOf('\n'); at >= 0; at = before.indexOf('\n', at + 1)) line += 1;
  return line;
}
