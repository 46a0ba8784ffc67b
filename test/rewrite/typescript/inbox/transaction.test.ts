import { AsyncLocalStorage } from 'node:async_hooks';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runInNewContext } from 'node:vm';
import { expect, test, vi } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { unusedTarball } from '../../../cli/tarball.js';
import { temporaryProject } from '../../../project.js';

// What the rewritten code does is the oracle's matter. These tests are about who is a subscriber, verdicts and answers.

vi.setConfig({ testTimeout: 180_000 });

async function project(dependencies: Readonly<Record<string, string>>, files: Readonly<Record<string, string>>) {
  const cwd = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({ name: 'bills', dependencies }),
    ...files,
  });
  const run = async (...args: string[]) => {
    const { stdout, code } = await outboxify([...args, '--format', 'json'], { cwd });
    return { code, ...JSON.parse(stdout) };
  };
  await run('init', '--runtime', 'package');
  for (const role of ['outbox', 'inbox']) await run('migration', role, '--form', 'captured', '--write');
  const guarded = async () =>
    Object.fromEntries((await run('scan')).subscribers.map(({ name, inbox }) => [name, inbox]));
  return { cwd, run, guarded };
}

const save = "await db('bills').insert(order);";

/** Each function is subscribed through the project's own wrapper. */
function service(functions: Readonly<Record<string, string>>, handOn = 'JSON.parse(msg.content.toString())') {
  const entries = Object.entries(functions);
  return project(
    { knex: '3', pg: '8', amqplib: '0.10', axios: '1' },
    {
      'src/db.js': "const knex = require('knex');\nconst db = knex({ client: 'pg' });\nmodule.exports = { db };\n",
      'src/broker.js': `const amqp = require('amqplib');
let channel;
exports.connect = async () => {
  channel = await (await amqp.connect('amqp://broker')).createChannel();
};
exports.subscribe = (queue, handle) =>
  channel.consume(queue, async (msg) => {
    await handle(${handOn});
    channel.ack(msg);
  });
exports.announce = (body) => channel.publish('bills', 'bill.made', Buffer.from(JSON.stringify(body)));
`,
      'src/bills.js': `const axios = require('axios');
const { announce, subscribe } = require('./broker');
const { db } = require('./db');

${entries.map(([name, body]) => `async function ${name}${body}\n`).join('\n')}
exports.start = () => {
${entries.map(([name]) => `  subscribe('${name}-queue', ${name});`).join('\n')}
};
`,
    },
  );
}

const plain = `(order) {\n  ${save}\n}`;

test.each(['tries++', 'tries <<= 1', '[tries] = [tries + 1]', 'for (tries of [2]);'])(
  'a part of the message that %s changes stays a variable',
  async (change) => {
    const { cwd, run } = await service({
      paid: `({ tries }) {\n  ${change}\n  await db('bills').insert({ tries });\n}`,
    });
    expect(await run('inbox', '--transaction', 'paid', '--write')).toMatchObject({ outcome: 'written' });
    const [declaration] = /\w+ \{ tries \} = message;/.exec(readFileSync(path.join(cwd, 'src/bills.js'), 'utf8'));
    expect(runInNewContext(`${declaration}\n${change}\ntries`, { message: { tries: 1 } })).toBe(2);
  },
);

test('the functions behind a wrapper are subscribers, and each gets its own inbox', async () => {
  const { cwd, run, guarded } = await service({
    placed: plain,
    paid: `({ id }) {\n  await db('bills').insert({ id });\n}`,
  });
  const before = readFileSync(path.join(cwd, 'src/bills.js'), 'utf8');
  expect(await guarded()).toEqual({ placed: false, paid: false });
  await run('inbox', '--transaction', 'placed-queue', '--write');
  expect(await guarded()).toEqual({ placed: true, paid: false });
  await run('inbox', 'placed', '--undo', '--write');
  expect(readFileSync(path.join(cwd, 'src/bills.js'), 'utf8')).toBe(before);
  await run('inbox', '--transaction', 'paid', '--write');
  expect(await guarded()).toEqual({ placed: false, paid: true });

  const file = path.join(cwd, 'src/db.js');
  writeFileSync(file, readFileSync(file, 'utf8').replace('joinPool(', '('));
  expect(await guarded()).toEqual({ placed: false, paid: false });
});

