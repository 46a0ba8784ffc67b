// `joinPool` for Prisma. It intercepts the client's requests, and runs those inside a scope in the scope's transaction.

import { processWide } from '../../common/process-wide.js';
import { isHolding } from '../../output/state.js';
import { currentTrace, traceStatement } from '../../prove/trace.js';
import { OuterTransaction } from '../../scope/connection/outer-transaction.js';
import type { Loan, PoolScope } from '../../scope/connection/pool-scope.js';
import { ignore, joined } from '../../core/connection/pool.js';
import type { Connection, Pool, Statement } from '../../core/connection/pool.js';
import { notePool } from '../../core/connection/separate-connection.js';
import { findTableWait } from '../../scope/connection/table-waits.js';
import { activate } from '../../scope/join/activate.js';
import { settleBefore } from '../../scope/join/closing.js';
import { currentScope } from '../../scope/join/current-scope.js';
import { tryBeforeFirstScope } from '../../scope/join/join-check.js';
import { outside } from '../../core/state/frames.js';
import type { Runner } from '../../store/run.js';
import { isInAbortedTransaction } from '../../store/shared/database-errors.js';
import { internalsOf, statementOf, throwForModel } from './client.js';
import type { Descriptor, Internals, Request, StartOptions } from './client.js';
import { driver, limitsOf } from './driver.js';
import { joinReplicas } from './replicas.js';

/** The first client of each database. Nest makes a client for each module that provides its class. */
const databases = processWide<object[]>('prismaDatabases', []);

/** Prisma's time limit for an interactive transaction. Older clients leave it to their engine. */
const defaultTimeoutMs = 5_000;

/**
 * Makes every query of a Prisma client, and of its extensions, part of the scope that it runs in.
 * Returns its argument. The pool below the client cannot be joined: Prisma batches the queries of different requests.
 */
export function joinPool<Client>(client: Client): Client {
  const internals = internalsOf(client);
  if (internals !== null) joinReplicas(client, internals);
  if (internals === null || joined.has(internals._engine)) return client;
  joined.add(internals._engine);
  const database = databases.find((each) => driver.isSameDatabase?.(each, internals) === true) ?? internals;
  if (database === internals) databases.push(database);
  const pool = new PrismaPool(internals, database);
  internals._requestHandler.request = (request) => pool.request(request);
  internals._engine.transaction = (action, headers, given) =>
    action === 'start' ? pool.start(headers, given) : pool.end(action, headers, given as Descriptor);
  settleBefore(internals._engine, 'stop', pool);
  notePool(pool, 'joined');
  activate();
  // An extension for replicas would take a read to a client that is not joined.
  const raw = client as unknown as { $executeRawUnsafe(sql: string): PromiseLike<unknown> };
  tryBeforeFirstScope(() => raw.$executeRawUnsafe('SELECT 1'));
  return client;
}

interface PrismaConnection extends Connection {
  start(options: object): Promise<void>;
  request(request: Request): Promise<unknown>;
}

interface Queued {
  readonly request: Request;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

interface BatchWait {
  readonly parts: unknown[];
  readonly all: Promise<unknown>;
}

class PrismaPool implements Pool<PrismaConnection> {
  readonly dialect: 'postgresql' | 'mysql';
  readonly isInterchangeable = true;
  private readonly send: Internals['_requestHandler']['request'];
  private readonly control: Internals['_engine']['transaction'];
  /** The descriptors of the runtime's own statements. */
  private readonly own = new WeakSet<Descriptor>();
  /** By the id of a transaction: those that were opened in a scope, and real ones that a scope has met. */
  private readonly leases = new Map<unknown, Loan<PrismaConnection>>();
  private readonly outers = new Map<unknown, OuterTransaction>();
  private readonly depths = new Map<unknown, number>();
  private readonly batches = new Map<unknown, Queued[]>();
  private readonly batchWaits = new Map<unknown, BatchWait>();
  private count = 0;

  private readonly client: Internals;
  readonly database: object;

  constructor(client: Internals, database: object) {
    this.client = client;
    this.database = database;
    this.dialect = client._activeProvider === 'mysql' ? 'mysql' : 'postgresql';
    const send = client._requestHandler.request.bind(client._requestHandler);
    this.send = (request) => {
      const wait = this.findWait(request);
      return outside(() => (wait === null ? send(request) : wait.then(() => send(request))));
    };
    this.control = client._engine.transaction.bind(client._engine);
  }

  /** The requests of a batch share one transaction only if they start in one tick, so all wait for what any of them does. */
  private findWait(request: Request): Promise<unknown> | null {
    const { transaction } = request;
    if (!isHolding() && !this.batchWaits.has(transaction?.id)) return null;
    // An interactive transaction has a connection and a time limit.
    const mayTimeOut = transaction?.kind === 'itx';
    const wait = findTableWait({ ...statementOf(request, this.dialect), mayTimeOut }, null);
    if (transaction?.kind !== 'batch') return wait;
    const batch = this.batchWaits.get(transaction.id) ?? this.gatherWaits(transaction.id);
    batch.parts.push(wait);
    return batch.all;
  }

