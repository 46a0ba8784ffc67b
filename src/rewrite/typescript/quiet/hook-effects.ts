/**
 * Finds ORM hooks, such as TypeORM's `@AfterInsert()` or Sequelize's `afterCreate`, that make outside calls or write.
 *
 * If a scope held the write, an outside call in its hook would run before the commit, and no longer after it. A hook
 * that writes matters for the protection: the handler then has more than one write.
 */
import type { ts } from '../../../core/typescript.js';
import type { FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { isCallOnLocalValue } from '../shared/calls/outside-effects.js';
import type { Code } from '../shared/code/code.js';
import {
  isQuery,
  sharesLoop,
  type QueryStep,
  isPublish,
  levelsOf,
  isWrite,
  type TraceStep,
} from '../shared/code/steps.js';
import { isUnresolved } from '../shared/queries/inferred-queries.js';
import { findCacheChangesIn } from '../shared/rules/cache-changes.js';
import { narrowHooks } from '../shared/rules/hook-owners.js';
import { hookNames, findHooks, findCommitHooks, stepsOf, isCommitHook } from '../shared/rules/hooks.js';
import type { PlanState } from '../shared/rules/plan-state.js';

/**
 * Returns the externally visible effects of the writes' hooks that the legacy code ran after a commit. A hook before the
 * first write runs outside any transaction, and TypeORM's `save` holds its own around its hooks.
 */
export function findEffectsOfHooks(state: PlanState, writes: readonly QueryStep[]): readonly ts.Node[] {
  const { code, steps } = state;
  const [first] = writes;
  if (first === undefined) return [];
  const isSingleWrite = writes.length === 1 && !sharesLoop(first, first);
  const isAfterHook = (hook: FunctionNode): boolean => hookNames(hook).some((name) => /^\$?after|^post/i.test(name));
  const followsCommit = (hook: FunctionNode): boolean =>
    !isSingleWrite || (!hasOrmTransaction(first) && isAfterHook(hook));
  const hooks = narrowHooks(state, findHooks(state, first.orm), hookNames).filter(followsCommit);
  const opensTransaction = steps.some((step) => isQuery(step) && step.action === 'transaction');
  const commitHooks = findCommitHooks(code, null).filter(
    ({ text }) => opensTransaction || text === 'afterTransactionCommit',
  );
  return [...hooks.flatMap((hook) => findEffectsOfHook(code, hook)), ...commitHooks];
}

/** Returns what a hook does that others can observe. */
export function findEffectsOfHook(code: Code, hook: FunctionNode): readonly ts.Node[] {
  const effects = stepsOf(code, hook)
    .filter((step) => isPublish(step) || (step.kind === 'external' && !isCallOnLocalValue(code, step)))
    .filter((step) => !runsOnlySql(code, step))
    .filter((step) => !levelsOf(step).some(({ node }) => isCommitHook(node)));
  return [...effects.map(({ node }) => node), ...findCacheChangesIn(code, hook)];
}

/** True if one of these writes may run a hook that makes a further write, which then commits apart from it. */
export function hasWritingHook(state: PlanState, writes: readonly QueryStep[]): boolean {
  const write = writes.find((each) => !hasOrmTransaction(each));
  if (write === undefined) return false;
  const hooks = narrowHooks(state, findHooks(state, write.orm), hookNames);
  return hooks.some((hook) => stepsOf(state.code, hook).some((step) => isWrite(step) || runsOnlySql(state.code, step)));
}

/** The names under which ORMs hand a hook their connection or model. */
const HOOK_HANDLE =
  /^(?:[\w$]+[?!]?\.)*(?:manager|entityManager|em|queryRunner|connection|dataSource|transaction|trx|knex|sequelize|constructor|\$?model)[?!]?[.(]/;

/** True for `event.manager.query(…)` and the like, where a function is given a handle whose type the source does not show. */
function runsOnlySql(code: Code, step: TraceStep): boolean {
  const isOnHandle = (call: ts.Node): boolean => {
    const text = call.getText();
    const isFieldOrVariable = text.startsWith('this.') || findVariable(call, /^[\w$]*/.exec(text)?.[0] ?? '') !== null;
    return (
      isFieldOrVariable &&
      isUnresolved(code.resolved(call)) &&
      HOOK_HANDLE.test(text) &&
      !/\.(?:emit|send|publish)/.test(text)
    );
  };
  return step.kind === 'external' && (step.parts ?? [step.node]).every(isOnHandle);
}

/** TypeORM's `save` runs its hooks inside a transaction of its own. */
function hasOrmTransaction({ orm, node }: QueryStep): boolean {
  return orm.id === 'typeorm' && /\.(?:save|remove|softRemove|recover)\(/.test(node.getText());
}
