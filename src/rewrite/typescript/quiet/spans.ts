/** Chooses the spans of a handler's quiet scopes. A span begins as late as its protection allows. */
import { transactionsOf, type Finding, type TransactionSite, type Write } from '../../../core/finding.js';
import { groupBy } from '../../../core/group.js';
import type { Protection } from '../../../core/outcome.js';
import { isWithin } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import type { ts } from '../../../core/typescript.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Refusal } from '../../../editing/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { checkMovable } from '../captured/wrap.js';
import { checkDatabase } from '../rules/service-rules.js';
import type { Code } from '../trace/code.js';
import { anchorsOf, covers, findPassingOf } from '../trace/span.js';
import { isPublish, levelsOf, rangeOf, type PublishStep, type Step } from '../trace/trace.js';
import { createDrafter, type Draft, type DraftScope } from './draft.js';
import { explainGaps, type Gap } from './gaps.js';
import { precedes, runsWith } from './order.js';
import type { MessageCoverage } from './protection.js';

/** A scope of the handler. */
export interface Part {
  /** With all of their writes. */
  readonly findings: HandlerFindings;
  readonly draft: Draft;
  /** The weakest of its messages. */
  readonly protection: Protection;
  /** Of the messages that announce a write. */
  readonly protections: ReadonlyMap<PublishStep, Protection>;
  readonly gaps: readonly Gap[];
  /** Why the last write is outside the scope, if it is. */
  readonly obstacle: string | null;
}

/** Spans that begin at an earlier write than these are tried only as a whole. */
const MAX_STARTS = 4;

/** Returns one scope if all is quiet from the first write on, and else one for each write that is followed by publishes. */
export function chooseParts(code: Code, fn: FunctionNode, findings: HandlerFindings): readonly Part[] | null {
  const nearestWrite = (finding: Finding): number => startsOf(code, fn, [finding])[0] ?? -1 - endOf(fn, finding);
  const groups = [...groupBy([...findings], nearestWrite).values()].flatMap(toList);
  const whole =
    groups.length > 1 && findings.every((each) => nearestWrite(each) >= 0)
      ? tryWhole(code, fn, findings, createDrafter(code, fn))
      : null;
  if (whole !== null) return [whole];
  const parts: Part[] = [];
  for (const group of groups) {
    let part = choosePart(code, fn, group);
    for (let other; part !== null && (other = parts.find((each) => part !== null && overlap(each, part)));) {
      parts.splice(parts.indexOf(other), 1);
      part = choosePart(code, fn, [...other.findings, ...part.findings]);
    }
    if (part === null) return null;
    parts.push(part);
  }
  return parts.flatMap((part) => splitAtGap(code, fn, part) ?? part);
}

/** How much of the handler's writes a scope holds. */
type Held = 'all' | 'later-ones' | 'none';

function toPart(findings: HandlerFindings, draft: Draft, held: Held, obstacle: string | null): Part {
  const protectionOf = ({ protection, hasLastWrite }: MessageCoverage): Protection => {
    if (held === 'all') return protection;
    return held === 'later-ones' && hasLastWrite && protection !== 'gap' ? 'last-write' : 'gap';
  };
  const { messages, gaps } = draft.coverage;
  const protections = new Map(messages.map((each) => [each.send.step, protectionOf(each)]));
  const protection = weakestOf([...protections.values()]) ?? (held === 'all' ? 'all-writes' : 'gap');
  return { findings, draft, protection, protections, gaps: explainGaps(draft, gaps), obstacle };
}

/**
 * Behind a gap, a message gains nothing from a scope around the write. Returns a scope for the write with the publishes before
 * the gap, and one around each later publish alone. Null if the part is better left whole.
 */
function splitAtGap(code: Code, fn: FunctionNode, part: Part): readonly Part[] | null {
  if (part.protection !== 'gap' || isAboutTransaction(part) || !isOnOneDatabase(part.draft)) return null;
  const ordered = part.findings.toSorted((one, other) => endOf(fn, one) - endOf(fn, other));
  const publishes = [...groupBy(ordered, (finding) => endOf(fn, finding)).values()].flatMap(toList);
  const head = findProtectedHead(code, fn, publishes.slice(0, countCandidates(fn, part, publishes)));
  const withGap = part.draft.coverage.messages.filter(({ send }) => part.protections.get(send.step) === 'gap');
  const protectedCount = part.protections.size - withGap.length;
  const gained = (head?.protections.size ?? 0) - protectedCount;
  // Where a run can skip the call in the way, the whole scope protects that run.
  const protectsSomeRuns =
    part.draft.commits.writes.length > 0 && !withGap.every((each) => hasGapInEveryRun(part.draft, each));
  if (gained < 0 || (gained === 0 && protectsSomeRuns)) return null;
  const parts = head === null ? [] : [head];
  for (const findings of publishes.filter(([first]) => head?.findings.includes(first) !== true)) {
    const draft = createDrafter(code, fn)(withWrites(findings, () => false));
    if (draft === null || !canStandAlone(draft)) return null;
    const alone = { ...toPart(findings, draft, 'none', part.obstacle), gaps: part.gaps };
    if (parts.some((each) => overlap(each, alone))) return null;
    parts.push(alone);
  }
  return parts;
}

