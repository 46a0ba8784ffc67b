import { describe, expect, it } from 'vitest';
import { nest, nestPackages, plannedProject } from '../publish-kit.js';

// Each shape that looks like a gap and is none stands beside one that looks the same and is.

/** The source of each handler's body, with the weakest protection of its messages. */
type Handlers = Readonly<Record<string, readonly [body: string, protection: string]>>;

const add = "await queue.add('lent', { id });";
const save = "await db('loans').insert({ id });";
const onKnex = "import knex from 'knex';\nexport const db = knex({ client: 'pg' });";
const prismaSchema = {
  'prisma/schema.prisma':
    'datasource db {\n  provider = "postgresql"\n  url = env("DATABASE_URL")\n}\nmodel Loan {\n  id Int @id\n}\n',
};

async function createLibrary(head: string, handlers: Handlers, packages: readonly string[] = ['knex'], files = {}) {
  const functions = Object.entries(handlers).map(
    ([name, [body]]) => `export async function ${name}(id: number, given?: any) {\n${body}\n}`,
  );
  const dependencies = Object.fromEntries(['pg', 'bullmq', 'typescript', ...packages].map((name) => [name, '*']));
  const queues = "import { Queue } from 'bullmq';\nconst queue = new Queue('loans');\nconst mail = new Queue('mail');";
  return plannedProject(
    {
      'package.json': JSON.stringify({ name: 'library', dependencies }),
      'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
      'src/loans.ts': [queues, head, ...functions].join('\n'),
      ...files,
    },
    [],
  );
}

async function expectProtections(...args: Parameters<typeof createLibrary>) {
  const [, handlers] = args;
  const library = await createLibrary(...args);
  const { findings } = await library.run('scan');
  const weakest = (name: string): string | undefined => {
    const offers = findings.filter(({ handler, publish }) => handler.name === name && publish.transport === 'broker');
    const all = offers.map(({ rewrite }) => rewrite.protection ?? 'refused');
    return ['refused', 'gap', 'conditional', 'last-write', 'all-writes'].find((each) => all.includes(each));
  };
  expect(Object.fromEntries(Object.keys(handlers).map((name) => [name, weakest(name)]))).toEqual(
    Object.fromEntries(Object.entries(handlers).map(([name, [, protection]]) => [name, protection])),
  );
  return library;
}

