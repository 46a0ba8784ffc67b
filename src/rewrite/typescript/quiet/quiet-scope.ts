/** The default rewrite to dual-publish. Unless the process dies, the handler does what it did before. */
import type { CodemodResult, Protection } from '../../../core/outcome.js';
import { isSameSpan, type Place } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import type { FunctionNode } from '../../../editing/ast.js';
import { supports } from '../../../scaffold/api-level.js';
import type { CodemodContext, HandlerCodemod, HandlerFindings } from '../../engine/codemod.js';
import {
  describeOtherGap,
  describeProtection,
  describeUseless,
  gapQuestion,
  libraryReadId,
  ONLY_READS,
  type LibraryCall,
} from '../../engine/questions/protection.js';
import { publishFirstQuestion } from '../../engine/questions/sends.js';
import { kindOf } from '../../engine/questions/kinds.js';
import { guarded } from '../../engine/refusal.js';
import { questionId, Verdict } from '../../engine/verdict.js';
import { checkCallers, planOneTransaction } from '../captured/dual-publish-scope.js';
import { bodyIdNotes, finishScopes, refuseSpan } from '../captured/finish.js';
import { ScopeEdits } from '../captured/scope-edits.js';
import { checkMovable, noteLateError } from '../captured/wrap.js';
import { hasIdInBody } from '../rules/id-place.js';
import { checkReplicaSet } from '../rules/mongodb-rules.js';
import { checkDatabase } from '../rules/service-rules.js';
import { Code } from '../trace/code.js';
import { anchorsOf } from '../trace/span.js';
import { describe, levelsOf, rangeOf, type Level } from '../trace/trace.js';
import { writeScope, type QuietScope } from './capture.js';
import { listLibraryCalls } from './gaps.js';
import { chooseParts, isEarlier, type Part } from './spans.js';
import { findCatchWithEffects } from './compensation.js';

export const dualPublishScope = {
  id: 'dual-publish-scope',
  title: 'Capture the messages at run time, in one transaction with the writes',
  plan: (findings, context) => guarded(() => plan(findings, context)),
} as const satisfies HandlerCodemod;

/** Answers that only mean something for one transaction around all of the work. */
const CLOSING = /^(?:external=(?:after|inside)|(?:throw|failure)=roll-back)$/;

function plan(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const { workspace, service, answers } = context;
  const [{ handler }] = findings;
  const code = new Code(context, true);
  const fn = code.functionAt(handler.span);
  if (fn === null || !code.isJoined || !supports(workspace, service, 'quietScope'))
    return withNote(planOneTransaction(findings, context), adviceFor(code));
  const inOneTransaction = (): CodemodResult =>
    planOneTransaction(findings, context, isCompensated(code, fn, findings));
  if (!findings.some((finding) => finding.writes.some((write) => isEarlier(code, fn, write, finding))))
    return askForOrder(inOneTransaction(), findings, context);
  const id = questionId('gap', handler.file, handler.name);
  // In the configuration, the id without a handler answers for all of them.
  const answerId = answers[id] === undefined && answers['gap'] !== undefined ? 'gap' : id;
  if (answers[answerId] === 'close') return withAnswer(inOneTransaction(), answerId, 'close');
  const isClosing = ([key, value]: readonly [string, string]): boolean => CLOSING.test(`${kindOf(key)}=${value}`);
  if (answers[answerId] === undefined && Object.entries(answers).some(isClosing)) {
    const closed = planOneTransaction(findings, context);
    if ('answers' in closed && Object.entries(closed.answers ?? {}).some(isClosing)) return closed;
  }
  return planQuietly(code, fn, findings, answerId === 'gap' ? answerId : id);
}

function adviceFor({ isJoined }: Code): string {
  return `This scope is one transaction, which an error rolls back${isJoined ? '' : ', and only a relay sends its event after a crash'}. For one that changes nothing unless the process dies, run 'outboxify update ${isJoined ? '' : '--join '}--write' first.`;
}

function withNote(result: CodemodResult, text: string): CodemodResult {
  return result.kind === 'edits' ? { ...result, followUps: [...result.followUps, text] } : result;
}

function withAnswer(result: CodemodResult, id: string, value: string): CodemodResult {
  return result.kind === 'edits' ? { ...result, answers: { ...result.answers, [id]: value } } : result;
}

/** After a rollback, a `catch` that takes the writes back would do that a second time. */
function isCompensated(code: Code, fn: FunctionNode, findings: HandlerFindings): boolean {
  const [{ handler }] = findings;
  const asksForRollback = ['throw', 'failure'].some(
    (kind) => code.context.answers[questionId(kind, handler.file, handler.name)] === 'roll-back',
  );
  return !asksForRollback && anchorsOf(fn, findings).some((node) => findCatchWithEffects(code, node) !== null);
}

/** A message that precedes every write can only commit with one if its send waits. That is a change, so the owner decides. */
function askForOrder(result: CodemodResult, findings: HandlerFindings, { answers }: CodemodContext): CodemodResult {
  const [{ handler, publish, writes }] = findings;
  const id = questionId('order', handler.file, handler.name);
  if (answers[id] === 'commit-first') return withAnswer(result, id, 'commit-first');
  if (result.kind !== 'edits' && (result.kind !== 'blocked' || result.questions.some((each) => each.id === id)))
    return result;
  const at = ({ file, line }: Place): string => `${file}:${line}`;
  const question = { id, ...publishFirstQuestion(at(publish), at(writes[0] ?? handler)) };
  return result.kind === 'blocked'
    ? { ...result, questions: [...result.questions, question] }
    : { kind: 'blocked', reasons: [], questions: [question], snippet: null, protection: 'all-writes' };
}