test('the inbox is asked once for a message, also where all of the work is in a loop', async () => {
  const { cwd, run } = await service({ placed: `(cart) {\n  for (const order of cart.orders) {\n    ${save}\n  }\n}` });
  await run('inbox', '--transaction', 'placed', '--write');
  const calls = [];
  const modules = {
    subscribe: (_, handle) => calls.push(handle({ orders: [1, 2] })),
    withInbox: (_, work) => (calls.push('inbox'), work()),
    db: () => ({ insert: (order) => calls.push(order) }),
  };
  const exports = {};
  runInNewContext(readFileSync(path.join(cwd, 'src/bills.js'), 'utf8'), { exports, require: () => modules });
  exports.start();
  await Promise.all(calls);
  expect(calls.filter((each) => typeof each !== 'object')).toEqual(['inbox', 1, 2]);
});

test('a wrapper that hands on only a part of the message is refused', async () => {
  const { run } = await service({ placed: plain }, 'JSON.parse(msg.content.toString()).data');
  expect((await run('inbox', 'placed')).reasons).toMatchObject([{ code: 'message-part' }]);
});

test.each([
  ['for (const line of order.lines) { if (!line) break; await handle(order, line); }', ['subscriber-shape']],
  ['for (let tries = 0; tries < 3; tries += 1) { try { await handle(order); break; } catch {} }', []],
])('a wrapper may retry a subscriber, but not call it for each part of a message: %s', async (loop, codes) => {
  const { cwd, run } = await service({ placed: plain });
  const file = path.join(cwd, 'src/broker.js');
  const handOn = `const order = JSON.parse(msg.content.toString());\n${loop}`;
  writeFileSync(file, readFileSync(file, 'utf8').replace(/await handle.*/, handOn));
  expect((await run('inbox', 'placed')).reasons.map(({ code }) => code)).toEqual(codes);
});

test.each(['inbox', 'rewrite inbox'])('a subscriber that publishes ends with both tables: %s', async (commands) => {
  const { run, guarded } = await service({ placed: `(order) {\n  ${save}\n  announce(order);\n}` });
  for (const command of commands.split(' '))
    expect(
      (
        await run(
          command,
          'placed',
          ...(command === 'rewrite' ? ['--to', 'dual-publish'] : ['--transaction']),
          '--write',
        )
      ).code,
    ).toBe(0);
  expect(await guarded()).toEqual({ placed: true });
  expect((await run('scan')).findings).toMatchObject([{ stage: 'dual-publish' }]);
  await run('rewrite', 'placed', '--to', 'outbox-only', '--force', 'test', '--write');
  expect((await run('scan')).findings).toEqual([]);
});

test('a subscriber without a write is asked about, and each answer opens the gate of the relay', async () => {
  const call = "(order) {\n  await axios.post('/mail', order);\n}";
  const { run } = await service({
    after: call,
    before: call,
    same: call,
    place: `(order) {\n${save}\nannounce(order);\n}`,
  });
  await run('inbox', '--transaction', 'place', '--write');
  const { questions } = await run('inbox', '--transaction', 'after');
  expect(questions[0].choices.map(({ value }) => value)).toEqual(['record-after', 'record-before', 'idempotent']);
  for (const name of ['after', 'before'])
    await run('inbox', name, '--answer', `effect:src/bills.js:${name}=record-${name}`, '--write');
  expect((await run('inbox', 'same', '--idempotent', ' ', '--write')).code).toBe('answer-invalid');
  await run('inbox', 'same', '--idempotent', 'the partner drops */ repeats\nby id', '--write');
  expect((await run('scan')).subscribers).toMatchObject([
    { inbox: true },
    { inbox: true },
    { inbox: false, idempotent: 'the partner drops * / repeats by id' },
    { inbox: true },
  ]);
  expect((await run('relay', '--write')).code).toBe(0);
});