  private gatherWaits(id: unknown): BatchWait {
    const parts: unknown[] = [];
    const all = new Promise((resolve) => process.nextTick(resolve)).then(() => {
      this.batchWaits.delete(id);
      return Promise.all(parts);
    });
    this.batchWaits.set(id, { parts, all });
    return { parts, all };
  }

  acquire(): Promise<PrismaConnection> {
    let transaction: Descriptor | undefined;
    const handle = this.runnerOf(() => transaction);
    const start = async (options: object): Promise<void> => {
      transaction = { ...((await this.control('start', {}, options)) as Descriptor), kind: 'itx' };
    };
    const end = (action: 'commit' | 'rollback') => async (): Promise<void> => {
      const ending = transaction;
      transaction = undefined;
      if (ending !== undefined) await this.control(action, {}, ending);
    };
    return Promise.resolve({
      handle,
      start,
      request: (request) => this.send({ ...request, transaction }),
      begin: (isReadCommitted) =>
        start({ ...limitsOf(this.client), ...(isReadCommitted ? { isolationLevel: 'ReadCommitted' } : {}) }),
      commit: end('commit'),
      rollBack: end('rollback'),
      release: ignore,
      sql: {
        control: (statements) => runControl(handle, statements),
        select: async <Row>(statement: string, values: readonly unknown[]) =>
          (await handle.runStatement<Row>(statement, values)).rows,
      },
    });
  }

  private runnerOf(current: () => Descriptor | undefined): Runner {
    return {
      runStatement: async <Row>(statement: string, values: readonly unknown[]) => {
        const descriptor = current();
        const transaction = descriptor && { ...descriptor };
        if (transaction !== undefined) this.own.add(transaction);
        if (!/^\s*SELECT\b|\bRETURNING\b/i.test(statement))
          return {
            rows: [],
            affected: Number(await this.client.$executeRawUnsafe(statement, ...values).requestTransaction(transaction)),
          };
        const rows = (await this.client
          .$queryRawUnsafe(statement, ...values)
          .requestTransaction(transaction)) as readonly Row[];
        return { rows, affected: rows.length };
      },
    };
  }

  request(request: Request): Promise<unknown> {
    notePool(this, 'used');
    if (currentTrace() === undefined || this.own.has(request.transaction as Descriptor)) return this.route(request);
    const named = request.modelName === undefined ? {} : { text: `${request.modelName}.${request.action}` };
    return traceStatement({ ...statementOf(request, this.dialect), ...named }, () => this.route(request));
  }

  private route(request: Request): Promise<unknown> {
    const { transaction } = request;
    const lease = transaction?.kind === 'itx' ? this.leases.get(transaction.id) : undefined;
    if (lease !== undefined) return this.runIn(lease, request);
    const scope = transaction !== undefined && this.own.has(transaction) ? null : currentScope();
    if (scope === null) return this.send(request);
    if (transaction?.kind === 'batch') return this.queue(scope, request, transaction);
    const borrowed = transaction === undefined ? scope.borrow(this)?.lease : undefined;
    if (borrowed !== undefined) return this.runIn(borrowed, request).finally(() => borrowed.release(false));
    const outer = transaction === undefined ? null : this.outerOf(transaction);
    return scope.meet(statementOf(request, this.dialect), this, outer).then(() => this.send(request));
  }

  private runIn(lease: Loan<PrismaConnection>, request: Request): Promise<unknown> {
    const running = lease.run(statementOf(request, this.dialect), (connection) => connection.request(request));
    return request.modelName === undefined ? running : running.catch(throwForModel);
  }

  private outerOf(transaction: Descriptor): OuterTransaction {
    const outer =
      this.outers.get(transaction.id) ??
      new OuterTransaction(
        this,
        this.runnerOf(() => transaction),
      );
    this.outers.set(transaction.id, outer);
    return outer;
  }

  /** Returns the lease of a transaction that the work opens, or null if that has to be a real one. */
  private async open(
    scope: PoolScope,
    options: StartOptions,
    limitMs = Infinity,
  ): Promise<Loan<PrismaConnection> | null> {
    const { isolationLevel } = options;
    if (
      !scope.isQuiet &&
      isolationLevel !== undefined &&
      (isolationLevel !== 'ReadCommitted' || this.dialect === 'mysql')
    )
      return scope.stepAside('isolation').then((): null => null);
    const lease = scope.borrow(this)?.lease ?? null;
    const modes = scope.isQuiet ? (isolationLevel?.replace(/\B(?=[A-Z])/g, ' ').toLowerCase() ?? '') : '';
    await lease
      ?.run({ kind: 'begin', modes, limitMs }, (connection) => connection.start(options))
      .catch((error: unknown) => {
        lease.release(true);
        throw error;
      });
    return lease;
  }

  private async close(lease: Loan<PrismaConnection>, kind: 'commit' | 'rollBack'): Promise<void> {
    await lease
      .run({ kind }, (connection) => connection[kind]())
      .catch(throwForModel)
      .finally(() => lease.release(false));
  }

