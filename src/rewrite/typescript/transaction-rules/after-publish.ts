/**
 * Checks code that follows a publish in a region that becomes one transaction. After the rewrite, it runs before the
 * message is sent, so this loop would wait forever for the subscriber:
 *
 *   await queue.add('export', { id });
 *   while (!(await exports.findDone(id))) await sleep(100);
 */
import { ts } from '../../../core/typescript.js';
import { ancestorsOf, describe, isPublish, isQuery, levelsOf, type TraceStep } from '../reading/code/steps.js';
import type { PlanState } from '../rules/plan-state.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';

/** Refuses a loop that sleeps and only reads the database after a publish. */
export function checkPolling(state: PlanState): void {
  const { steps, verdict } = state;
  const sleeps = (step: TraceStep): boolean =>
    step.kind === 'external' &&
    (step.role === 'timer' || /^[\w$.]*(?:setTimeout|sleep|delay|wait|pause)\w*\(/i.test(step.node.getText()));
  for (const step of steps.filter(sleeps)) {
    const publish = findPublishBefore(state, step);
    if (publish === undefined) continue;
    const loop = levelsOf(step)
      .flatMap((level) => ancestorsOf(level).map((node) => ({ frame: level.frame, node })))
      .find(({ node }) => ts.isWhileStatement(node) || ts.isDoStatement(node) || ts.isForStatement(node));
    const inner = loop === undefined ? [] : stepsUnder(steps, loop);
    const queries = inner.filter(isQuery);
    if (!inner.some(isPublish) && queries.length > 0 && queries.every(({ action }) => action === 'read'))
      verdict.refuse(
        'external-await',
        `The loop around ${describe(step.node)} polls the database after ${describe(publish.node)}, which would not be sent until the loop has ended. Move the wait out of the block that publishes.`,
      );
  }
}

/** Returns the first publish that may have run before a step. */
export function findPublishBefore({ steps }: PlanState, step: TraceStep): TraceStep | undefined {
  return indexOf(steps)
    .publishes.before(step)
    .find((each) => !cannotFollow(each, step));
}
