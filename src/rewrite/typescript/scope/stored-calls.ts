/**
 * Plans a handler with stored calls (publishers.ts), where what its publishers do inside leaves a gap or a refusal. That
 * plan is taken only if it protects more messages, and the owner is asked once for each publisher. A publisher that can be
 * captured only as a whole, and that makes its own message, is a stored call from the start.
 */
import type { Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import type { ts } from '../../../core/typescript.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { kindOf } from '../../engine/questions/kinds.js';
import { isHarmless, PUBLISH_FIRST } from '../../engine/questions/protection.js';
import { describeOffer, withMoveOf } from '../../engine/questions/stored-call.js';
import { guarded } from '../../engine/refusal.js';
import { countProtected, isMove, isRefused } from '../../engine/results.js';
import { makesOwnMessage } from '../reading/calls/own-messages.js';
import { isCapturedWith } from '../reading/calls/package-publish.js';
import { findHeldBack, findPublishWrapper, lacksBus, passesThrough } from '../reading/calls/repeated-calls.js';
import { Code } from '../reading/code/code.js';
import { describe, rangeOf } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { traceApart } from '../reading/trace/tracer.js';
import { findPublisher, hasChangingGuard, maySkipReplay, type Publisher } from '../sending/publishers.js';
import { storedCallId } from '../sending/stored-call-edits.js';

interface Candidate {
  readonly call: ts.CallExpression;
  readonly publisher: Publisher;
  /** The id of its question. */
  readonly id: string;
}

/** Returns the result of `plan`, with stored calls if they help. `gapId` is the id of the handler's question about a gap. */
export function planWithStoredCalls(
  code: Code,
  findings: HandlerFindings,
  gapId: string,
  plan: (code: Code) => CodemodResult,
): CodemodResult {
  const { context } = code;
  const gapAnswer = context.answers[gapId];
  const wrappers = findings
    .flatMap((finding) => listOwnMessageWrappers(code, finding))
    .map(({ call }) => rangeOf(call));
  const withWrappers =
    wrappers.length === 0 ? null : guarded(() => plan(new Code({ ...context, storedCalls: wrappers }, true)));
  const usual = withWrappers === null || isRefused(withWrappers) ? guarded(() => plan(code)) : withWrappers;
  // A message that commits with its publisher's own row counts half, since the handler's write can still lose it.
  const withOwnRow = findings.filter((each) => countOwnRows(code, usual, each) > 0);
  const usualCount = countProtected(usual, findings) - withOwnRow.length / 2;
  const isDone = usualCount === findings.length && !isHarmless(gapAnswer);
  if (isDone || isMove(usual)) return usual;
  const paths = findings.map((finding) => listCandidates(code, finding, isRefused(usual)));
  const answerTo = ({ id }: Candidate): string | undefined => context.answers[id];
  const declined = paths.flat().filter((each) => answerTo(each) === 'no');
  const withDeclined = (result: CodemodResult): CodemodResult => {
    const answers = Object.fromEntries(declined.map(({ id }) => [id, 'no']));
    return 'answers' in result ? { ...result, answers: { ...result.answers, ...answers } } : result;
  };
  // An owner who has answered for the gap is asked nothing more.
  const keepsOrder = gapAnswer !== undefined && gapAnswer !== PUBLISH_FIRST;
  const isSettled = keepsOrder && context.answers['entry'] === undefined && !isRefused(usual);
  const isOpen = (each: Candidate): boolean => (isSettled ? answerTo(each) === 'yes' : !declined.includes(each));
  let fallback = usual;
  const open = paths.map((path) => path.filter(isOpen));
  for (const chosen of listChoices(open)) {
    const storedCalls = [...chosen.map(({ call }) => rangeOf(call)), ...(usual === withWrappers ? wrappers : [])];
    const planWith = (answers: typeof context.answers): CodemodResult =>
      guarded(() => plan(new Code({ ...context, answers, storedCalls }, true)));
    const stored = planWith(context.answers);
    if (isMove(stored)) {
      // A move is planned before anything is asked, and the moved code needs the owner's word for these calls.
      const asked = planWith({ ...context.answers, [gapId]: '' });
      if (asked.kind !== 'blocked' || isRefused(asked)) continue;
      const questions = asked.questions.filter(({ id }) => kindOf(id) === 'entry');
      return withDeclined(questions.length === 0 ? stored : { ...asked, questions });
    }
    const needsClient = stored.kind === 'blocked' && stored.questions.some(({ id }) => kindOf(id) === 'client');
    // That answer was given for what these calls leave of the gap. `harmless` must not cover the calls inside them too.
    const isAnswered = isSettled && !isRefused(stored) && isHarmless(gapAnswer);
    if (isAnswered && !needsClient) return withDeclined(stored);
    const hasRowsOf = (each: Finding, { call, publisher }: Candidate): boolean =>
      passesThrough(each.publish, call) && countWrites(publisher) >= countOwnRows(code, usual, each);
    const unchanged = withOwnRow.filter((finding) => !chosen.some((each) => hasRowsOf(finding, each)));
    if (!needsClient && countProtected(stored, findings) - unchanged.length / 2 > usualCount) {
      if (usual.kind !== 'edits' || chosen.some((each) => answerTo(each) === 'yes')) return withDeclined(stored);
      // The usual plan needs no question, so the call is only offered.
      const offers = new Map(chosen.map(({ id, call }) => [id, describeOffer(id, describe(call))]));
      return withDeclined({ ...usual, followUps: [...usual.followUps, ...offers.values()] });
    }
    if (needsClient || isRefused(stored)) continue;
    fallback = isRefused(fallback) ? stored : withMoveOf(stored, fallback, gapId);
    // Calls further in leave more in the way, so they help only where recovery cannot reach these.
    if (open.flatMap((path) => findWhole(path) ?? []).every((each) => chosen.includes(each))) break;
  }
  return withDeclined(fallback);
}

function listOwnMessageWrappers(code: Code, finding: Finding): readonly Candidate[] {
  const isWrapper = (call: ts.CallExpression): boolean =>
    makesOwnMessage(code, call) &&
    !isCapturedWith(code, 'callBus', call) &&
    findPublishWrapper(code, call, (root) => traceApart(code, root)) !== null;
  const hasWrapper = finding.publish.path.flatMap(({ span }) => code.callAt(span) ?? []).some(isWrapper);
  const candidates = hasWrapper ? listCandidates(code, finding, true) : [];
  return candidates.filter(({ call, id }) => isWrapper(call) && code.context.answers[id] !== 'no');
}

/** Counts the writes of the handler's publisher, if the plan protects the last of them in place of the handler's own. */
function countOwnRows(code: Code, plan: CodemodResult, { id, publish, writes }: Finding): number {
  const [first] = publish.path;
  const call = first && plan.kind === 'edits' && plan.protections?.[id] === 'last-write' && code.callAt(first.span);
  if (!call || code.resolved(call)?.effects.write !== true) return 0;
  return writes.every((write) => passesThrough(write, call)) ? 0 : countWrites(findPublisher(code, call));
}

function countWrites(publisher: Publisher | null): number {
  return publisher?.work.filter(({ kind }) => kind === 'write').length ?? 0;
}

/**
 * Returns the sets of calls to try, so that a repeat does no more than it must. They have, for each publish, the innermost
 * call with all that is in its way: first among those that change nothing, then among all. The last two have the
 * innermost call, which may be a client's own, and the innermost function of the project.
 */
function listChoices(paths: readonly (readonly Candidate[])[]): readonly (readonly Candidate[])[] {
  const choices = [
    paths.flatMap((path) => findWhole(path.filter(({ publisher }) => !publisher.changesState)) ?? path.at(-1) ?? []),
    paths.flatMap((path) => findWhole(path) ?? []),
    paths.flatMap((path) => path.at(-1) ?? []),
    paths.flatMap((path) => path.findLast(({ publisher }) => publisher.fn !== null) ?? []),
  ];
  const isFirst = (chosen: readonly Candidate[], at: number): boolean =>
    choices.findIndex((other) => chosen.every((each) => other.includes(each))) === at;
  return choices.filter((chosen, at) => chosen.length > 0 && isFirst(chosen, at));
}

function findWhole(path: readonly Candidate[]): Candidate | undefined {
  const most = Math.max(...path.map(countObstacles));
  return path.findLast((each) => countObstacles(each) === most);
}

/** Returns the calls on the way to a publish that can be stored, outermost first. One that only sends closes no gap. */
function listCandidates(code: Code, { publish, writes }: Finding, isUsualRefused: boolean): readonly Candidate[] {
  const send = code.callAt(publish.span);
  if (send === null || publish.isCommand) return [];
  const path = publish.path.flatMap(({ span }) => code.callAt(span) ?? []).filter((call) => call !== send);
  const isAnnounced = (call: ts.Node): boolean => writes.every((write) => passesThrough(write, call));
  const calls = isUsualRefused && lacksBus(code, send) ? [...path, send] : path;
  const candidates = calls.flatMap((call, at) => {
    const publisher = isAnnounced(call) ? null : findPublisher(code, call);
    if (publisher === null || (call !== send && !waitsForSend(code, publisher, path.slice(at), send))) return [];
    const isInListener = path.slice(0, at).some((each) => code.resolved(each)?.deliveries !== undefined);
    if (isInListener && maySkipReplay(publisher) && countWrites(publisher) > 0) return [];
    if (isInListener && hasChangingGuard(code, publisher)) return [];
    return { call, publisher, id: storedCallId(publisher, call) };
  });
  return candidates.filter((each) => isUsualRefused || countObstacles(each) > 0);
}

function countObstacles({ publisher: { work, sends, fallback, hidesFailure, sendsSeveral } }: Candidate): number {
  const traits = [sends.length === 0, fallback !== null, hidesFailure, sendsSeveral];
  return work.length + traits.filter(Boolean).length;
}

/** Where the runtime cannot watch the client, the publisher's own promise has to end with the send. */
function waitsForSend(code: Code, { sends }: Publisher, path: readonly ts.Node[], send: ts.CallExpression): boolean {
  if (sends.some(({ call }) => call === send)) return true;
  if (findHeldBack(code, send) !== null) return false;
  if (path.some((call) => code.resolved(call)?.callee.kind !== 'project')) return false;
  return path.slice(1).every((call) => /^(?:awaited|returned)$/.test(useOf(call).kind));
}
