import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runInNewContext } from 'node:vm';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { editFile } from '../../../files.js';
import { outboxify } from '../../../cli/in-process.js';
import { unusedTarball } from '../../../cli/tarball.js';
import { temporaryProject } from '../../../project.js';
import { readTree, root } from '../../../codemods/harness.js';
import { closeGaps } from '../publish-kit.js';

// What the rewritten code does is the oracle's matter. These tests are about verdicts, answers and stages.

const head = `const axios = require('axios');
const limit = require('p-limit')(2);
const { db } = require('./db');
const { announce, cancel, enqueue } = require('./events');
`;

/** Without the join, a scope enlists each query. */
const unjoined = { isJoined: false };
const database = "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n";

async function service(handlers: Readonly<Record<string, string>>, { isJoined = true, isSetUp = true } = {}) {
  const functions = Object.entries(handlers).map(
    ([name, body]) => `exports.${name} = async function ${name}${body};\n`,
  );
  const cwd = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', kafkajs: '2', bullmq: '5' } }),
    'src/db.js': database,
    'src/events.js': `const { Queue } = require('bullmq');
const { Kafka } = require('kafkajs');
const producer = new Kafka({ brokers: [] }).producer();
const queue = new Queue('mail');
exports.announce = async (body) => {
  await producer.send({ topic: 'orders', messages: [{ value: JSON.stringify(body) }] });
};
exports.cancel = (id) => queue.remove(id);
exports.enqueue = (data) => queue.add('send', data);
`,
    'src/orders.js': [head, ...functions].join('\n'),
  });
  const run = async (...args: string[]) => {
    const { stdout, code } = await outboxify([...args, '--format', 'json'], { cwd });
    return { code, ...JSON.parse(stdout) };
  };
  await run('init', '--runtime', 'package');
  if (isSetUp) await run('migration', 'outbox', '--form', 'captured', '--write');
  if (!isJoined) {
    writeFileSync(path.join(cwd, 'src/db.js'), database);
    editFile(cwd, 'src/outbox/index.js', (text) => text.replace(/^.*startRecovery.*\n/gm, ''));
  }
  const stages = async () => (await run('scan')).findings.map(({ handler, stage }) => `${handler.name} ${stage}`);
  return { cwd, run, stages, file: path.join(cwd, 'src/orders.js') };
}

/** For the rules of a scope that is one transaction. */
async function closedService(...args: Parameters<typeof service>) {
  const made = await service(...args);
  closeGaps(made.cwd);
  return made;
}

const save = "await db('orders').insert(order);";
const plain = `(order) {\n  ${save}\n  await announce(order);\n}`;

test('handlers that share a wrapper move one at a time, up to outbox-only', async () => {
  const { run, stages } = await service({ place: plain, renew: plain });
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(await stages()).toEqual(['renew legacy', 'place dual-publish']);
  const second = await run('rewrite', 'renew', '--to', 'dual-publish', '--write');
  expect(second.files.map((file) => file.path).filter((file) => file.startsWith('src/'))).toEqual(['src/orders.js']);
  await run('rewrite', 'place', '--to', 'outbox-only', '--force', 'test', '--write');
  expect(await stages()).toEqual(['renew dual-publish']);
});

test('a write that loses its enlist makes the handler legacy again', async () => {
  const { run, stages, file } = await service({ place: plain }, unjoined);
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  writeFileSync(file, readFileSync(file, 'utf8').replace('enlist(db)', 'db'));
  expect(await stages()).toEqual(['place legacy']);
});

test('undo restores the sources', async () => {
  const { cwd, run } = await service({ place: plain });
  const before = readTree(path.join(cwd, 'src'));
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect((await run('rewrite', 'place', '--undo', '--write')).outcome).toBe('written');
  expect(readTree(path.join(cwd, 'src'))).toEqual(before);
});

const joined = "(order, trx) {\n  await trx('orders').insert(order);\n  await announce(order);\n}";
const caller = '(order) {\n  await db.transaction(async (trx) => {\n    await exports.place(order, trx);\n  });\n}';

