/**
 * Detects ORM clients whose queries cannot run in the transaction of a scope (`withOutbox` or `withInbox`), such as an
 * HTTP driver, a single shared connection, or MikroORM's global entity manager.
 *
 * The rewrite is refused if the queries provably use such a client, and asks if the client cannot be traced. A client's
 * origin is the nodes that its value may come from.
 */
import type { OrmFacts } from '../../../adapters/orm-facts.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { clientSetupQuestion, kyselyObjectQuestion, requestContextQuestion } from '../../engine/questions/databases.js';
import { questionId } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  findInSources,
  isInSources,
  isLoadedAtRunTime,
  oncePerService,
  sourcesOf,
  sourcesWith,
} from '../reading/code/sources.js';
import { describe, fileOf, type QueryStep } from '../reading/code/steps.js';
import { isJoinedAt } from '../reading/pools/pool-choice.js';
import { findPools, runsPerElement } from '../reading/pools/pools.js';
import { follow } from '../reading/values/constants.js';
import {
  bare,
  endsOf,
  keyOf,
  originOf,
  packageExportOf,
  propertiesOf,
  type Origin,
} from '../reading/values/origins.js';
import { handlerQuestionId, type PlanState } from './plan-state.js';

/** A way to set up an ORM's client with which its queries cannot join a scope. */
interface Setup {
  /** Prefix of the question's id. */
  readonly kind: string;
  readonly find: (code: Code, orm: OrmFacts) => readonly ts.Node[];
  /** True if the setup applies to a whole pool, so that it affects every client of a service with one pool. */
  readonly isOfPool: boolean;
  /** Describes the problem, in a sentence whose subject is the node that `find` returns. */
  readonly fault: string;
  readonly advice: string;
  /** The consequence if the queries do use such a client. */
  readonly worst: string;
}

const setups: readonly Setup[] = [
  {
    kind: 'http-driver',
    find: oncePerService(findHttpDrivers),
    isOfPool: true,
    fault: 'uses a driver that has no transactions',
    advice: 'Use a driver that keeps a connection, such as the WebSocket one of Neon.',
    worst: 'every call fails',
  },
  {
    kind: 'single-connection',
    find: oncePerService(findSingleConnections),
    isOfPool: true,
    fault: "has one connection, so other requests would run in this one's transaction",
    advice: 'Give it a pool.',
    worst: 'every call fails',
  },
  {
    kind: 'extension',
    find: oncePerService(findTransactionExtensions),
    isOfPool: false,
    fault: 'runs each query of an extended client in a transaction of its own, which commits apart from the scope',
    advice: "Open one transaction by hand, do there what the extension does, and call 'store' in it.",
    worst: 'their writes stay after a rollback, without an event or an inbox record',
  },
];

/** Checks that the clients of `queries`, which the rewrite puts into the transaction, can take part in one. */
export function checkClients(state: PlanState, orm: OrmFacts, queries: readonly QueryStep[], isDefault: boolean): void {
  for (const setup of setups) checkSetup(state, orm, queries, setup, isDefault);
  if (orm.id === 'kysely' && !state.code.isJoined) checkDerivedKysely(state, queries);
  if (orm.hasUnitOfWork === true) checkGlobalManager(state, queries);
  if (orm.id === 'prisma' && isInSources(state.code, /\b(?:accelerateUrl|withAccelerate)\b/))
    state.verdict.notes.add(
      "With Prisma Accelerate, work that takes more than 15 s after its first write is rolled back. If your project allows more, set 'transactionOptions.timeout' on the client.",
    );
}

/** Refuses if the queries' client has this setup, and asks if the client cannot be traced to its creation (`isComplete` is false). */
function checkSetup(
  state: PlanState,
  orm: OrmFacts,
  queries: readonly QueryStep[],
  setup: Setup,
  isDefault: boolean,
): void {
  const { code, verdict } = state;
  // `joinPool` turns an extension's transaction into a savepoint. Yates, found as a call, still counts: it shares one between requests.
  const places = setup
    .find(code, orm)
    .filter((place) => setup.isOfPool || !code.isJoined || ts.isCallExpression(place));
  const [first] = places;
  if (first === undefined) return;
  const origins = queries.map((step) => originOf(code, rootOf(code, step)));
  const isComplete = origins.every((origin) => origin.isComplete);
  // A client that cannot be traced must have the setup too, if there are no more pools than places with it.
  const affectsAllClients =
    (setup.isOfPool || places.every(replacesInstance)) && !isComplete && findPools(code, orm).length <= places.length;
  const used = places.find((place) => affectsAllClients || origins.some(({ nodes }) => nodes.has(place)));
  if (used !== undefined)
    verdict.refuse(
      setup.isOfPool ? 'database-unsupported' : 'hook',
      `${describe(used)} ${setup.fault}. ${setup.advice}`,
    );
  // A scope of one write does not see a query over HTTP, and reports that it saw no write.
  else if (!isComplete && !(isDefault && setup.kind === 'http-driver' && !places.some(isJoinedAt)))
    verdict.decide({
      id: questionId(setup.kind, code.context.service.name, clientNamesOf(queries).join('+').replaceAll('this.', '')),
      ...clientSetupQuestion({
        place: describe(first),
        fault: setup.fault,
        queries: describeClients(queries),
        worst: setup.worst,
      }),
    });
}

