/**
 * Entry point of the default rewrite to dual-publish. Unless the process dies, the handler does what it did before.
 *
 * It divides the handler into parts, one for each scope (parts.ts), asks the user about any gap, checks and writes each
 * scope (capture.ts), and states the resulting protection.
 */
import type { Publish } from '../../../core/finding.js';
import type { CodemodResult, SourceLine } from '../../../core/outcome.js';
import { canLoseEvent, weakestOf } from '../../../core/protection.js';
import type { FunctionNode } from '../../../editing/ast.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import {
  adviseAnswers,
  CANNOT_MOVE,
  gapQuestion,
  harmlessId,
  isHarmless,
  listLines,
  PUBLISH_FIRST,
  toMoveResult,
  type DeclarableCall,
} from '../../engine/questions/protection.js';
import { Verdict, type Decision } from '../../engine/verdict.js';
import { passesThrough } from '../reading/calls/repeated-calls.js';
import { checkCallers } from '../writing/capture/enclosed-handlers.js';
import { Code } from '../reading/code/code.js';
import { describe, fileOf, isStoredCall } from '../reading/code/steps.js';
import { bodyIdNotes, finishScopes, refuseRegion } from '../writing/edits/finish.js';
import { ScopeEdits } from '../writing/edits/scope-edits.js';
import { checkMovable, isThenCallback, noteLateError } from '../writing/edits/wrap.js';
import { hasIdInBody } from '../rules/id-place.js';
import { checkReplicaSet } from '../rules/mongodb-rules.js';
import { checkDatabase } from '../rules/service-rules.js';
import { writeScope } from './capture.js';
import { getBudget } from './draft.js';
import { askForOrder, findCapturedEarly, findStoredAhead } from './early-publishes.js';
import { findCatchNotes } from './catch-notes.js';
import { listOfferedCalls } from './gaps.js';
import { chooseParts } from './parts.js';
import { planPublishFirst } from './publish-first.js';
import { findPublisher } from '../sending/publishers.js';
import { listProtections, recordMessages } from './record.js';
import { endOf, startsOf, type Part } from './regions.js';
import { refuseSecondConnection, refuseUseless } from './useless-scopes.js';
import { widenToMethod } from './whole-method.js';
import { findWriteConcernNotes } from './write-concerns.js';

/**
 * Plans the scopes of one write of a handler. `gapId` is the id of the question that it asks if they leave a gap, or null if
 * that has been answered, and what remains of the gap is only stated.
 */
