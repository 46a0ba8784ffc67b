// Plain transactions with Prisma. `explicit/library-types` describes each method.
import { isTestRun } from '../../common/mocks.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { endsInTime } from '../../core/connection/separate-connection.js';
import { flushSendNotes, hasNotes } from '../../core/sends/mark-sent.js';
import { findQueryTimeout, toDialect } from '../../explicit/library-types.js';
import type { Library } from '../../explicit/library-types.js';
import { throughOrm } from '../shared/orm-handle.js';

interface Client {
  $transaction(work: (transaction: unknown) => Promise<void>, options: object): Promise<unknown>;
  $disconnect(): Promise<void>;
  /** From the extension for read replicas. */
  $primary?(): Client;
}

interface Engine {
  /** Only the native engine has it. */
  readonly libraryStarted?: boolean;
  stop?(): Promise<void>;
  /** Each client has its own. */
  readonly tracingHelper?: { runInChildSpan?(name: unknown, ...rest: unknown[]): unknown };
}

/** The longest delay of a timer. */
const unlimitedMs = 2 ** 31 - 1;

const prisma: Library<Client> = {
  dialectOf: (given) => (hasMethod(given, '$queryRawUnsafe') ? toDialect(propertyOf(given, '_activeProvider')) : null),
  stateOf,
  transact: (client, body) =>
    isTransaction(client) ? body(client, false) : client.$transaction((each) => body(each, true), optionsOf(client)),
  withoutTransaction: (client) => client,
  enter(given) {
    const engine = Object(propertyOf(given, '_engine')) as object;
    if (states.get(engine) === 'idle') states.set(engine, 'connected');
    const adapter = propertyOf(propertyOf(given, '_engineConfig'), 'adapter');
    const timeoutMs = findQueryTimeout(propertyOf(adapter, 'config'));
    return isTransaction(given) ? { handle: throughOrm(given), attempt: given, timeoutMs } : null;
  },
  borrow: (client) => ({ handle: throughOrm(client.$primary?.() ?? client) }),
  async closeIdle(client) {
    const engine = Object(propertyOf(client, '_engine')) as object;
    // `$disconnect` would roll back a transaction that the service has begun meanwhile.
    if (states.get(engine) !== 'connected' || (runningCalls.get(engine) ?? 0) > 0) return;
    await client.$disconnect();
    if (states.get(engine) === 'closed') states.set(engine, 'idle');
  },
};

const states = new WeakMap<object, ReturnType<Library['stateOf']>>();
/** By engine: how many queries and transactions are under way. */
const runningCalls = new WeakMap<object, number>();

/** Any query would connect a closed client again. Only the spans that its engine reports tell that it is closed. */
function stateOf(client: Client): ReturnType<Library['stateOf']> {
  const engine = Object(propertyOf(client, '_engine')) as Engine;
  const tracer = engine.tracingHelper;
  if (tracer !== undefined && !states.has(engine)) {
    // It may have connected earlier, and a test that has not connected gets no transaction.
    states.set(engine, (engine.libraryStarted ?? isTestRun) ? 'connected' : 'idle');
    const runInChildSpan = tracer.runInChildSpan?.bind(tracer);
    if (runInChildSpan !== undefined)
      tracer.runInChildSpan = (name, ...rest): unknown => {
        if (name === 'connect' || name === 'disconnect')
          states.set(engine, name === 'connect' ? 'connected' : 'closed');
        const result = runInChildSpan(name, ...rest);
        if (/^(?:operation|transaction)$/.test(String(propertyOf(name, 'name')))) countCall(engine, result);
        return result;
      };
    markBeforeStop(engine);
  }
  return states.get(engine) ?? 'connected';
}

function countCall(engine: Engine, result: unknown): void {
  const add = (count: number): void => void runningCalls.set(engine, (runningCalls.get(engine) ?? 0) + count);
  const end = (): void => add(-1);
  add(1);
  Promise.resolve(result).then(end, end);
}

/** The mark of a sent row that followed `$disconnect` would connect again, and could keep the process from ending. */
function markBeforeStop(engine: Engine): void {
  const stop = engine.stop?.bind(engine);
  if (stop !== undefined) engine.stop = () => (hasNotes() ? endsInTime(flushSendNotes()).then(stop) : stop());
}

function isTransaction(client: Client): boolean {
  return propertyOf(client, '$connect') === undefined;
}

/** A write that had no transaction gets neither Prisma's time limits nor the client's default level. */
function optionsOf(client: Client): object {
  const config = propertyOf(client, '_engineConfig');
  const hasLevel = propertyOf(propertyOf(config, 'transactionOptions'), 'isolationLevel') !== undefined;
  const isolationLevel = prisma.dialectOf(client) === 'mysql' ? 'RepeatableRead' : 'ReadCommitted';
  // Accelerate rejects a limit above its own.
  const limits =
    propertyOf(config, 'accelerateUrl') === undefined ? { maxWait: unlimitedMs, timeout: unlimitedMs } : {};
  return hasLevel ? { ...limits, isolationLevel } : limits;
}

export const libraries = [prisma] as readonly Library[];
