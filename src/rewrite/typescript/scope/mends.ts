/**
 * Mends a scope of release 0.9.0, whose runtime delayed all output until the commit. Its calls get what a new patch would
 * give them: `afterCommit`, or a commit first. If neither fits, the scope holds no write any more.
 */
import type { Protection } from '../../../core/outcome.js';
import { weakestOf } from '../../../core/protection.js';
import { ts } from '../../../core/typescript.js';
import { quoted } from '../../../editing/style.js';
import type { Code } from '../reading/code/code.js';
import { describe, fileOf, rangeOf } from '../reading/code/steps.js';
import type { ScopeEdits } from '../writing/edits/scope-edits.js';
import { withPoolLibrary } from '../rules/service-rules.js';
import { keyOf } from '../reading/values/origins.js';
import { isPrivate } from './commit-places.js';
import { withCommitsFirst } from './commits-first.js';
import { describeObservableHook } from './hook-effects.js';
import { writeLateCall } from './late-arguments.js';
import { planLateCalls, type LateCall } from './late-calls.js';
import { describeHarm } from './obstacles.js';
import { findGaps, listRegularSends } from './protection.js';
import { findStated, toTraced, withDeferredSends } from './recheck.js';
import type { WrittenScope } from './written-scopes.js';

export interface Mend {
  /** The call that opens the scope, or that of its decorator. */
  readonly call: ts.CallExpression;
  readonly lateCalls: readonly LateCall[];
  /** The statements that get a commit before them. */
  readonly commits: readonly { readonly node: ts.Node; readonly isShared: boolean }[];
  readonly options: { readonly protection?: Protection; readonly holds?: 'none' };
  /** Why the options change, as a sentence. */
  readonly cause: string;
}

/** Returns null for a scope that is right as it is. */
export function planMend(code: Code, scope: WrittenScope): Mend | null {
  const { call } = scope;
  const traced = withDeferredSends(toTraced(code, scope));
  const { sends, writes, points } = traced;
  if (writes.length === 0 || traced.state.region.isInTransaction === true) return null;
  const { state, lateCalls } = planLateCalls(traced);
  const hold = { ...traced, state };
  const planned = withCommitsFirst(hold, { writes, points, barriers: new Map(), stuck: [], exposed: [] });
  const harm = describeHarm(hold, planned.stuck);
  if (harm !== null) return withoutHold(call, harm);

  const [exposed] = planned.exposed;
  const hooked =
    exposed === undefined ? describeObservableHook(withPoolLibrary(state), writes) : describe(exposed.node);
  const needsHooks = `Only the runtime's hooks keep ${hooked ?? ''} from telling of an uncommitted write.`;
  const messages = listRegularSends(sends).map((send) => {
    const { gaps, certainGaps } = findGaps(state, [], send, planned);
    const [gap] = [...certainGaps, ...gaps].filter((each) => each !== send.step);
    const stated = findStated(scope, send);
    const limit = gap !== undefined && certainGaps.includes(gap) ? 'gap' : 'conditional';
    return { gap, stated, protection: gap === undefined && hooked === null ? stated : weakestOf([stated, limit]) };
  });
  const protection = weakestOf(messages.map((each) => each.protection)) ?? 'gap';
  const lowered = messages.find((each) => each.protection !== each.stated);
  const staysConditional = lowered === undefined && messages.some(({ stated }) => stated === 'conditional');
  if (protection === 'gap' && hooked !== null && !staysConditional) return withoutHold(call, needsHooks);
  const commits = planned.points
    .slice(points.length)
    .map(({ level }) => ({ node: level.node, isShared: !isPrivate(state, level) }));
  if (lowered === undefined && lateCalls.length + commits.length === 0) return null;
  const gap = lowered?.gap;
  const cause =
    gap === undefined || gap === exposed ? needsHooks : `The write has to commit before ${describe(gap.node)}.`;
  return { call, lateCalls, commits, options: lowered === undefined ? {} : { protection }, cause };
}

/** The last resort. */
export function withoutHold(call: ts.CallExpression, cause: string): Mend {
  return { call, lateCalls: [], commits: [], options: { protection: 'gap', holds: 'none' }, cause };
}

export function writeMends(edits: ScopeEdits, mends: readonly Mend[]): void {
  for (const { node, isShared } of mends.flatMap(({ commits }) => commits)) edits.commitBefore(node, isShared);
  for (const { node, earlyValues } of mends.flatMap(({ lateCalls }) => lateCalls))
    if (!edits.isDeferred(node)) writeLateCall(edits, node, earlyValues);
  for (const mend of mends) writeOptions(edits, mend);
}

/** What earlier releases wrote above the options that a mend changes. */
const RELEASED_COMMENTS: Readonly<Record<string, readonly string[]>> = {
  protection: [
    'A crash before the event is stored still loses it.',
    "A crash can still lose the events with 'gap'.",
    'The last write commits with the event, unless the run waits for an outside call.',
    'Only the last write commits together with the event.',
  ],
  holds: ['Writes after the first send commit by themselves.'],
};

/** Returns the lines of such a comment, which would be untrue after the mend. */
function findReleasedComment(name: string, option: ts.Node): { readonly start: number; readonly end: number } | null {
  const words = RELEASED_COMMENTS[name]?.join('|').replaceAll(' ', String.raw`\s+(?:// )?`);
  if (words === undefined) return null;
  const { text } = option.getSourceFile();
  const above = text.slice(0, text.lastIndexOf('\n', option.getStart()) + 1);
  const match = new RegExp(String.raw`[ \t]*// (?:${words})\r?\n(?=(?:[ \t]*//.*\r?\n)*$)`).exec(above);
  return match && { start: match.index, end: match.index + match[0].length };
}

function writeOptions({ set }: ScopeEdits, { call, options }: Mend): void {
  const file = fileOf(call);
  const { style } = set.open(file);
  const literal = call.arguments.findLast(ts.isObjectLiteralExpression);
  const added: string[] = [];
  for (const [name, value] of Object.entries(options)) {
    const text = `${name}: ${quoted(style, value)}`;
    const present = literal?.properties.find((each) => keyOf(each) === name);
    if (present === undefined) added.push(text);
    if (present === undefined || present.getText() === text) continue;
    const comment = findReleasedComment(name, present);
    if (comment !== null) set.replace(file, comment, '');
    set.replace(file, rangeOf(present), text);
  }
  const [routes, given] = ts.isDecorator(call.parent) ? call.arguments : call.arguments.slice(0, -1);
  if (added.length === 0 || routes === undefined) return;
  const list = added.join(', ');
  const last = literal?.properties.at(-1);
  if (last !== undefined) set.insert(file, last.end, `, ${list}`);
  else if (given !== undefined) set.replace(file, rangeOf(given), `{ ...${given.getText()}, ${list} }`);
  else set.insert(file, routes.end, `, { ${list} }`);
}
