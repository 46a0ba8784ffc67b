/** The wizard shows a verified change and then runs the command for it, which need not plan and verify it again. */
import type { Analysis } from '../../analysis/analysis.js';
import type { Finding, Subscriber } from '../../core/finding.js';
import type { HandlerFindings, RewriteStage } from '../../rewrite/engine/codemod.js';
import type { RewriteInput, RewriteWishes } from '../../rewrite/engine/context.js';
import { prepareInbox, prepareRewrite, type Prepared } from '../../rewrite/execute.js';
import { forgetFailure, rememberFailure } from '../failed-rewrites.js';

interface Request {
  readonly subject: Finding | Subscriber;
  readonly key: string;
}

/** Two commands have the same analysis only while nothing that either has read has changed. */
const last = new WeakMap<Analysis, Request & { readonly prepared: Prepared }>();

export function prepareRewriteOnce(
  input: RewriteInput,
  findings: HandlerFindings,
  to: RewriteStage,
  wishes: RewriteWishes,
): Promise<Prepared> {
  return once(input, { subject: findings[0], key: to + keyOf(wishes) }, async () =>
    recordOutcome(
      input,
      findings.filter(({ stage }) => stage !== to),
      wishes,
      await prepareRewrite(input, findings, to, wishes),
    ),
  );
}

export function prepareInboxOnce(input: RewriteInput, subject: Subscriber, wishes: RewriteWishes): Promise<Prepared> {
  return once(input, { subject, key: keyOf(wishes) }, async () =>
    recordOutcome(input, [subject], wishes, await prepareInbox(input, subject, wishes)),
  );
}

/** Tells later previews how the rewrite that they offer has ended. With another form or name, it is not that rewrite. */
function recordOutcome(
  { workspace }: RewriteInput,
  subjects: readonly (Finding | Subscriber)[],
  { answers = {}, ...wishes }: RewriteWishes,
  prepared: Prepared,
): Prepared {
  const isAsOffered = keyOf({ ...wishes, gate: [], force: '' }) === keyOf({ gate: [], force: '' });
  if (!isAsOffered) return prepared;
  const { reasons, failedVerification = false } = prepared;
  const mayBeDueToAnswer = Object.keys(answers).length > 0 && reasons.every(({ code }) => code !== 'scan-differs');
  if (failedVerification && !mayBeDueToAnswer) rememberFailure(workspace, subjects, reasons);
  if (reasons.length === 0 && prepared.unverified === undefined) forgetFailure(workspace, subjects);
  return prepared;
}

async function once(
  { analysis, defersVerification }: RewriteInput,
  request: Request,
  prepare: () => Promise<Prepared>,
): Promise<Prepared> {
  if (defersVerification === true) return prepare();
  const known = last.get(analysis);
  if (known?.subject === request.subject && known.key === request.key) return known.prepared;
  const prepared = await prepare();
  // A refusal may be fixed outside the workspace, for example by installing a package.
  if (prepared.reasons.length === 0) last.set(analysis, { ...request, prepared });
  return prepared;
}

/** A command passes all its options. The type makes sure that no wish is left out. */
function keyOf({
  event,
  aggregateType,
  aggregateId,
  force,
  form,
  integrationEvent,
  idempotent,
  transaction,
  answers,
  gate,
}: RewriteWishes): string {
  return JSON.stringify({
    event,
    aggregateType,
    aggregateId,
    force,
    form,
    integrationEvent,
    idempotent,
    transaction,
    answers,
    gate,
  } satisfies Record<keyof RewriteWishes, unknown>);
}
