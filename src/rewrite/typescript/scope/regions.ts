/**
 * Chooses the region of one scope of one write: the statements that the scope wraps.
 *
 * It begins at the last write before
 * the publish, and moves back only while some path to a publish has no write in the region. If no write can be held (kept
 * uncommitted until the message is stored), it wraps the publishes alone. That leaves a gap, in which a crash loses the
 * event.
 *
 * A start is the source offset of the write at which it begins.
 */
import { transactionsOf, type Finding, type TransactionSite, type Write } from '../../../core/finding.js';
import type { Protection } from '../../../core/outcome.js';
import { isWithin } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import type { ts } from '../../../core/typescript.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { isTooLarge } from '../reading/code/limits.js';
import { rangeOf, type PublishStep, type TraceStep } from '../reading/code/steps.js';
import { anchorsOf, covers, findPassingOf } from '../reading/region/region.js';
import { checkDatabase } from '../rules/service-rules.js';
import { isInOtherStore } from '../reading/trace/separate-work.js';
import { draftScope, getBudget, type Draft } from './draft.js';
import { explainGaps, type Gap } from './gaps.js';
import type { MessageCoverage } from './protection.js';
import type { Fact } from '../../../core/rewrite-record.js';
import { fact, toSpotFact } from './facts.js';

/** A scope of the handler. */
export interface Part {
  /** The findings that it covers, with all of their writes, including those outside the scope. */
  readonly findings: HandlerFindings;
  readonly draft: Draft;
  /** The weakest protection among its messages. */
  readonly protection: Protection;
  /** The protection of each message that announces a write. */
  readonly protections: ReadonlyMap<PublishStep, Protection>;
  readonly gaps: readonly Gap[];
  /** Why the last write is outside the scope, if it is. */
  readonly obstacle: Fact | null;
  /** The calls before which no commit fits, if they keep the last write outside. */
  readonly stuck?: readonly Gap[] | undefined;
  /** The draft that would have held the write, if this scope begins later. */
  readonly rejected?: Draft;
}

/** How many starts are tried one by one, last write first. Beyond those, only the handler's first write is tried. */
export const MAX_STARTS = 4;

/** How much of the handler's writes a scope holds. */
type Held = 'all' | 'later-ones' | 'none';

/** Returns a scope that holds a write if it can, and else one around the publishes alone. */
export function choosePart(code: Code, fn: FunctionNode, findings: HandlerFindings): Part | null {
  const { part, blocked, obstacle } = holdLastWrites(code, fn, findings);
  if (part !== null) return part;
  const draft = draftScope(code, fn, withoutWrites(findings));
  if (draft === null) return null;
  // A message that precedes all writes has nothing to commit with.
  const held = followsWrite(code, fn, findings) ? 'none' : 'all';
  const alone = toPart(findings, draft, held, obstacle);
  // The calls that would remain without the obstacle tell the owner more than it does.
  if (blocked === null) return alone;
  const stuck = explainGaps(blocked, blocked.commits.stuck);
  return { ...alone, gaps: explainGaps(blocked, blocked.coverage.gaps), stuck, rejected: blocked };
}

/** Like `choosePart`, but returns null in place of a scope with a gap. */
export function chooseProtectedPart(code: Code, fn: FunctionNode, findings: HandlerFindings): Part | null {
  const hasWrite = followsWrite(code, fn, findings);
  const part = hasWrite ? holdLastWrites(code, fn, findings).part : choosePart(code, fn, findings);
  if (part?.protection === 'gap') return null;
  return part;
}

/**
 * Builds a part from a draft. The draft knows only the writes inside its region, so `held` lowers its protection if there
 * are others.
 */
