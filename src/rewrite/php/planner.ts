/**
 * Chooses the form and the kind of scope of a rewrite or an inbox in PHP.
 * The explicit form spells a transaction out in the handler. A scope of one write holds only the last write until its message
 * is stored. `planOneTransaction` holds all writes in one transaction.
 */
import { isNotification, OUTBOX, type Finding, type Subscriber } from '../../core/finding.js';
import type { CodemodResult } from '../../core/outcome.js';
import type { CodemodContext, HandlerFindings, Planned, RewriteStage } from '../engine/codemod.js';
import { isBetter, OWN_FORM_ADVICE, servesCaller, withAdvice } from '../engine/form-choice.js';
import { isRefused } from '../engine/results.js';
import { chooseInbox, inPlaceOfClaim, INBOX_CLAIM } from '../engine/inbox-kind.js';
import { explainHook, findHookObstacle, findOutsideFlush } from '../engine/php-hooks.js';
import { PHP_ONE_TRANSACTION, PHP_ROLL_BACK } from '../engine/questions/errors.js';
import { guardOwnOutbox } from '../engine/own-outbox.js';
import { findRefusal, guarded, refuse } from '../engine/refusal.js';
import { guardStage } from '../engine/stage-guard.js';
import { questionId, Verdict } from '../engine/verdict.js';
import { hasPatchByHand, planCompletion } from './explicit/by-hand/completion.js';
import { planExplicit } from './explicit/dual-publish.js';
import { breaksAfterDeadlock } from './explicit/mysql.js';
import { planTransaction } from './explicit/transaction.js';
import { planInboxClaim } from './inbox/inbox-claim.js';
import { planInboxScope } from './inbox/inbox-scope.js';
import { isPlainWork } from './inbox/plain-work.js';
import { isAfterFlush } from './one-transaction/flush-listener.js';
import { planOneTransaction } from './one-transaction/one-transaction-scope.js';
import { planOutboxOnly } from './outbox-only.js';
import { planOneWriteScope } from './scope/scope.js';
import { recordTransaction, withRecord } from './writing/capture/record.js';
import { needsOnlyTransaction } from './rules/own-database.js';
import { idOf, type Plan } from './rules/plan-state.js';
import { canHoldCommits, explainWhyNoClaim, isImplemented } from './rules/implementations.js';
import { lacksWorker } from './rules/workers.js';
import { PhpCode } from './reading/trace/code.js';

/** The one codemod whose result calls no generated code. */
export const PLAIN_TRANSACTION = 'symfony-transaction';

/**
 * The id of each rewrite to a scope, whether the default or with one transaction. It has been released, so its value stays.
 */
const SCOPE_CODEMOD = 'symfony-scoped';
const EXPLICIT_CODEMOD = 'symfony-explicit';
const INBOX_CODEMOD = 'symfony-inbox';

export function planPhpRewrite(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  if (to === 'dual-publish' && hasPatchByHand(findings, context))
    return {
      codemod: EXPLICIT_CODEMOD,
      result: guarded(() => planCompletion(planFor(findings[0].handler, context), findings)),
    };
  const reason = findRefusal(() => guardStage(findings, to));
  if (reason !== null) return { codemod: null, result: { kind: 'skip', reason } };
  return chooseScope(findings, to, context);
}

/** Plans the inbox of a PHP message handler. */
export function planPhpInbox(subscriber: Subscriber, context: CodemodContext): Planned {
  const { name, file, line, idempotent, inbox, unguardedWrites: [unguarded] = [] } = subscriber;
  const reason = findRefusal(() => {
    if (idempotent !== undefined) refuse('already-there', `'${name}' (${file}:${line}) is marked as idempotent.`);
    if (inbox) refuse('already-there', `'${name}' (${file}:${line}) goes through the inbox already.`);
    if (unguarded !== undefined && context.idempotent === null)
      refuse(
        'write-outside-inbox',
        `'${name}' (${file}:${line}) calls the inbox, but its write at ${unguarded.file}:${unguarded.line} is outside the closure. Move it there.`,
      );
  });
  if (reason !== null) return { codemod: INBOX_CODEMOD, result: { kind: 'skip', reason } };
  const code = new PhpCode(context);
  const transaction = (): Planned => ({
    codemod: INBOX_CODEMOD,
    result: guarded(() => planInboxScope(planFor(subscriber, context), subscriber)),
  });
  const claim = (): Planned => {
    const obstacle = explainWhyNoClaim(code);
    if (obstacle !== null)
      return inPlaceOfClaim(transaction(), `This inbox is one transaction around all of the work. ${obstacle}`);
    return { codemod: INBOX_CLAIM, result: guarded(() => planInboxClaim(code, subscriber)) };
  };
  return chooseInbox({ transaction, claim, isPlain: () => isPlainWork(code, subscriber) }, context);
}

export function planFor(subject: Plan['subject'], context: CodemodContext): Plan {
  return { code: new PhpCode(context), subject, verdict: new Verdict(context.answers) };
}