/** True for a node in `constructor() { return this.$extends(…) }`, which applies to every instance of the class. */
function replacesInstance(node: ts.Node): boolean {
  const fn = enclosingFunction(node);
  return fn !== null && ts.isConstructorDeclaration(fn) && ts.findAncestor(node, ts.isReturnStatement) !== undefined;
}

/** Returns a query's client, such as `db` in `enlist(db).insert(…)`, with parameters resolved to the caller's arguments. */
export function rootOf(code: Code, { root, frame }: QueryStep): ts.Expression {
  const given = unwrap(root);
  const isEnlisted = ts.isCallExpression(given) && code.generatedName(given) === 'enlist';
  const node = isEnlisted ? (given.arguments[0] ?? given) : given;
  return follow(code, { node, frame }).node;
}

/** Returns the distinct source texts of the queries' roots, such as `this.db`, sorted. */
export function clientNamesOf(queries: readonly QueryStep[]): readonly string[] {
  return [...new Set(queries.map(({ root }) => root.getText().replace(/^enlist\(([^]*)\)$/, '$1')))].sort();
}

export function describeClients(queries: readonly QueryStep[]): string {
  return clientNamesOf(queries)
    .map((name) => `'${name}'`)
    .join(', ');
}

type Call = ts.CallExpression | ts.NewExpression;

/** Returns the calls that pass `test`, in files that match `mention` and that the service loads at run time. */
function findCalls(code: Code, mention: RegExp, test: (call: Call) => boolean = () => true): readonly Call[] {
  return findInSources(code, mention, ts.isCallOrNewExpression).filter(
    (call) => test(call) && isLoadedAtRunTime(code, fileOf(call)),
  );
}

function findHttpDrivers(code: Code, { httpDriver }: OrmFacts): readonly ts.Node[] {
  if (httpDriver === undefined) return [];
  return findCalls(code, /neon|xata|proxy/, ({ expression, arguments: args }) => {
    // The first version of kysely-neon has this name for its WebSocket dialect, which takes no `neon` function.
    if (expression.getText() === 'NeonDialect' && !/\bneon\b/.test(args?.[0]?.getText() ?? '')) return false;
    const found = packageExportOf(code, expression);
    return found !== null && httpDriver.test(`${found.module}:${found.name}`);
  });
}

/** Finds `drizzle(client)` calls whose client is one connection, such as pg's `new Client()`, and not a pool. */
function findSingleConnections(code: Code, { id }: OrmFacts): readonly ts.Node[] {
  if (id !== 'drizzle') return [];
  const isSingle = (node: ts.Node): boolean => {
    const imported = ts.isCallOrNewExpression(node) ? packageExportOf(code, node.expression) : null;
    return (
      imported !== null &&
      /^(?:pg|@neondatabase\/serverless):Client$|^(?:mysql2|mariadb)\b.*:createConnection$/.test(
        `${imported.module}:${imported.name}`,
      )
    );
  };
  return findCalls(code, /drizzle-orm\//).filter(({ expression, arguments: args }) => {
    const client = packageExportOf(code, expression)?.name === 'drizzle' ? args?.[0] : undefined;
    const clients = client === undefined ? [] : [client, ...propertiesOf(code, client, 'client')];
    return clients.some((each) => endsOf(code, each).some(isSingle));
  });
}

/** Finds Prisma extensions that wrap each query in `$transaction`, as the row-level security recipe and Yates do. */
function findTransactionExtensions(code: Code, { id }: OrmFacts): readonly ts.Node[] {
  if (id !== 'prisma') return [];
  const opensTransaction = (node: ts.Node): boolean => ts.isCallExpression(node) && methodOf(node) === '$transaction';
  const inProject = findInSources(
    code,
    /\$extends\b|\bdefineExtension\b|\$all(?:Models|Operations)\b/,
    ts.isObjectLiteralExpression,
  )
    .flatMap(({ properties }) => properties.filter((each) => keyOf(each) === 'query'))
    .filter((each) => originOf(code, each).nodes.some(opensTransaction));
  const packaged = findCalls(code, /yates/).filter(
    ({ expression }) => packageExportOf(code, expression)?.module === '@cerebruminc/yates',
  );
  return [...inProject, ...packaged];
}

