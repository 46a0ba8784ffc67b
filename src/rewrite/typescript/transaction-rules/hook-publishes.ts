/**
 * Defers the publishes in an ORM hook, which would otherwise be sent before the scope's commit:
 *
 *   Order.afterCreate((order) => afterCommit(() => publish(order)));
 *
 * That only keeps today's order. They get no outbox row, so the hook remains a dual write.
 */
import { factsOf } from '../../../adapters/orms.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, walk, type FunctionNode } from '../../../editing/ast.js';
import { assignedNames, referencedNames } from '../../../editing/scope.js';
import { PUBLISH_AFTER_COMMIT, hookPublishText } from '../../engine/questions/calls.js';
import { questionId } from '../../engine/verdict.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, fileOf, rangeOf } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { modeOf } from '../rules/deferral.js';
import type { PlanState } from '../rules/plan-state.js';
import { flowOf } from '../reading/trace/flow.js';
import { calleeFunctions } from '../reading/values/origins.js';

/** Change-tracking members that a hook can read, and that the ORM resets after the write. */
const CHANGE_TRACKING =
  /\b(?:changed|previous|_previousDataValues|isNewRecord|isModified|modifiedPaths|isNew|changeSet|databaseEntity)\b/;
/** Names that may hold the write's transaction, which has ended by the time a deferred query runs. */
const TRANSACTION_NAMES =
  /\b(?:transaction|trx|manager|queryRunner|session|em|options|opts?|\w*[cC]ontext|ctx|event|args)\b/;

/** Defers the publishing calls of a hook. Returns false, without an edit, if one of them cannot wait. */
export function deferHookPublishes(state: PlanState, hook: FunctionNode, hooks: readonly ts.Node[]): boolean {
  const { code, verdict, edits } = state;
  const calls = publishingCalls(state, hook).filter((call) => {
    const callees = calleeFunctions(code, call);
    // A callee that is a hook itself is checked on its own.
    const isHook = callees.length > 0 && callees.every((fn) => hooks.includes(fn));
    return methodOf(call) !== 'afterCommit' && !isHook;
  });
  if (!calls.every((call) => canDeferInHook(state, hook, call))) return false;
  for (const call of calls) {
    const id = questionId(
      'hook-publish',
      code.context.service.name,
      fileOf(call),
      /[\w$.]*/.exec(call.getText())?.[0] ?? '',
    );
    const text = `${describe(call)} publishes from a hook that the writes may run.`;
    verdict.assume(
      { id, text: hookPublishText(text), choices: [PUBLISH_AFTER_COMMIT] },
      'after',
      `${text} ${PUBLISH_AFTER_COMMIT.text}`,
    );
    const frame = { parent: null, site: null, kind: 'root', fn: hook } as const;
    edits.defer(call, modeOf(flowOf({ frame, node: call }, true)));
  }
  return true;
}

/** Returns the hook's outermost calls that lead to a publish, not counting those in nested functions. */
function publishingCalls({ code }: PlanState, hook: FunctionNode): readonly ts.CallExpression[] {
  const publishes = code.context.analysis.callsIn(rangeOf(hook)).filter(({ effects }) => effects.publish);
  const calls: ts.CallExpression[] = [];
  walk(hook, (node) => {
    if (!ts.isCallExpression(node)) return !isFunctionNode(node);
    if (publishes.some(({ span }) => isWithin(span, rangeOf(node)))) calls.push(node);
    return false;
  });
  return calls;
}

/** True if a hook's call can be deferred: its result is unused, and nothing that it reads changes or ends before the commit. */
export function canDeferInHook({ code }: PlanState, hook: FunctionNode, call: ts.CallExpression): boolean {
  const use = useOf(call);
  const resultUse = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
  const hasAwait = findIn(call, (node) => ts.isAwaitExpression(node) && enclosingFunction(node) === hook) !== undefined;
  const names = referencedNames(call);
  const isChanged = [...assignedNames(hook)].some((name) => names.has(name));
  // Deadlock: the write waits for the hook's `next`, and the commit waits for the write.
  const usesContinuation = ['next', 'done', 'query'].some((name) => names.has(name));
  if (resultUse !== 'discarded' && resultUse !== 'returned') return false;
  if (hasAwait || isChanged || usesContinuation) return false;
  // The hook already defers this same call when it runs in a caller's transaction.
  if (hook.getText().includes(`.afterCommit(${call.expression.getText()})`)) return true;
  const callees = calleeFunctions(code, call);
  const closures = callees.filter((fn) => isWithin(rangeOf(fn), rangeOf(hook)));
  const effects = code.resolved(call)?.effects;
  const makesQueries = effects?.read === true || effects?.write === true;
  const isOfRemoval =
    factsOf(code.context.service.orm).clearsRemovedId === true && /(?:before|after)Remove/i.test(hook.getText());
  return (
    !isOfRemoval &&
    ![call, ...callees].some((node) => CHANGE_TRACKING.test(node.getText())) &&
    !(makesQueries && [call, ...closures].some((node) => TRANSACTION_NAMES.test(node.getText())))
  );
}
