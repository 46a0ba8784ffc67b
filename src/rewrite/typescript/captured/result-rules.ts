import { ts } from '../../../core/typescript.js';
import type { PlanState } from '../rules/plan-state.js';
import { followFurther } from '../trace/alternatives.js';
import type { Code } from '../trace/code.js';
import type { Bound } from '../trace/constants.js';
import type { Flow } from '../trace/flow.js';
import { findResultUses, type ResultUses } from '../trace/results.js';
import { sourcesOf } from '../trace/sources.js';
import { describe, type PublishStep } from '../trace/trace.js';

/** With these options the queue chooses the id, or returns that of an earlier job. */
const CHOOSES_ID = /\b(?:repeat|deduplication|debounce)\b/;

export const JOB_ID_CHANGES =
  "Unless the call sets 'jobId', the job's id is now a UUID and no longer a number, so a column or client that takes it has to accept text. From outbox-only on, the queue knows that id only once the relay has sent the job.";

/**
 * Refuses code that needs the broker's answer, and returns what else it does with the result. `hasStandIn` is false where the
 * caller does not get the bus's stand-in for the very message that is sent.
 */
export function checkResult(
  { code, verdict }: PlanState,
  step: PublishStep,
  flow: Flow,
  hasStandIn: boolean,
): ResultUses | null {
  if (flow.reader === null) return null;
  const uses = hasStandIn && flow.lost === null ? findResultUses(step) : null;
  if (uses === null || (uses.ids.length > 0 && mayChooseId(code, step))) {
    verdict.refuse(
      'publish-result-used',
      `The code reads the result of ${describe(flow.reader.node)}, and the broker answers only after the commit. Stop using the result.`,
    );
    return null;
  }
  const call = describe(step.call);
  if (uses.isLogged)
    verdict.notes.add(`The log shows a stand-in for the result of ${call}: the broker answers only after the commit.`);
  if (uses.observesError)
    verdict.notes.add(
      `The 'error' callback of ${call} no longer runs. The scope throws a failed send where it reached the handler's caller, and logs it otherwise.`,
    );
  if (uses.ids.length > 0) verdict.notes.add(`The code keeps the id of the job of ${call}. ${JOB_ID_CHANGES}`);
  return uses;
}

/** Options that the source does not spell out count if any file of the service mentions one of them. */
function mayChooseId(code: Code, { call, frame, bus }: PublishStep): boolean {
  const isNamed = bus.transport === 'bullmq' || call.arguments.length > 2 || isText(code, call.arguments[0], frame);
  const [options] = call.arguments.slice(isNamed ? 2 : 1);
  if (options === undefined && !call.arguments.some(ts.isSpreadElement)) return false;
  const value = options === undefined ? undefined : followFurther(code, { node: options, frame }).node;
  const isSpelled =
    value !== undefined && ts.isObjectLiteralExpression(value) && !value.properties.some(ts.isSpreadAssignment);
  if (isSpelled) return value.properties.some(({ name }) => CHOOSES_ID.test(name?.getText() ?? ''));
  return sourcesOf(code).some(({ text }) => /\b(?:repeat|deduplication|debounce)['"]?\s*[:,}=]/.test(text));
}

function isText(code: Code, node: ts.Expression | undefined, frame: Bound['frame']): boolean {
  return node !== undefined && ts.isStringLiteralLike(followFurther(code, { node, frame }).node);
}