export function toPart(findings: HandlerFindings, draft: Draft, held: Held, obstacle: Fact | null): Part {
  const protectionOf = ({ protection, hasLastWrite, lastWrites }: MessageCoverage): Protection => {
    if (held === 'none' || (held === 'later-ones' && lastWrites.length === 0 && !hasLastWrite)) return 'gap';
    const mayMissWrite = held === 'later-ones' && !hasLastWrite;
    const isWhole =
      held === 'all' &&
      !draft.lateCalls.some(({ writes }) => writes) &&
      draft.unclear.length === 0 &&
      !findings.some(({ writes }) => writes.some(isInOtherStore));
    const limit = draft.doubt === null && !mayMissWrite ? (isWhole ? protection : 'last-write') : 'conditional';
    return weakestOf([protection, limit]) ?? limit;
  };
  const { messages, gaps } = draft.coverage;
  const protections = new Map(messages.map((each) => [each.send.step, protectionOf(each)]));
  const withoutMessages = held === 'all' ? 'all-writes' : 'gap';
  const protection = weakestOf([...protections.values()]) ?? withoutMessages;
  const forcedCommit = messages.find(({ weakSpot }) => weakSpot?.isCertain === true)?.weakSpot;
  return {
    findings,
    draft,
    protection,
    protections,
    gaps: explainGaps(draft, gaps),
    obstacle: obstacle ?? (forcedCommit === undefined ? null : toSpotFact(forcedCommit)),
  };
}

/** Returns the findings as one group, or no group if there are none. */
export function toList([first, ...rest]: readonly Finding[]): readonly HandlerFindings[] {
  if (first === undefined) return [];
  return [[first, ...rest]];
}

export function overlap({ draft: { region: one } }: Part, { draft: { region: other } }: Part): boolean {
  return one.statements.some((each) => covers(other, each)) || other.statements.some((each) => covers(one, each));
}

/** Returns one scope around all writes, if it protects them all and needs no commit inside. Otherwise null. */
export function tryWhole(code: Code, fn: FunctionNode, findings: HandlerFindings): Part | null {
  // The offset -1 precedes every write.
  const { draft } = tryFrom(code, fn, findings, -1);
  const isUneventful =
    draft?.obstacle === null && draft.coverage.protection === 'all-writes' && draft.commits.points.length === 0;
  if (!isUneventful || draft.doubt !== null || !isOnOneDatabase(draft)) return null;
  return toPart(findings, draft, 'all', null);
}

/** Checks only the queries of the region: an earlier write on another pool does not matter to a scope that begins after it. */
export function isOnOneDatabase({ state }: Draft): boolean {
  const verdict = new Verdict(state.code.context.answers);
  checkDatabase({ ...state, verdict });
  return verdict.reasons.length + verdict.questions.length === 0;
}

function followsWrite(code: Code, fn: FunctionNode, findings: HandlerFindings): boolean {
  return startsOf(code, fn, findings).length > 0;
}

interface Holding {
  /** Null if no scope can hold a write. */
  readonly part: Part | null;
  /** The last draft that was tried, and why it failed. */
  readonly blocked: Draft | null;
  readonly obstacle: Fact | null;
}

/** Moves the start of the region back, write by write, until each publish follows a write of the region on every path. */
function holdLastWrites(code: Code, fn: FunctionNode, findings: HandlerFindings): Holding {
  const starts = startsOf(code, fn, findings);
  const { isSpent } = getBudget(code, fn);
  let best: Draft | null = null;
  let obstacle: Fact | null = null;
  let blocked: Draft | null = null;
  // Each publish has a write from here on.
  const latest = Math.min(...findings.flatMap((finding) => startsOf(code, fn, [finding]).slice(0, 1)));
  const nearest = isSpent ? starts.filter((each) => each === latest) : starts.slice(0, MAX_STARTS);
  for (const start of new Set([...nearest, ...starts.slice(-1)])) {
    const tried = tryFrom(code, fn, findings, start);
    obstacle = tried.obstacle;
    blocked = tried.draft;
    // Nothing waits for these writes, or some runs skip them. An earlier one may still be held.
    const mayGoBack =
      tried.draft?.commits.writes.length === 0 || (best === null && tried.draft?.coverage.hasLastWrites === false);
    if (obstacle !== null && mayGoBack) continue;
    if (tried.draft === null || obstacle !== null) break;
    best = tried.draft;
    const isWhole = start === starts.at(-1) || findings.every((each) => holdsAll(code, fn, each, tried.draft));
    if (isWhole) return { part: toPart(findings, best, 'all', null), blocked: null, obstacle: null };
    if (best.coverage.hasLastWrites) break;
  }
  // The earlier writes may belong to the same transaction.
  const hasTransaction = best !== null && (best.isInOuterTransaction || best.state.steps.some(opensTransaction));
  const whole = hasTransaction && !isSpent ? tryWhole(code, fn, findings) : null;
  if (whole !== null) return { part: whole, blocked: null, obstacle: null };
  const part = best && { ...toPart(findings, best, 'later-ones', obstacle), rejected: blocked ?? best };
  return { part, blocked, obstacle };
}