// What a caller gives need not be a transaction, so several writes on it are stated as `last-write`.
describe('a transaction that is given or else opened', () => {
  it('on Knex', async () => {
    const head = `${onKnex}
const atomically = (work: any, trx?: any) => (trx ? work(trx) : db.transaction(work));
async function inOptions({ trx }: any = {}, work: any) {
  if (trx) return work(trx);
  return db.transaction((opened) => work(opened));
}
async function addLine(id: number, options: any = {}) {
  if (!options.transacting) return db.transaction((transacting) => addLine(id, { ...options, transacting }));
  await db('lines').transacting(options.transacting).insert({ id });
}
async function addCopy(id: number, { trx }: any = {}) {
  await inOptions({ trx }, (inner: any) => inner('copies').insert({ id }));
}`;
    const loan = "await trx('loans').insert({ id });";
    const copy = "(inner: any) => inner('copies').insert({ id })";
    await expectProtections(head, {
      opened: [
        `await atomically(async (trx: any) => { ${loan} await atomically(${copy}, trx); });\n${add}`,
        'all-writes',
      ],
      passedOn: [
        `await atomically(async (trx: any) => { ${loan} await atomically(${copy}, trx); }, given);\n${add}`,
        'last-write',
      ],
      inObject: [`await db.transaction(async (trx) => { ${loan} await addCopy(id, { trx }); });\n${add}`, 'all-writes'],
      givenObject: [
        `await inOptions(given, async (trx: any) => { ${loan} await addCopy(id, { trx }); });\n${add}`,
        'last-write',
      ],
      reenters: [`await addLine(id);\n${add}`, 'last-write'],
      reentered: [
        `await db.transaction(async (trx) => { ${loan} await addLine(id, { transacting: trx }); });\n${add}`,
        'all-writes',
      ],
      forgotten: [`await db.transaction(async (trx) => { ${loan} await addCopy(id, {}); });\n${add}`, 'conditional'],
      overridden: [
        `await db.transaction(async (trx) => { ${loan} await addCopy(id, { trx, ...given }); });\n${add}`,
        'conditional',
      ],
      thenCall: [`await atomically(async (trx: any) => { ${loan} }, given);\nawait fetch('/');\n${add}`, 'gap'],
    });
  });

  it('on Sequelize', async () => {
    const head = `import { Sequelize } from 'sequelize';
export const sequelize = new Sequelize('postgres://');
const Loan = sequelize.define('Loan', {});
const Copy = sequelize.define('Copy', {});
async function addCopy(id: number, options: any = {}) {
  const transaction = options.transaction ?? (await sequelize.transaction());
  try {
    await Copy.create({ id }, { transaction });
    if (!options.transaction) await transaction.commit();
  } catch (error) {
    if (!options.transaction) await transaction.rollback();
    throw error;
  }
}
async function managed(options: any, work: any) {
  const { transaction } = options;
  return transaction != null ? work(transaction) : sequelize.transaction(work);
}`;
    const loan = 'await Loan.create({ id }, { transaction });';
    const own = (rest: string): string => `const transaction = given?.transaction || (await sequelize.transaction());
try {
  ${loan}
  await addCopy(id, { transaction });
  if (!given?.transaction) await transaction.commit();
} catch (error) {
  if (!given?.transaction) await transaction.rollback();
  throw error;
}
${rest}`;
    const handlers = {
      opened: [`await addCopy(id);\n${add}`, 'all-writes'],
      passedOn: [`await addCopy(id, given);\n${add}`, 'all-writes'],
      nested: [
        `await sequelize.transaction(async (transaction) => { ${loan} await addCopy(id, { transaction }); });\n${add}`,
        'all-writes',
      ],
      ofHandler: [own(add), 'all-writes'],
      inCallback: [
        `await managed(given, async (transaction: any) => { ${loan} await addCopy(id, { ...given, transaction }); });\n${add}`,
        'last-write',
      ],
      forgotten: [
        `await sequelize.transaction(async (transaction) => { ${loan} await addCopy(id); });\n${add}`,
        'conditional',
      ],
      thenCall: [own(`await fetch('/');\n${add}`), 'gap'],
    } as const;
    await expectProtections(head, handlers, ['sequelize']);
  });

  it('on TypeORM', async () => {
    const head = `import { DataSource, Entity, EntityManager } from 'typeorm';
@Entity() export class Loan {}
export const source = new DataSource({ type: 'postgres', entities: [Loan] });
class Loans {
  async add(id: number, manager?: EntityManager) {
    const run = async (em: EntityManager) => { await em.insert(Loan, { id }); };
    return manager ? run(manager) : source.transaction(run);
  }
  async renew(id: number, options?: { manager?: EntityManager }) {
    const run = async (manager: EntityManager) => { await manager.update(Loan, id, {}); await this.add(id, manager); };
    if (options?.manager !== undefined) await run(options.manager);
    else await source.transaction(run);
  }
}
const loans = new Loans();`;
    const within = (call: string): string =>
      `await source.transaction(async (manager) => { await manager.delete(Loan, id); await ${call}; });\n${add}`;
    const handlers = {
      opened: [`await loans.renew(id);\n${add}`, 'all-writes'],
      passedOn: [`await loans.renew(id, given);\n${add}`, 'last-write'],
      nested: [within('loans.renew(id, { manager })'), 'all-writes'],
      forgotten: [within('loans.renew(id)'), 'conditional'],
    } as const;
    await expectProtections(head, handlers, ['typeorm']);
  });

  it('on Prisma, also for a handler that a caller gives its transaction', async () => {
    const head = `import { Prisma, PrismaClient } from '@prisma/client';
export const db = new PrismaClient();
function atomically<T>(tx: Prisma.TransactionClient | undefined, work: (tx: Prisma.TransactionClient) => Promise<T>) {
  if (tx) return work(tx);
  return db.$transaction(work);
}
const addCopy = (id: number, tx?: Prisma.TransactionClient) => atomically(tx, (inner) => inner.loan.create({ data: { id } }));
export async function importAll(id: number) {
  await db.$transaction(async (tx) => { await called(id, tx); await mixed(id, tx); await mixedThenCall(id, tx); });
}
export async function importOne(id: number) {
  await mixed(id);
  await mixedThenCall(id);
}`;
    const writes = 'await atomically(given, async (tx) => { await tx.loan.deleteMany(); await addCopy(id, tx); });';
    const handlers = {
      passedOn: [`${writes}\n${add}`, 'last-write'],
      called: [`${writes}\n${add}`, 'all-writes'],
      mixed: [`${writes}\n${add}`, 'last-write'],
      mixedThenCall: [`${writes}\nawait fetch('/');\n${add}`, 'gap'],
      thenCall: [`${writes}\nawait fetch('/');\n${add}`, 'gap'],
    } as const;
    await expectProtections(head, handlers, ['@prisma/client', 'prisma'], prismaSchema);
  });
});

