import { diffArrays } from 'diff';

/** The three texts of a merge, all with LF. */
export interface MergeInput {
  /** Its extension decides what a comment is. */
  readonly file: string;
  /** What both began as. */
  readonly base: string;
  readonly yours: string;
  readonly theirs: string;
  /** Name of the other side, for the markers. */
  readonly label: string;
}

/** A line of code with its comments. */
interface Line {
  /** The comments and blank lines before it, with their line ends. */
  readonly above: string;
  readonly code: string;
  /** The comment at its end, and its line end. */
  readonly after: string;
}

/** The same part of the three texts. */
interface Region {
  readonly base: readonly Line[];
  readonly yours: readonly Line[];
  readonly theirs: readonly Line[];
}

/** One side has replaced the lines of the base from `start` up to `end` with the code in `added`. */
interface Hunk {
  readonly side: 'yours' | 'theirs';
  readonly start: number;
  readonly end: number;
  readonly added: readonly string[];
}

const STRING = /\\.|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"/.source;
const TEMPLATE_LITERAL = /`(?:\\[^]|[^`\\])*`/.source;
const SLASH_COMMENT = /(?<=^|\s)(?:\/\/.*|\/\*(?:(?!\*\/).)*\*\/[ \t]*$)|^[ \t]*\/\*(?:(?!\*\/)[^])*\*\/[ \t]*$/.source;
const HASH_COMMENT = /(?<=^|\s)#(?!!).*|^;.*/.source;
const IMPORT = /^(?:import .*['"];?|const .* = require\(.*\);?|use [\w\\]+;)$/;

/**
 * Merges by lines of code. Only a line that both sides have changed, or a place where both have added code, is put between git's markers.
 * Comments are merged apart from the code and never conflict: where both sides have changed one, yours stays.
 */
export function mergeTexts({ file, label, ...texts }: MergeInput): string {
  const whole = {
    base: toLines(file, texts.base),
    yours: toLines(file, texts.yours),
    theirs: toLines(file, texts.theirs),
  };
  return splitIntoRegions(whole)
    .map((region) => mergeRegion(region, label))
    .join('');
}

/** Lines at which a text has a conflict that is not resolved, from 1. */
export function conflictLines(text: string): readonly number[] {
  return text.split('\n').flatMap((line, index) => (line.startsWith('<<<<<<< ') ? [index + 1] : []));
}

/** The last line has no code. It holds the comments at the end of the file. */
function toLines(file: string, text: string): readonly Line[] {
  const codes = withoutComments(file, text).split('\n');
  const lines: Line[] = [];
  let above = '';
  for (const [index, line] of text
    .replace(/(?<=[^\n])$/, '\n')
    .split(/(?<=\n)/)
    .entries()) {
    const code = codes[index]?.trimEnd() ?? '';
    if (code !== '') lines.push({ above, code, after: line.slice(code.length) });
    above = code === '' ? above + line : '';
  }
  return [...lines, { above, code: '', after: '' }];
}

/** Keeps the line ends. A block comment that has code after it counts as code. */
function withoutComments(file: string, text: string): string {
  const remove = (pattern: string): string =>
    text.replace(new RegExp(pattern, 'gm'), (match, comment?: string) => comment?.replace(/.+/g, '') ?? match);
  if (/\.(?:[jt]s|php)$/.test(file)) return remove(`${STRING}|${TEMPLATE_LITERAL}|(${SLASH_COMMENT})`);
  return /\.(?:ya?ml|sh|service|timer|conf)$/.test(file) ? remove(`${STRING}|(${HASH_COMMENT})`) : text;
}

/** Returns a region for each line that neither side has changed, and one for each set of hunks that overlap. */
function splitIntoRegions(whole: Region): readonly Region[] {
  const hunks = [...findHunks(whole, 'yours'), ...findHunks(whole, 'theirs')].sort(
    (a, b) => a.start - b.start || a.end - b.end,
  );
  const regions: Region[] = [];
  const position = { base: 0, yours: 0, theirs: 0 };
  while (position.base < whole.base.length) {
    const start = position.base;
    let end = hunks[0]?.start === start ? hunks[0].end : start + 1;
    const growth = { base: 0, yours: 0, theirs: 0 };
    const added: string[] = [];
    for (let hunk = hunks[0]; hunk !== undefined && belongsTo(hunk, { start, end, added }); hunk = hunks[0]) {
      growth[hunk.side] += hunk.added.length - (hunk.end - hunk.start);
      end = Math.max(end, hunk.end);
      added.push(...hunk.added);
      hunks.shift();
    }
    const take = (side: keyof Region): readonly Line[] => {
      const from = position[side];
      position[side] += end - start + growth[side];
      return whole[side].slice(from, position[side]);
    };
    regions.push({ base: take('base'), yours: take('yours'), theirs: take('theirs') });
  }
  return regions;
}

function belongsTo(hunk: Hunk, { start, end, added }: Omit<Hunk, 'side'>): boolean {
  if (hunk.start < end) return true;
  // Two insertions at one place overlap, although both are empty in the base.
  if (hunk.end === start) return true;
  // Merged apart, two neighbours that add the same statement would repeat it.
  return hunk.start === end && hunk.added.some((code) => /\w/.test(code) && added.includes(code));
}

function findHunks(whole: Region, side: Hunk['side']): readonly Hunk[] {
  const hunks: Hunk[] = [];
  let end = 0;
  for (const { added, removed, value } of diffArrays(toCodes(whole.base), toCodes(whole[side]))) {
    const start = end;
    if (!added) end += value.length;
    if (!added && !removed) continue;
    const first = hunks.at(-1)?.end === start ? hunks.pop() : undefined;
    hunks.push({ side, start: first?.start ?? start, end, added: [...(first?.added ?? []), ...(added ? value : [])] });
  }
  return hunks;
}

function mergeRegion({ base, yours, theirs }: Region, label: string): string {
  if (hasSameCode(yours, theirs))
    return yours.map((line, index) => print([mergeComments(base[index], line, theirs[index])])).join('');
  if (hasSameCode(base, theirs)) {
    const [first, ...others] = yours;
    return first === undefined ? '' : print([mergeComments(base[0], first, theirs[0]), ...others]);
  }
  if (hasSameCode(base, yours))
    return listOwnComments(base, yours) + print(withoutReplacedComment(base, yours, theirs));
  const areImports = base.length === 0 && [...yours, ...theirs].every(({ code }) => IMPORT.test(code));
  if (areImports) return print([...theirs, ...yours.filter(({ code }) => !toCodes(theirs).includes(code))]);
  const above = choose(base[0]?.above, yours[0]?.above ?? '', theirs[0]?.above);
  const [own, other] = [yours, theirs].map((lines) => print(lines).slice(lines[0]?.above.length));
  return `${above}<<<<<<< yours\n${own ?? ''}=======\n${other ?? ''}>>>>>>> ${label}\n`;
}

function mergeComments(base: Line | undefined, yours: Line, theirs: Line | undefined): Line {
  return {
    above: choose(base?.above, yours.above, theirs?.above),
    code: yours.code,
    after: choose(base?.after, yours.after, theirs?.after),
  };
}

/** Returns their comment if only they have changed it, or else yours. */
function choose(base: string | undefined, yours: string, theirs: string | undefined): string {
  if (theirs === undefined || theirs === base) return yours;
  return isSameComment(base ?? '', yours) ? theirs : yours;
}

/** Returns the comments that you wrote on lines that they have replaced, each on its own line. */
function listOwnComments(base: readonly Line[], yours: readonly Line[]): string {
  return yours
    .flatMap(({ above, code, after }, index) => [
      isSameComment(base[index]?.above ?? '', above) ? '' : above,
      isSameComment(base[index]?.after ?? '', after) ? '' : code.replace(/\S.*/, '') + after.trimStart(),
    ])
    .join('');
}

/** Your comment above a region takes the place of theirs. */
function withoutReplacedComment(base: readonly Line[], yours: readonly Line[], theirs: readonly Line[]): Line[] {
  const isReplaced = !isSameComment(base[0]?.above ?? '', yours[0]?.above ?? '');
  return theirs.map((line, index) => (index === 0 && isReplaced ? { ...line, above: '' } : line));
}

function isSameComment(one: string, other: string): boolean {
  return one.replace(/\s+/g, '') === other.replace(/\s+/g, '');
}

function hasSameCode(one: readonly Line[], other: readonly Line[]): boolean {
  return one.length === other.length && one.every(({ code }, index) => code === other[index]?.code);
}

function toCodes(lines: readonly Line[]): string[] {
  return lines.map(({ code }) => code);
}

function print(lines: readonly Line[]): string {
  return lines.map(({ above, code, after }) => above + code + after).join('');
}