function opensTransaction(step: TraceStep): boolean {
  return step.kind === 'query' && step.action === 'transaction';
}

export function withoutWrites(findings: HandlerFindings): HandlerFindings {
  return withWrites(findings, () => false);
}

/** True if the draft's region covers a finding's publish and all writes before it. */
function holdsAll(code: Code, fn: FunctionNode, finding: Finding, draft: Draft | null): boolean {
  return anchorsOf(
    fn,
    withWrites([finding], (write) => isEarlier(code, fn, write, finding)),
  ).every((node) => draft !== null && covers(draft.region, node));
}

interface Attempt {
  readonly draft: Draft | null;
  readonly obstacle: Fact | null;
}

/** Drafts a scope that holds the writes from the offset `start` on. */
function tryFrom(code: Code, fn: FunctionNode, findings: HandlerFindings, start: number): Attempt {
  const held = withWrites(
    findings,
    (write, finding) => isEarlier(code, fn, write, finding) && startOf(fn, write, finding) >= start,
  );
  try {
    const draft = draftScope(code, fn, held);
    if (draft === null) return { draft, obstacle: fact`The write and the publish are not statements of one function.` };
    return { draft, obstacle: draft.obstacle };
  } catch (error) {
    if (!isTooLarge(error) || !getBudget(code, fn).isSpent) throw error;
    return { draft: null, obstacle: fact`Too much code runs between the write and the publish to follow it.` };
  }
}

/**
 * Returns the findings with only the writes that pass `test`. If none of those is committed at the publish, the finding
 * is a phantom event.
 */
function withWrites(
  [first, ...rest]: HandlerFindings,
  test: (write: Write, finding: Finding) => boolean,
): HandlerFindings {
  const narrow = (finding: Finding): Finding => {
    const writes = finding.writes.filter((write) => test(write, finding));
    const isUncommitted = writes.length > 0 && writes.every(({ order }) => order === 'pending' || order === 'after');
    return { ...finding, writes, kind: isUncommitted ? 'phantom-event' : finding.kind };
  };
  return [narrow(first), ...rest.map(narrow)];
}

/** Returns where the writes before some publishes begin in the handler, last first. */
export function startsOf(code: Code, fn: FunctionNode, findings: readonly Finding[]): readonly number[] {
  const starts = findings.flatMap((finding) =>
    finding.writes.filter((write) => isEarlier(code, fn, write, finding)).map((write) => startOf(fn, write, finding)),
  );
  return [...new Set(starts)].sort((a, b) => b - a);
}

/** True for a write that comes before its publish, or that shares a transaction of the code's own with it. */
export function isEarlier(code: Code, fn: FunctionNode, write: Write, finding: Finding): boolean {
  // `after`: the write follows the publish. `pending`: it precedes the publish, but is uncommitted there.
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

/** Returns the offset at which the handler's call that leads to a publish ends. */
export function endOf(fn: FunctionNode, finding: Finding): number {
  return anchorsOf(fn, [{ ...finding, writes: [] }])[0]?.end ?? fn.end;
}
