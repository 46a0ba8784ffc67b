/**
 * Checks that a handler's queries can share a transaction with the outbox in a service with several pools: replicas,
 * tenants, or libraries that several applications use.
 *
 * Only queries on the joined pool, the one that is passed to `joinPool`, enter a scope's transaction. `choosePool`
 * divides the service's pools into those taken for the outbox's (`chosen`) and the `others`. With `isSingle`, the
 * chosen ones make one pool in each process. With `isProven`, writes or models are seen to use it.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isInside } from '../../../editing/ast.js';
import { readGenerated } from '../../../workspace/generated.js';
import { findUnjoinedRouter } from '../../../workspace/joins.js';
import { applicationRoots } from '../../../workspace/services.js';
import { sharedPoolOf } from '../../../workspace/shared-pools.js';
import { findUnqualifiedTables } from '../../../workspace/tenants.js';
import { filesIn } from '../../../workspace/workspace.js';
import { sharedLibraryQuestion } from '../../engine/questions/databases.js';
import { questionId } from '../../engine/verdict.js';
import { Code } from '../reading/code/code.js';
import { findImportingServices } from '../reading/code/peers.js';
import { findInSources, isInSources, passesPool, oncePerService } from '../reading/code/sources.js';
import { describe, fileOf, type QueryStep } from '../reading/code/steps.js';
import { choosePool, isPassedToJoin, namesReplica } from '../reading/pools/pool-choice.js';
import type { PoolInstance } from '../reading/pools/pool-instances.js';
import { findPgPromiseSetUp } from '../reading/pools/pool-makers.js';
import { findTenantDatabases } from '../reading/pools/tenant-pools.js';
import { findScopes, pathsTo } from '../reading/region/other-scopes.js';
import { originOf, propertiesOf } from '../reading/values/origins.js';
import { rootOf } from './client-rules.js';
import type { PlanState } from './plan-state.js';

/** True if the source proves that all these queries use the joined pool. `hasRival`: another pool also looks like the main one. */
export function areOnJoinedPool({ code, region }: PlanState, queries: readonly QueryStep[]): boolean {
  const { chosen, others, isSingle, isProven, hasRival } = choosePool(code);
  // Mongoose's `useDb` switches to another database without creating a pool.
  if (chosen.length === 0 || !isSingle || hasRival || isInSources(code, '.useDb(')) return false;
  if (others.length === 0) return true;
  // A hand-written `joinPool` call may join any of the pools.
  if (!chosen.some(isPassedToJoin) && passesPool(code)) return false;
  const callers = pathsTo(code, region.statements[0] ?? region.fn);
  // True for a replica's pool, or one that stays local to a function that does not lead to the handler.
  const isUnrelated = ({ at, name, lifetime }: PoolInstance): boolean =>
    namesReplica(name) ||
    ((lifetime === 'call' || (lifetime === 'unknown' && isProven && !poolEscapes(at, name))) &&
      !callers.has(enclosingFunction(at) ?? at));
  const withLibraries = code.withLibraries();
  return queries.every((step) => {
    const root = rootOf(code, step);
    const { nodes, isComplete } = originOf(withLibraries, root);
    if (namesReplica(root.getText()) || others.some(({ at }) => nodes.has(at))) return false;
    return others.every(isUnrelated) || (isComplete && chosen.some(({ at }) => nodes.has(at)));
  });
}

/** Whether the source shows a sign that one of these queries uses a pool other than the joined one. */
export function pointsToOtherPool({ code }: PlanState, queries: readonly QueryStep[], needsFact: boolean): boolean {
  const { chosen, others, isSingle, hasRival, hasTwin } = choosePool(code);
  if (chosen.length === 0) return !needsFact;
  if (!chosen.some(isPassedToJoin) && passesPool(code)) return true;
  if (needsFact ? hasTwin : !isSingle || hasRival) return true;
  return queries.some((step) => {
    const root = rootOf(code, step);
    const { nodes } = originOf(code.withLibraries(), root);
    return namesReplica(root.getText()) || others.some(({ at }) => nodes.has(at));
  });
}

/** True if a pool escapes into an object or a collection, where any code could reach it. */
function poolEscapes(at: ts.Node, name: string): boolean {
  const isStored = ({ parent }: ts.Node): boolean =>
    ts.isNewExpression(parent) ||
    ts.isObjectLiteralElement(parent) ||
    (ts.isCallExpression(parent) &&
      /\.(?:set|push|decorate|register\w*|to\w*Value)$/.test(parent.expression.getText()));
  if (isStored(at) || !/^\w*$/.test(name)) return true;
  return (
    findIn(enclosingFunction(at) ?? at, (node) => ts.isIdentifier(node) && node.text === name && isStored(node)) !==
    undefined
  );
}

/** Returns the `withOutbox` and `withInbox` scopes of services with another copy of the runtime, each with the calls that lead to it. */
const findForeignScopes = oncePerService((code, _: null) =>
  code.context.services
    .filter(({ outbox, orm }) => orm === code.context.service.orm && !code.isGenerated(`${outbox}/`))
    .flatMap((service) => findScopes(new Code({ ...code.context, service })))
    .map((scope) => ({ scope, paths: [...pathsTo(code, scope)] })),
);