test('a function that is subscribed several times with different values is asked about', async () => {
  const { run } = await project(
    { knex: '3', pg: '8', bullmq: '5' },
    {
      'src/worker.js': `const { Worker } = require('bullmq');
const db = require('knex')({ client: 'pg' });
const recorder = (kind) => async (job) => db('ledger').insert({ kind, id: job.id });
new Worker('factory', recorder('debit'));
new Worker('factory', recorder('tax'));
for (const kind of ['eu', 'us']) new Worker('loop', async (job) => db('ledger').insert({ kind, id: job.id }));
class Listener {
  listen() {
    new Worker('base', async (job) => db(this.table).insert(job.data));
  }
}
class Bills extends Listener {}
class Taxes extends Listener {}
new Bills().listen();
new Taxes().listen();
function start(table) {
  new Worker('once', async (job) => db(table).insert(job.data));
}
start('bills');
`,
    },
  );
  for (const line of [4, 7, 10])
    expect((await run('inbox', '--transaction', `src/worker.js:${line}`)).questions).toMatchObject([
      { id: expect.stringMatching(/^subscriptions:/) },
    ]);
  expect((await run('inbox', '--transaction', 'once')).outcome).toBe('dry-run');
});

test('a job that is taken apart keeps its id, and a mail can be recorded through a default export', async () => {
  const { cwd, run } = await project(
    { knex: '3', pg: '8', bullmq: '5', axios: '1' },
    {
      'src/db.js': "module.exports = require('knex')({ client: 'pg' });\n",
      'src/main.js': "require('./db');\n",
      'src/never-imported.js': "module.exports = require('knex')({ client: 'pg' });\n",
      'src/worker.js': `const { Worker } = require('bullmq');
const axios = require('axios');
async function mail({ data }) {
  await axios.post('/mail', data);
}
new Worker('mails', mail);
`,
    },
  );
  await run('inbox', 'mail', '--answer', 'effect:src/worker.js:mail=record-after', '--write');
  const [job, db, seen] = [{ id: '7', data: {} }, {}, []];
  const modules = {
    Worker: function (_, work) {
      work(job);
    },
    withInbox: ({ message, database }) => seen.push(message === job, database() === db),
  };
  runInNewContext(readFileSync(path.join(cwd, 'src/worker.js'), 'utf8'), {
    require: (name) => (name === './db' ? db : modules),
  });
  expect(seen).toEqual([true, true]);
});

test('a query that is handed its callback by name is refused', async () => {
  const { run } = await project(
    { pg: '8', bullmq: '5' },
    {
      'src/worker.js': `const pool = new (require('pg').Pool)();
const save = require('util').promisify((id, done) => pool.query('DELETE FROM bills WHERE id = $1', [id], done));
new (require('bullmq').Worker)('bills', async (job) => {
  await save(job.id);
});
`,
    },
  );
  expect((await run('inbox', '--transaction', 'bills')).reasons).toContainEqual(
    expect.objectContaining({ code: 'write-in-closure' }),
  );
});

test('a write to another kind of database stays outside the transaction, after a question', async () => {
  const { cwd, run, guarded } = await project(
    { knex: '3', pg: '8', mongoose: '8', bullmq: '5' },
    {
      'src/worker.js': `const { AsyncLocalStorage } = require('node:async_hooks');
const { Worker } = require('bullmq');
const db = require('knex')({ client: 'pg' });
const Log = require('mongoose').model('Log');
const context = new AsyncLocalStorage();
function log(text) {
  setImmediate(() => Log.create({ text }));
}
async function bill({ data: order }) {
  log('billing');
  await context.run({}, () => db('bills').insert(order));
}
async function archive(job) {
  await Log.create(job.data);
}
new Worker('bills', bill);
new Worker('archive', archive);
`,
    },
  );
  const [question, ...others] = (await run('inbox', '--transaction', 'bill')).questions;
  expect([question.id, others]).toEqual([expect.stringMatching(/^other-database:/), []]);
  await run('inbox', 'bill', '--answer', `${question.id}=yes`, '--write');
  await run('inbox', 'archive', '--answer', 'effect:src/worker.js:archive=record-after', '--write');
  expect(await guarded()).toEqual({ bill: true, archive: true });

  const calls = [];
  const workers = [];
  const modules = {
    AsyncLocalStorage,
    Worker: function (_, work) {
      workers.push(work);
    },
    model: () => ({ create: () => calls.push('mongoose') }),
    withInbox: (_, work) => (calls.push('inbox'), work()),
    joinPool: () => () => ({ insert: () => calls.push('joined') }),
  };
  runInNewContext(readFileSync(path.join(cwd, 'src/worker.js'), 'utf8'), {
    require: (name) => (name === 'knex' ? () => ({}) : modules),
    setImmediate: (callback) => callback(),
  });
  for (const work of workers) await work({ data: {} });
  expect(calls).toEqual(['inbox', 'mongoose', 'joined', 'inbox', 'mongoose']);
});