test("a handler that runs in its callers' transactions gets its scopes there, and each of them counts", async () => {
  const { run, stages, file } = await service({ place: joined, one: caller, other: caller }, unjoined);
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(await stages()).toEqual(['place dual-publish']);
  const rewritten = readFileSync(file, 'utf8');
  writeFileSync(file, `${rewritten}\nexports.third = async function third${caller};\n`);
  expect(await stages()).toEqual(['place legacy']);
  writeFileSync(file, rewritten);
  await run('rewrite', 'place', '--to', 'outbox-only', '--force', 'test', '--write');
  expect(await stages()).toEqual([]);
  expect(readFileSync(file, 'utf8').match(/'outbox-only'/g)).toHaveLength(2);
});

test('a handler that only some callers run in a transaction needs a joined pool', async () => {
  const handlers = { place: joined, one: caller, other: '(order) {\n  await exports.place(order, db);\n}' };
  const { reasons } = await (await service(handlers, unjoined)).run('rewrite', 'place', '--to', 'dual-publish');
  expect(reasons.map(({ code }) => code)).toContain('transaction-handed-in');
  const { run, stages } = await service(handlers);
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(await stages()).toEqual(['place dual-publish']);
});

test.each([
  [
    'a factory',
    'private readonly client: ClientProxy;',
    "constructor(config: ConfigService) {\nthis.client = ClientProxyFactory.create({ options: { urls: [config.get('URL')] } });\n}",
  ],
  ['a decorator', '@Client({ options: { urls: [process.env.URL] } }) client: ClientProxy;', ''],
])('a Nest client made by %s gets a route that makes the same one', async (_, field, constructor) => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'orders',
      dependencies: { knex: '3', pg: '8', '@nestjs/microservices': '11', typescript: '5' },
    }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { target: 'es2021' } }),
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/orders.ts': `import { Injectable } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { Client, ClientProxy, ClientProxyFactory } from '@nestjs/microservices';
import { db } from './db';
@Injectable()
export class Orders {\n${field}\n${constructor}\nasync place(order: object) {\n${save}\nthis.client.emit('placed', order);\n}\n}\n`,
  });
  for (const args of [
    ['init'],
    ['migration', 'outbox', '--write'],
    ['rewrite', 'Orders.place', '--to', 'dual-publish', '--write'],
  ])
    expect((await outboxify(args, { cwd })).code).toBe(0);
  const route = { exports: {} };
  const code = ts.transpile(readFileSync(path.join(cwd, 'src/outbox/routes/placed.ts'), 'utf8'), {
    module: ts.ModuleKind.CommonJS,
  });
  const modules = {
    ClientProxyFactory: { create: (options) => options },
    ConfigService: 'config',
    recoverRoute: (route) => route,
  };
  runInNewContext(code, { ...route, require: () => modules, process: { env: { URL: 'amqp://broker' } } });
  const find = (token) => (token === 'config' ? { get: () => 'amqp://broker' } : undefined);
  expect(route.exports.placedRoute.findClient(find)).toEqual({ options: { urls: ['amqp://broker'] } });
});

test('a question is listed by scan, checked, and its answer is kept', async () => {
  const { cwd, run, stages } = await service({
    place: `(order) {\n  ${save}\n  await axios.post('/audit', order);\n  await announce(order);\n}`,
  });
  const { rewrite } = (await run('scan')).findings[0];
  expect(rewrite).toMatchObject({ possible: false, reasons: [] });
  const [{ id, choices }] = rewrite.questions;
  expect(choices.map(({ value }) => value)).toEqual(['as-is', 'harmless', 'publish-first', 'close']);
  const command = ['rewrite', 'place', '--to', 'dual-publish', '--write'];
  expect(await run(...command)).toMatchObject({ code: 1, outcome: 'refused', questions: [{ id }] });
  expect((await outboxify([...command, '--answer', `${id}=later`], { cwd })).code).toBe(2);
  expect((await run(...command, '--answer', `${id}=as-is`)).outcome).toBe('written');
  expect(JSON.parse(readFileSync(path.join(cwd, 'outboxify.json'), 'utf8')).answers).toEqual({ [id]: 'as-is' });
  expect(await stages()).toEqual(['place dual-publish']);
});

test('one answer serves every handler that reaches a call, and an answer for one handler still counts', async () => {
  const calling = `(order) {\nawait exports.insert(order);\nawait announce(order);\n}`;
  const { run } = await closedService({
    place: calling,
    renew: calling,
    copy: calling,
    insert: `(order) {\n${save}\norder.audit = await axios.post('/audit', order);\n}`,
  });
  const rewrite = (name, ...more) => run('rewrite', name, '--to', 'dual-publish', '--write', ...more);
  const ids = (await run('scan')).findings.flatMap(({ rewrite }) => rewrite.questions.map(({ id }) => id));
  expect(new Set(ids).size).toBe(1);
  expect((await rewrite('copy', '--answer', 'external:src/orders.js:copy:axios.post=inside')).outcome).toBe('written');
  expect((await rewrite('place', '--answer', `${ids[0]}=inside`)).outcome).toBe('written');
  expect((await rewrite('renew')).outcome).toBe('written');
});

test('before the set-up, scan judges a handler as it will be once the pool is joined', async () => {
  const builder = `(order) {\n${save}\nconst query = db('log').where(order);\nawait query;\nawait announce(order);\n}`;
  const { run } = await service({ place: builder }, { isSetUp: false });
  expect((await run('scan')).findings[0].rewrite).toMatchObject({ possible: true, reasons: [{ code: 'no-outbox' }] });
  await run('migration', 'outbox', '--write');
  expect((await run('rewrite', 'place', '--to', 'dual-publish')).outcome).toBe('dry-run');
});

const ownCommit = (parameters: string, onError: string) => `(${parameters}) {
const trx = await db.transaction();
try {
await trx('orders').insert(order);
await trx.commit();
await announce(order);
} catch (error) {
await trx.rollback();
${onError}
}
}`;

test('a failed commit goes to next, and a query on a choice of handles is enlisted', async () => {
  const { run, stages, file } = await service(
    {
      pay: ownCommit('order, res, next', 'next(error);'),
      place: '(order) {\nawait exports.insert(order);\nawait announce(order);\n}',
      insert: "(order, given) {\nawait (given ?? db)('orders').insert(order);\n}",
    },
    unjoined,
  );
  await run('rewrite', 'pay', '--to', 'dual-publish', '--answer', 'send:src/orders.js:pay=go-on', '--write');
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(await stages()).toEqual(['pay dual-publish', 'place dual-publish']);
  const failure = new Error('commit');
  const [exports, seen] = [{}, []];
  runInNewContext(readFileSync(file, 'utf8'), {
    exports,
    require: () => Object.assign(() => undefined, { withOutbox: () => Promise.reject(failure) }),
  });
  await exports.pay({}, {}, (error) => seen.push(error));
  expect(seen).toEqual([failure]);
});

const between = (code: string, parameters = 'order') =>
  `(${parameters}) {\n${save}\n${code}\nawait announce(order);\n}`;

test.each([true, false])('each hazard gets its question or its reason; joined pool: %s', async (isJoined) => {
  const expected = {
    throws: [between("if (order.late) throw new Error('late');"), 'throw'],
    unawaited: [between("db('log').insert(order).then(() => {});"), isJoined ? 'background' : 'unawaited'],
    forEach: [between("order.lines.forEach(async (line) => { await db('log').insert(line); });"), 'unawaited'],
    caught: [
      `(order) {\n${save}\ntry { await db('log').insert(order); await announce(order); } catch {}\n}`,
      'failure',
    ],
    reportsSend: [
      `(order) {\n${save}\ntry { await announce(order); } catch { return false; }\nreturn true;\n}`,
      'send',
    ],
    ownCommit: [ownCommit('order', 'console.error(error);'), 'commit'],
    marksSentLater: [
      `(order) {\n${save}\n(async () => { await announce(order); await db('sent').insert(order); })();\n}`,
      'order',
    ],
    marksSent: [`(order) {\nawait announce(order);\n${save}\n}`, 'order'],
    replaces: [between('await cancel(order.id);'), 'removal'],
    cancelsInstead: [
      `(order) {\n${save}\nif (order.isOpen) await enqueue(order);\nelse await cancel(order.id);\n}`,
      'removal',
    ],
    throwsInstead: [
      `(order) {\nif (order.isOpen) {\n${save}\n} else throw new Error('closed');\nawait announce(order);\n}`,
      null,
    ],
    throwsAfterCatch: [
      `(order) {\ntry {\n${save}\nif (order.id) { await db('log').insert(order); return; }\n} catch {}\nif (order.late) throw new Error('late');\nawait announce(order);\n}`,
      'throw',
    ],
    announcesFailure: [
      `(order) {\n${save}\nif (order.late) { await announce(order); throw new Error('late'); }\n}`,
      isJoined ? null : 'publish-in-catch',
    ],
    loadsLocally: [
      between("const { customAlphabet } = await import('nanoid');\norder.code = await customAlphabet('01', 4)();"),
      null,
    ],
    loadsClient: [between("const { post } = await import('got');\norder.code = await post('/codes');"), 'external'],
    neverRuns: [between("db('log').insert(order);"), 'write-not-awaited'],
    timer: [
      between("setTimeout(async () => { await db('log').insert(order); });"),
      isJoined ? 'background' : 'write-in-closure',
    ],
    checksAfter: [
      between("await db('seats').insert(order);\norder.n = await db('seats').where({ seat: order.seat }).count();"),
      'visibility',
    ],
    rereads: [between("await db('seats').insert(order);\nawait db('seats').where({ id: order.id });"), null],
    tags: [
      between("for (const name of order.tags) await db('tags').insert({ name }).onConflict().ignore();\norder.n += 1;"),
      'deadlock',
    ],
    locksOther: [
      between(
        "await db('users').where({ id: order.a }).increment('n');\norder.other = await db('users').where({ id: order.b }).forUpdate();",
      ),
      'deadlock',
    ],
    truncates: [between("await db('log').truncate();"), 'query-unsupported'],
    handedIn: [
      between("await db('log').insert(order).transacting(trx);", 'order, trx'),
      isJoined ? null : 'transaction-handed-in',
    ],
    readsJob: [
      `(order) {\n${save}\nconst job = await enqueue(order);\nconsole.log(order[job.id]);\nreturn job;\n}`,
      'result',
    ],
    isolated: [
      "(order) {\nawait db.transaction(async (trx) => { await trx('orders').insert(order); }, { isolationLevel: 'serializable' });\nawait announce(order);\n}",
      'transaction-shape',
    ],
    builder: [
      between("const query = db('log').where(order);\nawait query;"),
      isJoined ? null : 'query-builder-outside',
    ],
    builtUp: [between("let query = db('log');\nif (order.id) query = query.where(order);\nawait query.del();"), null],
    iterates: [
      between("await require('bluebird').each(order.lines, (line) => db('log').insert(line));"),
      isJoined ? null : 'write-in-closure',
    ],
    limited: [between("await limit(() => db('log').insert(order));"), isJoined ? 'callback' : 'write-in-closure'],
    setsLocal: [
      between(`await db.raw("SELECT set_config('app.user', ?, true)", [order.id]);`),
      isJoined ? null : 'query-unsupported',
    ],
    setsSession: [
      between(`await db.raw("SELECT set_config('app.user', ?, false)", [order.id]);`),
      isJoined ? null : 'query-unsupported',
    ],
    ...(isJoined && {
      asserts: [between('assert.ok(order.id);'), 'throw'],
      koaThrows: [between('if (!order.id) ctx.throw(401);'), 'throw'],
      resolvesEarly: [
        "(order) {\nreturn new Promise(async (resolve) => {\nawait db('log').insert(order);\nresolve(order);\nawait announce(order);\n});\n}",
        'external',
      ],
      remembers: [between("if (!this.ids[order.tag]) this.ids[order.tag] = await db('tags').insert(order);"), 'cache'],
      reportsSend: [
        "(order) {\nawait db('log').insert(order);\nconst isSent = await announce(order).then(() => true, () => false);\nreturn { isSent };\n}",
        'send',
      ],
      skipsTaken: [
        between("for (const line of order.lines) await db('tags').insert(line).catch(() => null);"),
        'deadlock',
      ],
      polls: [
        "(order) {\nawait db('log').insert(order);\nif (order.id) {\nawait announce(order);\nwhile (!(await db('done').first())) await new Promise((resolve) => setTimeout(resolve, 9));\n}\n}",
        'external-await',
      ],
      respondsBefore: [
        "(req, res) {\nif (!(await db('log').insert(req.body))) return res.sendStatus(404);\nawait announce(req.body);\n}",
        null,
      ],
      respondsAfter: [
        "(req, res) {\nif (!(await db('log').insert(req.body))) return res.sendStatus(404);\nawait announce(req.body);\nreturn res.json({});\n}",
        'external',
      ],
      settledByTimer: [
        between(
          "await new Promise((resolve) => { setTimeout(async () => { await db('log').insert(order); resolve(); }); });",
        ),
        'write-in-closure',
      ],
      publishedByTimer: [
        "(order) {\nawait db('log').insert(order);\nsetTimeout(() => announce(order));\n}",
        'write-in-closure',
      ],
      keptInField: [between("this.last = (async () => { await db('log').insert(order); })();"), 'write-not-awaited'],
      awaitsList: [between("await order.lines.map(async (line) => { await db('log').insert(line); });"), 'unawaited'],
      recursive: [
        "(order) {\nconst add = async (line) => {\nif (line.isBad) throw new Error('bad');\nawait db('log').insert(line);\nif (line.next) await add(line.next);\n};\nawait add(order);\nawait announce(order);\n}",
        'throw',
      ],
      independent: [
        between(
          "await db.transaction(async (one) => {\nawait one('log').insert(order);\nawait db.transaction((other) => other('notes').insert(order));\n});",
        ),
        'mixed-transactions',
      ],
      parallel: [
        "(order) {\nawait db('orders').insert(order);\nawait Promise.allSettled(order.lines.map((line) => db.transaction(async (trx) => {\nawait trx('log').insert(line);\nawait announce(line);\nawait trx('notes').insert(line);\n})));\n}",
        'catch-in-span',
      ],
    }),
  };
  const handlers = Object.fromEntries(Object.entries(expected).map(([name, [body]]) => [name, body]));
  const { cwd, run } = await service(handlers, { isJoined });
  if (isJoined) {
    const verdicts = (await run('scan')).findings.map(({ handler, rewrite: { reasons, questions = [] } }) => [
      handler.name,
      [...reasons.map(({ code }) => code), ...questions.map(({ id }) => id.split(':')[0])].join(' '),
    ]);
    // A default scope has an answer to all others, at worst a gap.
    expect(Object.fromEntries(verdicts.filter(([, verdict]) => !/^(?:gap)?$/.test(verdict)))).toEqual({
      marksSent: 'order',
    });
  }
  closeGaps(cwd);
  const { findings } = await run('scan');
  for (const [name, [, verdict]] of Object.entries(expected)) {
    const { reasons, questions = [] } = findings.find(({ handler }) => handler.name === name).rewrite;
    const found = reasons.length > 0 ? reasons.map(({ code }) => code) : questions.map(({ id }) => id.split(':')[0]);
    // What keeps the legacy behaviour is a default. Without a join, a scope cannot keep its work after a throw.
    const note = {
      failure: /stays caught/,
      background: /Nothing waits/,
      ...(isJoined && { throw: /can follow a write/ }),
    }[verdict];
    if (note !== undefined && found.length === 0)
      expect.soft(JSON.stringify(await run('rewrite', name, '--to', 'dual-publish')), name).toMatch(note);
    else if (verdict === null) expect.soft(found, name).toEqual([]);
    else expect.soft(found, name).toContain(verdict);
  }
});

test('work that can deadlock is repeated only if it has no other effect, and a slow call gets more time', async () => {
  const move =
    "await db('stock').where({ id: order.from }).decrement('n');\nawait db('stock').where({ id: order.to }).increment('n');";
  const { run, file } = await closedService({
    pure: between(move),
    counts: between(`${move}\norder.moves += 1;`),
    collects: between(`${move}\norder.log.push(1);`),
    slow: between("await axios.post('/audit', order);"),
  });
  const rewrite = (name, ...more) => run('rewrite', name, '--to', 'dual-publish', '--write', ...more);
  for (const name of ['counts', 'collects'])
    expect((await rewrite(name)).questions).toMatchObject([{ id: expect.stringMatching(/^deadlock:/) }]);
  await rewrite('pure');
  await rewrite('slow', '--answer', `${(await rewrite('slow')).questions[0].id}=inside`);
  const [exports, options] = [{}, []];
  runInNewContext(readFileSync(file, 'utf8'), {
    exports,
    require: () => Object.assign(() => undefined, { withOutbox: (given) => options.push(given) }),
  });
  for (const name of ['pure', 'slow']) await exports[name]({});
  expect(options.map(({ retry, idleMs }) => [retry, idleMs])).toEqual([
    [true, undefined],
    [undefined, 60_000],
  ]);
});

test('only the hooks of the written model and operation count, until one of them writes', async () => {
  const model = (name, hooks) => `class ${name} extends Model {\n${hooks}\n}\n`;
  const handler = (name, write) =>
    `exports.${name} = async function ${name}(row) {\nawait ${write};\nawait queue.add('${name}', row);\n};\n`;
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'orders',
      dependencies: { objection: '3', knex: '3', pg: '8', bullmq: '5' },
    }),
    'src/orders.js': [
      "const { Queue } = require('bullmq');\nconst { Model } = require('objection');\nconst knex = require('knex');\n",
      "Model.knex(knex({ client: 'pg' }));\nconst queue = new Queue('mail');\n",
      model('Audit', "async $afterInsert() { await fetch('https://audit.example'); }"),
      model('Order', 'async $afterUpdate() { await Audit.query().insert({}); }'),
      handler('place', 'Order.query().insert(row)'),
      handler('change', 'Order.query().patch(row)'),
      handler('audit', 'Audit.query().insert(row)'),
    ].join(''),
  });
  const { findings } = JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout);
  const asked = findings.map(({ handler, rewrite }) => [handler.name, rewrite.protection]);
  expect(Object.fromEntries(asked)).toEqual({ place: 'all-writes', change: 'conditional', audit: 'gap' });
});

test.each([
  ['queries', 'await Audit.create({});', [], false],
  ['catches the error of a query', 'await Audit.create({}).catch(() => {});', [], true],
  ['calls out', "await fetch('https://cache.example');", ['hook'], false],
  ['publishes', "await queue.add('saved', {});", [], false],
  ['publishes what has changed', "await queue.add('saved', this.changed());", ['hook'], false],
])('on a joined pool, a hook that %s', async (_, body, verdicts, hasSavepoints) => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { sequelize: '6', pg: '8', bullmq: '5' } }),
    'src/orders.js': `const { Queue } = require('bullmq');