/** Refuses nesting with a scope from another generated folder: the inner one would commit separately and could deadlock. */
export function checkForeignScopes({ code, region, verdict }: PlanState): void {
  const { service } = code.context;
  const foreign = findForeignScopes(code, null);
  const ownPaths = foreign.length === 0 ? [] : [...pathsTo(code, region.statements[0] ?? region.fn)];
  const leadsFrom = (paths: readonly ts.Node[], outer: ts.Node): boolean =>
    paths.some((node) => fileOf(node) === fileOf(outer) && isInside(node, outer));
  const nested = foreign.find(
    ({ scope, paths }) =>
      leadsFrom(ownPaths, scope) || region.statements.some((statement) => leadsFrom(paths, statement)),
  );
  if (nested === undefined) return;
  const place = ts.isCallExpression(nested.scope) ? nested.scope.expression : nested.scope.parent;
  verdict.refuse(
    'shared-library',
    `This scope would run inside or around ${describe(place)}, whose package shares no joined pool with '${service.name}'. Make the pool in a library that both import and run 'outboxify update --join --write', or store the event by hand.`,
  );
}

/** Warns or asks if several applications run this library: its rows go to each one's database, but its relay reads only one. */
export function checkSharedLibrary({ code, verdict }: PlanState): void {
  const { workspace, service } = code.context;
  // A library and two applications make at least three services.
  const isApplication = code.context.services.length < 3 || applicationRoots(workspace).includes(service.root);
  if (isApplication) return;
  const runners = findImportingServices(code, null).filter(
    (runner) => findImportingServices(runner, null).length === 0,
  );
  if (runners.length < 2) return;
  const names = runners.map(({ context }) => `'${context.service.name}'`).join(', ');
  const needs = `Each database in which '${service.name}' writes needs the tables, and the recovery or a relay of '${service.name}' for its events.`;
  const pool = sharedPoolOf(workspace, service);
  // A library that has both the pool and the schema gives every application the tables.
  const isSchema = (file: string): boolean =>
    /\.prisma$|\/(?:migrations?|drizzle)\//.test(file) && !/outbox|inbox/i.test(file);
  if (pool !== null && filesIn(workspace, pool).some(isSchema)) verdict.notes.add(`${names} run this code. ${needs}`);
  else
    verdict.decide({
      id: questionId('database', service.name, 'applications'),
      ...sharedLibraryQuestion({ applications: names, library: service.name, needs }),
    });
}

/** Refuses a service with a database per tenant, and refuses or warns if it has a schema per tenant and its outbox tables name no schema. */
export function checkTenants({ code, verdict }: PlanState): void {
  const databases = findTenantDatabases(code, null);
  if (databases !== null) verdict.refuse('several-data-sources', databases);
  const tables = findUnqualifiedTables(code.context.workspace, code.context.service);
  if (tables?.keepsPublic === true) verdict.notes.add(`${tables.message} ${tables.fix}`);
  else if (tables !== null) verdict.refuse('no-outbox', `${tables.message} ${tables.fix}`);
}

/** pg-promise and Sequelize set the search path only on connections that they have used, so recovery could look in another schema. */
export function checkSearchPath({ code, verdict }: PlanState): void {
  const { workspace, service } = code.context;
  const find = service.orm === 'pg' ? findPgPromiseSchema : service.orm === 'sequelize' ? findSequelizePath : null;
  const schema = readGenerated(workspace, service)?.tables.schema === null ? find?.(code) : undefined;
  if (schema !== undefined)
    verdict.refuse(
      'no-outbox',
      `${describe(schema.parent)} sets the search path only for that library's own queries, and the outbox is named without a schema. Set 'tables.schema' in outboxify.json to the schema that holds it, and run 'outboxify update --write'.`,
    );
}

function findPgPromiseSchema(code: Code): ts.Node | undefined {
  return choosePool(code)
    .chosen.flatMap(({ maker }) => findPgPromiseSetUp(code, maker)?.arguments[0] ?? [])
    .flatMap((options) => propertiesOf(code, options, 'schema'))
    .find((value) => !/^\W+public\W+$/.test(value.getText()));
}

/** `checkTenants` judges a path that is computed. */
function findSequelizePath(code: Code): ts.Node | undefined {
  return findInSources(code, /\bprependSearchPath\b/, ts.isPropertyAssignment).find(
    ({ name, initializer }) =>
      name.getText() === 'searchPath' && ts.isStringLiteralLike(initializer) && !/\bpublic\b/.test(initializer.text),
  )?.initializer;
}

/** Refuses a Drizzle `withReplicas(…)` client that is not joined: its reads would miss the transaction's writes. */
export function checkReplicas({ code, verdict }: PlanState): void {
  const found = findUnjoinedRouter(code.context.workspace, code.context.service);
  if (found !== null)
    verdict.refuse(
      'several-data-sources',
      `${found.file}:${found.line} sends reads to a replica, which cannot see the writes of a scope. Write 'joinPool(withReplicas(…))' there, and run 'outboxify update --write'.`,
    );
}
