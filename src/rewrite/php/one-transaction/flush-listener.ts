/**
 * Plans the rewrite of a Doctrine listener that publishes in `postFlush`, when the flush has committed already:
 *   public function postFlush(): void { foreach ($this->events as $event) $this->bus->dispatch($event); }
 * The listener gets a scope, and the attribute `#[BeforeCommit]`. That makes it run before the flush commits, so that
 * its messages are stored with the data.
 */
import type { Edit } from '../../../core/edit.js';
import type { Finding } from '../../../core/finding.js';
import { fieldOf } from '../../../frontends/php/syntax.js';
import { delayQuestion } from '../../engine/questions/calls.js';
import { toDeadlockQuestion } from '../../engine/questions/concurrency.js';
import { SENT_AFTER_CALLERS_TRANSACTION } from '../writing/capture/scope.js';
import { markBeforeCommit } from '../writing/edits/before-commit.js';
import { ask, type Plan, type ScopePlan } from '../rules/plan-state.js';
import type { Imports } from '../reading/source/imports.js';
import { bodyOf, contains, describe, nameOf, type Located } from '../reading/source/nodes.js';
import { toRegion } from '../reading/source/region.js';
import { isLockingRead } from '../reading/trace/row-changes.js';
import { isWrite, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { traceBody, traceRegion } from '../reading/trace/traces.js';

export const BEFORE_COMMIT =
  "The listener now runs before its flush commits, and its messages are stored with the data. It runs ahead of all other 'postFlush' listeners, also those of bundles, and outside a caller's transaction its messages are sent before those run. Each flush that writes takes a savepoint and holds its locks until the listener returns. If the listener throws, the flush still commits; if a message cannot be stored, it is rolled back.";

/** Whether the write of a finding is the flush that has just committed. */
export function isAfterFlush({ writes }: Finding): boolean {
  return writes.some(
    ({ receiver, operation, transaction }) => receiver === null && operation === 'postFlush' && transaction === null,
  );
}

/**
 * Returns the plan of the listener's scope, or null if its statements cannot be wrapped. The scope starts at the first
 * statement with an effect, so that a flush which the listener ignores opens none. Its first step stands for the flush
 * that fired the listener.
 */
export function planListenerScope(plan: Plan, handler: Located, findings: readonly Finding[]): ScopePlan | null {
  const { file, node: fn } = handler;
  const effects = traceBody(plan.code, handler).filter(isEffect);
  const firstWithEffect = bodyOf(fn).findIndex((statement) =>
    effects.some((step) => contains(statement, rootOf(step).node)),
  );
  const region = toRegion(file, fn, bodyOf(fn).slice(firstWithEffect));
  if (region === null) return null;
  const steps = traceRegion(plan.code, region);
  if (steps[0] === undefined) return null;
  const flush: TraceStep = {
    ...rootOf(steps[0]),
    node: fieldOf(fn, 'name') ?? fn,
    kind: 'flush',
    index: -1,
    transactions: [],
  };
  const write = steps.find((step) => isWrite(step) || isLockingRead(step));
  if (write !== undefined) {
    const cause = `${describe(write)} would lock rows while those of the first flush are still locked. Two calls that take rows in opposite order deadlock.`;
    const { kind, text, choice } = toDeadlockQuestion(cause, { isSubscriber: false });
    ask(plan, [kind], { text, choices: [choice] });
  }
  askAboutDelayedMessages(plan);
  // No early commits and no deferred statements. `keeps`: the flush commits even if the listener throws, as today.
  const partial = { points: [], deferrals: [], keeps: true };
  return {
    ...plan,
    region,
    findings,
    steps: [flush, ...steps],
    // The listener does not run in a transaction already: today its flush has committed by then.
    isAlwaysInTransaction: false,
    isSubscriber: false,
    isInFlush: true,
    partial,
  };
}

/**
 * A change to an entity waits for the next flush, and a 'library' call stays in the process, so neither needs the
 * scope.
 */
function isEffect({ kind }: TraceStep): boolean {
  const isEntityChange = kind === 'change';
  const isInProcessCall = kind === 'library';
  return !isEntityChange && !isInProcessCall;
}

/**
 * If a flush is in a transaction that the project opens itself, the listener's messages are sent only after that
 * transaction. Any flush fires the listener, so this changes code that the patch does not show.
 */
function askAboutDelayedMessages(plan: Plan): void {
  const { code } = plan;
  const [file] = ['->wrapInTransaction(', '->beginTransaction(', '->transactional(']
    .flatMap((call) => code.project.sourcesMentioning(call))
    .filter(({ path }) => !code.isGenerated(path) && !/migration/i.test(path));
  if (file !== undefined) ask(plan, ['delay'], delayQuestion(file.path, SENT_AFTER_CALLERS_TRANSACTION));
}

/** Returns the edit that gives the listener the attribute `#[BeforeCommit]`. */
export function markListener(plan: Plan, { file, node }: Located, imports: Imports): Edit {
  if (nameOf(file, node) !== 'postFlush')
    plan.verdict.refuse(
      'hook',
      `'${plan.subject.name}' (${file.path}) listens to 'postFlush'. Give the method that name, and run this again.`,
    );
  return markBeforeCommit(plan.code, { file, node }, imports);
}