it('stores a message that nothing awaits with the next one, unless its own code needs the outcome', async () => {
  const publisher = (name: string, onResult: string, onError: string): string => `async function ${name}(id: number) {
  try {
    const job = await queue.add('copied', { id });
    ${onResult}
    return true;
  } catch (error) {
    ${onError}
    return false;
  }
}`;
  const head = `${onKnex}
import * as Sentry from '@sentry/node';
const unsent: number[] = [];
let failures = 0;
function report(error: unknown) { console.error(error); Sentry.captureException(error); }
${publisher('reporting', "if (!job.id) Sentry.captureMessage('no job');", 'Sentry.captureException(error);')}
${publisher('counting', '', 'failures += 1; report(error);')}
${publisher('keeping', '', 'unsent.push(id);')}
${publisher('undoing', '', "await db('loans').del();")}
${publisher('finishing', 'await job.waitUntilFinished(null as any);', 'report(error);')}`;
  const around = (send: string): string =>
    `${save}\n${send}\nawait db('loans').first();\nawait mail.add('lent', { id });`;
  const handlers = {
    reports: [around('reporting(id);'), 'all-writes'],
    counts: [around('void counting(id);'), 'all-writes'],
    chained: [around("queue.add('copied', { id }).catch((error) => report(error));"), 'all-writes'],
    byName: [around("queue.add('copied', { id }).catch(report);"), 'all-writes'],
    thenAwaited: [`${save}\nreporting(id);\nawait db('loans').first();\nawait reporting(id + 1);`, 'all-writes'],
    thenChecked: [`${save}\nreporting(id);\nawait db('loans').first();\nif (await reporting(id + 1)) return 1;`, 'gap'],
    keeps: [around('keeping(id);'), 'gap'],
    undoes: [around('undoing(id);'), 'gap'],
    waits: [around('finishing(id);'), 'gap'],
    reads: [around('counting(id).then((isSent) => isSent || unsent.push(id));'), 'gap'],
  } as const;
  await expectProtections(head, handlers, ['knex', '@sentry/node']);
});

