/**
 * The codemod that takes a handler to dual-publish by wrapping its code in `withOutbox(…)`. This file only chooses
 * between the two kinds of scope:
 * - A scope of one write (`scope/`) is the default. It holds only the last write, and rolls nothing back.
 * - One transaction (`one-transaction/`) holds all writes. It is used if the service's pool is not joined, if
 *   the message precedes every write, or if the user has asked for it with an answer such as
 *   `gap=close`.
 */
import type { CodemodResult, Question, Reason } from '../../core/outcome.js';
import type { FunctionNode } from '../../editing/ast.js';
import { adviseRegistration, choosePoolCall, isHookless } from '../../outbox-code/node/join.js';
import { hasDatabase } from '../../workspace/joins.js';
import type { HandlerCodemod, CodemodContext, HandlerFindings } from '../engine/codemod.js';
import { kindOf } from '../engine/questions/kinds.js';
import { guarded, refuse } from '../engine/refusal.js';
import { countProtected, isRefused } from '../engine/results.js';
import { questionId } from '../engine/verdict.js';
import { planOneTransaction } from './one-transaction/one-transaction-scope.js';
import { guardAbsentWrites } from './scope/absent-writes.js';
import { checkExecutionPromise } from './sending/commit-hooks.js';
import { checkMessages } from './rules/unfit-messages.js';
import { withCallbacksAhead } from './scope/after-commit.js';
import { findCatchWithEffects } from './sending/compensation.js';
import { getBudget } from './scope/draft.js';
import { askForOrder, isEarlyPublish, leaveEarlyPublishes, toEarlyPublish } from './scope/early-publishes.js';
import { checkBodyReaders } from './rules/neighbours.js';
import { planOneWriteScope } from './scope/scope.js';
import { toList } from './scope/regions.js';
import { planWithStoredCalls } from './scope/stored-calls.js';
import { Code } from './reading/code/code.js';
import { checkPublishCount } from './reading/code/limits.js';
import { anchorsOf } from './reading/region/region.js';
import { describeMissingPool } from './rules/handle-rules.js';
import { describeUnknownLibrary } from './rules/own-transactions.js';

export const dualPublishScope = {
  id: 'dual-publish-scope',
  title: 'Capture the messages at run time, in one transaction with the writes',
  plan: (findings, context) => guarded(() => chooseScope(findings, context)),
} as const satisfies HandlerCodemod;

/** No statement follows the commit of `@Transactional()`, so only a scope can send after it. */
export const joinAmbient = {
  ...dualPublishScope,
  id: 'join-ambient',
  title: "Store the event in a decorator's transaction",
} as const;

/** Matches `kind=value` of the answers that only mean something for one transaction around all of the work. */
const ONE_TRANSACTION_ANSWER = /^(?:external=(?:after|inside)|(?:throw|failure)=roll-back)$/;

function chooseScope(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  checkPublishCount(findings);
  const code = new Code(context, true);
  const fn = code.functionAt(findings[0].handler.span);
  if (fn === null || !code.isJoined) {
    const planned = planOneTransaction(findings, context);
    const result = code.isJoined ? planned : withNote(planned, adviseJoining(code));
    return withServiceObstacle(code, findings, result);
  }
  guardAbsentWrites(code, fn, findings);
  checkMessages(code, findings);
  checkExecutionPromise(code, fn);
  const inOneTransaction = (): CodemodResult =>
    withIdInBody(code, findings, planOneTransaction(findings, context, isCompensated(code, fn, findings)));
  const early = findings.filter((finding) => isEarlyPublish(code, fn, finding));
  const [later] = toList(findings.filter((finding) => !early.includes(finding)));
  const order = askForOrder(findings, toEarlyPublish(early[0] ?? findings[0]));
  const mayWait = early.length > 0 && context.answers[order.id] === 'commit-first';
  if (later === undefined || mayWait) return withOrder(inOneTransaction(), order, context);
  const gapId = findGapId(findings, context);
  if (context.answers[gapId] === 'close') return withAnswer(inOneTransaction(), gapId, 'close');
  const closed = context.answers[gapId] === undefined ? planIfAnswersNeedIt(findings, context) : null;
  if (closed !== null) return withIdInBody(code, findings, closed);
  const byDefault = planWithStoredCalls(code, later, gapId, (trial) => {
    getBudget(trial, fn).isSpent = getBudget(code, fn).isSpent;
    return planWithCallbacks(trial, fn, later, gapId);
  });
  const asked = byDefault.kind === 'blocked' ? byDefault.questions.find(({ id }) => id === order.id) : undefined;
  return asked === undefined
    ? leaveEarlyPublishes(byDefault, early, order.id)
    : withOrder(inOneTransaction(), asked, context);
}

/** Stores the messages of callbacks that run after a commit ahead, if that protects more of them. */
function planWithCallbacks(code: Code, fn: FunctionNode, findings: HandlerFindings, gapId: string): CodemodResult {
  const usual = planOneWriteScope(code, fn, findings, gapId);
  const count = countProtected(usual, findings);
  const ahead = count < findings.length ? withCallbacksAhead(code, findings) : null;
  if (ahead === null) return usual;
  const result = guarded(() => planOneWriteScope(ahead.code, fn, ahead.findings, gapId));
  // The usual plan does not enter these callbacks, so it cannot say what is in the way.
  if (isRefused(usual) && isRefused(result)) return result;
  return countProtected(result, findings) > count ? result : usual;
}

