/** Keeps the lines that a change adds or indents within the project's limit, and reports those that stay longer. */
import { listSubjects, note, type Note } from '../core/note.js';
import { findLineLimit, type LineLimit } from '../workspace/line-limit.js';
import { findRuntimeAround } from '../workspace/shipped.js';
import type { Change } from '../workspace/sink.js';
import type { Workspace } from '../workspace/workspace.js';
import { columns, wrapComments } from './comment-width.js';
import { parse } from './edits.js';
import { breakLine } from './line-breaks.js';
import { styleOf } from './style.js';

/** Such comments apply to one line, and would miss a part of it after a break. */
const FOR_NEXT_LINE = /@ts-(?:ignore|expect)|disable-next-line|-ignore\b/;
const FOR_THIS_LINE = /disable-line|NOSONAR|\/\/\s*outboxify/;

interface Limit extends LineLimit {
  /** False also for a line that was too long before the change. */
  isPassedBy(line: string): boolean;
}

function findLimit(workspace: Workspace, { file, before, after }: Change): Limit | null {
  if (after === null || !/\.[cm]?[jt]sx?$/.test(file) || findRuntimeAround(workspace, file) !== null) return null;
  const limit = findLineLimit(workspace, file);
  if (limit === null || /^\/\* eslint-disable (?:--|\*\/)/.test(after)) return null;
  const isOff = new RegExp(`^/\\* (?:eslint ${limit.rule}: off|[et]slint[-:]disable[ :].*${limit.rule})`, 'm');
  if (isOff.test(after) && !/[et]slint[-:]enable/.test(after)) return null;
  const isLong = (line: string): boolean => columns(line.trimEnd(), limit.tabWidth) > limit.width;
  const old = new Set((before ?? '').split('\n').flatMap((line) => (isLong(line) ? line.trim() : [])));
  return { ...limit, isPassedBy: (line) => isLong(line) && !old.has(line.trim()) };
}

/** No formatter breaks a comment, so this is needed after one too. */
export function fitComments(workspace: Workspace, change: Change): Change {
  const limit = findLimit(workspace, change);
  if (limit === null || change.after === null) return change;
  const isKept = (line: string): boolean => !limit.isPassedBy(line);
  return { ...change, after: wrapComments(change.file, change.after, limit.width, isKept, limit.tabWidth) };
}

/** Breaks code and comments, in a file that no formatter takes care of. */
export function fitLines(workspace: Workspace, change: Change): Change {
  const limit = findLimit(workspace, change);
  if (limit === null || change.after === null) return change;
  const style = styleOf(change.before ?? change.after, limit.width);
  let text = change.after;
  let lines = text.split('\n');
  for (let at = 0, start = 0; at < lines.length;) {
    const line = lines[at] ?? '';
    const isPinned = FOR_NEXT_LINE.test(lines[at - 1] ?? '') || FOR_THIS_LINE.test(line);
    const end = start + line.trimEnd().length;
    const excess = columns(line.trimEnd(), limit.tabWidth) - limit.width;
    const broken =
      limit.isPassedBy(line) && !isPinned && !hasOverlongString(line, limit)
        ? breakLine(parse(change.file, text), { start, limit: end - excess, end }, style)
        : null;
    if (broken === null) [at, start] = [at + 1, start + line.length + 1];
    else [text, lines] = [broken, broken.split('\n')];
  }
  return fitComments(workspace, { ...change, after: text });
}

/** Whether a string would be too long even on a line of its own. */
function hasOverlongString(line: string, { width, tabWidth }: LineLimit): boolean {
  const margin = columns(line.slice(0, line.search(/\S/)), tabWidth);
  return line.match(/(['"`])(?:\\.|(?!\1)[^\\])*\1/g)?.some(({ length }) => margin + length >= width) === true;
}

/** Returns a to-do for each file with new lines that the project's rule rejects. */
export function noteLongLines(workspace: Workspace, changes: readonly Change[]): readonly Note[] {
  return changes.flatMap((change) => {
    const limit = findLimit(workspace, change);
    if (limit === null || change.after === null) return [];
    const places = change.after.split('\n').flatMap((line, at, lines) => {
      const isExcused =
        `${lines[at - 1] ?? ''}${line}`.includes(limit.rule) || limit.ignored.some((each) => each.test(line));
      return limit.isPassedBy(line) && !isExcused ? `${change.file}:${at + 1}` : [];
    });
    if (places.length === 0) return [];
    return note(
      'task',
      `Shorten or exempt ${listSubjects(places)}: '${limit.rule}' allows ${limit.width} columns, and no line break could meet that.`,
    );
  });
}