it("takes a publisher's set-up on first use for no gap, unlike a request in every run", async () => {
  const open = "queues.set('loans', new Queue('loans', await loadSettings()));";
  const head = `${onKnex}
import { loadSettings, track } from 'settings';
const queues = new Map<string, Queue>();
let isReady = false;
let isBusy = false;
let isTracked = false;
let starting: Promise<void> | undefined;
async function init() { for (const row of await db('towns')) ${open} isReady = true; }
async function build() { ${open} }
async function ensure() { if (isReady) return; await build(); isReady = true; }
async function prepare() { await ensure(); }
function start() { starting ??= build(); return starting; }
async function announce() { await fetch('/', { method: 'POST' }); await init(); }`;
  const around = (setUp: string): string => `${save}\n${setUp}\nawait queues.get('loans')!.add('lent', { id });`;
  const handlers = {
    flag: [around('if (!isReady) await init();'), 'conditional'],
    guardInHelper: [around('await prepare();'), 'conditional'],
    keptPromise: [around('await start();'), 'conditional'],
    keptInPlace: [around('if (starting === undefined) starting = build();\nawait starting;'), 'conditional'],
    missingKey: [around(`if (!queues.has('loans')) ${open}`), 'conditional'],
    always: [around('await init();'), 'gap'],
    neverSet: [around('if (!isReady) await build();'), 'conditional'],
    ofRequest: [around('if (!given.isReady) { await build(); given.isReady = true; }'), 'conditional'],
    lock: [around('if (!isBusy) { isBusy = true; await build(); isBusy = false; }'), 'conditional'],
    noClient: [around('if (!isTracked) { await track(id); isTracked = true; }'), 'conditional'],
    alwaysRequests: [around('await announce();'), 'gap'],
    withRequest: [around('if (!isReady) await announce();'), 'conditional'],
  } as const;
  await expectProtections(head, handlers, ['knex', 'settings']);
});

