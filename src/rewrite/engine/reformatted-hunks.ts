/** Finds the hunks of an undo in code that a formatter has rewrapped or requoted since the rewrite. */
import { locator, type Body, type Hunk } from './hunks.js';
import { readCodeLines, type CodeLine } from './layout.js';

type Lines = Pick<CodeLine, 'start' | 'end'>;

/** The same code in the old and in the present text. */
interface Match {
  readonly old: Lines;
  readonly now: Lines;
}

interface Code {
  readonly lines: readonly CodeLine[];
  /**
   * Returns the functions that these lines are in, each with the number of braces that are open above the lines. Code
   * that a later rewrite has moved into its callback is more than reformatted.
   */
  ownersOf(lines: Lines): readonly string[];
  /** Returns the runs of whole lines that have this code, in one of these functions. */
  find(code: string, owners: readonly string[]): readonly Lines[];
}

/** How many lines around a hunk a formatter may have joined with it, or it may need to be unique. */
const MAX_CONTEXT = 16;

/** Returns hunks that do to the present text what these do to the old one. Null if the code of one was edited. */
export function locateHunks(file: string, old: Body, now: Body, hunks: readonly Hunk[]): readonly Hunk[] | null {
  const exact = hunks.map(locator(old, now));
  const isExact = exact.every((hunk) => hunk !== null);
  if (!/\.(?:[cm]?[jt]sx?|php)$/.test(file)) return isExact ? exact : null;
  // A hunk that only inserts is placed by the line after it.
  const isAnchored = ({ start, from }: Hunk, index: number): boolean =>
    from.length > 0 || old.lines[start] === now.lines[exact[index]?.start ?? -1];
  if (isExact && hunks.every(isAnchored)) return exact;
  const [oldCode, nowCode] = [readCode(old), readCode(now)];
  const matches = hunks.map((hunk, index) => {
    const moved = exact[index] ?? null;
    return findMatch(linesOf(hunk), oldCode, nowCode) ?? (moved && { old: linesOf(hunk), now: linesOf(moved) });
  });
  if (!matches.every((match) => match !== null)) return null;
  const open = new Set(hunks.toSorted((a, b) => b.start - a.start));
  const toHunk = (match: Match): Hunk => {
    const to = old.lines.slice(match.old.start, match.old.end);
    for (const hunk of open) {
      if (hunk.start < match.old.start || linesOf(hunk).end > match.old.end) continue;
      to.splice(hunk.start - match.old.start, hunk.from.length, ...hunk.to);
      open.delete(hunk);
    }
    return { start: match.now.start, from: now.lines.slice(match.now.start, match.now.end), to };
  };
  return mergeMatches(matches)?.map(toHunk) ?? null;
}

function linesOf({ start, from }: Hunk): Lines {
  return { start, end: start + from.length };
}

/** Widens the lines of a hunk until their code fills whole lines, exactly once, in both texts. */
function findMatch(hunk: Lines, old: Code, now: Code): Match | null {
  const margin = hunk.start === hunk.end ? 1 : 0;
  const first = old.lines.findLastIndex(({ start }) => start <= hunk.start - margin);
  const last = old.lines.findIndex(({ end }) => end >= hunk.end + margin);
  if (last === -1) return null;
  for (let context = 0; context <= MAX_CONTEXT; context += 1)
    for (let above = 0; above <= Math.min(context, first); above += 1) {
      const run = old.lines.slice(first - above, last + 1 + context - above);
      const lines = { start: run[0]?.start ?? 0, end: run.at(-1)?.end ?? 0 };
      const code = run.map((line) => line.code).join('');
      if (!/\w/.test(code)) continue;
      const owners = old.ownersOf(lines);
      const [found, second] = now.find(code, owners);
      const isUnique = found !== undefined && second === undefined && old.find(code, owners).length === 1;
      if (isUnique) return { old: lines, now: found };
    }
  return null;
}

/** Joins the matches that share lines. Null if two share lines in only one of the texts. */
function mergeMatches(matches: readonly Match[]): readonly Match[] | null {
  const overlap = (a: Lines, b: Lines): boolean => a.start < b.end && b.start < a.end;
  const join = (a: Lines, b: Lines): Lines => ({ start: Math.min(a.start, b.start), end: Math.max(a.end, b.end) });
  const merged: Match[] = [];
  for (const match of matches.toSorted((a, b) => a.old.start - b.old.start)) {
    if (merged.some(({ old, now }) => overlap(old, match.old) !== overlap(now, match.now))) return null;
    const last = merged.at(-1);
    if (last === undefined || !overlap(last.old, match.old)) merged.push(match);
    else merged[merged.length - 1] = { old: join(last.old, match.old), now: join(last.now, match.now) };
  }
  return merged;
}

function readCode(body: Body): Code {
  const lines = readCodeLines(body.lines.join('\n'));
  const [starts, ends] = [new Map<number, number>(), new Map<number, number>()];
  const depths = new Map<number, number>();
  let [text, depth] = ['', 0];
  for (const { start, end, code } of lines) {
    starts.set(text.length, start);
    depths.set(start, depth);
    for (const token of code.split('\0')) depth += Number(token === '{') - Number(token === '}');
    text += code;
    ends.set(text.length, end);
  }
  const names = body.keys.map((key) => key.slice(0, key.lastIndexOf('\n')).replace(/[\s'"]/g, ''));
  const ownersOf: Code['ownersOf'] = ({ start, end }) =>
    names.slice(start, end).map((name) => `${name} ${depths.get(start)}`);
  const find: Code['find'] = (code, owners) => {
    const found: Lines[] = [];
    for (let at = text.indexOf(code); at !== -1; at = text.indexOf(code, at + 1)) {
      const [start, end] = [starts.get(at), ends.get(at + code.length)];
      if (start !== undefined && end !== undefined) found.push({ start, end });
    }
    return found.filter((each) => ownersOf(each).some((owner) => owners.includes(owner)));
  };
  return { lines, ownersOf, find };
}
