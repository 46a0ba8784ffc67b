import { OUTBOX, type Finding, type Subscriber } from '../../core/finding.js';
import type { CodemodResult } from '../../core/outcome.js';
import { API_PLATFORM_WRITE } from '../../ir/php.js';
import { findSymfonyObstacle } from '../../generate/symfony/application.js';
import type { CodemodContext, HandlerFindings, Planned, RewriteStage } from '../engine/codemod.js';
import { guarded, refuse } from '../engine/refusal.js';
import { Verdict } from '../engine/verdict.js';
import { PhpCode } from './trace/code.js';
import { planExplicit } from './explicit/dual-publish.js';
import { planScoped } from './scoped/dual-publish.js';
import { planInboxScope } from './scoped/inbox.js';
import { planOutboxOnly } from './outbox-only.js';
import type { Plan } from './rules/plan-state.js';
import { planTransaction } from './explicit/transaction.js';
import { needsOnlyTransaction } from './rules/own-database.js';
import { isAfterFlush } from './scoped/flush-listener.js';

/** The one codemod whose result calls no generated code. */
export const PLAIN_TRANSACTION = 'symfony-transaction';

function planFor(subject: Plan['subject'], context: CodemodContext): Plan {
  return { code: new PhpCode(context), subject, verdict: new Verdict(context.answers) };
}

/** Plans the rewrite of a PHP handler whose stage has been checked. The explicit form comes first; a scope takes the rest. */
export function planPhpRewrite(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  const attempt = (codemod: string, plan: (state: Plan, all: HandlerFindings) => CodemodResult): Planned => ({
    codemod,
    result: guarded(() => {
      if (to === 'dual-publish') findings.forEach(guardFinding);
      return plan(planFor(findings[0].handler, context), findings);
    }),
  });
  if (to === 'outbox-only') return attempt('symfony-outbox-only', planOutboxOnly);
  const isPlain = findings.every(needsOnlyTransaction);
  const [id, planFirst] = isPlain ? [PLAIN_TRANSACTION, planTransaction] : ['symfony-explicit', planExplicit];
  const explicit = context.form === 'captured' || findings.some(isAfterFlush) ? null : attempt(id, planFirst);
  if (explicit !== null && (explicit.result.kind === 'edits' || context.form === 'explicit')) return explicit;
  const scoped = attempt('symfony-scoped', planScoped);
  const prefersPlain = isPlain && explicit !== null && asksEnough(explicit.result, scoped.result, context);
  return prefersPlain ? explicit : scoped;
}

/**
 * A plain transaction needs no generated code, so it may only lack answers where a scope is refused. Its questions must not hide
 * a better choice that a scope has once its code is there.
 */
function asksEnough(plain: CodemodResult, scoped: CodemodResult, { workspace, service }: CodemodContext): boolean {
  if (plain.kind !== 'blocked' || plain.reasons.length > 0 || scoped.kind !== 'blocked' || scoped.reasons.length === 0)
    return false;
  const needsSetup =
    scoped.reasons.every(({ code }) => code === 'no-outbox') && findSymfonyObstacle(workspace, service) === null;
  return !needsSetup || JSON.stringify(plain.questions) === JSON.stringify(scoped.questions);
}

/** Doctrine fires these inside the transaction of a flush, or can be made to. */
const IN_FLUSH = /^(?:postPersist|preUpdate|postUpdate|postRemove|postFlush)$/;

function guardFinding({ handler, publish, writes, confidence }: Finding): void {
  const at = `${publish.file}:${publish.line}`;
  if (publish.transport === 'in-process')
    refuse('in-process', `The message at ${at} is handled in this process, so a relay has nobody to send it to.`);
  if (publish.bus === OUTBOX)
    refuse(
      'own-outbox',
      `The message at ${at} goes into a table of the same database, outside the transaction of the write. It needs no outbox: put both into one 'wrapInTransaction'.`,
    );
  if (confidence === 'low')
    refuse('by-name', `Only names say that '${publish.bus}' (${at}) publishes, or that '${handler.name}' writes.`);
  if (writes.some(({ operation }) => operation === API_PLATFORM_WRITE))
    refuse(
      'hook',
      `API Platform flushes outside '${handler.name}' (${handler.file}:${handler.line}), so no scope there holds the write. Dispatch in a state processor that calls the persist processor, and run this again for that.`,
    );
  const buffer = publish.path.find(({ bus }) => bus === 'the framework');
  if (buffer !== undefined)
    refuse(
      'publish-in-closure',
      `The message waits in a list (${buffer.file}:${buffer.line}) until a listener dispatches it at ${at}, after any scope has ended. Dispatch it in '${handler.name}' and run this again: the scope waits for the commit.`,
    );
  const hook = writes.find(({ receiver, operation }) => receiver === null && /^(?:pre|post|on)[A-Z]/.test(operation));
  if (hook !== undefined && !IN_FLUSH.test(hook.operation))
    refuse(
      'hook',
      `Doctrine calls '${handler.name}' (${handler.file}:${handler.line}) at '${hook.operation}', outside the transaction of the flush. Dispatch in 'postPersist', 'postUpdate', 'postRemove' or 'postFlush' instead and run this again: the scope then sends after the commit.`,
    );
}

/** Plans the inbox of a PHP message handler. */
export function planPhpInbox(subscriber: Subscriber, context: CodemodContext): Planned {
  const { name, file, line, idempotent, inbox, unguardedWrites: [unguarded] = [] } = subscriber;
  const result = guarded(() => {
    if (idempotent !== undefined) refuse('already-there', `'${name}' (${file}:${line}) is marked as idempotent.`);
    if (inbox) refuse('already-there', `'${name}' (${file}:${line}) goes through the inbox already.`);
    if (unguarded !== undefined && context.idempotent === null)
      refuse(
        'write-outside-inbox',
        `'${name}' (${file}:${line}) calls 'handleOnce', but its write at ${unguarded.file}:${unguarded.line} is outside the closure. Move it there.`,
      );
    return planInboxScope(planFor(subscriber, context), subscriber);
  });
  return { codemod: 'symfony-inbox', result };
}
