import { createRequire } from 'node:module';
import type * as Diff from 'diff';

/** Maps the positions of a text to those after an edit. Null: the edit has replaced that position. */
export interface PositionMap {
  start(offset: number): number | null;
  end(offset: number): number | null;
  line(line: number): number | null;
}

/** A stretch that both texts have. */
interface Kept {
  readonly from: number;
  readonly to: number;
  readonly length: number;
}

const MOST_CHANGED_LINES = 400;

/** Returns null for a very large edit. */
export function mapPositions(before: string, after: string): PositionMap | null {
  // Loaded here, since most scans do without it.
  const { diffLines } = createRequire(import.meta.url)('diff') as typeof Diff;
  const changes = diffLines(before, after, { maxEditLength: MOST_CHANGED_LINES });
  if (changes === undefined) return null;
  const [offsets, lines]: [Kept[], Kept[]] = [[], []];
  const [old, now] = [
    { offset: 0, line: 1 },
    { offset: 0, line: 1 },
  ];
  changes.forEach(({ value, count, added, removed }, index) => {
    const next = changes[index + 1];
    const replacement = removed && next?.added === true ? next : undefined;
    if (replacement !== undefined) offsets.push(...commonEnds(value, replacement.value, old.offset, now.offset));
    if (!added && !removed) offsets.push({ from: old.offset, to: now.offset, length: value.length });
    if ((!added && !removed) || replacement?.count === count)
      lines.push({ from: old.line, to: now.line, length: count });
    for (const side of added ? [now] : removed ? [old] : [old, now]) {
      side.offset += value.length;
      side.line += count;
    }
  });
  return {
    start: (offset) => move(offsets, offset),
    end: (offset) => move(offsets, offset, 1),
    line: (line) => move(lines, line),
  };
}

function move(kept: readonly Kept[], position: number, back = 0): number | null {
  const around = kept.find(({ from, length }) => position - back >= from && position - back < from + length);
  return around === undefined ? null : position - around.from + around.to;
}

function commonEnds(before: string, after: string, from: number, to: number): readonly Kept[] {
  const shortest = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shortest && before[head] === after[head]) head += 1;
  while (head + tail < shortest && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  return [
    { from, to, length: head },
    { from: from + before.length - tail, to: to + after.length - tail, length: tail },
  ];
}

type Fields = Readonly<Record<string, unknown>>;

/** Returns plain data with every place and span at its new position. Null: one of them is gone. Shared objects stay shared. */
export function withMovedPositions<T extends object>(whole: T, maps: ReadonlyMap<string, PositionMap>): T | null {
  const copies = new Map<object, object>();
  let lost = 0;
  const found = (position: number | null): number => position ?? (lost += 1);
  const moveField = (key: string, value: unknown, map: PositionMap | undefined): unknown => {
    if (typeof value === 'object') return value === null || ArrayBuffer.isView(value) ? value : visit(value);
    if (typeof value === 'number' && map !== undefined && (key === 'start' || key === 'end' || key === 'line'))
      return found(map[key](value));
    if (key !== 'hint' || typeof value !== 'string') return value;
    // A hint names places as `in line 12` and `in orders.ts:12`.
    return value.replace(
      /( in (?:line |([^:]+):))(\d+)/g,
      (all, head: string, file: string | undefined, line: string) => {
        const own = file === undefined ? map : [...maps].find(([name]) => ` in ${file}`.endsWith(` in ${name}`))?.[1];
        return own === undefined ? all : head + String(found(own.line(Number(line))));
      },
    );
  };
  const visit = (object: object): object => {
    const known = copies.get(object);
    if (known !== undefined) return known;
    const map = maps.get((object as Fields)['file'] as string);
    let copy = object;
    for (const key in object) {
      const value = (object as Fields)[key];
      const moved = moveField(key, value, map);
      if (moved === value) continue;
      if (copy === object) copies.set(object, (copy = Array.isArray(object) ? object.slice() : { ...object }));
      Reflect.set(copy, key, moved);
    }
    return copy;
  };
  const moved = visit(whole) as T;
  return lost > 0 ? null : moved;
}
