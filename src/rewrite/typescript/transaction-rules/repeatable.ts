/**
 * Decides whether a scope (`withOutbox` or `withInbox`) can have `retry: true`, which runs its body again after a
 * deadlock or a write conflict.
 *
 * A rollback undoes queries and captured publishes, but not an HTTP call or `this.count++`. So the body and its callees
 * are searched for any other side effect. A call counts as one unless it is on the lists of pure functions below.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, isInside, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { isLogging } from '../reading/calls/observing-calls.js';
import { findChain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { isPublish, isQuery, levelsOf, type QueryStep } from '../reading/code/steps.js';
import { isModel } from '../reading/queries/models.js';
import { assignedBy } from '../rules/changed-values.js';
import { findHooks } from '../rules/hooks.js';
import type { PlanState } from '../rules/plan-state.js';
import { calleeFunctions } from '../reading/values/origins.js';

const PURE_FUNCTIONS =
  /^(?:JSON\.\w+|Math\.\w+|Object\.(?:keys|values|entries|fromEntries)|Array\.(?:isArray|from)|Promise\.(?:all|resolve)|Buffer\.from|Date\.now|String|Number|Boolean|BigInt|parseInt|parseFloat|pLimit|(?:crypto\.)?randomUUID)$/;
const PURE_METHODS =
  /^(?:map|flatMap|filter|some|every|includes|join|split|slice|concat|trim|to[A-Z]\w*|getTime|indexOf|startsWith|endsWith|substring|replace(?:All)?|pad(?:Start|End)|flat|has|hasOwnProperty|equals)$/;
/** Array methods that have no side effects other than those of their callback. */
const ITERATORS = /^(?:forEach|find|findIndex|reduce)$/;
const PURE_PACKAGES = /^(?:uuid|nanoid|ulid|date-fns|dayjs|luxon|bson|slugify|http-errors)$/;
/** Packages that only build parts of a query. */
const BUILDERS = /^(?:drizzle-orm|kysely|typeorm|sequelize|knex|mongodb|mongoose)\b/;
/** Static model methods of Sequelize and Mongoose, and instance methods that ignore the instance's state. */
const STATIC_CALL =
  /^\s*\.(?:create|bulk(?:Create|Write)|upsert|query|insertMany|find\w+|(?:update|delete)(?:One|Many))\b/;
const MAX_DEPTH = 4;

/**
 * True if a scope on a pool passed to `joinPool` can be retried after a rollback, because its only side effects are queries and publishes.
 * Returns false when unsure.
 */
export function isRepeatable(state: PlanState): boolean {
  const { code, steps, region, findings } = state;
  const queries = steps.filter(isQuery);
  const hasOuterTransaction = findings.some(({ writes }) =>
    writes.some(({ transaction }) => transaction !== null && !queries.some(({ action }) => action === 'transaction')),
  );
  if (!code.isJoined) return false;
  if (hasOuterTransaction) return false;
  if (steps.some(({ kind }) => kind === 'external')) return false;
  if (!queries.every((step) => isStateless(code, step))) return false;
  if (queries.some(({ orm }) => findHooks(state, orm).length > 0)) return false;
  const iterations = steps
    .flatMap(levelsOf)
    .flatMap(({ frame }) => (frame.kind === 'map' && frame.site !== null ? [frame.site] : []));
  // A publish is only captured until the commit, and the callback of a `map` is searched where it stands.
  const harmless = new Set<ts.Node>([
    ...iterations,
    ...steps.filter(isPublish).flatMap(({ node, call }) => [node, call]),
  ]);
  // True if the code in `roots`, or a function that it calls, may change something that survives a rollback.
  const hasEffect = (roots: readonly ts.Node[], depth: number): boolean => {
    const isEffect = (node: ts.Node): boolean => {
      const target = assignedBy(node);
      if (target !== null) return !isLocal(target, roots) && !isOfNewObject(target, roots);
      if (ts.isNewExpression(node))
        return !/^(?:Date|Map|Set|URL|RegExp|(?:\w+\.)*ObjectId|\w*Error|\w*Exception|\w+Event|\w+Command)$/.test(
          node.expression.getText(),
        );
      if (!ts.isCallExpression(node)) return false;
      if (harmless.has(node) || isLogging(node)) return false;
      const isQueryOrGenerated = findChain(code, node) !== null || code.generatedName(node) !== null;
      if (isQueryOrGenerated) return false;
      const functions = calleeFunctions(code, node);
      if (functions.length > 0) return depth >= MAX_DEPTH || functions.some((fn) => hasEffect([fn], depth + 1));
      const callee = code.resolved(node)?.callee;
      if (callee?.kind === 'external')
        return (
          !BUILDERS.test(callee.module) &&
          !PURE_PACKAGES.test(callee.module) &&
          !(/^(?:@nestjs\/)?config$/.test(callee.module) && methodOf(node).startsWith('get')) &&
          !PURE_FUNCTIONS.test(node.expression.getText())
        );
      if (ITERATORS.test(methodOf(node))) return !node.arguments.slice(0, 1).some(isFunctionNode);
      if (/^(?:push|add|set|get|sort)$/.test(methodOf(node))) return !isOfNewObject(node.expression, roots);
      return !PURE_FUNCTIONS.test(node.expression.getText()) && !PURE_METHODS.test(methodOf(node));
    };
    return roots.some((root) => findIn(root, isEffect) !== undefined);
  };
  return !hasEffect(region.statements, 0);
}

/** True if the query can be repeated. `entity.save()` cannot: the entity is marked as saved, so a retry would skip the write. */
function isStateless(code: Code, { orm, node, root, action }: QueryStep): boolean {
  if (action === 'read' || action === 'transaction') return true;
  if (orm.hasUnitOfWork === true) return false;
  if (/\.\$?(?:save|remove|softRemove|recover|query\(\)|relatedQuery|(?:insert|upsert)Graph)\b/.test(node.getText()))
    return false;
  if (/\.\$query\(/.test(node.getText())) return false;
  const callee = code.resolved(node)?.callee;
  // A bulk builder of MongoDB can be executed only once.
  if (callee?.kind === 'external' && callee.type === 'BulkOperation') return false;
  if (orm.hasActiveModels !== true) return true;
  return isModel(code, root) || STATIC_CALL.test(node.getText().slice(root.end - node.getStart()));
}

/** True for a variable declared inside `roots`. A property never counts: its object may come from outside. */
function isLocal(target: ts.Expression, roots: readonly ts.Node[]): boolean {
  const name = unwrap(target);
  const declaration = ts.isIdentifier(name) ? findVariable(name, name.text) : null;
  return declaration !== null && roots.some((root) => isInside(declaration, root));
}

/** True for `list.push` after `const list = []` inside `roots`: each run creates that array or object again. */
function isOfNewObject(member: ts.Expression, roots: readonly ts.Node[]): boolean {
  if (!ts.isPropertyAccessExpression(member) && !ts.isElementAccessExpression(member)) return false;
  const variable = isLocal(member.expression, roots) ? findVariable(member, member.expression.getText()) : null;
  if (variable?.initializer === undefined || !ts.isVariableDeclaration(variable)) return false;
  const initial = unwrap(variable.initializer);
  return (
    (variable.parent.flags & ts.NodeFlags.Const) !== 0 &&
    (ts.isArrayLiteralExpression(initial) || ts.isObjectLiteralExpression(initial) || ts.isNewExpression(initial))
  );
}