  async start(headers: object, options: StartOptions): Promise<unknown> {
    const { newTxId } = options;
    if (newTxId !== undefined) return this.startNested(newTxId, () => this.control('start', headers, options));
    const scope = currentScope();
    const lease = scope === null ? null : await this.open(scope, options, options.timeout ?? defaultTimeoutMs);
    if (lease === null) return this.control('start', headers, options);
    const id = `outbox-${(this.count += 1)}`;
    this.leases.set(id, lease);
    return { id };
  }

  private async startNested(id: string, startReal: () => Promise<unknown>): Promise<unknown> {
    const depth = (this.depths.get(id) ?? 0) + 1;
    const statement: Statement = { kind: 'savepoint', name: `nested_${depth}` };
    const [lease, outer] = [this.leases.get(id), this.outers.get(id)];
    await lease?.run(statement, ({ handle }) => runControl(handle as Runner, [`SAVEPOINT nested_${depth}`]));
    const started = lease === undefined ? await (outer?.run(statement, startReal) ?? startReal()) : { id };
    if (outer !== undefined) currentScope()?.markMessages(outer);
    this.depths.set(id, depth);
    return started;
  }

  async end(action: 'commit' | 'rollback', headers: object, transaction: Descriptor): Promise<unknown> {
    const { id } = transaction;
    const endReal = (): Promise<unknown> => this.control(action, headers, transaction);
    const [lease, outer, depth] = [this.leases.get(id), this.outers.get(id), this.depths.get(id)];
    if (depth !== undefined) {
      if (depth > 1) this.depths.set(id, depth - 1);
      else this.depths.delete(id);
      const name = `nested_${depth}`;
      const statement: Statement = action === 'commit' ? { kind: 'read' } : { kind: 'rollBackTo', name };
      if (lease === undefined) return outer?.run(statement, endReal) ?? endReal();
      // Without savepoints this fails, and so does the transaction around it.
      return action === 'commit'
        ? undefined
        : lease.run(statement, ({ handle }) => (handle as Runner).runStatement(`ROLLBACK TO SAVEPOINT ${name}`, []));
    }
    this.leases.delete(id);
    this.outers.delete(id);
    const kind = action === 'commit' ? 'commit' : 'rollBack';
    if (lease !== undefined) return this.close(lease, kind);
    if (outer === undefined) return endReal();
    let isAborted = false;
    const endChecked = async (): Promise<unknown> => {
      isAborted = kind === 'commit' && outer.hasFollowers && (await this.isAborted(outer));
      return endReal();
    };
    return outer.run({ kind }, endChecked, () => !isAborted);
  }

  /** Prisma reports success when PostgreSQL answers a COMMIT with a rollback. */
  private async isAborted({ handle }: OuterTransaction): Promise<boolean> {
    if (this.dialect !== 'postgresql') return false;
    return (handle as Runner).runStatement('SELECT 1', []).then(() => false, isInAbortedTransaction);
  }

  /** The requests of `$transaction([…])` arrive in one tick, in any order. */
  private queue(scope: PoolScope, request: Request, batch: Descriptor): Promise<unknown> {
    const queued = this.batches.get(batch.id) ?? [];
    this.batches.set(batch.id, queued);
    if (queued.length === 0)
      process.nextTick(() => {
        this.batches.delete(batch.id);
        queued.sort((one, other) => (one.request.transaction?.index ?? 0) - (other.request.transaction?.index ?? 0));
        this.runBatch(
          scope,
          batch,
          queued.map((each) => each.request),
        ).then(
          (results) => queued.forEach((each, at) => each.resolve(results[at])),
          (error: unknown) => queued.forEach((each) => each.reject(error)),
        );
      });
    return new Promise((resolve, reject) => queued.push({ request, resolve, reject }));
  }

  /** Prisma sends the requests of a real batch together only if they start in one tick. */
  private async runBatch(
    scope: PoolScope,
    { isolationLevel }: Descriptor,
    requests: readonly Request[],
  ): Promise<unknown[]> {
    const lease = await this.open(scope, {
      ...limitsOf(this.client),
      ...(isolationLevel === undefined ? {} : { isolationLevel }),
    });
    const results: unknown[] = [];
    if (lease === null) {
      for (const request of requests) await scope.meet(statementOf(request, this.dialect), this, null);
      return requests.map((request) => this.send(request));
    }
    try {
      for (const request of requests) results.push(await this.runIn(lease, request));
    } catch (error) {
      await this.close(lease, 'rollBack').catch(ignore);
      throw error;
    }
    await this.close(lease, 'commit');
    return results;
  }
}

/** Prisma prepares every statement, and MySQL, unlike MariaDB, cannot prepare SAVEPOINT (error 1295). */
async function runControl(runner: Runner, statements: readonly string[]): Promise<boolean> {
  try {
    for (const statement of statements) await runner.runStatement(statement, []);
    return true;
  } catch (error) {
    if (/\b1295\b/.test(String(error))) return false;
    throw error;
  }
}
