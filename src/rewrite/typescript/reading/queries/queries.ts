/**
 * Turns calls on an ORM into a query step of the trace. `findChain` collects the calls, and `readQuery` decides what
 * they do, whether they can run in a transaction at all, and how they join it (`QueryStep.enlistment`):
 *
 *     db.insert(orders).values(order)   // a chain of two links, with the receiver `db` and the action 'write'
 *
 * If the service's pool is passed to `joinPool` (`code.isJoined`), queries join the scope unedited. Otherwise their
 * root has to be wrapped: `enlist(db)`.
 */
import { factsOf } from '../../../../adapters/orms.js';
import { CALLBACK_PARAMETER } from '../../../../analysis/heuristics/control-flow.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, findNode, isFunctionNode, isInside, unwrap } from '../../../../editing/ast.js';
import { findVariable, isReference } from '../../../../editing/scope.js';
import type { Verdict } from '../../../engine/verdict.js';
import { type Invocation, type Link, type Chain, argumentsOf, findChain } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { describe, type TraceFrame, type QueryStep } from '../code/steps.js';
import { isContinuation, useOf } from '../code/uses.js';
import { functionsOf } from '../values/function-values.js';
import { endsOf, propertiesOf } from '../values/origins.js';
import { callbackOfQuery, settlesPromise } from './query-callbacks.js';
import { isTask, mayBeTaskConnection } from './tasks.js';
import { hasTransactionOptions } from './transaction-options.js';

/**
 * Statements that cannot run in a scope: PostgreSQL refuses them in a transaction, they make MySQL commit, or they
 * change the transaction.
 */