function hasGapInEveryRun({ state: { steps }, commits }: Draft, { send, gaps }: MessageCoverage): boolean {
  const mayBeMended = (gap: Step): boolean =>
    commits.writes.some((write) => precedes(steps, gap, write) && precedes(steps, write, send.step));
  return gaps.some((gap) => runsWith(gap, send.step) && !steps.some((step) => step === gap && mayBeMended(step)));
}

function isAboutTransaction({ findings, draft }: Part): boolean {
  const isPending = findings.some(({ writes }) => writes.some(({ order }) => order === 'pending'));
  return isPending || draft.sends.some(({ isInTransaction, isPhantom }) => isInTransaction || isPhantom);
}

/** Returns how many of the first publishes may be free of a gap. An obstacle can lie behind any of them. */
function countCandidates(fn: FunctionNode, part: Part, publishes: readonly HandlerFindings[]): number {
  if (part.obstacle !== null) return Math.min(publishes.length - 1, MAX_STARTS);
  const withGap = [...part.protections].filter(([, protection]) => protection === 'gap');
  const firstGap = Math.min(...withGap.map(([step]) => levelsOf(step).at(-1)?.node.end ?? 0));
  return publishes.filter(([first]) => endOf(fn, first) < firstGap).length;
}

/** Returns the scope of as many of these publishes as have no gap. */
function findProtectedHead(code: Code, fn: FunctionNode, publishes: readonly HandlerFindings[]): Part | null {
  for (let count = publishes.length; count > 0; count -= 1) {
    const [findings] = toList(publishes.slice(0, count).flat());
    const head = findings === undefined ? null : choosePart(code, fn, findings);
    if (head !== null && head.protection !== 'gap') return head;
  }
  return null;
}

function canStandAlone({ span, state, commits }: Draft): boolean {
  const verdict = new Verdict({});
  if ('list' in span) checkMovable(span, verdict);
  return verdict.reasons.length === 0 && commits.stuck.length === 0 && state.steps.some(isPublish);
}

function toList([first, ...rest]: readonly Finding[]): readonly HandlerFindings[] {
  return first === undefined ? [] : [[first, ...rest]];
}

function overlap({ draft: { span: one } }: Part, { draft: { span: other } }: Part): boolean {
  return one.statements.some((each) => covers(other, each)) || other.statements.some((each) => covers(one, each));
}

function tryWhole(code: Code, fn: FunctionNode, findings: HandlerFindings, draftScope: DraftScope): Part | null {
  const { draft } = tryFrom(code, fn, findings, -1, draftScope);
  const isQuiet =
    draft?.obstacle === null && draft.coverage.protection === 'all-writes' && draft.commits.places.length === 0;
  return isQuiet && isOnOneDatabase(draft) ? toPart(findings, draft, 'all', null) : null;
}

/** An earlier write on another pool is no matter for a scope that begins after it. */
function isOnOneDatabase({ state }: Draft): boolean {
  const verdict = new Verdict(state.code.context.answers);
  checkDatabase({ ...state, verdict });
  return verdict.reasons.length + verdict.questions.length === 0;
}

