/**
 * The messages that ORM hooks publish while a scope is open:
 *
 *     afterCreate(order, { transaction }) { transaction.afterCommit(() => queue.add('index', { id: order.id })); }
 *
 * Such a send, like any callback of `afterCommit` and any outside call that a hook waits for, needs the write committed.
 * So the handler's own message has a gap.
 */
import { factsOf } from '../../../adapters/orms.js';
import { ts } from '../../../core/typescript.js';
import { type FunctionNode, callsIn, isFunctionNode } from '../../../editing/ast.js';
import { oncePerView } from '../reading/code/code.js';
import { type Level, type PublishStep, type QueryStep, fileOf, isPublish, levelsOf } from '../reading/code/steps.js';
import { isCommitHook, stepsOf, isAfterHook } from '../rules/hooks.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { indexOf } from '../reading/trace/step-index.js';
import { findExits } from '../reading/values/exits.js';
import { calleeFunctions, endsOf } from '../reading/values/origins.js';
import { levelAt } from '../sending/compensation.js';
import { findsOrCreates } from './forced-commits.js';
import { hasOrmTransaction } from '../sending/hook-effects.js';
import { runsWith } from '../rules/order.js';
import { listNestedHooks, listOwnHooks, listWriteHooks } from '../rules/triggered-hooks.js';
import { classifyWait, listCalls } from '../rules/waits.js';

/** Returns the calls by which a hook or a callback commits the last writes before a message. */
export function listHookCommits(state: PlanState, lastWrites: readonly QueryStep[]): readonly Level[] {
  const { code, steps } = state;
  return lastWrites.flatMap((last) => {
    const together = indexOf(steps).writes.all.filter((write) => isUndoneWith(state, write, last));
    const isInTransaction = together.length > 0;
    const hooks = [last, ...together].flatMap((write) => listWriteHooks(state, write));
    const callers = together.flatMap((write) => levelsOf(write).map(({ frame }) => frame.fn));
    const registrations = [...new Set([...hooks, ...callers])]
      .flatMap((fn) => listRegistrations(code, fn))
      .filter(() => isInTransaction || findsOrCreates(last));
    const sends = isInTransaction ? [] : hooks.filter(isAfterHook).flatMap((hook) => listSends(code, hook));
    const calls = isInTransaction ? [] : listCertainCalls(state, last);
    return [...registrations.map(levelAt), ...[...sends, ...calls].map((step) => levelsOf(step).at(-1) ?? step)];
  });
}

/** Returns the outside calls that a write's own hooks wait for in each run, once it has been made. */
function listCertainCalls(state: PlanState, write: QueryStep): readonly Level[] {
  if (hasOrmTransaction(write)) return [];
  return listOwnHooks(state.code, write)
    .filter(isAfterHook)
    .flatMap((hook) => {
      const steps = stepsOf(state.code, hook);
      const runsAlways = (call: Level): boolean => {
        const { frame, node } = levelsOf(call).at(-1) ?? call;
        const body = hook.body ?? hook;
        return runsWith(call, { frame, node: body }) && findExits(hook, [body]).every(({ end }) => end >= node.end);
      };
      return indexOf(steps)
        .externals.all.flatMap(listCalls)
        .filter((call) => classifyWait({ ...state, steps }, call) === 'certain' && runsAlways(call));
    });
}

/** Returns the publishes that the hooks of a scope's writes make after those writes. */
export function listHookSends(state: PlanState): readonly PublishStep[] {
  const hooks = indexOf(state.steps).writes.all.flatMap((write) => {
    const direct = listWriteHooks(state, write);
    return [...direct, ...listNestedHooks(state, write, direct)];
  });
  return [...new Set(hooks)].filter(isAfterHook).flatMap((hook) => listSends(state.code, hook));
}

const listSends = oncePerView((code, hook: FunctionNode): readonly PublishStep[] => {
  const callbacks = listRegistrations(code, hook)
    .flatMap((call) => call.arguments.flatMap((callback) => endsOf(code, callback)))
    .filter(isFunctionNode);
  return [hook, ...callbacks].flatMap((fn) => stepsOf(code, fn).filter(isPublish));
});

/** Returns the calls of Sequelize's `afterCommit` in a function, and in those that it calls. */
const listRegistrations = oncePerView((code, root: FunctionNode): readonly ts.CallExpression[] => {
  if (factsOf(code.context.service.orm).hasAfterCommit !== true) return [];
  const functions = new Set<ts.Node>([root]);
  for (const fn of functions)
    for (const callee of callsIn(fn).flatMap((call) => calleeFunctions(code, call)))
      if (!code.isGenerated(fileOf(callee))) functions.add(callee);
  return [...functions]
    .flatMap((fn) => callsIn(fn))
    .filter((call) => isCommitHook(call) && ts.isPropertyAccessExpression(call.expression));
});
