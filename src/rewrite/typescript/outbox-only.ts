/**
 * The codemod for the last stage, at which a handler only stores its event and the relay delivers it:
 *
 *     outboxEvent(route)                         // gets { storeOnly: true }
 *     dualPublish(route, …)                      // becomes storeOnly(route, …)
 *     withOutbox({ stage: 'dual-publish', … })   // becomes stage: 'outbox-only'
 *
 * It refuses if the gate is not met (nothing shows that the relay delivers), or if the code needs the broker's answer or
 * may discard its event.
 */
import type { CodemodResult } from '../../core/outcome.js';
import { recordOutboxOnly } from '../../core/rewrite-record.js';
import type { CodemodContext, HandlerCodemod, HandlerFindings } from '../engine/codemod.js';
import { guarded, refuse } from '../engine/refusal.js';
import { checkStandIns } from './scope/stand-ins.js';
import { Code } from './reading/code/code.js';
import { findDiscard } from './reading/code/discards.js';
import { describe } from './reading/code/steps.js';
import { findEvents, findStages, toOutboxOnly } from './writing/edits/stages.js';
import { helpWithTests } from './writing/project-tests/publish-tests.js';
import { findExpectation } from './rules/expected-messages.js';

export const outboxOnly = {
  id: 'outbox-only',
  title: 'Leave the send to the relay',
  plan: (findings, context) => guarded(() => plan(findings, context)),
} as const satisfies HandlerCodemod;

function plan(findings: HandlerFindings, context: CodemodContext): CodemodResult {
  const [stages, events] = [findStages(findings, context), findEvents(findings, context)];
  const discard = findDiscard(context.workspace, findings);
  if (discard !== null)
    refuse(
      'conditional-publish',
      `${describe(discard)} may delete the event after its commit, and the relay would not wait for that. Stay at dual-publish, or remove it and the work before 'send'.`,
    );
  const [unmet] = context.gate;
  if (unmet !== undefined && context.force === null)
    refuse('gate-not-met', `${unmet.message} Pass it with '--force <why>'; the commit will say why.`);
  if (stages.length + events.length === 0)
    refuse(
      'no-codemod',
      `'${findings[0].handler.name}' has neither a scope nor an 'outboxEvent'. Beside a plain 'store', delete the publish by hand, with the option 'noteSendIn'.`,
    );
  checkExpectations(findings, new Code(context));
  const { reasons, questions, answered: answers, notes } = checkStandIns(findings, context);
  if (reasons.length > 0 || questions.length > 0)
    return { kind: 'blocked', reasons, questions, answers, snippet: null };
  const result = toOutboxOnly(stages, events, context);
  if (result.kind !== 'edits') return result;
  const { followUps, newFiles } = helpWithTests(findings, context);
  const record = recordOutboxOnly(findings, true);
  return { ...result, record, newFiles, answers, followUps: [...result.followUps, ...notes, ...followUps] };
}

/** Refuses code that expects its message in the broker right after the publish. The relay sends it only later. */
function checkExpectations(findings: HandlerFindings, code: Code): void {
  for (const { publish } of findings) {
    const sites = [...publish.path, publish].flatMap(({ span }) => code.callAt(span) ?? []).reverse();
    const reason = findExpectation(code, sites, () => true);
    if (reason !== null) refuse('publish-result-used', reason);
  }
}