function planQuietly(code: Code, fn: FunctionNode, findings: HandlerFindings, gapId: string): CodemodResult {
  const verdict = new Verdict(code.context.answers);
  const edits = new ScopeEdits(code, verdict, true);
  const parts = chooseParts(code, fn, findings) ?? [];
  if (parts.length === 0) refuseSpan(findings, verdict);
  const protection = weakestOf(parts.map((part) => part.protection)) ?? 'gap';
  const worst = parts.filter((part) => part.protection === protection);
  const gaps = worst.flatMap((part) => part.gaps);
  const calls = [...new Set(gaps.flatMap(({ node, cause }) => (cause === null ? describe(node) : [])))];
  const obstacle = worst.find((part) => part.obstacle !== null)?.obstacle ?? null;
  const cause =
    gaps.find((each) => each.cause !== null)?.cause ?? (obstacle && `The write has to commit by itself. ${obstacle}`);
  const libraryCalls = obstacle === null ? listLibraryCalls(gaps) : [];
  if (libraryCalls.length > 0 && verdict.answerTo(gapId) === ONLY_READS)
    return planQuietly(withDeclarations(code, gapId, libraryCalls), fn, findings, gapId);
  if (protection === 'gap' && parts.length > 0) verdict.decide(gapQuestion(gapId, calls, cause, libraryCalls));
  for (const id of parts.flatMap(({ draft }) => draft.declaredReads)) verdict.answered[id] = ONLY_READS;
  const scopes = parts.map((part) => {
    const state = { ...part.draft.state, verdict, edits };
    checkPart(part, verdict);
    const checked = checkDatabase(state);
    if (checked !== null && code.context.service.database === 'mongodb' && state.span.isInTransaction !== true)
      checkReplicaSet(checked.state);
    checkCallers(state);
    return { state, span: part.draft.span, onError: null, ...writeScope(state, part) };
  });
  refuseUseless(parts, scopes, cause, verdict);
  const withIdInBody = findings.filter(({ publish }) => hasIdInBody(code.project, publish));
  for (const note of verdict.reasons.length > 0 ? [] : bodyIdNotes(code, withIdInBody)) verdict.notes.add(note);
  const [start = fn] = worst.flatMap(({ draft }) => draft.coverage.start?.node ?? draft.span.statements);
  const place = protection === 'gap' ? calls[0] : describe(start);
  const stated = place === undefined ? describeOtherGap(cause) : describeProtection(protection, place);
  const result = finishScopes({ code, findings, verdict, edits }, scopes, stated, protection);
  const hasProtection = result.kind === 'edits' || result.kind === 'blocked';
  return hasProtection ? { ...result, protections: Object.fromEntries(parts.flatMap(listProtections)) } : result;
}

/** Replaces the handler's answer `only-reads` with one for each function, which serves the whole project. */
function withDeclarations({ context }: Code, gapId: string, calls: readonly LibraryCall[]): Code {
  const others = Object.entries(context.answers).filter(([id]) => id !== gapId);
  const declared = calls.map((call) => [libraryReadId(call), ONLY_READS] as const);
  return new Code({ ...context, answers: Object.fromEntries([...others, ...declared]) }, true);
}

/** Returns the protection of each finding, by its id. */
function listProtections({ findings, protection, protections }: Part): readonly (readonly [string, Protection])[] {
  return findings.map(({ id, publish }) => {
    const own = [...protections].filter(([{ call }]) => isSameSpan(publish.span, rangeOf(call)));
    const isOnPath = (step: Level): boolean =>
      publish.path.every(({ span }) => levelsOf(step).some(({ node }) => isSameSpan(rangeOf(node), span)));
    const onPath = own.filter(([step]) => isOnPath(step));
    return [id, weakestOf((onPath.length > 0 ? onPath : own).map(([, each]) => each)) ?? protection];
  });
}

/** With a gap, a crash loses the event. With `withdraw`, an outage does. */
function refuseUseless(
  parts: readonly Part[],
  scopes: readonly QuietScope[],
  cause: string | null,
  verdict: Verdict,
): void {
  const withdrawals = scopes.flatMap(({ failedSend }) => ('cause' in failedSend ? failedSend.cause : []));
  const protectsAny = parts.some(({ protections }) => [...protections.values()].some((each) => each !== 'gap'));
  const [withdrawal] = withdrawals;
  const [send] = parts.flatMap(({ draft }) => draft.sends);
  if (withdrawal === undefined || send === undefined || withdrawals.length < scopes.length || protectsAny) return;
  const call = parts.flatMap(({ gaps }) => gaps).find((gap) => gap.cause === null);
  const publish = describe(levelsOf(send.step).at(-1)?.node ?? send.step.call);
  const gap = call === undefined ? (cause ?? '') : `The write has to commit before ${describe(call.node)}.`;
  const move =
    call === undefined
      ? `Move ${publish} to directly after the commit of its write.`
      : 'Move that call before the write, or after the publish.';
  verdict.refuse('nothing-to-protect', describeUseless(gap, withdrawal, move));
}

/** A scope that holds no write has only these refusals left: its code cannot move, or may never reach its publish. */
function checkPart({ draft: { span, traced } }: Part, verdict: Verdict): void {
  if ('list' in span && span.callbacks !== undefined) noteLateError(span, verdict);
  if ('list' in span) checkMovable(span, verdict);
  verdict.reasons.push(...traced.reasons.filter((reason) => traced.hidesWork(reason)));
}
