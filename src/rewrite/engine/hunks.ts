/** Line diffs for undo: finds where two texts differ, and applies that to a text that has been edited since. */
import { diffArrays } from 'diff';

/** One place where two texts differ. */
export interface Hunk {
  /** Index of its first line in the first text. */
  readonly start: number;
  /** Its lines in the first text. */
  readonly from: readonly string[];
  /** What they become. */
  readonly to: readonly string[];
}

/** A text as the lines that take part in a diff. An undo leaves out imports and routes, which it reverts by name. */
export interface Body {
  readonly text: string;
  readonly lines: readonly string[];
  /** The lines with the function around each, so that those of similar functions are not confused. */
  readonly keys: readonly string[];
  /** For each of these lines, its index in the whole text. */
  readonly indexes: readonly number[];
}

/**
 * `skipped` are the indexes of the lines to leave out. `owners` has for each line the name of the function around it.
 */
export function toBody(text: string, skipped: ReadonlySet<number>, owners: readonly string[]): Body {
  const all = text.split('\n');
  const indexes = [...all.keys()].filter((index) => !skipped.has(index));
  const keys = indexes.map((index) => `${owners[index] ?? ''}\n${all[index] ?? ''}`);
  return { text, lines: indexes.map((index) => all[index] ?? ''), keys, indexes };
}

/** Returns the hunks that turn the first text into the second. */
export function findHunks(first: Body, second: Body): readonly Hunk[] {
  const hunks: { start: number; from: string[]; to: string[] }[] = [];
  let start = 0;
  for (const { added, removed, value } of diffArrays([...first.keys], [...second.keys])) {
    if (added || removed) {
      let last = hunks.at(-1);
      if (last === undefined || last.start + last.from.length !== start) {
        last = { start, from: [], to: [] };
        hunks.push(last);
      }
      const lines = added ? last.to : last.from;
      lines.push(...value.map((key) => key.slice(key.lastIndexOf('\n') + 1)));
    }
    if (!added) start += value.length;
  }
  return hunks;
}

/**
 * Returns a function that moves a hunk of an old text to its place in a newer one. It returns null if the hunk's lines
 * were edited.
 */
export function locator(old: Body, now: Body): (hunk: Hunk) => Hunk | null {
  const edits = findHunks(old, now);
  return (hunk) => {
    const end = hunk.start + hunk.from.length;
    const before = edits.filter(({ start, from }) => start + from.length <= hunk.start);
    const isEdited = edits.some(({ start, from }) => start < end && start + from.length > hunk.start);
    if (!isEdited)
      return { ...hunk, start: before.reduce((start, { from, to }) => start + to.length - from.length, hunk.start) };
    // The function may have been moved or renamed.
    const [only, second] = findOccurrences(hunk.from, now);
    const isDistinct = findOccurrences(hunk.from, old).length === 1 && hunk.from.some((line) => /\w/.test(line));
    const isUnique = only !== undefined && second === undefined;
    if (!isUnique || !isDistinct) return null;
    return { ...hunk, start: only };
  };
}

function findOccurrences(wanted: readonly string[], { lines }: Body): readonly number[] {
  return [...lines.keys()].filter((start) => wanted.every((line, index) => lines[start + index] === line));
}

/** Returns the whole text with the hunks applied. */
export function applyHunks({ text, indexes }: Body, hunks: readonly Hunk[]): string {
  const lines = text.split('\n').map((line) => ({ above: [] as string[], kept: [line] }));
  const tail: string[] = [];
  for (const { start, from, to } of hunks) {
    (lines[indexes[start] ?? lines.length]?.above ?? tail).push(...to);
    for (const index of indexes.slice(start, start + from.length)) lines[index]?.kept.pop();
  }
  return [...lines.flatMap(({ above, kept }) => [...above, ...kept]), ...tail].join('\n');
}