/**
 * Returns the id under which this handler's gap is answered: its own, or the plain `gap` that answers for all handlers.
 */
function findGapId([{ handler }]: HandlerFindings, { answers }: CodemodContext): string {
  const id = questionId('gap', handler.file, handler.name);
  return answers[id] === undefined && answers['gap'] !== undefined ? 'gap' : id;
}

/** Returns the plan of one transaction if it uses an answer that only this kind of scope asks for. Otherwise null. */
function planIfAnswersNeedIt(findings: HandlerFindings, context: CodemodContext): CodemodResult | null {
  if (!hasOneTransactionAnswer(context.answers)) return null;
  const result = planOneTransaction(findings, context);
  return 'answers' in result && hasOneTransactionAnswer(result.answers ?? {}) ? result : null;
}

function hasOneTransactionAnswer(answers: Readonly<Record<string, string>>): boolean {
  return Object.entries(answers).some(([id, value]) => ONE_TRANSACTION_ANSWER.test(`${kindOf(id)}=${value}`));
}

function adviseJoining({ context: { workspace, service } }: Code): string {
  const kind =
    'This scope is one transaction, which an error rolls back, and only a relay sends its event after a crash.';
  return isHookless(workspace, service) && !hasDatabase(workspace, service)
    ? `${kind} For a patch that keeps today's commits, first pass the pool to 'registerDatabase' of '${service.outbox}' where it is made.`
    : `${kind} For a scope that keeps today's commits, join the pool first: 'outboxify update --join --write' does that, or says how.`;
}

/** Without a pool, only a scope of one transaction can be written. What stands in its way is then not the first obstacle. */
function withServiceObstacle(code: Code, findings: HandlerFindings, result: CodemodResult): CodemodResult {
  if (!isRefused(result)) checkRegistration(code, findings);
  if (result.kind !== 'blocked' || result.reasons.length === 0) return result;
  const first = findServiceObstacle(code, findings, result.reasons);
  if (first === undefined) return result;
  return { ...result, reasons: [first, ...result.reasons.filter(({ message }) => message !== first.message)] };
}

/** One transaction changes what the handler does, and has no recovery here. Only the answer `close` asks for that. */
function checkRegistration({ context }: Code, findings: HandlerFindings): void {
  const { workspace, service, answers } = context;
  if (hasDatabase(workspace, service) || answers[findGapId(findings, context)] === 'close') return;
  if (!isHookless(workspace, service)) return;
  const cause = `'${service.name}' has not registered its database, so nothing would recover its events.`;
  refuse('no-data-source', `${cause} ${adviseRegistration(workspace, service)}.`);
}

function findServiceObstacle(code: Code, findings: HandlerFindings, reasons: readonly Reason[]): Reason | undefined {
  const { workspace, service } = code.context;
  if (service.orm === null && findings.every(({ writes }) => writes.every(({ receiver }) => receiver === null))) {
    const { cause, advice } = describeUnknownLibrary(service);
    return { code: 'no-codemod', message: `${cause} ${advice}` };
  }
  const unfit = reasons.find((each) => /^(?:database-unsupported|several-data-sources)$/.test(each.code));
  if (unfit !== undefined) return service.database === null ? unfit : undefined;
  if (reasons.some((each) => each.code === 'no-outbox')) return undefined;
  const lacksPool = choosePoolCall(workspace, service) === 'registerDatabase' && !hasDatabase(workspace, service);
  return lacksPool ? { code: 'no-data-source', message: describeMissingPool(code) } : undefined;
}

/** A scope of one transaction adds `eventId` to every body. */
function withIdInBody(code: Code, findings: HandlerFindings, result: CodemodResult): CodemodResult {
  for (const finding of findings) checkBodyReaders(code, finding);
  return result;
}

function withNote(result: CodemodResult, text: string): CodemodResult {
  return result.kind === 'edits' ? { ...result, followUps: [...result.followUps, text] } : result;
}

function withAnswer(result: CodemodResult, id: string, value: string): CodemodResult {
  if (result.kind !== 'edits' && result.kind !== 'blocked') return result;
  return { ...result, answers: { ...result.answers, [id]: value } };
}

/**
 * True if a `catch` may take the writes back itself, which after a rollback would happen twice. False if the user has
 * asked for the rollback.
 */
function isCompensated(code: Code, fn: FunctionNode, findings: HandlerFindings): boolean {
  const [{ handler }] = findings;
  const asksForRollback = ['throw', 'failure'].some(
    (kind) => code.context.answers[questionId(kind, handler.file, handler.name)] === 'roll-back',
  );
  return !asksForRollback && anchorsOf(fn, findings).some((node) => findCatchWithEffects(code, node) !== null);
}

/**
 * A message that precedes every write can commit with one only if its send waits. That changes behaviour, so this
 * blocks the plan with a question until the user has agreed.
 */
function withOrder(result: CodemodResult, question: Question, { answers }: CodemodContext): CodemodResult {
  const { id } = question;
  if (answers[id] === 'commit-first') return withAnswer(result, id, 'commit-first');
  if (result.kind !== 'edits' && result.kind !== 'blocked') return result;
  if (result.kind === 'blocked' && result.questions.some((each) => each.id === id)) return result;
  if (result.kind === 'blocked') return { ...result, questions: [...result.questions, question] };
  return { kind: 'blocked', reasons: [], questions: [question], snippet: null, protection: 'all-writes' };
}