test('what the work tells the broker must not be lost on a duplicate', async () => {
  const consumer = (queue: string, body: string) =>
    `channel.consume('${queue}', async (msg) => {\nconst order = JSON.parse(msg.content);\n${body}\n});`;
  const { run } = await project(
    { knex: '3', pg: '8', amqplib: '0.10' },
    {
      'src/main.js': `const db = require('knex')({ client: 'pg' });
exports.start = async () => {
const channel = await (await require('amqplib').connect('amqp://broker')).createChannel();
${consumer('acks', `if (await db('bills').first()) {\nchannel.ack(msg);\nreturn;\n}\n${save}\nchannel.ack(msg);`)}
${consumer('nacks', `if (await db('bills').first()) return channel.nack(msg);\n${save}\nchannel.ack(msg);`)}
${consumer('flag', `let isDone = false;\nif (order.id) {\nisDone = Boolean(await db('bills').insert(order));\n}\nif (isDone) channel.ack(msg);\nelse channel.nack(msg);`)}
${consumer('concert', `await db('bills').insert({ concert: order.eventId });`)}
};
`,
    },
  );
  expect((await run('inbox', '--transaction', 'acks')).patch).toContain('onDuplicate: () => channel.ack(msg)');
  for (const queue of ['nacks', 'flag'])
    expect((await run('inbox', '--transaction', queue)).reasons).toMatchObject([{ code: 'acknowledge-in-span' }]);
  expect((await run('inbox', '--transaction', 'concert')).questions).toMatchObject([
    { id: expect.stringMatching(/^event-id:/) },
  ]);
});

test.each([
  [
    'a private constant',
    "const db = require('knex')({ client: 'pg' });\nexports.bills = { add: async (order) => db('bills').insert(order) };",
  ],
  [
    'a field',
    "class Bills {\n  constructor() {\n    this.db = require('knex')({ client: 'pg' });\n  }\n  async add(order) {\n    await this.db('bills').insert(order);\n  }\n}\nexports.bills = new Bills();",
  ],
])('the inbox gets the connection that the repository has in %s', async (_, repository) => {
  const { cwd, run } = await project(
    { knex: '3', pg: '8', bullmq: '5' },
    {
      'src/bills.js': `${repository}\n`,
      'src/worker.js':
        "const { Worker } = require('bullmq');\nconst { bills } = require('./bills');\nnew Worker('orders', (job) => bills.add(job.data));\n",
    },
  );
  expect(await run('inbox', '--transaction', 'orders', '--write')).toMatchObject({ outcome: 'written' });
  const pools = [];
  let given;
  const load = (name) => {
    if (name === 'knex') return () => pools[pools.push({}) - 1];
    if (name !== './bills')
      return {
        Worker: function (_, work) {
          work({});
        },
        joinPool: (pool) => pool,
        withInbox: ({ database }) => (given = database()),
      };
    return loaded;
  };
  const loaded = {};
  for (const file of ['bills', 'worker'])
    runInNewContext(readFileSync(path.join(cwd, `src/${file}.js`), 'utf8'), {
      exports: loaded,
      module: { exports: loaded },
      require: load,
    });
  expect(pools).toHaveLength(1);
  expect(given).toBe(pools[0]);
});

