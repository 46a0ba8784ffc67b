/**
 * Upgrades scopes that an earlier release of outboxify wrote, by adding `recover: true` or `withdraw: true`.
 *
 * Without either option, a failed send throws and is also sent again by recovery, so a caller that retries doubles the
 * event.
 */
import type { CodemodResult } from '../../../core/outcome.js';
import { ts } from '../../../core/typescript.js';
import { supports } from '../../../outbox-code/api-level.js';
import { readRecovery } from '../../../outbox-code/node/recovery.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import { OUTAGE_FAILS_NO_REQUEST } from '../../engine/questions/protection.js';
import { refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { Code } from '../reading/code/code.js';
import { fileOf, isPublish } from '../reading/code/steps.js';
import { ScopeEdits } from '../writing/edits/scope-edits.js';
import { findStages } from '../writing/edits/stages.js';
import { planFailedSends } from './failed-sends.js';
import { readSend } from './sends.js';
import { traceRewritten } from './stand-ins.js';

/**
 * Returns the option objects of a handler's dual-publish scopes that have neither option. Empty if the service has no
 * recovery.
 */
export function findReleasedScopes(
  findings: HandlerFindings,
  context: CodemodContext,
): readonly ts.ObjectLiteralExpression[] {
  const isAtDualPublish = findings.every(({ stage }) => stage === 'dual-publish');
  if (!isAtDualPublish || readRecovery(context.workspace, context.service) === null) return [];
  return (
    findStages(findings, context)
      .filter(ts.isStringLiteralLike)
      .map((stage) => stage.parent.parent)
      .filter(ts.isObjectLiteralExpression)
      .filter((options) => !hasOption(options, 'recover') && !hasOption(options, 'withdraw'))
      // Only a service that passes its pool to `joinPool` gets these options.
      .filter(() => new Code(context, true).isJoined)
  );
}

/** Adds `recover: true` or `withdraw: true` to the options of each scope. */
export function planReleasedScopes(
  scopes: readonly ts.ObjectLiteralExpression[],
  findings: HandlerFindings,
  context: CodemodContext,
): CodemodResult {
  const { workspace, service } = context;
  if (!supports(workspace, service, 'oneOutcome'))
    refuse('no-outbox', context.advise('update', `The code in '${service.outbox}' is too old for 'recover'.`));
  const code = new Code(context, true);
  const verdict = new Verdict(context.answers);
  const edits = new ScopeEdits(code, verdict, true);
  const hasDefaultScope = scopes.some((options) => hasOption(options, 'quiet'));
  const state = hasDefaultScope ? traceRewritten(findings, edits, code, verdict) : null;
  // The flags say: no transaction is open around the scope, and no message has to be sent inside one.
  const sends = state?.steps.filter(isPublish).map((step) => readSend(state, step, false, false)) ?? [];
  const defaultScopeOption = state === null ? null : planFailedSends(state, sends).option;
  for (const options of scopes) {
    const option = hasOption(options, 'quiet') ? defaultScopeOption : null;
    const last = options.properties.at(-1) ?? options;
    // The new option gets its own line if the last one has.
    const separator = /\r?\n[ \t]*$/.exec(last.getFullText().slice(0, last.getLeadingTriviaWidth()))?.[0] ?? ' ';
    edits.set.insert(fileOf(options), last.end, `,${separator}${option ?? 'recover: true'}`);
  }
  const followUps = state === null ? [OUTAGE_FAILS_NO_REQUEST] : [...verdict.notes];
  return { kind: 'edits', edits: edits.finish(), newFiles: [], followUps };
}

function hasOption({ properties }: ts.ObjectLiteralExpression, name: string): boolean {
  return properties.some((each) => each.name?.getText() === name);
}