export function planOneWriteScope(
  code: Code,
  fn: FunctionNode,
  findings: HandlerFindings,
  gapId: string | null,
): CodemodResult {
  const verdict = new Verdict(code.context.answers);
  const edits = new ScopeEdits(code, verdict, true);
  const parts = widenToMethod(code, fn, chooseParts(code, fn, findings) ?? []);
  if (parts.length === 0) refuseRegion(findings, verdict);
  const [early] = parts.flatMap(
    ({ draft }) =>
      findStoredAhead(draft.state, findings, draft.sends) ?? findCapturedEarly(draft.state, fn, findings) ?? [],
  );
  if (early !== undefined)
    return { kind: 'blocked', reasons: [], questions: [askForOrder(findings, early)], snippet: null };
  const protection = weakestOf(parts.map((part) => part.protection)) ?? 'gap';
  const weakestParts = parts.filter((part) => part.protection === protection);
  const gaps = weakestParts.flatMap((part) => part.gaps);
  const obstacle = weakestParts.find((part) => part.obstacle !== null)?.obstacle ?? null;
  const hasFact = obstacle !== null || gaps.some(({ isCertain }) => isCertain);
  const named = gaps.filter(({ isCertain }) => isCertain || !hasFact);
  const gapCalls = [...new Set(named.filter((gap) => gap.cause === null).map(({ node }) => describe(node)))];
  const causeByObstacle = obstacle === null ? null : `The write has to commit by itself. ${obstacle.text}`;
  const cause = named.find((each) => each.cause !== null)?.cause ?? causeByObstacle;
  let question: Decision | null = null;
  // Nothing is asked about `conditional`, or about a commit that a library forces, but the answers that close a gap serve there too.
  const mustAsk = protection === 'gap' && !weakestParts.every(isForcedToCommit);
  const isAnswered = canLoseEvent(protection) && verdict.answerTo(gapId ?? '') !== undefined;
  if (gapId !== null && parts.length > 0 && (mustAsk || isAnswered)) {
    const answer = verdict.answerTo(gapId);
    // A call before which no commit fits is an obstacle that goes with the gap. Any other one stays.
    const stuck = weakestParts.flatMap((part) => part.stuck ?? []);
    const staysBlocked = obstacle !== null && stuck.length === 0;
    // The answer is also taken where it is not offered, since the owner may know better.
    const declared = [...gaps, ...stuck].flatMap((gap) => gap.declarable);
    if (isHarmless(answer) && declared.length > 0)
      return planOneWriteScope(withDeclarations(code, declared, answer), fn, findings, null);
    const declarable = [...[...gaps, ...stuck].map(listOfferedCalls), ...(staysBlocked ? [[]] : [])];
    const move = staysBlocked ? CANNOT_MOVE.noCall : planPublishFirst(fn, gaps);
    if (answer === PUBLISH_FIRST && typeof move !== 'string') return toMoveResult(gapId, move);
    const lines = listGapLines(code, fn, weakestParts);
    question = gapQuestion(gapId, { calls: gapCalls, other: cause, lines, declarable, move });
    verdict.decide(question);
  }
  for (const id of parts.flatMap(({ draft }) => draft.harmlessIds))
    verdict.answered[id] = verdict.answerTo(id) ?? 'harmless';

  const scopes = parts.map((part) => {
    const state = { ...part.draft.state, verdict, edits };
    checkPart(part, verdict);
    const checked = checkDatabase(state, { isDefault: true });
    if (checked !== null && code.context.service.database === 'mongodb' && state.region.isInTransaction !== true)
      checkReplicaSet(checked.state);
    checkCallers(state);
    return { state, region: part.draft.region, onError: null, ...writeScope(state, part) };
  });
  refuseUseless(parts, scopes, cause, verdict);
  refuseSecondConnection(parts, cause, verdict);
  if (question !== null) adviseAnswers(verdict, question);

  const withIdInBody = findings.filter(
    ({ publish }) => hasIdInBody(code.project, publish) && !isUnwatched(code, parts, publish),
  );
  if (verdict.reasons.length === 0) for (const note of bodyIdNotes(code, withIdInBody)) verdict.notes.add(note);
  if (getBudget(code, fn).isSpent) verdict.notes.add(describeSpentBudget(findings));
  for (const note of findWriteConcernNotes(code)) verdict.notes.add(note);
  if (protection !== 'gap') for (const note of findCatchNotes(parts)) verdict.notes.add(note);
  const result = finishScopes({ code, findings, verdict, edits }, scopes, {
    form: 'default-scope',
    options: scopes.flatMap(({ options }) => options),
    protection,
    recordMessages: (findSender) => parts.flatMap((part) => recordMessages(part, findSender)),
  });
  const hasProtection = result.kind === 'edits' || result.kind === 'blocked';
  if (!hasProtection) return result;
  return { ...result, protections: Object.fromEntries(parts.flatMap(listProtections)) };
}

function describeSpentBudget([{ handler }]: HandlerFindings): string {
  return `'${handler.name}' runs too much code to check all of it. It gets one scope, in which large helpers count as unknown calls. Smaller handlers may get more protection.`;
}

function isForcedToCommit({ draft, rejected = draft, gaps }: Part): boolean {
  return gaps.length === 0 && rejected.coverage.messages.some(({ weakSpot }) => weakSpot?.isCertain === true);
}

/** Adds to the handler's answer `harmless` one for each function, which serves the whole project. */
function withDeclarations({ context }: Code, calls: readonly DeclarableCall[], answer: string): Code {
  const declared = calls.map((call) => [harmlessId(call), answer] as const);
  return new Code({ ...context, answers: { ...context.answers, ...Object.fromEntries(declared) } }, true);
}

/** Returns the handler's lines from the last write before a gap to the last publish behind one. */
function listGapLines(code: Code, fn: FunctionNode, parts: readonly Part[]): readonly SourceLine[] {
  const findings = parts.flatMap((part) => part.findings);
  const ends = findings.map((finding) => endOf(fn, finding));
  const starts = findings.flatMap((finding) => startsOf(code, fn, [finding]).slice(0, 1));
  const start = Math.max(fn.getStart(), Math.min(...starts, ...ends));
  return listLines(fileOf(fn), fn.getSourceFile().text, start, Math.max(...ends));
}

/**
 * Adds the refusals that apply even to a scope that holds no write: its code cannot move into a callback, or may never
 * reach its publish.
 */
function checkPart({ draft: { region, traced } }: Part, verdict: Verdict): void {
  if ('list' in region && region.callbacks !== undefined) noteLateError(region, verdict);
  if ('list' in region) checkMovable(region, verdict, isThenCallback(region.fn));
  verdict.reasons.push(...traced.reasons.filter((reason) => traced.hidesWork(reason)));
}

/** True for a publish in a stored call whose client the runtime does not know. Its message gets no id at all. */
function isUnwatched(code: Code, parts: readonly Part[], publish: Publish): boolean {
  return parts
    .flatMap(({ draft }) => draft.sends)
    .some(
      ({ step }) =>
        isStoredCall(step) && passesThrough(publish, step.call) && findPublisher(code, step.call)?.sends.length === 0,
    );
}
