/** Chooses the kind of scope that a handler gets at dual-publish. */
import type { CodemodResult } from '../../core/outcome.js';
import type { Place } from '../../core/place.js';
import type { FunctionNode } from '../../editing/ast.js';
import { supports } from '../../scaffold/api-level.js';
import type { HandlerCodemod, CodemodContext, HandlerFindings } from '../engine/codemod.js';
import { kindOf } from '../engine/questions/kinds.js';
import { publishFirstQuestion } from '../engine/questions/sends.js';
import { guarded } from '../engine/refusal.js';
import { questionId } from '../engine/verdict.js';
import { planOneTransaction } from './one-transaction/one-transaction-scope.js';
import { findCatchWithEffects } from './quiet/compensation.js';
import { planQuietly } from './quiet/quiet-scope.js';
import { isEarlier } from './quiet/spans.js';
import { Code } from './shared/trace/code.js';
import { anchorsOf } from './shared/trace/span.js';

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
