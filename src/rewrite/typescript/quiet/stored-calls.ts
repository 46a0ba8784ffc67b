/**
 * Plans a handler with stored calls (publishers.ts), where what its publishers do inside leaves a gap or a refusal. That
 * plan is taken only if it protects more messages, and the owner is asked once for each publisher.
 */
import type { Finding } from '../../../core/finding.js';
import { note, type Note } from '../../../core/note.js';
import type { CodemodResult } from '../../../core/outcome.js';
import type { ts } from '../../../core/typescript.js';
import { supports } from '../../../scaffold/api-level.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { kindOf } from '../../engine/questions/kinds.js';
import { isHarmless } from '../../engine/questions/protection.js';
import { guarded } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { findPublishWrapper } from '../shared/calls/repeated-calls.js';
import { Code } from '../shared/code/code.js';
import { describe, rangeOf } from '../shared/code/steps.js';
import { useOf } from '../shared/code/uses.js';
import { Tracer } from '../shared/trace/tracer.js';
import { findPublisher, type Publisher } from './publishers.js';
import { storedCallId } from './stored-call-edits.js';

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
  const usual = plan(code);
  const isDone = countProtected(usual, findings) === findings.length && !isHarmless(gapAnswer);
  if (isDone || isMove(usual) || !supports(context.workspace, context.service, 'storedCalls')) return usual;
  const paths = findings.map((finding) => listCandidates(code, finding));
  const answerTo = ({ id }: Candidate): string | undefined => context.answers[id];
  const declined = paths.flat().filter((each) => answerTo(each) === 'no');
  const withDeclined = (result: CodemodResult): CodemodResult => {
    const answers = Object.fromEntries(declined.map(({ id }) => [id, 'no']));
    return 'answers' in result ? { ...result, answers: { ...result.answers, ...answers } } : result;
  };
  // An owner who has answered for the gap is asked nothing more.
  const isSettled = gapAnswer !== undefined && context.answers['entry'] === undefined && !isRefused(usual);
  const isOpen = (each: Candidate): boolean => (isSettled ? answerTo(each) === 'yes' : !declined.includes(each));
  for (const chosen of listChoices(paths.map((path) => path.filter(isOpen)))) {
    const storedCalls = chosen.map(({ call }) => rangeOf(call));
    const stored = guarded(() => plan(new Code({ ...context, storedCalls }, true)));
    const needsClient = stored.kind === 'blocked' && stored.questions.some(({ id }) => kindOf(id) === 'client');
    // That answer was given for what these calls leave of the gap. `harmless` must not cover the calls inside them too.
    const isAnswered = isSettled && !isRefused(stored) && (isMove(stored) || isHarmless(gapAnswer));
    if (isAnswered && !needsClient) return withDeclined(stored);
    if (!needsClient && countProtected(stored, findings) > countProtected(usual, findings)) {
      if (usual.kind !== 'edits' || chosen.some((each) => answerTo(each) === 'yes')) return withDeclined(stored);
      // A gap that is stated without a question stays so.
      return withDeclined({ ...usual, followUps: [...usual.followUps, ...describeOffers(chosen)] });
    }
    // Calls further in leave more in the way, so they help only where recovery cannot reach these.
    if (!needsClient && !isRefused(stored)) break;
  }
  return withDeclined(usual);
}

/**
 * Returns the sets of calls to try. The first has, for each publish, the innermost call with all that is in its way, so
 * that a repeat does no more than it must. The second has the innermost with any of it.
 */
function listChoices(paths: readonly (readonly Candidate[])[]): readonly (readonly Candidate[])[] {
  const whole = paths.flatMap((path) => {
    const most = Math.max(...path.map(countObstacles));
    return path.findLast((each) => countObstacles(each) === most) ?? [];
  });
  const innermost = paths.flatMap((path) => path.at(-1) ?? []);
  if (whole.length === 0) return [];
  return innermost.every((each) => whole.includes(each)) ? [whole] : [whole, innermost];
}

function describeOffers(chosen: readonly Candidate[]): readonly Note[] {
  return [...new Map(chosen.map(({ id, call }) => [id, call]))].map(([id, call]) => ({
    ...note(
      'task',
      `To close the gap, store the call ${describe(call)}, if its arguments are plain data and it may run twice and late: --answer ${id}=yes`,
    ),
    questionId: id,
  }));
}

function isMove(result: CodemodResult): boolean {
  return result.kind === 'edits' && result.isMoveOnly === true;
}

export function isRefused(result: CodemodResult): boolean {
  return result.kind !== 'edits' && (result.kind !== 'blocked' || result.reasons.length > 0);
}

export function countProtected(result: CodemodResult, findings: HandlerFindings): number {
  if (isRefused(result) || !('protection' in result)) return 0;
  return findings.filter(({ id }) => (result.protections?.[id] ?? result.protection) !== 'gap').length;
}

/** Returns the calls on the way to a publish that can be stored and do more than send, outermost first. */
function listCandidates(code: Code, { publish }: Finding): readonly Candidate[] {
  const send = code.callAt(publish.span);
  if (send === null || publish.isCommand) return [];
  const path = publish.path.flatMap(({ span }) => code.callAt(span) ?? []).filter((call) => call !== send);
  const candidates = path.flatMap((call, at) => {
    const publisher = findPublisher(code, call);
    if (publisher === null || !waitsForSend(code, publisher, path.slice(at), send)) return [];
    return { call, publisher, id: storedCallId(publisher, call) };
  });
  return candidates.filter((each) => countObstacles(each) > 0);
}

function countObstacles({ publisher: { work, sends, fallback, hidesFailure, sendsSeveral } }: Candidate): number {
  const traits = [sends.length === 0, fallback !== null, hidesFailure, sendsSeveral];
  return work.length + traits.filter(Boolean).length;
}

/** Where the runtime cannot watch the client, the publisher's own promise has to end with the send. */
function waitsForSend(code: Code, { sends }: Publisher, path: readonly ts.CallExpression[], send: ts.Node): boolean {
  if (sends.some(({ call }) => call === send)) return true;
  const isAwaited = (call: ts.Node): boolean => /^(?:awaited|returned)$/.test(useOf(call).kind);
  const innermost = path.at(-1);
  if (innermost === undefined || !path.slice(1).every(isAwaited)) return false;
  const wrapper = findPublishWrapper(code, innermost, (root) =>
    new Tracer(new Code(code.context), [], new Verdict({})).trace(root),
  );
  if (wrapper?.at === 'entry') return wrapper.holdsBack === null;
  return isAwaited(send) && path.every((call) => code.resolved(call)?.callee.kind === 'project');
}
