import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { compileFunction } from 'node:vm';
import type { CapturedRoute } from '../../packages/runtime/src/message/delivery.js';
import { CallPublisher } from '../../packages/runtime/src/brokers/call/publisher.js';
import { generateClient } from '../drivers/prisma-client.js';
import { builtRuntime } from '../../scripts/installed-runtime.mjs';
import { forgetRuntimes } from '../new-process.js';
import { createFolder, toCommonJs } from '../drivers/runtime.js';
import type { Row, TestDatabase } from '../drivers/server.js';
import { createCache } from './cache.js';
import { catchCrashes } from './crashes.js';
import type { Program } from './grammar.js';
import type { Setting } from './project.js';
import { createProxy } from './proxy.js';
import { createQueue, type Attempt, type Consumption } from './queue.js';
import { createRecorder, type Fault, type Message, type Observation } from './recorder.js';
import { folderOf, type Files } from './render.js';
import { createReport, statementTimeoutsMs, whileBlocked } from './timeouts.js';
import { createTriggers, type Triggered } from './triggers.js';

/** What one run of a handler did. */
export interface Outcome {
  /** JSON of the result, or null if the handler rejected. */
  readonly result: string | null;
  readonly error: string | null;
  readonly errorCode?: unknown;
  readonly items: readonly string[];
  /** Every call of the broker's client, also one that was made to fail. */
  readonly sent: readonly Message[];
  readonly stored: readonly Message[];
  /** The ids of messages that were sent before their row was committed. */
  readonly early: readonly string[];
  /** The ids of the rows that say that their message was sent. */
  readonly noted: readonly string[];
  /** The steps of the messages whose rows say that they committed with a write. */
  readonly measured: readonly string[];
  readonly observed: readonly Observation[];
  /** The transaction that has committed each item, and the row of each message, by its step. Only on PostgreSQL. */
  readonly commits: Readonly<Record<string, string>> | null;
  readonly external: readonly string[];
  readonly premature: readonly string[];
  readonly staleEntries: number;
  readonly openTransactions: number;
  /** The writes that the code began. */
  readonly begun: readonly string[];
  /** What the database got, as a `Break` names it. */
  readonly statements: readonly string[];
  readonly triggered: Triggered;
  /** Unhandled rejections and uncaught errors. */
  readonly crashes: readonly string[];
  /** Whether the handler waited for a statement beyond its timeout. */
  readonly hasWaited: boolean;
}

export type Ending = Pick<Outcome, 'result' | 'error' | 'errorCode'>;

export interface Leftovers {
  readonly staleEntries: number;
  /** Connections in the pool that still have a tenant. */
  readonly leaks: number;
}

/** Runs the handlers of one project on its database. */
export interface Host {
  /** What the loaded code sees as `process.env`. */
  readonly env: Record<string, string>;
  /** Gives the table `items` the triggers of a program. */
  prepare(program: Program): Promise<void>;
  load(files: Files, program: Program): (fault: Fault | null) => Promise<Outcome>;
  /** Each run calls the handler once for each input, all at once. A subscriber gets so many `copies` of each as its message. */
  loadForMany(
    files: Files,
    program: Program,
    copies: number,
  ): Promise<(inputs: readonly object[]) => Promise<readonly Ending[]>>;
  /** Starts a subscriber. Each run delivers one new message: the attempts of a round at once, round after round. */
  listen(files: Files, program: Program): Promise<(rounds: readonly (readonly Attempt[])[]) => Promise<Consumption>>;
  /** Counts what the requests so far have left behind outside the database. */
  leftovers(): Promise<Leftovers>;
  close(): Promise<void>;
}

type Exports = Record<string, unknown>;

interface DbModule {
  readonly db: { getRepository(entity: unknown): unknown };
  readonly Item: unknown;
  open?(): Promise<unknown>;
  countLeaks?(): Promise<number>;
  inRequest?(work: () => unknown): unknown;
  close(): Promise<unknown>;
}

interface GuardedBus {
  connectBus(): Promise<void>;
  onBusClosed(): void;
}

class Histogram {
  startTimer = () => (): number => 0;
}

/** Another request overwrites each field as soon as this one waits. */
const shareWithOthers = (object: Row): Row =>
  new Proxy(object, {
    set(target, key, value) {
      queueMicrotask(() => Reflect.set(target, key, 'other'));
      return Reflect.set(target, key, value);
    },
  });