const { Sequelize } = require('sequelize');
const db = new Sequelize(process.env.DATABASE_URL);
const queue = new Queue('mail');
const Order = db.define('order', {});
const Audit = db.define('audit', {});
Order.afterCreate(async () => {\n${body}\n});
exports.place = async function place(order) {\nawait Order.create(order);\nawait queue.add('placed', order);\n};\n`,
  });
  await outboxify(['migration', 'outbox', '--form', 'captured', '--write', '--tool', 'sql'], { cwd });
  const command = ['rewrite', 'place', '--to', 'dual-publish', '--format', 'json'];
  const quiet = JSON.parse((await outboxify(command, { cwd })).stdout);
  if (body.includes('Audit')) expect(quiet.patch).toContain("protection: 'last-write'");
  else expect(quiet.questions).toMatchObject([{ id: 'gap:src/orders.js:place' }]);
  const { stdout } = await outboxify([...command, '--answer', 'gap=close'], { cwd });
  const { reasons = [], questions = [], patch } = JSON.parse(stdout);
  expect(questions.length > 0 ? questions.map(({ id }) => id.split(':')[0]) : reasons.map(({ code }) => code)).toEqual(
    verdicts,
  );
  expect(patch.includes('savepoints: true')).toBe(hasSavepoints);
  expect(patch.includes('afterCommit(')).toBe(verdicts.length === 0 && body.includes('queue.add'));
});

test('a call is not deferred if it may change what the span uses, or if its variables change', async () => {
  const { run } = await closedService({
    changes: `(order) {\n${save}\nawait order.recalculate();\nawait announce(order);\n}`,
    reads: `(order) {\nlet step = 1;\n${save}\nawait axios.post('/audit', step);\nstep = 2;\nawait announce(order);\n}`,
  });
  const choices = (await run('scan')).findings.map(({ rewrite }) =>
    rewrite.questions[0].choices.map(({ value }) => value),
  );
  expect(choices).toEqual([['inside'], ['inside']]);
});

test('a refusal has all of its reasons and a snippet, and touches no file', async () => {
  const { cwd, run } = await closedService({
    place: `(order) {\n${save}\nawait db('log').truncate();\nreturn (await enqueue(order)).timestamp;\n}`,
  });
  const before = readTree(cwd);
  const { reasons, snippet } = await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(reasons.map(({ code }) => code).sort()).toEqual(['publish-result-used', 'query-unsupported']);
  expect(snippet).toMatch(/no ready patch[^]*await event\.store\(tx, \(\) => enqueue\(order\)\)/);
  expect(readTree(cwd)).toEqual(before);
});

test('the codemod runs under jscodeshift once the wrapper and the route exist', async () => {
  const { run, stages, file } = await service({ place: plain, renew: plain });
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  const transform = path.join(root, 'dist/codemods/dual-publish-scope/index.js');
  const command = path.join(root, 'node_modules/jscodeshift/bin/jscodeshift.js');
  execFileSync(process.execPath, [command, '--no-babel', '--run-in-band', '-t', transform, file]);
  expect(await stages()).toEqual(['place dual-publish', 'renew dual-publish']);
});

test.each([
  ['', ['bike', 'boat']],
  ["queues.ferry = new Queue('ferry');", ['*']],
])('a route allows the queues of a table whose entries are fixed: %s', async (change, destinations) => {
  const { cwd, run, file } = await service({
    place: `(order) {\n${save}\nawait queues[order.way].add('go', order);\n}`,
  });
  const table = "const { Queue } = require('bullmq');\nconst queues = { a: new Queue('bike'), b: new Queue('boat') };";
  writeFileSync(file, `${table}\n${change}\n${readFileSync(file, 'utf8')}`);
  expect((await run('rewrite', 'place', '--to', 'dual-publish', '--write')).outcome).toBe('written');
  const allowed = [...readTree(path.join(cwd, 'src/outbox/routes')).values()].flatMap((text) => {
    const module = { exports: {} };
    runInNewContext(text, { module, exports: module.exports, require: () => ({ recoverRoute: (route) => route }) });
    return Object.values(module.exports).flatMap((route) => route.destinations);
  });
  expect(allowed.sort()).toEqual(destinations);
});