it('takes a change to a file on a branch that excludes the publish for no gap, and commits only on that branch', async () => {
  const head = `${onKnex}
import { rm } from 'fs/promises';
async function saveOrCleanUp(id: number) {
  try { ${save} } catch (error) { await rm('/clean'); throw error; }
}
async function check(id: number) {
  if (!(await db('readers').where({ id }).first())) { await rm('/alarm'); throw new Error('no reader'); }
}
async function route(id: number, given: any) {
  if (given) { await rm('/route'); return; }
  ${add}
}
async function tellThenCall(id: number, given: any) {
  if (given) ${add}
  await rm('/after');
}`;
  const { rewrite, read } = await expectProtections(head, {
    rethrown: [`await saveOrCleanUp(id);\n${add}`, 'gap'],
    thrown: [`${save}\nawait check(id);\n${add}`, 'all-writes'],
    routed: [`${save}\nawait route(id, given);`, 'all-writes'],
    calledAfter: [`${save}\nawait tellThenCall(id, given);`, 'all-writes'],
    skipped: [`for (const id of given) { ${save} if (id > 1) { await rm('/'); continue; } ${add} }`, 'all-writes'],
    otherwise: [`for (const id of given) { ${save} if (id > 1) await rm('/'); else ${add} }`, 'all-writes'],
    opposite: [`${save}\nif (given) await rm('/');\nif (!given) ${add}`, 'all-writes'],
    otherValue: [`${save}\nif (given === 'a') await rm('/');\nif (given === 'b') ${add}`, 'all-writes'],
    caught: [`${save}\ntry { await check(id); } catch {}\n${add}`, 'gap'],
    reassigned: [`${save}\nif (given) { await rm('/'); given = null; }\nif (!given) ${add}`, 'conditional'],
    ofField: [`${save}\nif (given.isNew) await rm('/', given);\nif (!given.isNew) ${add}`, 'gap'],
    nextRound: [`${save}\nfor (const id of given) { if (id > 1) { await rm('/'); continue; } ${add} }`, 'conditional'],
  });
  await rewrite('routed');
  await rewrite('thrown');
  await rewrite('calledAfter');
  await rewrite('otherwise');
  expect(read('src/loans.ts').match(/(?<=commitSoFar\(.*\);\s+await rm\(\s*')[^']+/g)).toEqual([
    '/alarm',
    '/route',
    '/after',
    '/',
  ]);
  expect(read('src/loans.ts')).toMatch(/if \(id > 1\) \{\s+await commitSoFar/);
});

it('takes a log line with a computed level for no outside call', async () => {
  const head = `${onKnex}
import log4js from 'log4js';
import { hooks, logger } from 'house';
const sink = log4js.getLogger();
const at = (level: string) => (entry: unknown) => { sink[level](entry); };
const lines = { info: at('info') };`;
  const around = (call: string): string => `${save}\n${call}\n${add}`;
  const handlers = {
    byName: [around("await logger[given.level]('lent');"), 'all-writes'],
    ofChild: [around("logger.child({ id })[given ? 'warn' : 'info']('lent');"), 'all-writes'],
    byPackage: [around('lines.info(id);'), 'all-writes'],
    noLogger: [around("await hooks[given.level]('lent');"), 'conditional'],
  } as const;
  await expectProtections(head, handlers, ['knex', 'log4js', 'house']);
});

it('takes a listener that only publishes for no outside call', async () => {
  const head = `${onKnex}
import { EventEmitter2, OnEvent } from '@nestjs/event-emitter';
import { EventEmitter } from 'events';
const events = new EventEmitter2();
const plain = new EventEmitter();
export class Listeners {
  @OnEvent('sent') async send(id: number) { await mail.add('lent', { id }); }
  @OnEvent('read') async read(id: number) { await mail.add('lent', await db('loans').first()); }
  @OnEvent('caught') async guard(id: number) { try { await mail.add('lent', { id }); } catch (error) { console.error(error); } }
  @OnEvent('later', { async: true }) async later(id: number) { await mail.add('lent', { id }); }
  @OnEvent('told') async tell(id: Request) { await fetch('/'); await mail.add('lent', { id }); }
}
plain.on('sent', (id) => { mail.add('lent', { id }).catch(console.error); });`;
  const before = (emit: string): string => `${save}\n${emit}\n${add}`;
  const after = (emit: string): string => `${save}\n${add}\n${emit}`;
  const handlers = {
    sent: [before("events.emit('sent', id);"), 'all-writes'],
    sentAfter: [after("events.emit('sent', id);"), 'all-writes'],
    awaited: [before("await events.emitAsync('sent', id);"), 'all-writes'],
    awaitedAfter: [after("await events.emitAsync('sent', id);"), 'all-writes'],
    twice: [`${save}\nevents.emit('sent', id);\nevents.emit('caught', id);`, 'all-writes'],
    awaitedTwice: [`${save}\nawait events.emitAsync('caught', id);\nawait events.emitAsync('read', id);`, 'all-writes'],
    caught: [before("events.emit('caught', id);\nawait db('loans').first();"), 'all-writes'],
    betweenWrites: [`${save}\nplain.emit('sent', id);\n${save}\n${add}`, 'all-writes'],
    plainEmitter: [before("plain.emit('sent', id);\nawait db('loans').first();"), 'all-writes'],
    later: [before("events.emit('later', id);"), 'all-writes'],
    told: [before("events.emit('told', id);"), 'gap'],
  } as const;
  await expectProtections(head, handlers, ['knex', '@nestjs/event-emitter']);
});

it('withdraws a failed send only if a catch undoes or replaces the work', async () => {
  const head = `${onKnex}
import Redis from 'ioredis';
import { tracker, payments } from 'house';
const redis = new Redis();
const stats = { failures: 0 };
const tell = (name: string, id: number) => queue.add(name, { id });
async function tellTwice(id: number) { try { ${add} } catch { await new Promise((resolve) => setTimeout(resolve, 9)); ${add} } }
async function tellOrNot(id: number) { try { ${add} return true; } catch (error) { console.error(error); return false; } }
async function tellAgain(id: number, tries = 3): Promise<void> {
  try { ${add} } catch (error) { if (tries === 0) throw error; await tellAgain(id, tries - 1); }
}`;
  // With a gap, a scope that withdraws is refused.
  const afterCall = (rest: string): string => `${save}\nawait fetch('/');\n${rest}`;
  const caught = (body: string): string => afterCall(`try { await tell('lent', id); } catch (error) { ${body} }`);
  const handlers = {
    wraps: [caught("console.error(error); throw new Error('not sent');"), 'gap'],
    reports: [caught('await tracker.notify(error); throw error;'), 'gap'],
    counts: [caught("await redis.incr('failed-sends'); tracker.increment('loans.errors');"), 'gap'],
    countsInMemory: [`${caught('stats.failures += 1;')}\nawait fetch('/', { method: 'POST' });`, 'gap'],
    retries: [caught("await tell('lent', id);"), 'gap'],
    retriesInPublisher: [afterCall('await tellTwice(id);'), 'gap'],
    retriesInChain: [afterCall("await tell('lent', id).catch(() => tell('lent', id));"), 'gap'],
    recurs: [afterCall('await tellAgain(id);'), 'gap'],
    logsResult: [afterCall("const isSent = await tellOrNot(id);\nif (!isSent) console.warn('not sent');"), 'gap'],
    restocks: [caught("await redis.incr('stock');"), 'refused'],
    refunds: [caught('await payments.refund(error, id);'), 'refused'],
    replaces: [caught("await tell('lost', id);"), 'gap'],
    returnsResult: [afterCall('return { isSent: await tellOrNot(id) };'), 'refused'],
    undoesWithoutGap: [`${save}\ntry { ${add} } catch { await db('loans').del(); }`, 'all-writes'],
  } as const;
  const { rewrite, read } = await expectProtections(head, handlers, ['knex', 'ioredis', 'house']);
  await rewrite('retries', '--answer', 'gap=as-is');
  expect(read('src/loans.ts')).not.toContain('withdraw: true');
  await rewrite('replaces', '--answer', 'gap=as-is');
  expect(read('src/loans.ts')).toContain('withdraw: true');
});

it('withdraws the send of one branch, and recovers that of the other', async () => {
  const head = `${onKnex}
async function end(id: number) { try { await mail.add('ended', { id }); } catch (error) { await db('loans').del(); throw error; } }
async function route(id: number, given: any) { if (given) { ${add} return; } await end(id); }
async function both(id: number) { ${add} await end(id); }`;
  const { rewrite, read } = await expectProtections(head, {
    either: [`${save}\nawait fetch('/');\nawait route(id, given);`, 'gap'],
    inTurn: [`${save}\nawait fetch('/');\nawait both(id);`, 'refused'],
  });
  expect(await rewrite('either', '--answer', 'gap=as-is')).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.ts')).toMatch(
    /sendAs\('withdrawn', \(\) => end\(id\)\)(?![^]*withdraw: true)[^]*[dD]ualPublish\(/,
  );
});

it("names no callback of another object's constructor in a gap", async () => {
  const batcher = `class Batcher {
  constructor(private work: (id: number) => Promise<unknown>) {}
  async add(id: number) { await this.flush(id); }
  async flush(id: number) { await this.work(id); }
}`;
  const through = (work: string) =>
    `const batcher = new Batcher(${work}); await batcher.add(id); this.bus.emit('lent', id);`;
  const handlers = {
    reads: through("async (each) => { await db('loans').where({ each }); }"),
    mails: through("async () => { await fetch('/mail', { method: 'POST' }); }"),
  };
  const { obstacles } = await plannedProject(
    nest("@Inject('BUS') private bus: ClientProxy", handlers, batcher),
    nestPackages,
  );

  expect(await obstacles()).toEqual({ reads: '', mails: 'gap' });
});

it('states a gap for the second of two sends through one publisher, although that may return early', async () => {
  const head = `${onKnex}\nasync function tell(id: number) {\n  if (process.env.MUTED) return null;\n  return queue.add('lent', { id });\n}`;
  await expectProtections(head, {
    twice: [`${save}\nconst job = await tell(id);\ngiven.at = job.timestamp;\nawait tell(id + 1);`, 'gap'],
  });
});

it('asks nothing about a client that the first of two sends sets up', async () => {
  const head = `${onKnex}\nimport { settings } from '@acme/kit';\nlet lazy: Queue;
async function init() {\n  lazy = new Queue('loans', await settings());\n}
async function tell(id: number) {\n  if (!lazy) await init();\n  await lazy.add('lent', { id });\n}`;
  await expectProtections(head, { twice: [`${save}\nawait tell(id);\nawait tell(id + 1);`, 'conditional'] });
});

it('stores the call of a publisher if that of its client cannot be stored', async () => {
  const head = `${onKnex}\nimport Bee from 'bee-queue';\nconst letters = new Bee('letters');
async function post(to: string, text: string) {\n  await letters.createJob({ to, text }).save();\n}`;
  await expectProtections(head, { write: [`${save}\nawait post(given.to, given.text);`, 'all-writes'] }, [
    'knex',
    'bee-queue',
  ]);
});
