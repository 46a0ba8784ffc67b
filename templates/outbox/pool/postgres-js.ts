import { hasMethod, propertyOf } from '../driver-types.js';
import { currentScope } from './joined-scope.js';
import { Answer, ignore, requireMember, type Statement } from './pool.js';
import { SqlPool, type Client, type Route, type Watch } from './sql-pool.js';
import { classify } from './statements.js';

/** A query of Postgres.js. It calls its handler when it is first awaited. */
interface Query extends Promise<unknown[] & { readonly count?: number; readonly command?: string }> {
  readonly strings: readonly string[];
  readonly args: readonly unknown[];
  readonly cursorFn?: unknown;
  readonly streaming?: boolean;
  handler: Handler;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

type Handler = (query: Query) => void;
type Work = (sql: Sql) => unknown;

export interface Sql {
  (...args: unknown[]): unknown;
  unsafe(text: string, ...rest: unknown[]): Query;
  reserve(): Promise<Sql>;
  release(): void;
  begin(...args: unknown[]): Promise<unknown>;
  savepoint(...args: unknown[]): Promise<unknown>;
}

export function isPostgresJs(value: unknown): value is Sql {
  return typeof value === 'function' && hasMethod(value, 'unsafe') && hasMethod(value, 'begin');
}

const watches = new WeakMap<Sql, Watch<Sql>>();
const joined = new WeakMap<Sql, Sql>();

/**
 * A reserved `sql` does not notice that its connection is lost. It would end the process, or go on in a new session that others
 * use, too. So the scope takes the callback that `begin` of Postgres.js has for this.
 */
const sessions = new WeakMap<Sql, { readonly connection: { onclose: unknown }; error?: Error }>();

function observe(sql: Sql, connection: { onclose: unknown }): boolean {
  const session: { readonly connection: { onclose: unknown }; error?: Error } = { connection };
  connection.onclose = (error: Error) => (session.error = error);
  sessions.set(sql, session);
  return true;
}

function assertConnected(sql: Sql): void {
  const error = sessions.get(sql)?.error;
  if (error !== undefined) throw error;
}

function release(sql: Sql): void {
  const session = sessions.get(sql);
  if (session?.error !== undefined) return;
  if (session !== undefined) session.connection.onclose = null;
  sql.release();
}

const client: Client<Sql> = {
  dialect: 'postgresql',
  async query(sql, statement, values) {
    assertConnected(sql);
    const options = statement.startsWith('BEGIN')
      ? { onexecute: (connection: { onclose: unknown }) => observe(sql, connection) }
      : {};
    const rows = await sql.unsafe(statement, values, options);
    return { rows, affected: rows.count ?? 0, command: rows.command ?? '' };
  },
  watch(sql, watch) {
    watches.set(sql, watch);
    return sql;
  },
  // A connection that the borrower has for itself is watched like any other.
  standIn: (sql, route, lease) =>
    intercept(sql, (query) => dispatch(route, query, (raw) => (lease.isInTransaction === null ? watched(raw) : raw)), {
      release: () => lease.release(false),
    }),
};

/** Changes the methods of `sql`, and returns a proxy of it for tagged templates. */
export function joinPostgresJs(sql: Sql): Sql {
  const known = joined.get(sql);
  if (known !== undefined) return known;
  requireMember(
    hasMethod(sql, 'reserve') && hasMethod(sql.unsafe(''), 'handler'),
    'reserve() or the handler of a query',
  );
  const [direct, reserve, begin] = [handlerOf(sql), sql.reserve.bind(sql), sql.begin.bind(sql)];
  const pool = new SqlPool(client, { acquire: reserve, release });
  const handler: Handler = (query) => {
    const scope = currentScope();
    if (scope === null) return direct(query);
    const borrowed = isStream(query) ? null : pool.borrow();
    const fail = (error: unknown): void => query.reject(error);
    if (borrowed === null) return void scope.meet(statementOf(query), pool, null).then(() => direct(query), fail);
    borrowed.then((standIn) => {
      handlerOf(standIn)(query);
      standIn.release();
    }, fail);
  };
  const unsafe = sql.unsafe.bind(sql);
  sql.unsafe = (...args) => withHandler(unsafe(...args), handler);
  sql.reserve = () => pool.borrow() ?? reserve().then((reserved) => watched(pool.watch(reserved)));
  sql.begin = async (...args) => {
    const [modes, work] = (args.length > 1 ? args : ['', args[0]]) as [string, Work];
    const borrowed = pool.borrow();
    if (borrowed === null) return beginWatched(pool, (inner) => begin(modes, inner), work);
    const standIn = await borrowed;
    const statements = [`BEGIN ${modes.replace(/[^a-z ]/gi, '')}`, 'COMMIT', 'ROLLBACK'] as const;
    return transact(standIn, statements, work).finally(() => standIn.release());
  };
  const proxy = intercept(sql, handler, {});
  joined.set(sql, proxy).set(proxy, proxy);
  return proxy;
}

function handlerOf(sql: Sql): Handler {
  return sql.unsafe('').handler;
}

/** Calling `sql` also makes identifiers and lists, which have no handler. */
function withHandler<T>(value: T, handler: Handler): T {
  return hasMethod(value, 'handler') ? Object.assign(value as T & object, { handler }) : value;
}

function intercept(sql: Sql, handler: Handler, members: Partial<Sql>): Sql {
  const own: Partial<Sql> = { unsafe: (...args) => withHandler(sql.unsafe(...args), handler), ...members };
  return new Proxy(sql, {
    apply: (_, __, args: unknown[]) => withHandler(sql(...args), handler),
    get: (_, name): unknown => Reflect.get(own, name) ?? Reflect.get(sql, name),
  });
}

function isStream({ cursorFn, streaming }: Query): boolean {
  return cursorFn !== undefined || streaming === true;
}

/** A fragment is a query among the arguments, and may hold any part of the statement. */
function textOf({ strings, args }: Query): string {
  const between = (at: number): string =>
    Array.isArray(propertyOf(args[at - 1], 'strings')) ? textOf(args[at - 1] as Query) : `$${at}`;
  return strings.map((text, at) => (at === 0 ? text : between(at) + text)).join('');
}

function statementOf(query: Query): Statement {
  return isStream(query) ? { kind: 'apart', reason: 'session' } : classify(textOf(query), query.args, 'postgresql');
}

function dispatch(route: Route<Sql>, query: Query, through = (raw: Sql): Sql => raw): void {
  const [resolve, reject] = [query.resolve.bind(query), query.reject.bind(query)];
  if (isStream(query))
    return void route(statementOf(query), (raw) => Promise.resolve(handlerOf(raw)(query))).catch(reject);
  const send = (raw: Sql): Promise<unknown> =>
    new Promise((done, fail) => {
      assertConnected(raw);
      handlerOf(through(raw))(Object.assign(query, { resolve: done, reject: fail }));
    });
  route(statementOf(query), send).then(
    (result) =>
      resolve(result instanceof Answer ? Object.assign([], { command: result.command, count: null }) : result),
    reject,
  );
}

function watched(sql: Sql, members: Partial<Sql> = {}, watch = watches.get(sql)): Sql {
  if (watch === undefined) return sql;
  const route = watch.routeTo(sql);
  return intercept(
    sql,
    (query) => (watch.passes(textOf(query)) ? handlerOf(sql)(query) : dispatch(route, query)),
    members,
  );
}

async function call(work: Work, sql: Sql): Promise<unknown> {
  const result = work(sql);
  return await (Array.isArray(result) ? Promise.all(result) : result);
}

/** `savepoint` takes a callback, with or without a name, or is the tag of one query. */
function workOf(args: readonly unknown[]): Work {
  return Array.isArray(args[0]) ? (sql) => sql(...args) : (args[args.length - 1] as Work);
}

let savepoints = 0;

/** Runs a transaction or savepoint by statements. As in Postgres.js, a failed query fails it even if the work catches that. */
async function transact(
  sql: Sql,
  [begin, commit, rollBack]: readonly [string, string, string],
  work: Work,
): Promise<unknown> {
  const errors: unknown[] = [];
  const handler: Handler = (query) => {
    query.catch((error: unknown) => errors.push(error));
    handlerOf(sql)(query);
  };
  const savepoint = (...args: unknown[]): Promise<unknown> => {
    const name = `SAVEPOINT s${(savepoints += 1)}`;
    return transact(sql, [name, `RELEASE ${name}`, `ROLLBACK TO ${name}`], workOf(args));
  };
  await sql.unsafe(begin);
  let result: unknown;
  try {
    result = await call(work, intercept(sql, handler, { savepoint }));
    if (errors.length > 0) throw errors[0];
  } catch (error) {
    await sql.unsafe(rollBack).catch(ignore);
    throw error;
  }
  await sql.unsafe(commit);
  return result;
}

/** Postgres.js runs this transaction itself. Its watch is told of each step, as a scope may write in it. */
async function beginWatched(pool: SqlPool<Sql>, begin: (work: Work) => Promise<unknown>, work: Work): Promise<unknown> {
  let committed: Promise<unknown> | undefined;
  const ended = begin(async (sql) => {
    const watch = watches.get(pool.watch(sql)) as Watch<Sql>;
    const route = watch.routeTo(sql);
    const tell = (statement: Statement): Promise<unknown> => route(statement, () => Promise.resolve());
    const run = (inner: Sql, each: Work, undo: Statement): Promise<unknown> => {
      const savepoint = async (...args: unknown[]): Promise<unknown> => {
        const name = `s${(savepoints += 1)}`;
        await tell({ kind: 'savepoint', name });
        return inner.savepoint((nested: Sql) => run(nested, workOf(args), { kind: 'rollBackTo', name }));
      };
      return call(each, watched(inner, { savepoint }, watch)).catch((error: unknown) =>
        tell(undo).then(() => Promise.reject(error as Error)),
      );
    };
    watch.reset(true);
    const result = await run(sql, work, { kind: 'rollBack' });
    await new Promise<void>((commit, rollBack) => {
      committed = route({ kind: 'commit' }, () => {
        commit();
        return ended;
      });
      committed.catch(rollBack);
    });
    return result;
  });
  const result = await ended;
  await committed;
  return result;
}
