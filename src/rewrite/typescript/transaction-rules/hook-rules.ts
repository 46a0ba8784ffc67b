/**
 * Checks the ORM hooks, such as `afterCreate`, that a scope's writes trigger. They now run before the commit.
 *
 * A hook's publish is deferred, or else refused. An external call in a hook that follows a write is deferred or left in
 * place where that is safe, and otherwise the user is asked. Unless `joinPool` sends all queries to the transaction
 * (`code.isJoined`), a hook that queries without being given the transaction is refused, since it would use another
 * connection.
 */
import type { OrmFacts } from '../../../adapters/orm-facts.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { type FunctionNode, findIn, isFunctionNode } from '../../../editing/ast.js';
import { hookQuestion } from '../../engine/questions/calls.js';
import { questionId, type Decision } from '../../engine/verdict.js';
import { mainEffectOf, startsWork } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import { describe, levelsOf, rangeOf, type ExternalStep, fileOf, isQuery } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { seesOtherValues } from '../rules/changed-values.js';
import { modeOf } from '../rules/deferral.js';
import { narrowHooks } from '../rules/hook-owners.js';
import { findHooks, hookNames, stepsOf, isCommitHook, findCommitHooks, isAfterHook } from '../rules/hooks.js';
import type { PlanState } from '../rules/plan-state.js';
import { flowOf } from '../reading/trace/flow.js';
import { findLookups, usesCache } from '../reading/trace/lookups.js';
import { deferHookPublishes, canDeferInHook } from './hook-publishes.js';

/** Applies these rules to each hook that the writes may run, and asks about the service's own after-commit hooks. */
export function checkHooks(state: PlanState, orm: OrmFacts): void {
  const { code, verdict } = state;
  const hooks = narrowHooks(state, findHooks(state, orm), hookNames);
  const unsafeWork = code.isJoined ? 'publishes' : 'publishes or queries by itself';
  for (const hook of hooks) {
    const usesTransaction =
      code.isJoined || /\btransaction\b|\bevent\.(?:manager|queryRunner)|\bsession\b/.test(hook.getText());
    const isUnsafe = code.context.analysis
      .callsIn(rangeOf(hook))
      .some(
        ({ span, effects: { read, write, publish } }) =>
          isWithin(span, rangeOf(hook)) && (publish || ((read || write) && !usesTransaction)),
      );
    if (isUnsafe && !(code.isJoined && deferHookPublishes(state, hook, hooks)))
      verdict.refuse(
        'hook',
        `The hook ${describe(hook)} ${unsafeWork}, and would do so before the commit. Move that work into the handler.`,
      );
    else if (code.isJoined && isAfterHook(hook)) {
      const external = stepsOf(code, hook)
        .filter((step) => step.kind === 'external')
        .filter(
          (step) =>
            !levelsOf(step).some(({ node }) => code.resolved(node)?.effects.publish === true || isCommitHook(node)),
        )
        .find((step) => !placeByDefault(state, hook, step));
      if (external !== undefined)
        askAboutHook(state, external.node, 'is in a hook that follows a write, and may reach outside the process');
    }
  }
  const [afterCommit] = code.isJoined ? findCommitHooks(code, null) : [];
  if (afterCommit !== undefined)
    askAboutHook(state, afterCommit, "follows a transaction of the code's own, which now ends before the real commit");
}

/** Places a hook's external call without asking: reads stay, unawaited calls and cache evictions are deferred. False if it cannot. */
function placeByDefault(state: PlanState, hook: FunctionNode, step: ExternalStep): boolean {
  const { code, verdict, edits, steps } = state;
  const { node, frame } = step;
  const question = toHookQuestion(code, node, 'is in a hook');
  const effect = mainEffectOf(code, step);
  const flow = flowOf(step, true);
  // The user's answer takes precedence over a default.
  if (verdict.answerTo(question.id) !== undefined) return false;
  if (effect === 'read' || effect === 'cache-read') return true;
  // The handler also uses a cache, and may read the entry that this call changes.
  const isReadBack = usesCache(code, step) && steps.some((each) => each.kind === 'external' && usesCache(code, each));
  const isSafe = (flow.isUnawaited && startsWork(code, step)) || effect === 'cache-clear';
  // A read decides whether the call runs.
  const isGuarded = findLookups(code, stepsOf(code, hook), step).length > 0;
  if (!isSafe || isReadBack || isGuarded) return false;
  const isInHelper = frame.parent !== null;
  if (isInHelper || !ts.isCallExpression(node)) return false;
  if (useOf(node).isStarted || !canDeferInHook(state, hook, node) || seesOtherValues(state, step)) return false;
  verdict.assume(
    question,
    'after',
    `${describe(node)} is in a hook. In a scope it runs after the commit, and sees the row's object as it is by then.`,
  );
  edits.defer(node, modeOf(flow));
  return true;
}

function askAboutHook({ code, verdict }: PlanState, node: ts.Node, what: string): void {
  verdict.decide(toHookQuestion(code, node, what));
}

function toHookQuestion(code: Code, node: ts.Node, what: string): Decision {
  return {
    id: questionId('hook', code.context.service.name, fileOf(node), /[\w$.]*/.exec(node.getText())?.[0] ?? ''),
    ...hookQuestion(describe(node), what),
  };
}

/** Whether a hook or validator catches the error of a query, which then needs a savepoint. */
export function catchesQueryError(state: PlanState, functions: readonly ts.Node[]): boolean {
  return functions.some((root) => {
    const fn = isFunctionNode(root) ? root : findIn(root, isFunctionNode);
    const steps = fn !== undefined && isFunctionNode(fn) ? stepsOf(state.code, fn) : [];
    return steps.some((step) => isQuery(step) && flowOf(step, true).swallowers.length > 0);
  });
}