function choosePart(code: Code, fn: FunctionNode, findings: HandlerFindings): Part | null {
  const starts = startsOf(code, fn, findings);
  const draftScope = createDrafter(code, fn);
  const whole = starts.length > 1 ? tryWhole(code, fn, findings, draftScope) : null;
  if (whole !== null) return whole;
  let best: Draft | null = null;
  let obstacle: string | null = null;
  let blocked: Draft | null = null;
  for (const start of new Set([...starts.slice(0, MAX_STARTS), ...starts.slice(-1)])) {
    const tried = tryFrom(code, fn, findings, start, draftScope);
    obstacle = tried.obstacle;
    blocked = tried.draft;
    // Nothing waits for these writes, but it may for an earlier one.
    if (obstacle !== null && tried.draft?.commits.writes.length === 0) continue;
    if (tried.draft === null || obstacle !== null) break;
    best = tried.draft;
    const isWhole = start === starts.at(-1) || findings.every((each) => holdsAll(code, fn, each, tried.draft));
    if (isWhole) return toPart(findings, best, 'all', null);
    if (best.coverage.hasLastWrites) break;
  }
  if (best !== null) return toPart(findings, best, 'later-ones', obstacle);
  const draft = draftScope(withWrites(findings, () => false));
  if (draft === null) return null;
  // A message that precedes all writes has nothing to commit with.
  const part = toPart(findings, draft, starts.length === 0 ? 'all' : 'none', obstacle);
  // The calls that would remain without the obstacle tell the owner more than it does.
  return blocked === null ? part : { ...part, gaps: explainGaps(blocked, blocked.coverage.gaps) };
}

function holdsAll(code: Code, fn: FunctionNode, finding: Finding, draft: Draft | null): boolean {
  return anchorsOf(
    fn,
    withWrites([finding], (write) => isEarlier(code, fn, write, finding)),
  ).every((node) => draft !== null && covers(draft.span, node));
}

function tryFrom(
  code: Code,
  fn: FunctionNode,
  findings: HandlerFindings,
  start: number,
  draftScope: DraftScope,
): { readonly draft: Draft | null; readonly obstacle: string | null } {
  try {
    const held = withWrites(
      findings,
      (write, finding) => isEarlier(code, fn, write, finding) && startOf(fn, write, finding) >= start,
    );
    const draft = draftScope(held);
    return {
      draft,
      obstacle: draft === null ? 'The write and the publish are not statements of one function.' : draft.obstacle,
    };
  } catch (error) {
    if (!(error instanceof Refusal) || error.reason.code !== 'span-too-large') throw error;
    return { draft: null, obstacle: 'Too much code runs between the write and the publish to follow it.' };
  }
}

function withWrites(
  [first, ...rest]: HandlerFindings,
  test: (write: Write, finding: Finding) => boolean,
): HandlerFindings {
  const narrow = (finding: Finding): Finding => {
    const writes = finding.writes.filter((write) => test(write, finding));
    const isHeld = writes.length > 0 && writes.every(({ order }) => order === 'pending' || order === 'after');
    return { ...finding, writes, kind: isHeld ? 'phantom-event' : finding.kind };
  };
  return [narrow(first), ...rest.map(narrow)];
}

/** Returns where the writes before some publishes begin in the handler, last first. */
function startsOf(code: Code, fn: FunctionNode, findings: readonly Finding[]): readonly number[] {
  const starts = findings.flatMap((finding) =>
    finding.writes.filter((write) => isEarlier(code, fn, write, finding)).map((write) => startOf(fn, write, finding)),
  );
  return [...new Set(starts)].sort((a, b) => b - a);
}

/** True for a write that comes before its publish, or that shares a transaction of the code's own with it. */
export function isEarlier(code: Code, fn: FunctionNode, write: Write, finding: Finding): boolean {
  if (write.order !== 'after') return startOf(fn, write, finding) <= (placesOf(fn, write, finding)[0]?.end ?? fn.end);
  const isOpenAtPublish = (site: TransactionSite | null): boolean => {
    if (site === null) return false;
    if (isWithin(site.span, finding.handler.span)) return site.span.start <= endOf(fn, finding);
    const opener = code.functionAt(site.span);
    const opensBelow =
      opener !== null && [write, ...write.path.slice(1)].some(({ span }) => isWithin(span, rangeOf(opener)));
    return !opensBelow || isWithin(finding.handler.span, rangeOf(opener));
  };
  const isFirst = finding.kind === 'phantom-event' && finding.writes.every(({ order }) => order !== 'pending');
  return isFirst && transactionsOf(write).every(isOpenAtPublish);
}

function startOf(fn: FunctionNode, write: Write, finding: Finding): number {
  return placesOf(fn, write, finding)[1]?.getStart() ?? 0;
}

/** Returns where the handler runs the publish, and where the write. */
function placesOf(fn: FunctionNode, write: Write, finding: Finding): readonly ts.Node[] {
  const anchors = anchorsOf(fn, [{ ...finding, writes: [write] }]);
  return anchors.map((anchor) => findPassingOf(fn, anchor, anchors));
}

function endOf(fn: FunctionNode, finding: Finding): number {
  return anchorsOf(fn, [{ ...finding, writes: [] }])[0]?.end ?? fn.end;
}
