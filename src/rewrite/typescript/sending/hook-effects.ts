/**
 * Finds ORM hooks, such as TypeORM's `@AfterInsert()` or Sequelize's `afterCreate`, that make outside calls or write.
 *
 * They matter for the stated protection: an awaited call ends the hold, and with a write, the handler has more than one.
 */
import { ts } from '../../../core/typescript.js';
import type { FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { mayGuess } from '../../engine/guesses.js';
import { isCallOnLocalValue } from '../reading/calls/outside-effects.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import {
  describe,
  isQuery,
  sharesLoop,
  type QueryStep,
  isPublish,
  levelsOf,
  isWrite,
  type TraceStep,
} from '../reading/code/steps.js';
import { isUnresolved } from '../reading/queries/inferred-queries.js';
import { mayWrite } from '../rules/hook-owners.js';
import { hookNames, findCommitHooks, stepsOf, isCommitHook, isAfterHook } from '../rules/hooks.js';
import type { PlanState } from '../rules/plan-state.js';
import {
  describeHook,
  listNestedHooks,
  listReadHooks,
  listWriteHooks,
  findUnreadHook,
} from '../rules/triggered-hooks.js';
import { findUnseenOutput } from './unseen-output.js';

/** A call or a write in a hook. */
export interface HookEffect {
  readonly hook: FunctionNode;
  readonly node: ts.Node;
}

/**
 * Describes the first observable effect of the writes' hooks that the legacy code ran after a commit, or returns null. A
 * hook before the first write runs outside any transaction, and TypeORM's `save` holds its own around its hooks.
 */
export function describeObservableHook(state: PlanState, writes: readonly QueryStep[]): string | null {
  const { code, steps } = state;
  const [first] = writes;
  if (first === undefined) return null;
  const associations = steps.filter(isQuery).filter((step) => step.action === 'read' && mayWrite(step));
  const direct = [...writes, ...associations].flatMap((write) => listWriteHooks(state, write));
  const nested = listNestedHooks(state, first, direct);
  const isSingleWrite = writes.length === 1 && !sharesLoop(first, first);
  const followsCommit = (hook: FunctionNode): boolean =>
    !isSingleWrite || (!hasOrmTransaction(first) && (isAfterHook(hook) || !direct.includes(hook)));
  const effect = describeFirstEffect(code, [...direct, ...nested].filter(followsCommit));
  if (effect !== null) return effect;
  const [unread] = writes.flatMap((write) => findUnreadHook(code, write) ?? []);
  if (unread !== undefined) return `the hook ${describe(unread)}, whose code cannot be read`;
  const opensTransaction = steps.some((step) => isQuery(step) && step.action === 'transaction');
  const commitHook = findCommitHooks(code, null).find(
    ({ text }) => opensTransaction || text === 'afterTransactionCommit',
  );
  return commitHook === undefined ? null : `a hook of ${describe(commitHook)}`;
}

/** The same for a read, as with an `@AfterLoad()` that has a URL signed. */
export function describeObservableReadHook(state: PlanState, read: QueryStep): string | null {
  const direct = listReadHooks(state.code, read);
  return describeFirstEffect(state.code, [...direct, ...listNestedHooks(state, read, direct)]);
}

/** Describes a hook of some writes, or of a read, whose output the runtime cannot hold. No commit fits before that. */
export function describeUnseenHook(state: PlanState, writes: readonly QueryStep[]): string | null {
  const { code, steps } = state;
  const reads = steps.flatMap((step) => (step.kind === 'external' ? (step.read ?? []) : []));
  for (const query of [...writes, ...reads]) {
    const direct = mayWrite(query) ? listWriteHooks(state, query) : listReadHooks(code, query);
    for (const hook of [...direct, ...listNestedHooks(state, query, direct)]) {
      const output = findUnseenOutput(code, hook);
      if (output !== null) return `${describeHook(code, hook)}, and the runtime cannot delay ${describe(output)}`;
    }
  }
  return null;
}

function describeFirstEffect(code: Code, hooks: readonly FunctionNode[]): string | null {
  for (const hook of hooks) {
    const [effect] = findEffectsOfHook(code, hook);
    if (effect !== undefined) return `${describeHook(code, hook)}, which calls ${describe(effect)}`;
  }
  return null;
}

/** Returns what a hook does that others can observe. */
const findEffectsOfHook = oncePerView((code, hook: FunctionNode): readonly ts.Node[] => {
  const effects = stepsOf(code, hook)
    .filter((step) => isPublish(step) || (step.kind === 'external' && !isCallOnLocalValue(code, step)))
    .filter((step) => !runsOnlySql(code, step) && !isContinuation(hook, step))
    .filter((step) => !levelsOf(step).some(({ node }) => isCommitHook(node)));
  return effects.map(({ node }) => node);
});

/** True for `next()` in a Mongoose hook, which is passed no other function. */
function isContinuation(hook: FunctionNode, step: TraceStep): boolean {
  const { node } = step;
  if (step.kind !== 'external' || step.parts?.some((part) => part !== node) === true) return false;
  if (!ts.isCallExpression(node) || !ts.isIdentifier(node.expression)) return false;
  const variable = findVariable(node, node.expression.text);
  const isParameter = hook.parameters.some((each) => each === variable && ts.isIdentifier(each.name));
  return isParameter && hookNames(hook).some((name) => /^(?:pre|post):/.test(name));
}

/** Returns the writes in the hooks that a query may run. Outside a transaction, each commits apart from that query. */
export function listHookWrites(
  state: PlanState,
  query: QueryStep,
  isWanted: (hook: FunctionNode) => boolean = () => true,
): readonly HookEffect[] {
  const { code } = state;
  if (hasOrmTransaction(query)) return [];
  const direct = (mayWrite(query) ? listWriteHooks(state, query) : listReadHooks(code, query)).filter(isWanted);
  return [...new Set([...direct, ...listNestedHooks(state, query, direct)])].flatMap((hook) =>
    stepsOf(code, hook)
      .filter((step) => isWrite(step) || runsOnlySql(code, step))
      .map((step) => ({ hook, node: (levelsOf(step).at(-1) ?? step).node })),
  );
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
      !/\.(?:emit|send|publish)/.test(text) &&
      mayGuess(code.context, 'database-name')
    );
  };
  return step.kind === 'external' && (step.parts ?? [step.node]).every(isOnHandle);
}

/** TypeORM's `save` runs its hooks inside a transaction of its own. */
export function hasOrmTransaction({ orm, node }: QueryStep): boolean {
  return orm.wrapsCompound === true && /\.(?:save|remove|softRemove|recover)\(/.test(node.getText());
}