const NOT_IN_TRANSACTION =
  /^[\s`'"]*(?:VACUUM|TRUNCATE|ALTER|CREATE|DROP|RENAME|LOCK|UNLOCK|CALL|SET|REFRESH)\s|\bISOLATION\s+LEVEL\b|_advisory_|\bset_config\s*\(/i;
/**
 * Statements that are harmless if the service's pool is joined (passed to `joinPool`): the runtime restores a local
 * setting, and the commit releases a transaction's advisory lock.
 */
const HARMLESS_IF_JOINED = /\bSET\s+LOCAL\b|\bset_config\s*\(\s*'[\w.]+'(?![^)]*false)|_advisory_xact_/gi;
/** Statements that change a setting of the connection, such as `SET search_path`. */
const SESSION_SETTING = /\bSET\s(?!.*\b(?:TRANSACTION|CONSTRAINTS|autocommit|GLOBAL)\b)|\bset_config\s*\(\s*'[\w.]+'/gi;
const TRANSACTION_CONTROL = /^[\s`'"]*(BEGIN|START TRANSACTION|COMMIT|ROLLBACK)\b/i;

/**
 * Returns the query step for a chain, or null if it only builds something. Refuses the rewrite if the query cannot run
 * in the transaction.
 */
export function readQuery(code: Code, chain: Chain, frame: TraceFrame, verdict: Verdict): QueryStep | null {
  const { node, orm, links, receiver } = chain;
  const type = links[0].type ?? '';
  const isSession =
    orm.tasks === undefined ? orm.sessions?.test(type) === true : mayBeTaskConnection(code, receiver, frame);
  const query = knownQueries(code, isSession).getOrInsertComputed(chain, () => classifyQuery(code, chain, isSession));
  if (query === 'unsupported') {
    refuseUnsupported(verdict, node, findUnsupportedLink(code, chain));
    return null;
  }
  if (query === null) return null;
  const { root, isLazy, locksTable, enlistment } = query;
  const action =
    query.action === 'write' && /^(?:pg|mysql2)$/.test(orm.id) && isCalledToRead(code, frame) ? 'read' : query.action;
  if (action === 'transaction') checkTransactionOptions(code, chain, frame, verdict);
  else if (!isTask(code, node) && reportsToCallback(chain, action) && !isCallbackWaitedFor(code, chain, frame))
    verdict.refuse('write-in-closure', {
      cause: `${describe(node)} reports its result to a callback.`,
      advice: 'Await its promise instead.',
    });
  if (orm.tasks !== undefined && !code.isJoined && enlistment === 'needed')
    verdict.refuse('receiver-unknown', {
      cause: "pg-promise's queries can be part of a scope only if their pool is joined.",
      advice:
        "Run 'outboxify migration outbox --write' if there is no outbox yet, and otherwise 'outboxify update --join --write'.",
    });
  else if (enlistment === 'needed' && rootOf(chain) === null)
    verdict.refuse('receiver-unknown', {
      cause: `${describe(node)} does not start from an object that can join a transaction.`,
      advice: 'Write the whole query in one expression, starting from the client, repository or model.',
    });
  return { kind: 'query', node, orm, action, root, isLazy, locksTable, enlistment, frame };
}

/** True below a call that only reads. A project's query function writes for some of its callers, and reads for others. */
function isCalledToRead(code: Code, { kind, site, parent }: TraceFrame): boolean {
  const call = kind === 'call' && site !== null ? code.resolved(site) : undefined;
  const effects = call?.callee.kind === 'project' ? call.effects : undefined;
  if (effects?.read === true && !effects.write && !effects.store && effects.doubt !== true) return true;
  return parent !== null && isCalledToRead(code, parent);
}

const SESSION_ACTIONS: Readonly<Record<string, QueryStep['action']>> = {
  startSession: 'session',
  transaction: 'transaction',
  withTransaction: 'transaction',
  startTransaction: 'transaction',
  commitTransaction: 'commit',
  abortTransaction: 'rollback',
  endSession: 'rollback',
};

/** Returns the step for a call that controls a session or a transaction of MongoDB. Otherwise null. */
export function readSessionCall({ node, orm, receiver, links }: Chain, frame: TraceFrame): QueryStep | null {
  const action = /^mongo/.test(orm.id) ? SESSION_ACTIONS[links.at(-1)?.method ?? ''] : undefined;
  if (action === undefined) return null;
  return { kind: 'query', node, orm, action, root: receiver, isLazy: false, enlistment: 'session', frame };
}

type Query = Pick<QueryStep, 'action' | 'root' | 'isLazy' | 'locksTable' | 'enlistment'>;

const knownQueries = oncePerView((_code, _isSession: boolean) => new Map<Chain, Query | 'unsupported' | null>());

/** Returns what holds for a chain on every call path. Null if it only builds something. */
function classifyQuery(code: Code, chain: Chain, isSession: boolean): Query | 'unsupported' | null {
  const { links, receiver } = chain;
  const isLazy = isLazyChain(chain);
  if (findUnsupportedLink(code, chain) !== undefined) return 'unsupported';
  const action = isRawFragment(code, chain) ? null : classifyChain(chain, isSession, isLazy);
  if (action === null) return null;
  if (breaksTransaction(code, chain)) return 'unsupported';
  const root = rootOf(chain) ?? receiver;
  const query = { action, root, isLazy, locksTable: links.some((link) => locksTable(code, link)) };
  if (isSession) return { ...query, enlistment: 'session' };
  if (code.generatedName(unwrap(root)) === 'enlist') return { ...query, enlistment: 'present' };
  if (isTransactionHandle(code, root)) return { ...query, enlistment: 'handle' };
  return { ...query, enlistment: rootOf(chain) === null && code.isJoined ? 'pool' : 'needed' };
}

/** True for a builder that runs only when it is awaited. A last call such as `exec()` has started it already. */
function isLazyChain({ orm, links }: Chain): boolean {
  const hasBuilder = links.some((link) => link.type !== null && orm.lazy?.test(link.type));
  return hasBuilder && !/^exec|^toArray$|transaction$/i.test(links.at(-1)?.method ?? '');
}

/** Returns the first call of an ORM's method that cannot run in the scope's transaction. */
function findUnsupportedLink(code: Code, { orm, links }: Chain): Link | undefined {
  return links.find(({ type, method }) => {
    const isOnOrm = type !== null;
    const joinsThroughPool = code.isJoined && orm.joinable?.test(method) === true;
    return isOnOrm && orm.unsupported.test(method) && !joinsThroughPool;
  });
}

/** True for a query in callback style: `query(sql, done)` or `query(sql, (error, rows) => …)`. */
function reportsToCallback(chain: Chain, action: QueryStep['action']): boolean {
  const args = argumentsOf(chain.links.at(-1)?.node ?? chain.node);
  if (args.some((each) => ts.isIdentifier(each) && CALLBACK_PARAMETER.test(each.text))) return true;
  // A function that a builder takes is a part of the query, as in `where((builder) => …)`.
  if (isLazyChain(chain) || !args.some(isFunctionNode)) return false;
  return action === 'session' || useOf(chain.node).kind === 'discarded';
}

/** True if the scope stays open for a query's callback: it starts at this query, or a `new Promise` waits for it. */
function isCallbackWaitedFor(code: Code, chain: Chain, frame: TraceFrame): boolean {
  const callback = callbackOfQuery(code, chain);
  const startsScope = frame.chain === chain.node;
  return callback !== null && (startsScope || settlesPromise(callback, frame));
}

/** Refuses a transaction of the code's own if it has, or may have, options. Inside a scope it becomes a savepoint. */
function checkTransactionOptions(code: Code, { node, links }: Chain, frame: TraceFrame, verdict: Verdict): void {
  // The leading arguments of Objection's `transaction(Order, Item, work)` are models, not options.
  const hasOptions = ({ method, type, node: call }: Link): boolean =>
    /transaction/i.test(method) &&
    type !== 'Objection' &&
    hasTransactionOptions(code, method, argumentsOf(call), frame);
  const passesFunctionByName = ({ node: call }: Link): boolean =>
    argumentsOf(call).some((each) => !isFunctionNode(unwrap(each)) && functionsOf(code, each, frame).length > 0);
  // pg-promise's other options only name the transaction.
  const hasMode = ({ method, node: call }: Link): boolean =>
    /^tx(?:If)?$/.test(method) && argumentsOf(call).some((each) => propertiesOf(code, each, 'mode').length > 0);
  if (!links.some(hasOptions) && !links.some(hasMode)) return;
  if (!code.isJoined && links.some(passesFunctionByName))
    verdict.refuse('transaction-shape', {
      cause: `${describe(node)} is given a function by name, whose queries join the scope only on a joined pool.`,
      advice: "Run 'outboxify update --join --write', or write the function in place.",
    });
  else
    verdict.refuse('transaction-shape', {
      cause: `${describe(node)} sets options, such as an isolation level, so a scope cannot take it over.`,
      advice: "Call 'store' inside this transaction by hand, or 'isFirstDelivery' for an inbox.",
    });
}

/** True if a chain runs a statement that cannot be part of a transaction, or that commits it implicitly. */
function breaksTransaction(code: Code, chain: Chain): boolean {
  const isUnsupported = (link: Link): boolean =>
    (hasUnsupportedSql(code, link) && !locksTable(code, link)) || truncates(code, link);
  return chain.links.some(isUnsupported) || changesSchema(code, chain);
}

/**
 * Refuses a query that cannot run in the transaction. `link` is the call of an unsupported method, if that is the
 * reason.
 */
function refuseUnsupported(verdict: Verdict, node: Invocation, link: Link | undefined): void {
  const isOwnTransaction = /^(?:withTransaction|transaction|startSession)$/.test(link?.method ?? '');
  if (isOwnTransaction)
    verdict.refuse('query-unsupported', {
      cause: `${describe(node)} is for a transaction of the code's own, and MongoDB cannot nest one.`,
      advice:
        "Put all writes and the publish into that transaction; for an inbox, call 'isFirstDelivery' in it by hand.",
      subject: node,
    });
  else
    verdict.refuse('query-unsupported', {
      cause: `A scope cannot keep ${describe(node)} in its transaction.`,
      advice: 'Move it before the write or after the publish.',
      subject: node,
    });
}

/** `db.raw(…)` among the arguments of another query is a part of that query's SQL. */
function isRawFragment(code: Code, { node, orm, links }: Chain): boolean {
  if (orm.buildsRawSql !== true) return false;
  if (links[0].method !== 'raw') return false;
  if (!/^(?:raw|wrap)$/.test(links.at(-1)?.method ?? '')) return false;
  const isArgument = (value: ts.Node): boolean => {
    const holder = ts.findAncestor(value.parent, (each) => !isContainer(each));
    if (holder === undefined) return false;
    if (ts.isCallExpression(holder))
      return (
        !isInside(value, holder.expression) && !isContinuation(methodOf(holder)) && findChain(code, holder) !== null
      );
    const fn = enclosingFunction(holder);
    if (!ts.isVariableDeclaration(holder) || !ts.isIdentifier(holder.name) || fn === null) return false;
    const name = holder.name.text;
    const isUse = (each: ts.Node): boolean =>
      ts.isIdentifier(each) && each.text === name && each.pos >= holder.end && isReference(each);
    return findIn(fn, (each) => isUse(each) && !isArgument(each)) === undefined;
  };
  return isArgument(node);
}

/** True for a node that only holds or selects the value inside it, such as an object literal or a cast. */
function isContainer(node: ts.Node): boolean {
  return (
    ts.isObjectLiteralExpression(node) ||
    ts.isPropertyAssignment(node) ||
    ts.isShorthandPropertyAssignment(node) ||
    ts.isSpreadAssignment(node) ||
    ts.isArrayLiteralExpression(node) ||
    ts.isConditionalExpression(node) ||
    (ts.isExpression(node) && unwrap(node) !== node)
  );
}

/**
 * Returns what a chain does in the database, or null if it does not reach it. `isSession`: the receiver is a dedicated
 * connection, such as a query runner. `isLazy`: the chain is a builder that runs only when awaited.
 */
function classifyChain({ node, orm, links }: Chain, isSession: boolean, isLazy: boolean): QueryStep['action'] | null {
  const method = links.at(-1)?.method ?? '';
  const sqlCommand = isSession ? TRANSACTION_CONTROL.exec(argumentsOf(node)[0]?.getText() ?? '')?.[1] : undefined;
  const control = sqlCommand ?? method;
  if (isSession && /^commit/i.test(control)) return 'commit';
  // `release()` counts as a rollback, because the rules treat both as clean-up that need not be awaited or enlisted.
  if (isSession && /^(?:rollback|release)/i.test(control)) return 'rollback';
  // A query runner's `connect()` sends no statement.
  if (isSession && /^connect$/.test(method)) return null;
  if (orm.opensSession?.test(method) === true) return 'session';
  // pg-promise's `batch` only waits for the queries that it is given.
  if (orm.tasks !== undefined && method === 'batch') return null;
  // Knex may only build the SQL, which a driver then runs.
  if (orm.buildsRawSql === true && links.some((link) => /^to(?:SQL|String|Query)$/.test(link.method)) && isLazy)
    return null;
  if (links.some(({ call, type }) => type !== null && call?.effects.transaction === true)) return 'transaction';
  if (links.some(({ call }) => call?.effects.write === true)) return 'write';
  const { kind, isStarted } = useOf(node);
  const isRun = kind === 'awaited' || kind === 'returned' || isStarted;
  if (orm.local.test(method) || (isLazy && !isRun)) return null;
  const isRead = links.some((link) => link.call?.effects.read === true || orm.reads?.test(link.method) === true);
  if (isRead || kind === 'awaited' || (isLazy && isRun)) return 'read';
  return null;
}

/** True if a call runs raw SQL that matches `NOT_IN_TRANSACTION`, and that the runtime cannot make harmless. */
const hasUnsupportedSql = oncePerView((code: Code, { node, method }: Link): boolean => {
  const [statement] = argumentsOf(node);
  const isSql =
    /query|raw|exec|^(?:none|one|many|any|result|multi)/i.test(method) || ts.isTaggedTemplateExpression(node);
  const texts = isSql && statement !== undefined ? sqlOf(code, statement) : [];
  const unsupported = texts
    .map((text) => (code.isJoined ? text.replace(HARMLESS_IF_JOINED, '') : text))
    .filter((text) => NOT_IN_TRANSACTION.test(text));
  return unsupported.some(
    (text) => !isolatesSessionSettings(code) || NOT_IN_TRANSACTION.test(text.replace(SESSION_SETTING, '')),
  );
});

/**
 * True if the runtime keeps session settings separate for each user of a connection. Prisma does not expose
 * connections.
 */
function isolatesSessionSettings({ isJoined, context: { service } }: Code): boolean {
  return isJoined && factsOf(service.orm).hidesConnections !== true;
}

/**
 * True for `LOCK TABLE` or a materialized view's refresh on PostgreSQL, which locks until the commit. MySQL would
 * commit first.
 */
const locksTable = oncePerView((code: Code, { node }: Link): boolean => {
  const [statement] = argumentsOf(node);
  const isLock = /^(?:sql)?[\s`'"]*(?:LOCK\s+TABLE|REFRESH\s+MATERIALIZED\s+VIEW)\s[^;]*[\s;`'"]*$/i.test(
    statement?.getText() ?? '',
  );
  return isLock && code.isJoined && code.context.service.database === 'postgresql';
});

/**
 * Returns the source text of a statement, also from a constant, a tagged template, `sql.raw(…)` or a query's options.
 */
export function sqlOf(code: Code, statement: ts.Node, depth = 0): readonly string[] {
  const ends = depth > 3 ? [] : endsOf(code, statement);
  const inner = ends.flatMap((end): readonly string[] => {
    if (ts.isTaggedTemplateExpression(end)) return [end.template.getText()];
    if (ts.isStringLiteralLike(end) || ts.isTemplateExpression(end)) return [end.getText()];
    if (ts.isCallExpression(end)) return end.arguments.slice(0, 1).flatMap((each) => sqlOf(code, each, depth + 1));
    const parts = ['text', 'sql'].flatMap((name) => propertiesOf(code, end, name));
    return parts.flatMap((each) => sqlOf(code, each, depth + 1));
  });
  return [statement.getText(), ...inner];
}

/** MySQL commits before a TRUNCATE, which Sequelize sends for `destroy({ truncate: true })`. */
function truncates(code: Code, { node, method }: Link): boolean {
  if (!isOnMysql(code) || !/^(?:destroy|bulkDelete)$/.test(method)) return false;
  return argumentsOf(node)
    .flatMap((each) => propertiesOf(code, each, 'truncate'))
    .some((value) => value.kind !== ts.SyntaxKind.FalseKeyword);
}

/** True for a schema builder call on MySQL, which commits implicitly before each such statement. */
function changesSchema(code: Code, { links }: Chain): boolean {
  return (
    isOnMysql(code) &&
    links.some(({ method }) =>
      /^(?:(?:create|drop|alter|rename)(?:Table|Index|View)\w*|(?:add|remove|change|rename)(?:Column|Index))$/.test(
        method,
      ),
    )
  );
}

export function isOnMysql({ context }: Code): boolean {
  return context.service.database === 'mysql' || context.service.database === 'mariadb';
}

/**
 * Returns the expression to wrap in `enlist(…)` so that the query joins the transaction: `prisma` in
 * `prisma.order.create(…)`. Null if none.
 */
function rootOf({ orm, receiver, links: [first] }: Chain): ts.Expression | null {
  const owner = first.call?.receiver?.owner;
  const root = owner === undefined ? receiver : findNode(receiver.getSourceFile(), owner);
  if (root === null || (owner === undefined && !orm.roots.test(first.type ?? ''))) return null;
  const cannotWrap = root.kind === ts.SyntaxKind.SuperKeyword || findIn(root, ts.isOptionalChain) !== undefined;
  if (cannotWrap) return null;
  return root as ts.Expression;
}

/** Whether an expression starts at the parameter of a transaction's callback, or at a variable that holds a session. */
function isTransactionHandle(code: Code, root: ts.Expression): boolean {
  let base = unwrap(root);
  while (ts.isPropertyAccessExpression(base)) base = unwrap(base.expression);
  if (!ts.isIdentifier(base)) return false;
  const declaration = findVariable(base, base.text);
  if (declaration === null) return false;
  if (ts.isParameter(declaration)) return opensTransaction(code, declaration.parent.parent);
  return sessionOf(code, declaration) !== null;
}

/** Returns the call that gives a variable its session or transaction, or null. */
export function sessionOf(code: Code, declaration: ts.Node): ts.CallExpression | null {
  const initializer = ts.isVariableDeclaration(declaration) ? declaration.initializer : undefined;
  if (initializer === undefined) return null;
  const value = unwrap(ts.isAwaitExpression(initializer) ? initializer.expression : initializer);
  if (!ts.isCallExpression(value)) return null;
  const chain = findChain(code, value);
  if (chain === null) return null;
  const opens = value.arguments.length === 0 && code.resolved(value)?.effects.transaction === true;
  if (opens) return value;
  if (chain.orm.opensSession?.test(chain.links.at(-1)?.method ?? '') === true) return value;
  return null;
}

/** True for a call on an ORM's object (`findChain`) that opens a transaction. */
export function opensTransaction(code: Code, node: ts.Node): boolean {
  return (
    ts.isCallExpression(node) && findChain(code, node) !== null && code.resolved(node)?.effects.transaction === true
  );
}
