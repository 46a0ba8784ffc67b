/**
 * Detects a service that creates a connection pool for each tenant's database:
 *
 *     pools.set(tenant, new Pool({ database: tenant }));
 *
 * Each of those databases would need its own outbox table and relay, so such a service is refused.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isAssignment, isInside, walk } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { oncePerService } from '../code/sources.js';
import { describe } from '../code/steps.js';
import { keyOf } from '../values/origins.js';
import { choosePool } from './pool-choice.js';
import type { PoolInstance } from './pool-instances.js';
import { mentionsMemoryCache } from '../code/usual-names.js';

/** Options that can differ between pools of one database. */
const SAME_DATABASE = /^(?:options|searchPath|search_path|schema|name|application_name|max|min|log\w*)$/;

/**
 * Returns a refusal message if the service has a database per tenant, or null. `chosen` are the pools picked for the
 * outbox, if any.
 */
export const findTenantDatabases = oncePerService((code: Code, _: null): string | null => {
  const { chosen, others } = choosePool(code);
  const pools = chosen.length > 0 ? chosen : others;
  const [first] = pools;
  if (first === undefined || !pools.every((each) => isPerTenant(code, each))) return null;
  return `${describe(first.maker)} makes a pool for each tenant's database. Each would need its own tables and relay, and the events of a tenant without them would never be sent. Run 'outboxify migration outbox --manual', store the events by hand, and run a relay for each database.`;
});

/**
 * True if a pool has a variable address and is made per key or request. `maker` creates it; `at` is its outermost
 * factory's call.
 */
function isPerTenant(code: Code, { maker, at }: PoolInstance): boolean {
  return (
    ts.isCallOrNewExpression(maker) &&
    hasVariableAddress(maker) &&
    [maker, at].some((node) => isStoredByKey(code, node) || isMadeOnDemand(node))
  );
}

/** True if the function around a pool is memoized by its arguments, or is a factory that Nest runs for each request. */
function isMadeOnDemand(pool: ts.Node): boolean {
  const fn = enclosingFunction(pool);
  if (fn === null || fn.parameters.length === 0) return false;
  const name = ts.getNameOfDeclaration(fn)?.getText();
  const memoizes = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    (mentionsMemoryCache(node.expression.getText()) || /^mem$/i.test(node.expression.getText())) &&
    node.arguments.some((each) => each === fn || each.getText() === name);
  const provider = name === 'useFactory' ? ts.findAncestor(fn, ts.isObjectLiteralExpression) : undefined;
  return /\bREQUEST\b/.test(provider?.getText() ?? '') || findIn(fn.getSourceFile(), memoizes) !== undefined;
}

/** True if a pool's connection options use a parameter or local variable, other than in the `SAME_DATABASE` options. */
function hasVariableAddress(maker: ts.CallExpression | ts.NewExpression): boolean {
  const fn = enclosingFunction(maker);
  let varies = false;
  for (const argument of maker.arguments ?? [])
    walk(argument, (node) => {
      if (ts.isObjectLiteralElementLike(node) && SAME_DATABASE.test(keyOf(node))) return false;
      const isKey = ts.isPropertyAssignment(node.parent) && node.parent.name === node;
      const declaration = ts.isIdentifier(node) && !isKey ? findVariable(node, node.text) : null;
      varies ||= declaration !== null && fn !== null && isInside(declaration, fn);
      return true;
    });
  return varies;
}

/** True if the enclosing function stores the pool in a map under a non-constant key. */
function isStoredByKey(code: Code, pool: ts.Node): boolean {
  const fn = enclosingFunction(pool);
  if (fn === null) return false;
  const holder = ts.findAncestor(pool, (node) => ts.isVariableDeclaration(node) || ts.isBinaryExpression(node));
  const name = holder?.getChildAt(0).getText();
  const storesPool = (key: ts.Node | undefined, value: ts.Node | undefined): boolean =>
    key !== undefined &&
    value !== undefined &&
    !isConstant(key) &&
    findIn(value.parent, (node) => isInside(node, value) && (node === pool || node.getText() === name)) !== undefined;
  const store = findIn(fn, (node) => {
    if (ts.isCallExpression(node))
      return node.expression.getText().endsWith('.set') && storesPool(node.arguments[0], node.arguments[1]);
    return (
      ts.isBinaryExpression(node) &&
      isAssignment(node) &&
      ts.isElementAccessExpression(node.left) &&
      storesPool(node.left.argumentExpression, node.right)
    );
  });
  if (store === undefined) return false;
  const callers = code.callersOf(fn);
  const hasConstantKeys =
    fn.parameters.length > 0 && callers.length > 0 && callers.every((call) => call.arguments.every(isConstant));
  return !hasConstantKeys;
}

/** True for a value that seems the same for all requests: a string literal, a setting, or a module's variable. */
function isConstant(node: ts.Node): boolean {
  if (ts.isStringLiteralLike(node) || /^(?:process\.env|env|config|[A-Z]\w*)\b/.test(node.getText())) return true;
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  return declaration !== null && enclosingFunction(declaration) === null;
}