const input = { isUrgent: true, isGift: false, lines: ['a', 'b'] };
const stallMs = 10_000;

/** Ends each call of the grammar that nothing awaits. */
const logsError = '.catch((error) => console.error(error))';

/** `prisma` is the folder of `service('prisma')`. */
export async function createHost(
  setting: Setting,
  base: Files,
  {
    database,
    prisma,
    programs,
    nodeHooks = 'on',
    sabotage = (text) => text,
  }: {
    database: TestDatabase;
    prisma: string;
    programs: readonly Program[];
    nodeHooks?: string;
    sabotage?: (text: string) => string;
  },
): Promise<Host> {
  const folder = createFolder(setting.syntax.tool);
  // The runtime takes a file below `node_modules`, where `folder` is, for a package's.
  const handlerFolder = mkdtempSync(path.join(tmpdir(), 'outboxify-oracle-'));
  const requirePackage = createRequire(path.join(folder, 'package.json'));
  const recorder = createRecorder(database);
  const queue = createQueue(database, recorder, input);
  const redis = createCache(database);
  const proxy = await createProxy(database);
  const triggers = await createTriggers(
    database,
    programs.flatMap((each) => each.triggers ?? []),
  );
  let slowStep: string | null = null;
  const shared = new Map<string, { exports: Exports }>();
  const decorators = {
    Injectable: () => () => undefined,
    InjectRepository: () => () => undefined,
    InjectDataSource: () => () => undefined,
  };
  const globals = {
    fetch: recorder.fetch,
    /** A publish that fails after the handler has returned still withdraws its row, in a transaction. The run lasts until then. */
    markUnawaited(): () => void {
      let end = (): void => undefined;
      void recorder.track(withDeadline(new Promise<void>((resolve) => (end = resolve))));
      return end;
    },
    console: { error: () => undefined, warn: () => undefined },
    process: {
      env: { DATABASE_URL: proxy.url, OUTBOX_NODE_HOOKS: nodeHooks, OUTBOX_CLEAR_SENT: 'off' },
      nextTick: process.nextTick,
      uptime: process.uptime,
      versions: process.versions,
      on: process.on.bind(process),
    },
  };

  const sendMail = ({ to, text }: Readonly<Record<'to' | 'text', string>>): unknown =>
    recorder.fetch(to, { body: text });
  /** Work that nothing awaits calls this, and its result when it ends. Its scope may still be storing and sending then. */
  const markBusy = (): (() => void) => {
    const scopes = [...shared.values()].map(({ exports }) => exports['frames']?.getStore()?.scope);
    let end = (): void => undefined;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const settle = (transaction) => transaction?.inTurn(async () => undefined).then(() => transaction.settle());
    void recorder.track(ended.then(() => Promise.all(scopes.map((scope) => settle(scope?.quiet?.transaction)))));
    return () => void setImmediate(end);
  };
  /** Stands for a response or a lock. Its calls return at once. */
  const toPeer = (id: string): object => {
    const tell = (body?: string): void => {
      peer.headersSent = true;
      recorder.fetch(id, { body }).catch(() => undefined);
    };
    const peer = { headersSent: false, status: () => peer, json: tell, release: tell };
    return peer;
  };
  /** An object that writes an item, calls outside or runs a callback. The analysis never sees its source. */
  const findPlugin = (): unknown => {
    const addItem = `addItem: async (id) => void (await ${setting.syntax.insert((root) => root, 'id')})`;
    const others = "tell: (id) => fetch('https://partner.invalid/' + id), andThen: async (work) => work()";
    const text = `import { db, Item } from './db';\nexport const plugin = { ${addItem}, ${others} };`;
    return { ...(loadModule({ ...base, 'src/plugin.ts': text }, 'src/plugin', shared)['plugin'] as object), toPeer };
  };
  const timeoutOf = (step: string): number => statementTimeoutsMs[step === slowStep ? 'slow' : 'other'];
  /** Each host has its own instance of the runtime, which sees the globals above. */
  const loadRuntime = (file: string): unknown => {
    if (file.endsWith('.json')) return requirePackage(file);
    const known = shared.get(file);
    if (known !== undefined) return known.exports;
    const module = { exports: {} as Exports };
    shared.set(file, module);
    const require = (specifier: string): unknown =>
      specifier.startsWith('.') ? loadRuntime(path.join(file, '..', specifier)) : loadPackage(specifier);
    const scope = { module, exports: module.exports, require, ...globals };
    const text = sabotage(readFileSync(file, 'utf8'));
    compileFunction(text, Object.keys(scope), { filename: file })(...Object.values(scope));
    return module.exports;
  };
  forgetRuntimes();
  const loadPackage = (name: string): unknown => {
    if (name.startsWith('@outboxify/runtime'))
      return loadRuntime(path.join(builtRuntime, `${name.split('/').slice(2).join('/') || 'index'}.js`));
    if (name.startsWith('@nestjs/')) return decorators;
    if (name === 'ioredis') return { Redis: redis.Redis };
    if (name === 'nodemailer') return { createTransport: () => ({ sendMail }) };
    if (name === 'prom-client') return { Histogram };
    if (name === 'bullmq') return { Worker: queue.Worker, Queue: recorder.Queue };
    if (name === '@prisma/client') return requirePackage(generateClient(prisma, setting.engine));
    return name.startsWith('@prisma/') ? createRequire(path.join(prisma, 'package.json'))(name) : requirePackage(name);
  };
  /** Modules outside the handler's folder are loaded once, so that all handlers share the pool. */
  const loadModule = (files: Files, name: string, own: typeof shared): Exports => {
    if (name === 'src/broker') return queue.clients;
    if (name === 'src/row-id')
      return { rowId: queue.rowId, begin: recorder.begin, markBusy, shareWithOthers, findPlugin, timeoutOf };
    const file = [`${name}.ts`, `${name}.js`, `${name}/index.ts`, `${name}/index.js`].find((each) => each in files);
    if (file === undefined) throw new Error(`The generated code imports '${name}', which does not exist.`);
    const text = (files[file] ?? '').replaceAll(logsError, `${logsError}.finally(markUnawaited())`);
    const [cache, key] = /^src\/(?:case-|outbox\/(?:routes|index))/.test(file) ? [own, file] : [shared, file + text];
    const known = cache.get(key);
    if (known !== undefined) return known.exports;
    const module = { exports: {} as Exports };
    cache.set(key, module);
    const require = (specifier: string): unknown =>
      specifier.startsWith('.')
        ? loadModule(files, path.posix.join(file, '..', specifier.replace(/\.js$/, '')), own)
        : loadPackage(specifier);
    const scope = { module, exports: module.exports, require, ...globals };
    const code = file.endsWith('.ts') ? toCommonJs(text) : text;
    // The runtime reads a handler's file to see whether a publish is in a `catch` or `finally`.
    const filename = file.startsWith('src/case-') ? path.join(handlerFolder, `${randomUUID()}.js`) : file;
    if (filename !== file) writeFileSync(filename, code);
    compileFunction(code, Object.keys(scope), { filename })(...Object.values(scope));
    // This is the helper that a handler may leave running.
    const save = module.exports['saveItem'] as ((...args: unknown[]) => Promise<unknown>) | undefined;
    if (save !== undefined)
      module.exports['saveItem'] = (...args: unknown[]) => {
        const end = markBusy();
        return save(...args).finally(end);
      };
    return module.exports;
  };

  const flushNotes = (): Promise<unknown> =>
    Promise.all(
      [
        ...new Set([...shared.values()].map(({ exports }) => exports['flushSendNotes'] as (() => unknown) | undefined)),
      ].map((flush) => flush?.()),
    );

  if (setting.engine === 'postgresql')
    for (const table of ['items', 'outbox'])
      await database.query(`ALTER TABLE ${table} ADD COLUMN committed_by bigint DEFAULT txid_current()`);
  await createReport(database);
  const orm = loadModule(base, 'src/db', shared) as unknown as DbModule;
  await orm.open?.();
  const handlerOf = (files: Files, program: Program, own: typeof shared): ((request?: object) => unknown) => {
    const exported = loadModule(files, `${folderOf(program)}/orders`, own);
    const Orders = exported[`Orders${program.seed}`] as (new (...dependencies: unknown[]) => Exports) | undefined;
    const client = queue.clients[program.bus === 'amqp' ? 'channel' : 'producer'];
    const dependencies = setting.syntax.orm === 'typeorm' ? [orm.db.getRepository(orm.Item), orm.db, client] : [];
    const holder = Orders === undefined ? exported : new Orders(...dependencies);
    if (program.style === 'callback' || program.style === 'caught-chain')
      return () => promisify(holder[`place${program.seed}`] as (request: object, callback: () => void) => void)(input);
    return (given = { ...input, owner: findPlugin() }) =>
      (
        holder[`${program.subscription === undefined ? 'place' : 'listen'}${program.seed}`] as (
          request: unknown,
        ) => unknown
      )(given);
  };
  const callAll = async (calls: readonly (() => unknown)[]): Promise<Ending[]> => {
    const endings = await Promise.all(
      calls.map((call) =>
        withDeadline(Promise.resolve(orm.inRequest?.(call) ?? call())).then(
          (result) => ({ result: JSON.stringify(result ?? 'undefined'), error: null }),
          // The driver mariadb names the number of its connection in each error.
          (error: unknown) => ({
            result: null,
            error: String(error).replace(/\(conn:\d+,/, '('),
            errorCode: (error as Row | null)?.['code'],
          }),
        ),
      ),
    );
    do await nextTurn();
    while (await recorder.settle());
    await flushNotes();
    return endings;
  };

  /** Runs a handler with those faults that are in the database. Also waits for what the server does after its end. */
  const callWithFault = async (
    call: () => Promise<Ending>,
    fault: Fault | null,
  ): Promise<Ending & Pick<Outcome, 'hasWaited'>> => {
    slowStep = fault?.kind === 'slow' ? fault.id.replace(/-.*/, '') : null;
    if (fault?.kind === 'slow') {
      const { result, hasWaited } = await whileBlocked(database, fault, call);
      return { ...result, hasWaited };
    }
    const ending = await (fault?.kind === 'outbox' ? (database.withoutOutbox?.(call) ?? call()) : call());
    await proxy.settle();
    return { ...ending, hasWaited: false };
  };

  /** Has the relay's publisher repeat the call of a wrapper, and returns the one message that it sends. */
  const repeatCall = async (files: Files, row: Row, own: typeof shared): Promise<Message> => {
    const type = String(row['message_type']);
    const routes = Object.keys(files)
      .filter((file) => file.startsWith('src/outbox/routes/'))
      .flatMap((file) => Object.values(loadModule(files, file.replace(/\.[jt]s$/, ''), own))) as CapturedRoute[];
    const route = routes.find((each) => each.type === type);
    if (route === undefined) throw new Error(`The row of '${type}' has no route.`);
    const { sent } = recorder.start(null);
    const message = { id: idOf(row), payload: JSON.stringify(parse(row['payload'])), delivery: parse(row['delivery']) };
    await new CallPublisher(() => undefined).publishCaptured(route, message as never);
    await recorder.settle();
    return sent.length === 1 ? sent[0] : { id: null, address: `${sent.length} messages`, body: parse(row['payload']) };
  };

  return {
    env: globals.process.env,
    prepare: (program) => triggers.enable(program.triggers ?? []),
    load(files, program) {
      const own: typeof shared = new Map();
      const handler = handlerOf(files, program, own);
      const routes = (): Routes => loadModule(files, 'src/outbox/routes', own)['routes'] as Routes;
      const call = async (): Promise<Ending> => (await callAll([() => handler()]))[0];
      const busModule = `${folderOf(program)}/bus`;
      const hasBus = `${busModule}.ts` in files || `${busModule}.js` in files;
      const bus = hasBus ? (loadModule(files, busModule, own) as unknown as GuardedBus) : null;
      return async (fault) => {
        const taken = fault?.kind === 'write' ? fault.id : 'seed';
        await database.reset(taken);
        const record = recorder.start(fault);
        await (fault?.kind === 'disconnected' ? bus?.onBusClosed() : bus?.connectBus());
        const readTriggered = await triggers.start(fault?.kind === 'deferred-constraint' ? fault.id : null);
        const statements = proxy.start(fault?.kind === 'broken' ? fault : null);
        const { result: ending, crashes } = await catchCrashes(() => callWithFault(call, fault));
        proxy.start(null);
        const triggered = await readTriggered();
        await bus?.connectBus();
        const itemRows = (await database.rows('items')).filter(({ id }) => id !== taken);
        const items = itemRows.map(({ id }) => String(id));
        const rows = await database.rows('outbox');
        const stored: Message[] = [];
        for (const row of rows) stored.push(isCall(row) ? await repeatCall(files, row, own) : toMessage(row, routes));
        const noted = stored.filter((_, at) => rows[at]?.['last_error'] === 'legacy publish: sent').map(({ id }) => id);
        const early = record.unseen.filter((id) => stored.some((each) => each.id === id));
        const steps = [...items, ...stored.map(({ body }) => String(body['step']))];
        const commits = [...itemRows, ...rows].map((row, at) => [steps[at], String(row['committed_by'])]);
        return {
          ...ending,
          // An id that the handler has kept equals the old one only if the job was sent with it.
          result: ending.result?.replace(/[\da-f-]{36}/g, (id) => record.jobs.get(id) ?? id) ?? null,
          items,
          stored,
          early,
          noted,
          measured: stored.filter((_, at) => isCalledProtected(rows[at])).map(({ body }) => String(body['step'])),
          sent: record.sent,
          observed: record.observed.map((each) => ({ ...each, seen: each.seen.filter((id) => id !== taken) })),
          commits: setting.engine === 'postgresql' ? Object.fromEntries(commits) : null,
          external: record.external,
          premature: record.premature,
          staleEntries: await redis.takeStale(),
          openTransactions: await database.openTransactions(),
          begun: record.begun,
          statements,
          triggered,
          crashes,
        };
      };
    },
    async loadForMany(files, program, copies) {
      const handler = handlerOf(files, program, new Map());
      if (program.subscription !== undefined) await handler();
      const worker = queue.lastWorker();
      return async (inputs) => {
        recorder.start(null);
        proxy.start(null);
        if (program.subscription === undefined) return callAll(inputs.map((each) => () => handler(each)));
        const jobs = inputs.flatMap((each) => Array(copies).fill({ ...each, eventId: randomUUID() }));
        const endings = await callAll(
          jobs.map((data) => () => worker({ queueName: 'orders', id: '1', timestamp: 1, opts: {}, data })),
        );
        // A duplicate has no result.
        return endings.filter(({ result }) => result !== '"undefined"');
      };
    },
    async listen(files, program) {
      await handlerOf(files, program, new Map())();
      return queue.lastSubscriber((work) =>
        withDeadline(Promise.resolve().then(() => orm.inRequest?.(work) ?? work())).finally(flushNotes),
      );
    },
    leftovers: async () => ({ staleEntries: await redis.takeStale(), leaks: (await orm.countLeaks?.()) ?? 0 }),
    async close() {
      await triggers.close();
      await withDeadline(orm.close()).finally(proxy.close);
      for (const { exports } of shared.values()) (exports['frames'] as { disable(): void } | undefined)?.disable();
      for (const each of [folder, handlerFolder]) rmSync(each, { recursive: true });
    },
  };
}

type Routes = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

const parse = (value: unknown): Row => (typeof value === 'string' ? JSON.parse(value) : value) as Row;
const isCall = (row: Row): boolean =>
  ['bodyAt', 'storedCall'].some((key) => key in parse(parse(row['delivery'] ?? {})['options'] ?? {}));

function isCalledProtected(row: Row): boolean {
  const note = parse(row['delivery'] ?? {})['commitNote'];
  return note !== undefined && !('reason' in note);
}

function idOf({ id }: Row): string {
  return Buffer.isBuffer(id) ? id.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') : String(id);
}

/** Returns the message that a row stands for, by its `delivery` or else by its route. */
function toMessage(row: Row, routes: () => Routes): Message {
  const delivery = row['delivery'] == null ? null : parse(row['delivery']);
  const route = delivery === null ? routes()[String(row['message_type'])] : undefined;
  const address =
    delivery === null
      ? [route?.['exchange'], route?.['routingKey']]
      : [delivery['destination'], delivery['name'] ?? delivery['key']];
  const { eventId = idOf(row), occurredAt: _, ...body } = parse(row['payload']);
  return { id: String(eventId), address: address.join(' '), body };
}

function withDeadline<T>(work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const stalled = new Promise<never>((_, reject) => (timer = setTimeout(() => reject(new Error('stalled')), stallMs)));
  return Promise.race([work, stalled]).finally(() => clearTimeout(timer));
}