/** Finds calls such as `db.withSchema(…)` that derive a Kysely object, unless a query is chained directly onto them. */
const findDerivedKysely = oncePerService((code, _: null) => {
  const derives = /\b(?:withSchema|withPlugin|withoutPlugins|withTables)\b/;
  return findInSources(code, derives, ts.isCallExpression).filter(
    (call) =>
      derives.test(methodOf(call)) &&
      !isOnTransaction(call) &&
      !ts.isPropertyAccessExpression(call.parent) &&
      !/\.(?:schema|selectFrom|insertInto|updateTable|deleteFrom)\b/.test(call.expression.getText()),
  );
});

/** Whether a call is made on the parameter of `transaction().execute(…)`. Its result stays in that transaction. */
function isOnTransaction(call: ts.CallExpression): boolean {
  const declaration = findVariable(call, /^[\w$]*/.exec(call.getText())?.[0] ?? '');
  const host = declaration !== null && ts.isParameter(declaration) ? declaration.parent.parent : null;
  return host !== null && ts.isCallExpression(host) && methodOf(host) === 'execute';
}

/** Refuses or asks if queries may start from different Kysely objects: the scope would take each for a separate pool. */
function checkDerivedKysely(state: PlanState, queries: readonly QueryStep[]): void {
  const { code, verdict, kind, region } = state;
  const places = findDerivedKysely(code, null);
  if (places.length === 0) return;
  // A raw query takes its database last: `.execute(db)`.
  const roots = queries.flatMap((step) => {
    const { node } = step;
    const isRaw = /^(?:enlist\()?sql\b/.test(step.root.getText());
    const database = isRaw && ts.isCallExpression(node) ? node.arguments[0] : undefined;
    const root = rootOf(code, { ...step, root: database ?? step.root });
    if (ts.isCallExpression(root) && isOnTransaction(root)) return [];
    return [root];
  });
  // Queries that all name the same object are safe, unless that object may be created again between them.
  const isMadeOnce = (place: ts.Node): boolean =>
    !runsPerElement(place) && (!isInMethod(place) || (kind !== 'subscriber' && enclosingFunction(place) === region.fn));
  const origins: readonly Origin[] = roots.map((root) => originOf(code, root));
  const used = places.filter((place) => origins.some(({ nodes }) => nodes.has(place)));
  const isOneObject = new Set(roots.map((root) => `${fileOf(root)} ${bare(root).getText()}`)).size <= 1;
  const [first] = isOneObject ? used.filter((place) => !isMadeOnce(place)) : used;
  if (first !== undefined && (queries.length > 1 || kind === 'subscriber' || runsPerElement(first)))
    verdict.refuse(
      'several-data-sources',
      `${describe(first)} makes a second Kysely object, whose queries would run outside the transaction. Call it in each query instead, as in 'db.withSchema(name).insertInto(…)'.`,
    );
  else if (!isOneObject && !origins.every(({ isComplete }) => isComplete))
    verdict.decide({
      id: handlerQuestionId(state, 'kysely-object'),
      ...kyselyObjectQuestion(describe(places[0] ?? region.fn), describeClients(queries)),
    });
}

/** Whether a node runs for each call of a function, and not once for a module or an instance. */
function isInMethod(node: ts.Node): boolean {
  const fn = ts.findAncestor(node, isFunctionNode);
  return fn !== undefined && !ts.isConstructorDeclaration(fn);
}

/** Checks for MikroORM's `allowGlobalContext`: all requests then share one entity manager, which the scope refuses at run time. */
function checkGlobalManager(state: PlanState, queries: readonly QueryStep[]): void {
  const { code, verdict } = state;
  const sources = sourcesOf(code);
  // The option does not count in a comment, or if it is `false` or `process.env.NODE_ENV === 'test'`.
  const allowing = sourcesWith(code, /allowGlobalContext|ALLOW_GLOBAL_CONTEXT/).find(({ text }) =>
    /^(?!\s*\/\/).*(?:\ballowGlobalContext\b(?!['"]?\s*:\s*(?:false\b|process\.env\.NODE_ENV === ['"]test['"]\s*(?:[,}]|$)))|MIKRO_ORM_ALLOW_GLOBAL_CONTEXT)/m.test(
      text,
    ),
  );
  const isFork = (node: ts.Node): boolean => ts.isCallExpression(node) && methodOf(node) === 'fork';
  const shared = queries.filter(
    (step) => !endsOf(code, rootOf(code, step)).every((end) => findIn(end, isFork) !== undefined),
  );
  if (allowing === undefined || shared.length === 0) return;
  if (!sources.some(({ text }) => /RequestContext(?:\.create|\()|\.fork\(|@mikro-orm\/nestjs|\bcontext\s*:/.test(text)))
    return verdict.refuse(
      'database-unsupported',
      `'${allowing.file}' allows MikroORM's global entity manager, so other requests would run in this one's transaction. Give each request a RequestContext, or use 'em.fork()'.`,
    );
  verdict.decide({
    id: handlerQuestionId(state, 'request-context'),
    ...requestContextQuestion({ file: allowing.file, queries: describeClients(shared), isJoined: code.isJoined }),
  });
}
