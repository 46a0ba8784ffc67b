import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import amqp from 'amqplib';
import { Queue } from 'bullmq';
import mongoose from 'mongoose';
import mysql from 'mysql2/promise';
import { globSync } from 'tinyglobby';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import type { Finding } from '../../../src/index.js';
import { tarball } from '../../cli/tarball.js';
import { run } from '../../pack/install.js';
import { temporaryProject } from '../../project.js';
import { run as runCommand, runOk } from '../../command-line.js';
import {
  copyProject,
  eighthPackageRelease,
  fifthPackageRelease,
  ninthPackageRelease,
  packageRelease,
  readCutOver,
  restoreDatabase,
  seventhPackageRelease,
  sixthPackageRelease,
  tenthPackageRelease,
  withoutTarball,
} from '../../release/fixture.js';
import { query } from '../../query.js';
import { readText } from '../../files.js';
import { isLong, repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { compile } from '../../outbox-code/problems.js';
import { copyPackedRuntime } from './packed-runtime.js';
import { eventually } from '../relay/relay-kit.js';
import { freshDatabase, ownBroker, service } from '../service.js';

interface Stack {
  readonly database: 'postgresql' | 'mysql' | 'mongodb';
  readonly type: 'module' | 'commonjs';
  readonly packages: readonly string[];
  /** Declares `db`. */
  readonly open: string;
  /** The ORM's schema, which is not on the connection's search path. */
  readonly schema?: string;
  readonly start?: string;
  /** Inserts a row with `title` into `notes`. */
  readonly insert: string;
  readonly files?: Readonly<Record<string, string>>;
}

const stacks: readonly Stack[] = [
  ...withoutRerun<Stack>({
    database: 'postgresql',
    type: 'module',
    packages: ['knex', 'pg'],
    open: "import knex from 'knex';\nconst db = knex({ client: 'pg', connection: process.env.DATABASE_URL });",
    insert: "db('notes').insert({ title })",
  }),
  ...repetitions<Stack>(
    {
      database: 'postgresql',
      type: 'commonjs',
      packages: ['typeorm', 'pg'],
      open: "import { DataSource } from 'typeorm';\nconst db = new DataSource({ type: 'postgres', url: process.env.DATABASE_URL });",
      start: 'await db.initialize();',
      insert: "db.query('INSERT INTO notes VALUES ($1)', [title])",
    },
    {
      database: 'postgresql',
      type: 'commonjs',
      packages: ['prisma', '@prisma/client', '@prisma/adapter-pg', '@prisma/client-runtime-utils', 'pg', '@types/pg'],
      open: `import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '../generated/prisma';
const adapter = new PrismaPg({ connectionString: process.env.DATABASE_URL }, { schema: 'notes$live' });
const db = new PrismaClient({ adapter });`,
      schema: 'notes$live',
      insert: 'db.notes.create({ data: { title } })',
      files: {
        'prisma/schema.prisma': `${readFileSync('fixtures/apps/tickets/prisma/schema.prisma', 'utf8')}model notes {\n  title String @id\n}\n`,
      },
    },
    {
      database: 'mysql',
      type: 'module',
      packages: ['drizzle-orm', 'mysql2'],
      open: `import { mysqlTable, text } from 'drizzle-orm/mysql-core';
import { drizzle } from 'drizzle-orm/mysql2';
import { createPool } from 'mysql2/promise';
const notes = mysqlTable('notes', { title: text('title') });
const db = drizzle(createPool(process.env.DATABASE_URL!));`,
      insert: 'db.insert(notes).values({ title })',
      files: {
        'src/explicit-form.ts': `import type { Transaction } from '@outboxify/runtime/database';
import type { MySql2Database } from 'drizzle-orm/mysql2';
export const accept = (db: MySql2Database) => db.transaction(async (tx): Promise<Transaction> => tx);`,
      },
    },
    {
      database: 'postgresql',
      type: 'module',
      packages: ['kysely', 'pg', '@types/pg', 'prom-client'],
      open: `import { Kysely, PostgresDialect } from 'kysely';
import pg from 'pg';
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const db = new Kysely<{ notes: { title: string } }>({ dialect: new PostgresDialect({ pool }) });`,
      insert: "db.insertInto('notes').values({ title }).execute()",
    },
    {
      database: 'mongodb',
      type: 'commonjs',
      packages: ['mongoose'],
      open: "import mongoose from 'mongoose';\nconst db = mongoose.model('Note', new mongoose.Schema({ title: String }));",
      start: 'await mongoose.connect(process.env.DATABASE_URL!);\n  await db.init();',
      insert: 'db.create({ title })',
    },
  ),
];

const application = ({ open, start = '', insert }: Stack, queue: string): string => `import amqp from 'amqplib';
${open}

export async function addNote(channel: amqp.Channel, title: string): Promise<void> {
  await ${insert};
  channel.sendToQueue('${queue}', Buffer.from(JSON.stringify({ title })));
}

async function main(): Promise<void> {
  ${start}
  const channel = await (await amqp.connect(process.env.AMQP_URL!)).createChannel();
  await channel.prefetch(1);
  await channel.consume('${queue}', async function copyNote(message) {
    if (message === null) return;
    const title = 'copy of ' + JSON.parse(message.content.toString()).title;
    await ${insert};
    channel.ack(message);
  });
  await addNote(channel, 'first');
}

void main();
`;

interface Database {
  execute(statements: string): Promise<unknown>;
  column(table: string, name: string): Promise<unknown[]>;
}

async function createDatabase(server: string, url: URL): Promise<Database> {
  if (url.protocol === 'mongodb:') {
    const connection = await mongoose.createConnection(url.href).asPromise();
    onTestFinished(() => connection.dropDatabase().then(() => connection.close()));
    for (const name of ['outbox', 'inbox']) await connection.createCollection(name);
    return {
      execute: () => Promise.resolve(),
      column: async (table, name) => (await connection.collection(table).find().toArray()).map((row) => row[name]),
    };
  }
  const execute = async (statements: string, uri = url.href): Promise<unknown> => {
    if (url.protocol !== 'mysql:') return query(uri, statements);
    const connection = await mysql.createConnection({ uri, multipleStatements: true });
    return (await connection.query(statements).finally(() => connection.end()))[0];
  };
  await execute(`CREATE DATABASE ${url.pathname.slice(1)}`, server);
  onTestFinished(async () => void (await execute(`DROP DATABASE ${url.pathname.slice(1)}`, server)));
  return {
    execute,
    column: async (table, name) => ((await execute(`SELECT ${name} FROM ${table}`)) as object[]).flatMap(Object.values),
  };
}

const rabbitmq = await service('rabbitmq');
const packed = temporaryProject({});
beforeAll(() => copyPackedRuntime(packed));

function unpack(root: string): string {
  const folder = path.join(root, 'node_modules/@outboxify/runtime');
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-xzf', ...readdirSync(packed), '--strip-components=1', '-C', folder], { cwd: packed });
  return folder;
}

const [released, redis] = await Promise.all([freshDatabase(), service('redis')]);

it.skipIf(!released.available || !redis.available)(
  'opens the proof of 0.4.0, and runs its service on this package, with its encrypted rows and its inbox records',
  async () => {
    skipRerun();
    const root = copyProject({ release: packageRelease });
    expect(await runOk(root, ['status'])).toMatchObject({ handlers: [{ proof: { verdict: 'proved' } }] });
    unpack(root);
    for (const name of ['bullmq', 'ioredis', 'knex', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    await runOk(root, ['check']);
    await restoreDatabase(released.url, packageRelease);
    const broker = await ownBroker('redis');
    onTestFinished(() => broker.remove());
    const env = {
      DATABASE_URL: released.url,
      REDIS_URL: broker.url,
      OUTBOX_CUT_OVER_AT: readCutOver(root),
      OUTBOX_MONITORING_PORT: '0',
      // The old rows name the server that they were stored for.
      OUTBOX_SAME_SERVERS: `127.0.0.1:46391=${new URL(broker.url).host}`,
    };
    execFileSync(process.execPath, ['place.js', '4'], { cwd: root, env });
    for (const args of [['src/outbox/relay/main.js'], ['-e', "require('./src/orders').startWorker()"]]) {
      const child = spawn(process.execPath, args, { cwd: root, env, stdio: 'ignore' });
      onTestFinished(() => void child.kill('SIGKILL'));
    }
    // Order 2 was billed before, and its row is still pending.
    await eventually(
      () => query(released.url, 'SELECT 1 FROM inbox'),
      ({ length }) => length === 2 + 3,
      60_000,
    );
    const bills = await query<{ order_id: number }>(released.url, 'SELECT order_id FROM bills ORDER BY 1');
    expect(bills.map((row) => row.order_id)).toEqual([1, 2, 3, 4]);
  },
);

it.skipIf(!released.available || !redis.available)(
  'gives the service of 0.5.0 this package: a scope holds one write, and recovery sends the old row',
  async () => {
    skipRerun();
    const root = copyProject({ release: fifthPackageRelease });
    expect(await runOk(root, ['update', '--write'])).toMatchObject({ reasons: [{ code: 'runtime-package-outdated' }] });
    unpack(root);
    for (const name of ['bullmq', 'ioredis', 'knex', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    await restoreDatabase(released.url, fifthPackageRelease);
    const broker = await ownBroker('redis');
    onTestFinished(() => broker.remove());
    const env = {
      DATABASE_URL: released.url,
      REDIS_URL: broker.url,
      // The old row names the server that it was stored for.
      OUTBOX_SAME_SERVERS: `127.0.0.1:41923=${new URL(broker.url).host}`,
      // It is as old as the release.
      OUTBOX_RECOVERY_MAX_AGE_HOURS: '1000000',
    };
    const script = "const orders = require('./src/orders'); orders.startWorker(); orders.placeOrder(3)";
    const child = spawn(process.execPath, ['-e', `${script}.then(require('./src/outbox').recoverOnce)`], {
      cwd: root,
      env,
      stdio: 'ignore',
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    const readBills = () => query<{ order_id: number }>(released.url, 'SELECT order_id FROM bills ORDER BY 1');
    await eventually(readBills, ({ length }) => length === 3, 60_000);
    expect((await readBills()).map((row) => row.order_id)).toEqual([1, 2, 3]);
    const inOneTransaction = 'SELECT id FROM orders JOIN order_lines ON orders.xmin = order_lines.xmin WHERE id = 3';
    expect(await query(released.url, inOneTransaction)).toEqual([]);
  },
);

it('opens the answers and protections of 0.6.0, and replaces its tarball', async () => {
  skipRerun();
  const root = copyProject({ release: sixthPackageRelease });
  const orders = readText(root, 'src/orders.js');
  await runOk(root, ['check']);
  const { findings } = JSON.parse((await runCommand(root, ['scan'])).stdout) as {
    findings: (Pick<Finding, 'handler' | 'publish' | 'stage'> & { rewrite: { protection: string } })[];
  };
  expect(
    findings
      .map((each) => `${each.handler.name} ${each.publish.destination} ${each.stage} ${each.rewrite.protection}`)
      .sort(),
  ).toEqual([
    'giveOrder orders legacy all-writes',
    'importOrder orders dual-publish all-writes',
    'importOrder reports dual-publish gap',
    'placeOrder orders dual-publish last-write',
    'repeatOrder orders dual-publish all-writes',
  ]);
  // Without the stored answer `only-reads`, this would ask about the gap.
  expect(await runOk(root, ['rewrite', 'giveOrder', '--to', 'dual-publish'])).toMatchObject({
    outcome: 'dry-run',
  });
  await copyPackedRuntime(root);
  await runOk(root, ['update', '--write']);
  // Git does not have the old tarball here, so it stays.
  expect(globSync('*.tgz', { cwd: root }).sort()).toEqual(['outboxify-runtime-0.6.0.tgz', tarball].sort());
  expect(readText(root, 'package.json')).toContain(`file:${tarball}`);
  expect(readText(root, 'src/orders.js')).toBe(orders);
});

it.skipIf(!released.available || !redis.available)(
  'gives the service of 0.6.0 this package, whose recovery sends the old backlog in order',
  async () => {
    skipRerun();
    const root = copyProject({ release: sixthPackageRelease });
    unpack(root);
    for (const name of ['bullmq', 'ioredis', 'knex', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    writeFileSync(path.join(root, 'node_modules/order-stats.js'), 'exports.summarize = async () => {};');
    await restoreDatabase(released.url, sixthPackageRelease);
    expect(await query(released.url, "SELECT 1 FROM outbox WHERE last_error LIKE '%; waits for %'")).toHaveLength(2);
    const broker = await ownBroker('redis');
    onTestFinished(() => broker.remove());
    const env = {
      DATABASE_URL: released.url,
      REDIS_URL: broker.url,
      // The old rows name the server that they were stored for.
      OUTBOX_SAME_SERVERS: `127.0.0.1:42779=${new URL(broker.url).host}`,
    };
    const script = `const orders = require('./src/orders');
orders.startWorker();
orders.queue.waitUntilReady().then(require('./src/outbox').recoverOnce).then(() => orders.importOrder(4));`;
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    const readBills = () => query<{ order_id: number }>(released.url, 'SELECT order_id FROM bills ORDER BY ctid');
    await eventually(readBills, ({ length }) => length === 4, 60_000);
    expect((await readBills()).map((row) => row.order_id)).toEqual([1, 2, 3, 4]);
    await eventually(
      () => query(released.url, "SELECT 1 FROM outbox WHERE status <> 'sent'"),
      ({ length }) => length === 0,
      60_000,
    );
  },
);

it('opens the answers and undo records of 0.7.0', async () => {
  skipRerun();
  const root = copyProject({ release: seventhPackageRelease });
  await runOk(root, ['check']);
  // Without the stored answer `harmless`, this would ask about the gap.
  expect(await runOk(root, ['rewrite', 'giveOrder', '--to', 'dual-publish'])).toMatchObject({ outcome: 'dry-run' });
  await runOk(root, ['inbox', 'bill', '--undo', '--write']);
  for (const handler of ['repeatOrder', 'importOrder', 'placeOrder'])
    await runOk(root, ['rewrite', handler, '--undo', '--write']);
  // The pool stays joined. The publish that `publish-first` has moved is back in its place.
  const readHandlers = (folder: string, file: string): string =>
    readText(folder, file).replace(/^[^]*?(?=async function)/, '');
  expect(readHandlers(root, 'src/orders.js')).toBe(
    readHandlers(seventhPackageRelease.folder, 'originals/src/orders.js'),
  );
});

it.skipIf(!released.available || !redis.available || !isLong())(
  'updates the service of 0.7.0, whose relay still sends a second copy, which its inbox skips',
  async () => {
    const root = copyProject({ release: seventhPackageRelease });
    await runOk(root, ['update', '--write']);
    unpack(root);
    for (const name of ['bullmq', 'ioredis', 'knex', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    writeFileSync(path.join(root, 'node_modules/order-stats.js'), 'exports.sendSample = async () => {};');
    await restoreDatabase(released.url, seventhPackageRelease);
    const broker = await ownBroker('redis');
    onTestFinished(() => broker.remove());
    const script = `const orders = require('./src/orders');
orders.startWorker();
orders.placeOrder(2).then(() => orders.importOrder(3)).then(() => orders.repeatOrder(4));`;
    const env = { DATABASE_URL: released.url, REDIS_URL: broker.url };
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    await eventually(
      () => query(released.url, 'SELECT 1 FROM inbox WHERE duplicates > 0'),
      ({ length }) => length === 4,
      60_000,
    );
    const bills = await query<{ order_id: number }>(released.url, 'SELECT order_id FROM bills ORDER BY 1');
    expect(bills.map((row) => row.order_id)).toEqual([1, 2, 3, 4]);
  },
);

it('opens the answers and undo records of 0.8.0', async () => {
  skipRerun();
  const root = copyProject({ release: eighthPackageRelease });
  await runOk(root, ['check']);
  await runOk(root, ['inbox', 'bill', '--undo', '--write']);
  for (const handler of ['placeOrder', 'repeatOrder', 'reserveOrder', 'importOrder'])
    await runOk(root, ['rewrite', handler, '--undo', '--write']);
  // The pool stays joined.
  const readHandlers = (folder: string, file: string): string =>
    readText(folder, file).replace(/^[^]*?(?=async function)/, '');
  expect(readHandlers(root, 'src/orders.js')).toBe(
    readHandlers(eighthPackageRelease.folder, 'originals/src/orders.js'),
  );
  // These would ask without the stored answers. The runtime of 0.8.0 has no marker.
  for (const handler of ['repeatOrder', 'reserveOrder'])
    await runOk(root, ['rewrite', handler, '--to', 'dual-publish', '--write']);
  expect(readText(root, 'src/orders.js')).not.toContain('harmless');
});

it.skipIf(!released.available || !redis.available)(
  'updates the service of 0.8.0, repeats its stored call, and honours its claims',
  async () => {
    skipRerun();
    const root = copyProject({ release: eighthPackageRelease });
    await copyPackedRuntime(root);
    expect(await runOk(root, ['update', '--write'])).toMatchObject({
      reasons: expect.arrayContaining([
        { code: 'unmarked-call', message: expect.stringMatching(/^'repeatOrder' .* 'sendSample\(id\)'/) },
      ]),
    });
    unpack(root);
    await runOk(root, ['rewrite', 'repeatOrder', '--undo', '--write']);
    await runOk(root, ['rewrite', 'repeatOrder', '--to', 'dual-publish', '--write']);
    for (const name of ['bullmq', 'ioredis', 'knex', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    writeFileSync(path.join(root, 'node_modules/order-locks.js'), 'exports.using = (keys, ms, work) => work();');
    writeFileSync(
      path.join(root, 'node_modules/order-stats.js'),
      "exports.sendSample = () => require('../src/orders').queue.getWaitingCount();",
    );
    await restoreDatabase(released.url, eighthPackageRelease);
    // Recovery sends both old events again: the claim of order 1 is done, and that of order 2 has expired.
    await query(released.url, "UPDATE outbox SET status = 'pending', last_error = 'legacy publish: not confirmed'");
    await query(released.url, 'ALTER TABLE orders ADD tx bigint DEFAULT txid_current()');
    await query(released.url, 'ALTER TABLE outbox ADD tx bigint DEFAULT txid_current()');
    const broker = await ownBroker('redis');
    const reminders = new Queue('reminders', { connection: { url: broker.url } });
    onTestFinished(() => reminders.close().then(() => broker.remove()));
    const script = `const orders = require('./src/orders');
orders.startWorker();
orders.queue.waitUntilReady().then(() => orders.repeatOrder(4)).then(() => orders.importOrder(5));`;
    const env = {
      DATABASE_URL: released.url,
      REDIS_URL: broker.url,
      // The old rows name the server that they were stored for.
      OUTBOX_SAME_SERVERS: `127.0.0.1:41143=${new URL(broker.url).host}`,
    };
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env, stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));

    const read = (statement: string) => expect.poll(() => query(released.url, statement), { timeout: 60_000 });
    await read("SELECT id FROM outbox WHERE status <> 'sent'").toEqual([]);
    await read('SELECT duplicates FROM inbox ORDER BY event_id').toEqual(
      [1, 0, 0, 0].map((duplicates) => ({ duplicates })),
    );
    await read('SELECT order_id AS id FROM bills ORDER BY 1').toEqual([1, 2, 4, 5].map((id) => ({ id })));
    expect(await reminders.getWaiting()).toMatchObject([{ data: { id: 3, dueOn: '1970-01-02T00:00:00.000Z' } }]);
    // The marked call and the marked write have left each new event in the transaction of its order.
    const together = 'SELECT orders.id FROM orders JOIN outbox USING (tx) WHERE orders.id > 3 ORDER BY 1';
    expect(await query(released.url, together)).toEqual([{ id: 4 }, { id: 5 }]);
  },
);

it.each([false, true])('opens the undo records of 0.9.0 (mended: %s)', async (isMended) => {
  skipRerun();
  const root = copyProject({ release: ninthPackageRelease });
  if (isMended) await runOk(withoutTarball(root), ['update', '--write']);
  await runOk(root, ['inbox', 'bill', '--undo', '--write']);
  for (const handler of ['takePayment', 'importOrder', 'placeOrder'])
    await runOk(root, ['rewrite', handler, '--undo', '--write']);
  // The pool stays joined.
  const readHandlers = (folder: string, file: string): string =>
    readText(folder, file).replace(/^[^]*?(?=async function)/, '');
  expect(readHandlers(root, 'src/orders.js')).toBe(readHandlers(ninthPackageRelease.folder, 'originals/src/orders.js'));
});

it.skipIf(!released.available || !rabbitmq.available)(
  'updates the service of 0.9.0, reads its commit notes, sends its row, and honours its fingerprints',
  async () => {
    skipRerun();
    const root = copyProject({ release: ninthPackageRelease });
    await restoreDatabase(released.url, ninthPackageRelease);
    const early = expect.objectContaining({ reason: 'output', at: 'src/orders.js:31', count: 1 });
    expect(await runOk(root, ['status', '--db', released.url])).toMatchObject({
      services: [{ figures: { outbox: { commits: expect.arrayContaining([early]) } } }],
    });
    await copyPackedRuntime(root);
    await runOk(root, ['update', '--write']);
    unpack(root);
    await runOk(root, ['check']);
    for (const name of ['amqplib', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    // Recovery sends the three billed orders again, and the fourth for the first time.
    await query(released.url, "UPDATE outbox SET status = 'pending', last_error = 'legacy publish: not confirmed'");
    for (const table of ['orders', 'outbox'])
      await query(released.url, `ALTER TABLE ${table} ADD tx bigint DEFAULT txid_current()`);
    const script = "const orders = require('./src/orders'); orders.start().then(() => orders.importOrder(5));";
    const env = { DATABASE_URL: released.url, AMQP_URL: rabbitmq.url };
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env, stdio: 'ignore' });
    onTestFinished(() => stopOrders(child));

    const read = (statement: string) => expect.poll(() => query(released.url, statement), { timeout: 60_000 });
    await read('SELECT duplicates FROM inbox ORDER BY 1').toEqual(
      [0, 0, 1, 1, 1].map((duplicates) => ({ duplicates })),
    );
    await read('SELECT order_id AS id FROM bills ORDER BY 1').toEqual([1, 2, 3, 4, 5].map((id) => ({ id })));
    expect(await query(released.url, 'SELECT orders.id FROM orders JOIN outbox USING (tx)')).toEqual([{ id: 5 }]);
  },
);

it.skipIf(!released.available || !rabbitmq.available).each([
  { way: 'update', protectedOrders: [{ order_id: 7 }] },
  { way: 'the package alone', protectedOrders: [] },
])(
  'loses no message that a patch of 0.9.0 acknowledges before a failed commit, with $way',
  async ({ way, protectedOrders }) => {
    skipRerun();
    const root = copyProject({ release: ninthPackageRelease });
    await restoreDatabase(released.url, ninthPackageRelease);
    if (way === 'update') await runOk(withoutTarball(root), ['update', '--write']);
    unpack(root);
    for (const name of ['amqplib', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    // The first transaction that stores an event outlasts held output, and then loses its connection.
    await query(
      released.url,
      `TRUNCATE payments, outbox;
     ALTER TABLE payments ADD tx bigint DEFAULT txid_current();
     ALTER TABLE outbox ADD tx bigint DEFAULT txid_current();
     CREATE SEQUENCE attempts;
     CREATE FUNCTION fail_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
       IF nextval('attempts') = 1 THEN PERFORM pg_sleep(0.2), pg_terminate_backend(pg_backend_pid()); END IF;
       RETURN NEW;
     END $$;
     CREATE TRIGGER fail_once BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION fail_once()`,
    );
    const script = `const orders = require('./src/orders');
orders.pool.on('error', console.error);
orders.start().then(async (channel) => {
  await channel.consume('orders.paid', ({ content }) => console.error('paid ' + content), { noAck: true });
  channel.sendToQueue('payments', Buffer.from('{"id":7}'));
});`;
    const env = { DATABASE_URL: released.url, AMQP_URL: rabbitmq.url };
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env });
    onTestFinished(() => stopOrders(child));
    let log = '';
    child.stderr.on('data', (text) => (log += text));

    await expect.poll(() => log, { timeout: 60_000 }).toContain('paid {"id":7}');

    expect(await query(released.url, 'SELECT is_called FROM attempts')).toEqual([{ is_called: true }]);
    expect(await query(released.url, 'SELECT order_id FROM payments')).toEqual([{ order_id: 7 }]);
    expect(await query(released.url, 'SELECT order_id FROM payments JOIN outbox USING (tx)')).toEqual(protectedOrders);
    expect(log.includes('outboxify update')).toBe(way !== 'update');
  },
);

it('opens the undo records of 0.10.0, with that of its preparing commit', async () => {
  skipRerun();
  const root = withoutTarball(copyProject({ release: tenthPackageRelease }));
  await runOk(root, ['inbox', 'bill', '--undo', '--write']);
  for (const handler of ['placeOrder', 'takePayment', 'placePaidOrder'])
    await runOk(root, ['rewrite', handler, '--undo', '--write']);
  // The pool stays joined.
  const readFunctions = (folder: string, file: string): string =>
    readText(folder, file).replace(/^[^]*?(?=function)/, '');
  expect(readFunctions(root, 'src/orders.js')).toBe(
    readFunctions(tenthPackageRelease.folder, 'originals/src/orders.js'),
  );
});

it.skipIf(!released.available || !rabbitmq.available)(
  'updates the service of 0.10.0, sends its row, honours its claims, and runs its nested scopes and its late call',
  async () => {
    skipRerun();
    const root = copyProject({ release: tenthPackageRelease });
    await restoreDatabase(released.url, tenthPackageRelease);
    await copyPackedRuntime(root);
    await runOk(root, ['update', '--write']);
    unpack(root);
    expect(await runOk(root, ['check'])).toMatchObject({ problems: [] });
    for (const name of ['amqplib', 'pg'])
      symlinkSync(path.resolve('node_modules', name), path.join(root, 'node_modules', name), 'junction');
    // Recovery sends the two billed orders again, and the third for the first time.
    await query(released.url, "UPDATE outbox SET status = 'pending', last_error = 'legacy publish: not confirmed'");
    for (const table of ['orders', 'payments', 'outbox'])
      await query(released.url, `ALTER TABLE ${table} ADD tx bigint DEFAULT txid_current()`);
    const script = `const orders = require('./src/orders');
orders.start().then((channel) => orders.placePaidOrder(4).then(() => channel.sendToQueue('payments', Buffer.from('{"id":3}'))));`;
    const env = { DATABASE_URL: released.url, AMQP_URL: rabbitmq.url };
    const child = spawn(process.execPath, ['-e', script], { cwd: root, env, stdio: 'ignore' });
    onTestFinished(() => stopOrders(child));

    const read = (statement: string) => expect.poll(() => query(released.url, statement), { timeout: 60_000 });
    await read('SELECT duplicates FROM inbox ORDER BY 1').toEqual([0, 0, 1, 1].map((duplicates) => ({ duplicates })));
    await read('SELECT order_id AS id FROM bills ORDER BY 1').toEqual([1, 2, 3, 4].map((id) => ({ id })));
    await read('SELECT message_type AS type FROM payments JOIN outbox USING (tx)').toEqual([{ type: 'orders.paid' }]);
    await read('SELECT message_type AS type FROM orders JOIN outbox USING (tx) ORDER BY 1').toEqual([
      { type: 'orders.paid' },
      { type: 'orders.placed' },
    ]);
  },
);

async function stopOrders(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  const connection = await amqp.connect(rabbitmq.url);
  const channel = await connection.createChannel();
  for (const queue of ['orders.placed', 'orders.paid', 'payments']) await channel.deleteQueue(queue);
  await connection.close();
}

for (const stack of stacks) {
  const { database: dialect, type, packages } = stack;
  const server = await service(dialect === 'postgresql' ? 'postgres' : dialect);
  const prisma = packages[0] === 'prisma' ? await service('prisma') : null;

  it.skipIf(!server.available || !rabbitmq.available || prisma?.available === false)(
    `runs a handler, an inbox and the relay from the tarball: ${packages[0]}, ${dialect}, ${type}`,
    async () => {
      const name = `package_${randomBytes(6).toString('hex')}`;
      const url = Object.assign(new URL(server.url), { pathname: `/${name}` });
      const database = await createDatabase(server.url, url);
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createChannel();
      await channel.assertQueue(name);
      onTestFinished(() => channel.deleteQueue(name).then(() => connection.close()));

      const all = [...packages, 'amqplib', '@types/amqplib', '@types/node'];
      const modules =
        type === 'module'
          ? { module: 'nodenext' }
          : { module: 'commonjs', moduleResolution: 'node10', ignoreDeprecations: '6.0' };
      const options = { target: 'es2022', strict: true, esModuleInterop: true, skipLibCheck: true, outDir: 'dist' };
      const root = temporaryProject({
        'package.json': JSON.stringify({
          name: 'notes',
          type,
          dependencies: Object.fromEntries(all.map((each) => [each, '*'])),
        }),
        'tsconfig.json': JSON.stringify({ compilerOptions: { ...options, ...modules }, include: ['src'] }),
        'src/main.ts': application(stack, name),
        ...stack.files,
      });
      cpSync(packed, root, { recursive: true });
      const tool = dialect === 'mongodb' ? '' : ` --tool sql --database ${dialect}`;
      for (const command of [
        'init --runtime package',
        `migration outbox --write${tool}`,
        `migration inbox --write${tool}`,
        'rewrite addNote --to dual-publish --write',
        'inbox copyNote --write',
        dialect === 'mysql' ? 'relay --repeat --write' : 'relay --repeat --with wake-up --write',
      ])
        await runOk(root, command.split(' '));
      const prefix = stack.schema === undefined ? '' : `${stack.schema}.`;
      if (stack.schema !== undefined) await database.execute(`CREATE SCHEMA ${stack.schema}`);
      await database.execute(`CREATE TABLE ${prefix}notes (title text)`);
      for (const file of globSync('**/*.sql', { cwd: root, absolute: true }))
        await database.execute(readFileSync(file, 'utf8'));

      unpack(root);
      for (const each of all) {
        const installed = [prisma?.url ?? '.', '.']
          .map((at) => path.resolve(at, 'node_modules', each))
          .find(existsSync);
        mkdirSync(path.join(root, 'node_modules', each, '..'), { recursive: true });
        symlinkSync(installed ?? each, path.join(root, 'node_modules', each), 'junction');
      }
      const env = {
        DATABASE_URL: url.href,
        OUTBOX_TEST_DATABASE_URL: url.href,
        OUTBOX_TEST_PRISMA_CLIENT: 'generated/prisma',
        AMQP_URL: rabbitmq.url,
        OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
        OUTBOX_MONITORING_PORT: '0',
        CHECKPOINT_DISABLE: '1',
      };
      const node = async (...args: string[]): Promise<void> => {
        const { code, stdout, stderr } = await run(process.execPath, args, {
          cwd: root,
          env: { ...process.env, ...env },
        });
        expect(code, stdout + stderr).toBe(0);
      };
      if (prisma !== null) await node('node_modules/prisma/build/index.js', 'generate');
      compile(root);
      await node('--import', './dist/outbox/runtime-settings.js', 'node_modules/@outboxify/runtime/dist/check/main.js');

      let log = '';
      for (const script of ['dist/main.js', 'dist/outbox/relay/main.js']) {
        const child = spawn(process.execPath, [script], { cwd: root, env });
        for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += String(chunk)));
        onTestFinished(() => void child.kill('SIGKILL'));
      }
      // The handler and the relay each send the event once.
      const look = async () => ({ log, duplicates: await database.column(`${prefix}inbox`, 'duplicates') });
      await eventually(look, ({ duplicates }) => Number(duplicates) === 1, 60_000);
      expect((await database.column(`${prefix}notes`, 'title')).sort()).toEqual(['copy of first', 'first']);
    },
  );
}