test.each(['rewrite inbox', 'inbox rewrite'])(
  'a subscriber that calls a handler stores its event once: %s',
  async (commands) => {
    const { cwd, run, guarded } = await project(
      { '@nestjs/microservices': '11', '@nestjs/typeorm': '11', typeorm: '0.3', pg: '8', typescript: '5' },
      {
        'tsconfig.json': JSON.stringify({ compilerOptions: { target: 'es2021' } }),
        'src/bills.ts': `import { Controller, Inject } from '@nestjs/common';
import { ClientProxy, EventPattern } from '@nestjs/microservices';
import { DataSource } from 'typeorm';
@Controller()
export class Bills {
  constructor(private readonly db: DataSource, @Inject('BUS') private readonly bus: ClientProxy) {}
  @EventPattern('order.placed')
  async placed(order: { id: string }) {
    await this.make(order.id);
  }
  async make(id: string) {
    await this.db.manager.insert('bills', { id });
    this.bus.emit('bill.made', { id });
  }
}
`,
      },
    );
    const commandLines = { rewrite: ['rewrite', 'make', '--to', 'dual-publish'], inbox: ['inbox', 'placed'] };
    for (const command of commands.split(' '))
      expect(await run(...commandLines[command], '--write')).toMatchObject({ outcome: 'written' });
    const text = readFileSync(path.join(cwd, 'src/bills.ts'), 'utf8');
    expect(text.match(/capture\(|store\(/g)).toEqual(['capture(']);
    expect(await run('rewrite', 'make', '--to', 'outbox-only', '--force', 'test', '--write')).toMatchObject({
      outcome: 'written',
    });
    expect(await guarded()).toEqual({ 'Bills.placed': true });
  },
);

test("Nest's subscribers: a command bus, a method that is not async, and a validated class", async () => {
  const { cwd, run, guarded } = await project(
    {
      '@nestjs/microservices': '11',
      '@nestjs/cqrs': '11',
      '@prisma/client': '6',
      'class-validator': '0.14',
      typescript: '5',
    },
    {
      'tsconfig.json': JSON.stringify({ compilerOptions: { target: 'es2021' } }),
      'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\n\nmodel Bill {\n  id String @id\n}\n',
      'src/main.ts':
        "import { ValidationPipe } from '@nestjs/common';\nexport const pipe = new ValidationPipe({ whitelist: true });\n",
      'src/prisma.ts':
        "import { PrismaClient } from '@prisma/client';\nexport class PrismaService extends PrismaClient {}\n",
      'src/order.ts':
        "import { IsString } from 'class-validator';\nexport class Order {\n  @IsString()\n  id: string;\n}\n",
      'src/make-bill.ts': `import { CommandHandler } from '@nestjs/cqrs';
import { PrismaService } from './prisma';
export class MakeBill {
  constructor(readonly id: string) {}
}
@CommandHandler(MakeBill)
export class MakeBillHandler {
  constructor(private readonly prisma: PrismaService) {}
  async execute({ id }: MakeBill) {
    await this.prisma.bill.create({ data: { id } });
  }
}
`,
      'src/bills.ts': `import { Controller } from '@nestjs/common';
import { CommandBus } from '@nestjs/cqrs';
import { EventPattern, Payload } from '@nestjs/microservices';
import { MakeBill } from './make-bill';
import { Order } from './order';
@Controller()
export class Bills {
  constructor(private readonly commands: CommandBus) {}
  @EventPattern('order.placed')
  placed(@Payload() order: Order) {
    return this.commands.execute(new MakeBill(order.id));
  }
  @EventPattern('order.sent')
  async sent(@Payload() order: Order) {
    await this.commands.execute(new MakeBill(JSON.stringify(order)));
  }
  @EventPattern('order.paid')
  async paid(@Payload('id') id: string) {
    await this.commands.execute(new MakeBill(id));
  }
}
`,
    },
  );
  await run('inbox', '--transaction', 'sent', '--write');
  expect(readFileSync(path.join(cwd, 'src/order.ts'), 'utf8')).not.toContain('eventId');
  for (const name of ['placed', 'paid'])
    expect(await run('inbox', '--transaction', name, '--write')).toMatchObject({ outcome: 'written', reasons: [] });
  expect(await guarded()).toEqual({ 'Bills.sent': true, 'Bills.placed': true, 'Bills.paid': true });
  expect(readFileSync(path.join(cwd, 'src/order.ts'), 'utf8')).toMatch(/@IsOptional\(\)[^;]*eventId\?/);
  expect(readFileSync(path.join(cwd, 'src/bills.ts'), 'utf8').match(/ModuleRef\)/g)).toHaveLength(1);
});
