/**
 * Checks that the service's database, ORM and connections allow one transaction for the writes and the outbox. It
 * refuses, for example, SQLite, a handler that writes through two ORMs, and one that uses two named connections.
 */
import type { OrmFacts } from '../../../adapters/orm-facts.js';
import { ormRewriters } from '../../../adapters/orms.js';
import { transactionsOf } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { findOldLibraries } from '../../../outbox-code/node/floor.js';
import { hasLostJoin, LOST_JOIN } from '../../../outbox-code/node/join.js';
import { findOldestVersion } from '../../../workspace/versions.js';
import { hasTableCode } from '../../../outbox-code/node/table-code.js';
import { hasOnlyMongooseClient } from '../../../workspace/joins.js';
import { isOnMongodb, PRISMA_ON_MONGODB } from '../../../workspace/prisma.js';
import { sharedPoolOf } from '../../../workspace/shared-pools.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { poolQuestion } from '../../engine/questions/databases.js';
import { questionId, type Decision, type Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { passesPool, sourcesWith, type Source } from '../reading/code/sources.js';
import {
  describe,
  fileOf,
  isPublish,
  isQuery,
  isWrite,
  levelsOf,
  type Level,
  type QueryStep,
} from '../reading/code/steps.js';
import { findInjectedConnection } from '../reading/pools/injected-connections.js';
import { choosePool } from '../reading/pools/pool-choice.js';
import { findClients, findPools } from '../reading/pools/pools.js';
import { checkClients, describeClients, clientNamesOf, rootOf } from './client-rules.js';
import { checkHandles } from './handle-rules.js';
import { checkIndirectWrites } from './indirect-writes.js';
import { findPackageWrite } from './package-writes.js';
import { writesBefore, type PlanState } from './plan-state.js';
import {
  areOnJoinedPool,
  checkForeignScopes,
  checkReplicas,
  checkSearchPath,
  checkSharedLibrary,
  checkTenants,
  pointsToOtherPool,
} from './pool-rules.js';

/**
 * Checks that all queries go to the outbox's database. Returns their ORM and the state from `withPoolLibrary`; null if no one ORM fits.
 * With `isDefault`, only the queries of a hold count, and a database that cannot be told is left to the runtime.
 */
export function checkDatabase(
  initial: PlanState,
  { isDefault = false } = {},
): { readonly state: PlanState; readonly orm: OrmFacts } | null {
  checkForeignScopes(initial);
  checkSharedLibrary(initial);
  checkTenants(initial);
  checkSearchPath(initial);
  checkReplicas(initial);
  checkIndirectWrites(initial);
  checkJoin(initial);
  const state = withPoolLibrary(initial);
  const { code, steps, verdict } = state;
  const { service } = code.context;
  const queries = (isDefault ? listHeldSteps(state) : steps).filter(isQuery);
  const serviceOrm = ormRewriters.find(({ id }) => id === service.orm);
  const ormOf = (step: QueryStep): OrmFacts | undefined => {
    if (step.orm.id === service.orm) return serviceOrm;
    if (usesMongooseClient(state, step)) return serviceOrm;
    return step.orm;
  };
  const fallback = state.kind === 'subscriber' ? serviceOrm : undefined;
  const [orm = fallback] = queries.filter(isWrite).map(ormOf);
  if (orm === undefined) return null;
  const foreign = queries.find((step) => ormOf(step) !== serviceOrm && state.edits.isEnlisted(step));
  if (foreign !== undefined) {
    verdict.refuse(
      'several-data-sources',
      `${describe(foreign.node)} goes through ${foreign.orm.id}, and the outbox of '${service.name}' through ${service.orm ?? 'no known ORM'}. One transaction cannot span both. If that is wrong, set 'orm' of the service in outboxify.json.`,
    );
    return null;
  }
  checkHandles(state, queries);
  checkTransactionSupport(state, orm);
  for (const { message } of findOldLibraries(code.context.workspace, service))
    verdict.refuse('database-unsupported', message);
  if (orm.id === 'mongoose' && findOldestVersion(code.context.workspace, service.root, 'mongoose')?.[0] === 5)
    checkMongoose5(state);
  if (orm.lacksTransactionsOn === service.database) checkTypeormOnMongodb(state);
  const ambient = orm.ambient === undefined ? undefined : sourcesWith(code, orm.ambient)[0];
  if (ambient !== undefined && !code.isJoined)
    verdict.refuse(
      'transaction-handed-in',
      `'${ambient.file}' sets up an ambient transaction, which a caller may have open. Put the handler's writes into that transaction, and call 'store' in it.`,
    );
  const enlisted = queries.filter((step) => state.edits.isEnlisted(step));
  checkConnections(state, orm, enlisted, isDefault);
  checkClients(state, orm, enlisted, isDefault);
  return { state, orm };
}

/** Refuses a write that `joinPool` is known not to reach. */
function checkJoin({ code, findings, verdict }: PlanState): void {
  const { workspace, service } = code.context;
  if (hasLostJoin(workspace, service)) verdict.refuse('database-unsupported', LOST_JOIN);
  for (const write of findings.flatMap((finding) => findPackageWrite(code, finding) ?? []))
    if (write.isSeparate)
      verdict.refuse(
        'several-data-sources',
        `${describe(write.node)} goes through '${write.module}', which cannot share a transaction with the outbox of '${service.name}'.`,
      );
}

/** Returns the steps from the last unconditional write before each publish up to it. Without one, all steps count. */
function listHeldSteps(state: PlanState): PlanState['steps'] {
  const { steps } = state;
  const holds = steps.filter(isPublish).map((publish) => {
    const [before, writes] = [steps.slice(0, steps.indexOf(publish)), writesBefore(state, publish)];
    const around = levelsOf(publish).map(({ node }) => findBranch(node));
    const isSure = ({ node }: Level): boolean => [undefined, ...around].includes(findBranch(node));
    const start = before.findLastIndex((step) => writes.includes(step) && levelsOf(step).every(isSure));
    return start < 0 ? steps : before.slice(start);
  });
  return holds.length === 0 ? steps : [...new Set(holds.flat())];
}

function findBranch(node: ts.Node): ts.Node | undefined {
  const tests = [ts.isIfStatement, ts.isConditionalExpression, ts.isCaseBlock, ts.isCatchClause, ts.isBinaryExpression];
  const isBranch = ({ parent }: ts.Node): boolean =>
    ts.isIterationStatement(parent, false) || tests.some((test) => test(parent));
  return ts.findAncestor(node, (each) => (ts.isSourceFile(each) ? 'quit' : isBranch(each)));
}

/** Adds imported workspace libraries to the sources if one creates the pool: it also holds the settings, models and hooks. */
export function withPoolLibrary(state: PlanState): PlanState {
  const { workspace, service } = state.code.context;
  return sharedPoolOf(workspace, service) === null ? state : { ...state, code: state.code.withLibraries() };
}

/** Refuses a database that is unknown, or on which the ORM cannot give each request a transaction. */
function checkTransactionSupport({ code, verdict }: PlanState, orm: OrmFacts): void {
  const { workspace, service } = code.context;
  const unfitSource = findUnfitSource(code, orm);
  if (unfitSource !== undefined)
    verdict.refuse(
      'database-unsupported',
      `'${unfitSource.file}' connects ${orm.id} to a database on which it has no transactions. Write through that database's own driver.`,
    );
  else if (service.database === null && isOnMongodb(workspace, { ...service, orm: 'prisma' }))
    verdict.refuse('database-unsupported', PRISMA_ON_MONGODB);
  else if (service.database === null)
    verdict.refuse(
      'database-unsupported',
      `The database of '${service.name}' is not known. Set 'database' of the service in outboxify.json.`,
    );
  else if (service.database === 'sqlite')
    verdict.refuse(
      'database-unsupported',
      `The database of '${service.name}' is SQLite, whose one connection cannot hold a transaction for each request. Store the event by hand.`,
    );
}

/** Returns a file that connects the ORM to a database on which it has no transactions. */
function findUnfitSource(code: Code, { withoutTransactions }: OrmFacts): Source | undefined {
  const { database } = code.context.service;
  if (database === 'mongodb' || withoutTransactions === undefined) return undefined;
  return sourcesWith(code, withoutTransactions).find(
    ({ text }) => database === null || /typeorm|\b(?:entities|synchronize)\b/i.test(text),
  );
}

/** True for a handler's native MongoDB query on Mongoose's joined client. An inbox needs a Mongoose model or connection. */
function usesMongooseClient({ code, kind }: PlanState, { orm }: QueryStep): boolean {
  const { workspace, service } = code.context;
  return orm.id === 'mongodb' && code.isJoined && kind === 'handler' && hasOnlyMongooseClient(workspace, service);
}

/** Mongoose 5 uses callbacks, which stay in the right transaction only with a joined connection and native promises. */
function checkMongoose5({ code, verdict }: PlanState): void {
  // Matches `mongoose.Promise = …`, unless the value is the native `Promise` or Bluebird.
  const [replaced] = sourcesWith(
    code,
    /\bmongoose(?: as any)?['"]?\)?\.Promise\s*=(?!\s*(?:global(?:This)?\.)?Promise\b|.*[bB]lue[bB]ird)/,
  );
  if (replaced !== undefined)
    verdict.refuse(
      'database-unsupported',
      `'${replaced.file}' gives Mongoose 5 a promise library other than Bluebird, whose callbacks can run in the transaction of another request. Remove the assignment to 'mongoose.Promise'.`,
    );
  if (!code.isJoined)
    verdict.refuse(
      'database-unsupported',
      "With Mongoose 5, queries reach a scope only through a joined connection. Call 'joinPool' on the connection where it is made.",
    );
}

/** Refuses TypeORM transactions and hooks on MongoDB: its transactions are no-ops there, but the other rules rely on them. */
function checkTypeormOnMongodb({ code, steps, findings, verdict }: PlanState): void {
  const usesTransactionOrHook =
    steps.some((step) => isQuery(step) && step.action !== 'read' && step.action !== 'write') ||
    findings.some(({ writes }) =>
      writes.some((write) => write.receiver === null || transactionsOf(write).some((site) => site !== null)),
    );
  if (usesTransactionOrHook)
    verdict.refuse(
      'database-unsupported',
      'The write is in a transaction or a hook of TypeORM, which has no transactions on MongoDB. Write and publish in a plain function, and run this again: the scope is then their transaction.',
    );
  if (!code.isJoined)
    verdict.refuse(
      'database-unsupported',
      "On MongoDB, TypeORM's queries reach a scope only through a joined data source. Call 'joinPool' on it where it is made.",
    );
}

/** Refuses if the service has no outbox. */
export function checkOutbox({ workspace, service, advise }: CodemodContext, verdict: Verdict): void {
  if (!hasTableCode(workspace, service, 'outbox'))
    verdict.refuse('no-outbox', advise('outbox', `'${service.outbox}' has no outbox to store the event in.`));
}

/** Refuses or asks if the queries may use a connection other than the outbox's, as with `@InjectRepository(Order, 'reports')`. */
function checkConnections(state: PlanState, orm: OrmFacts, queries: readonly QueryStep[], isDefault: boolean): void {
  const { code, verdict } = state;
  const connectionOf = (step: QueryStep): string | undefined => {
    // A variable can have several sources, so it only shows that a named connection is among them.
    const ofVariable = findInjectedConnection(code, orm, rootOf(code, step));
    return findInjectedConnection(code, orm, step.root) ?? (ofVariable === 'default' ? undefined : ofVariable);
  };
  const names = [...new Set(queries.map(connectionOf))];
  const [one, other] = names.filter((name) => name !== undefined);
  if (other !== undefined)
    return verdict.refuse(
      'several-data-sources',
      `The handler uses the connections ${one ?? ''} and ${other}, and one transaction cannot span both. Use one of them between the write and the publish.`,
    );
  const pools = code.isJoined ? filesOfPools(code, orm) : findPools(code, orm);
  const isNamed = one !== undefined && one !== 'default';
  if (code.isJoined && isNamed && !passesPool(code))
    return verdict.refuse(
      'several-data-sources',
      `The handler uses the connection ${one}, and only the default one is joined. Store the event by hand, in an outbox of that database.`,
    );
  // `hasTwin`: another Nest application has a default connection to a different kind of database.
  if (names.every((name) => name === 'default') && !(code.isJoined && choosePool(code).hasTwin)) return;
  if (pools.length < 2 && !isNamed) return;
  if (code.isJoined && !isNamed) {
    const untraced = queries.filter((step) => connectionOf(step) === undefined);
    if (areOnJoinedPool(state, untraced)) return;
  }
  const question: Decision = {
    id: questionId(
      'database',
      code.context.service.name,
      one ?? clientNamesOf(queries).join('+').replaceAll('this.', ''),
    ),
    ...poolQuestion({
      pools: [...new Set(pools)].join(', '),
      queries: describeClients(queries),
      isJoined: code.isJoined,
    }),
  };
  // A precondition is enough: other pools stay outside the transaction, and messages are sent directly if it has seen no write.
  if (
    code.isJoined &&
    (isDefault || state.kind === 'handler') &&
    !isNamed &&
    !pointsToOtherPool(state, queries, isDefault)
  )
    verdict.require(
      question,
      `check that the queries on ${describeClients(queries)} use the pool that is passed to 'joinPool': the service has several connections (${[...new Set(pools)].join(', ')}). A write on another one commits by itself, as it does today, and a crash can still lose its event. ${isDefault ? "'outboxify status --db' then says that the scope saw no write." : "A read there misses the handler's writes."}`,
    );
  else verdict.decide(question);
}

/** Returns the file of each pool's creation. Chosen pools are listed twice unless they are one per process, so they count as several. */
function filesOfPools(code: Code, orm: OrmFacts): readonly string[] {
  const { chosen, others, isSingle } = choosePool(code);
  const files = [...chosen, ...(isSingle ? [] : chosen), ...others].map(({ at }) => fileOf(at));
  // The extensions of a joined Prisma client are joined with it.
  if (files.length > 1) return files;
  if (orm.clientClass === undefined) return findPools(code, orm);
  return findClients(code, orm.clientClass);
}