/** A handler gets the explicit form if that fits and is no worse, and else a scope of one write. Its owner can choose either. */
function chooseScope(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  const attempt = (codemod: string, plan: (state: Plan, all: HandlerFindings) => CodemodResult): Planned => ({
    codemod,
    result: guarded(() => {
      findings.forEach(guardNotification);
      if (to === 'dual-publish') findings.forEach(guardFinding);
      if (to === 'dual-publish' && plan !== planOneWriteScope) findings.forEach(guardOutsideFlush);
      return plan(planFor(findings[0].handler, context), findings);
    }),
  });
  if (to === 'outbox-only') return attempt('symfony-outbox-only', planOutboxOnly);
  // A `postFlush` listener runs after the commit, unless one transaction holds it together with its flush.
  if (findings.some(isAfterFlush)) return attempt(SCOPE_CODEMOD, planOneTransaction);
  const needsNoOutbox = findings.every(needsOnlyTransaction);
  const planStores = (): Planned => attempt(EXPLICIT_CODEMOD, planExplicit);
  if (context.form === 'explicit') {
    if (!needsNoOutbox) return planStores();
    const plain = attempt(PLAIN_TRANSACTION, (state, all) =>
      withRecord(state, planTransaction(state, all), recordTransaction(all, 'explicit')),
    );
    const stores = isRefused(plain.result) ? planStores() : plain;
    return isRefused(stores.result) ? plain : stores;
  }
  if (context.form === null && context.service.form === 'explicit') {
    const stores = planStores();
    return isRefused(stores.result) ? withAdvice(stores, OWN_FORM_ADVICE) : stores;
  }
  if (wantsOneTransaction(findings[0].handler, context)) return attempt(SCOPE_CODEMOD, planWithGapAnswer);
  const planScope = (): Planned => {
    if (!canHoldCommits(context)) return attempt(SCOPE_CODEMOD, planWithGapAnswer);
    const scope = attempt(SCOPE_CODEMOD, planOneWriteScope);
    return needsNoOutbox && !breaksAfterDeadlock(new PhpCode(context))
      ? { ...scope, result: withPlainAlternative(scope.result) }
      : scope;
  };
  const wantsScope = (context.form ?? context.service.form) === 'captured' || servesCaller(findings, context);
  // Only a scope can withdraw a failed send.
  const needsError = !needsNoOutbox && lacksWorker(new PhpCode(context));
  if (wantsScope || needsError || !isImplemented({ code: new PhpCode(context) }, 'storeForRelay')) return planScope();
  const explicit = planStores();
  if (isRefused(explicit.result)) return planScope();
  if (explicit.result.kind === 'edits' && explicit.result.protection === 'all-writes') return explicit;
  const scope = planScope();
  return isBetter(scope.result, explicit.result, findings) ? scope : explicit;
}

/**
 * Whether the owner has answered `close` to the question `gap`, or answered a question that only follows `close`. The
 * gap is where a step such as an HTTP call makes a scope of one write commit the last write before its message is stored.
 */
function wantsOneTransaction({ file, name }: Plan['subject'], { answers }: CodemodContext): boolean {
  const answerTo = (kind: string): string | undefined => answers[questionId(kind, file, name)];
  if (answerTo('gap') !== undefined) return answerTo('gap') === 'close';
  return (
    Object.keys(answers).some((id) => id.startsWith(`${questionId('external', file, name)}:`)) ||
    answerTo('throw') === PHP_ROLL_BACK.value ||
    answerTo('batch') === PHP_ONE_TRANSACTION.value
  );
}

function planWithGapAnswer(plan: Plan, findings: HandlerFindings): CodemodResult {
  recordGapAnswer(plan);
  return planOneTransaction(plan, findings);
}

/** A result lists the answers that it rests on. This plan never asks about the gap, so that answer is added here. */
function recordGapAnswer(plan: Plan): void {
  const id = idOf(plan, 'gap');
  if (plan.verdict.answerTo(id) === 'close') plan.verdict.answered[id] = 'close';
}

/** Adds a hint to the refusal 'no-outbox': a message for `doctrine://` can do without generated code. */
function withPlainAlternative(result: CodemodResult): CodemodResult {
  if (result.kind !== 'blocked') return result;
  const hint =
    "With '--form explicit' it needs no generated code, and gets a plain transaction that an error rolls back.";
  const reasons = result.reasons.map((each) =>
    each.code === 'no-outbox' ? { ...each, message: `${each.message} ${hint}` } : each,
  );
  return { ...result, reasons };
}

const NOTIFICATION_IN_DATABASE =
  "Its transport is a table of the same database, so put the write and this call into one 'wrapInTransaction'.";
const NOTIFICATION_TO_BROKER =
  "Dispatch a message of your own there, send from its handler, and run this again. Or route it to a 'doctrine://' transport, and put the write and this call into one 'wrapInTransaction'.";

export function guardNotification({ publish }: Finding): void {
  if (!isNotification(publish)) return;
  const isInDatabase = publish.transport === 'same-database';
  const byHand = isInDatabase ? NOTIFICATION_IN_DATABASE : NOTIFICATION_TO_BROKER;
  refuse(
    'no-codemod',
    `Symfony's Notifier chooses the channels of the message at ${publish.file}:${publish.line} itself, so a rewrite cannot store it. ${byHand}`,
  );
}

function guardOutsideFlush(finding: Finding): void {
  const flush = findOutsideFlush(finding);
  const cause = 'only the default form, on DBAL 3.3 or later, can store a message with that flush';
  if (flush !== undefined) refuse('hook', explainHook(finding, flush, cause));
}

export function guardFinding(finding: Finding): void {
  const { handler, publish, confidence } = finding;
  const at = `${publish.file}:${publish.line}`;
  guardOwnOutbox(finding);
  if (publish.transport === 'in-process')
    refuse('in-process', `The message at ${at} is handled in this process, so the outbox has nobody to send it to.`);
  if (publish.bus === OUTBOX)
    refuse(
      'own-outbox',
      `The message at ${at} goes into a table of the same database, outside the transaction of the write. It needs no outbox: put both into one 'wrapInTransaction'.`,
    );
  if (confidence === 'low')
    refuse('by-name', `Only names say that '${publish.bus}' (${at}) publishes, or that '${handler.name}' writes.`);
  const obstacle = findHookObstacle(finding);
  if (obstacle !== null) refuse(obstacle.id, obstacle.message);
}
