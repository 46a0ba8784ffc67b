/**
 * Rules for the dispatches in one transaction. Their messages are sent only after its commit, so a failed send no
 * longer reaches the `catch` in `try { $bus->dispatch($placed); } catch (TransportException) { … }`, and a message that
 * is dispatched after a failure is rolled back.
 */
import { childrenOfType, fieldOf, sourceOf } from '../../../frontends/php/syntax.js';
import { PHP_GO_ON, mixedSendsText, skippedReactionText } from '../../engine/questions/sends.js';
import { checkCallbacks } from '../rules/callbacks.js';
import { isToOwnDatabase } from '../rules/own-database.js';
import { ask, type ScopePlan } from '../rules/plan-state.js';
import { checkResult, SEND_ERRORS, checkLaterChange, doesMoreThanLog } from '../rules/sends.js';
import { describe, ancestorsOf } from '../reading/source/nodes.js';
import { swallowersOf, type TraceStep, rethrows, triesAround, type Level } from '../reading/trace/steps.js';
import { failureAround, outlivesFailure } from './throws.js';

/**
 * Checks what changes when the sends wait for the commit. Returns whether their errors have to be logged, not thrown.
 */
export function checkSends(plan: ScopePlan): boolean {
  const all = plan.steps.filter(({ kind }) => kind === 'publish');
  const publishes = all.filter((step) => !isToOwnDatabase(plan, step));
  for (const step of all) {
    checkFailurePath(plan, step);
    if (publishes.includes(step)) checkResult(plan, step);
    else if (!plan.code.isOnMysql && swallowersOf(step, SEND_ERRORS).length > 0)
      plan.verdict.notes.add(
        `If the database refuses the message of ${describe(step)}, the writes are now rolled back and an error is thrown, despite the 'catch' around it.`,
      );
    checkCallbacks(plan, step);
    checkLaterChange(plan, step);
  }
  const caught = publishes.filter((step) => checkCatch(plan, step));
  const [first] = caught;
  const uncaught = publishes.find((step) => !caught.includes(step));
  if (first === undefined) return false;
  if (uncaught !== undefined)
    ask(plan, ['send'], { text: mixedSendsText(describe(first), describe(uncaught)), choices: [PHP_GO_ON] });
  plan.verdict.notes.add(
    `A failed send no longer reaches the 'catch' around ${describe(first)}. The outbox logs it, and recovery sends the stored copy.`,
  );
  return true;
}

/** Refuses a publish in a `finally`, or in a `catch` that throws. Its message would be dropped with the rollback. */
function checkFailurePath(plan: ScopePlan, step: TraceStep): void {
  const { verdict, partial } = plan;
  const clause = failureAround(step);
  if (clause === undefined || (partial?.keeps === true && outlivesFailure(plan, step))) return;
  if (clause.node.type === 'catch_clause')
    verdict.refuse(
      'publish-in-catch',
      `${describe(step)} announces a failure, which then rolls the transaction back with the message. Publish it in a caller.`,
    );
  else
    verdict.refuse(
      'publish-in-finally',
      `${describe(step)} is in a 'finally'. After a failure it would be rolled back, and not sent as today. Publish it in a caller.`,
    );
}

/** Returns whether a `catch` in the region takes a failed send today. Asks if a `catch` does more than log it. */
function checkCatch(plan: ScopePlan, step: TraceStep): boolean {
  const [clause] = swallowersOf(step, SEND_ERRORS);
  const swallowing = clause === undefined ? [] : [clause];
  const reacting = [...swallowing, ...compensationsOf(step)].find(doesMoreThanLog);
  if (reacting !== undefined)
    ask(plan, ['send'], { text: skippedReactionText(describe(reacting), describe(step)), choices: [PHP_GO_ON] });
  return clause !== undefined;
}

/** The catches that name the broker's errors, act and throw again. */
function compensationsOf(step: TraceStep): readonly Level[] {
  return triesAround(step).flatMap((level) =>
    childrenOfType(level.node, 'catch_clause')
      .filter((node) => /Transport|AMQP/i.test(sourceOf(level.file, fieldOf(node, 'type'))) && rethrows(node))
      .filter((node) => !ancestorsOf(step.node).includes(node))
      .map((node) => ({ ...level, node })),
  );
}
