import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runInNewContext } from 'node:vm';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { readTree, root } from './harness.js';

// What the rewritten code does is the oracle's matter. These tests are about verdicts, answers and stages.

const head = `const axios = require('axios');
const { db } = require('./db');
const { announce, cancel, enqueue } = require('./events');
`;

async function service(handlers: Readonly<Record<string, string>>) {
  const functions = Object.entries(handlers).map(
    ([name, body]) => `exports.${name} = async function ${name}${body};\n`,
  );
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', kafkajs: '2', bullmq: '5' } }),
    'src/db.js': "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n",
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
  await run('init');
  await run('migration', 'outbox', '--write');
  const stages = async () => (await run('scan')).findings.map(({ handler, stage }) => `${handler.name} ${stage}`);
  return { cwd, run, stages, file: path.join(cwd, 'src/orders.js') };
}

const save = "await db('orders').insert(order);";
const plain = `(order) {\n  ${save}\n  await announce(order);\n}`;

test('handlers that share a wrapper move one at a time, up to outbox-only', async () => {
  const { run, stages } = await service({ place: plain, renew: plain });
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(await stages()).toEqual(['place dual-publish', 'renew legacy']);
  const second = await run('rewrite', 'renew', '--to', 'dual-publish', '--write');
  expect(second.files.map((file) => file.path).filter((file) => file.startsWith('src/'))).toEqual(['src/orders.js']);
  await run('rewrite', 'place', '--to', 'outbox-only', '--force', 'test', '--write');
  expect(await stages()).toEqual(['renew dual-publish']);
});

test('a write that loses its enlist makes the handler legacy again', async () => {
  const { run, stages, file } = await service({ place: plain });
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
  const { run, stages, file } = await service({ place: joined, one: caller, other: caller });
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

test('a handler that only some callers run in a transaction is refused', async () => {
  const { run } = await service({
    place: joined,
    one: caller,
    other: '(order) {\n  await exports.place(order, db);\n}',
  });
  const { reasons } = await run('rewrite', 'place', '--to', 'dual-publish');
  expect(reasons.map(({ code }) => code)).toContain('transaction-handed-in');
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
  const modules = { ClientProxyFactory: { create: (options) => options }, ConfigService: 'config' };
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
  expect(choices.map(({ value }) => value)).toEqual(['after', 'inside']);
  const command = ['rewrite', 'place', '--to', 'dual-publish', '--write'];
  expect(await run(...command)).toMatchObject({ code: 1, outcome: 'refused', questions: [{ id }] });
  expect((await outboxify([...command, '--answer', `${id}=later`], { cwd })).code).toBe(2);
  expect((await run(...command, '--answer', `${id}=after`)).outcome).toBe('written');
  expect(JSON.parse(readFileSync(path.join(cwd, 'outboxify.json'), 'utf8')).answers).toEqual({ [id]: 'after' });
  expect(await stages()).toEqual(['place dual-publish']);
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
  const { run, stages, file } = await service({
    pay: ownCommit('order, res, next', 'next(error);'),
    place: '(order) {\nawait exports.insert(order);\nawait announce(order);\n}',
    insert: "(order, given) {\nawait (given ?? db)('orders').insert(order);\n}",
  });
  await run('rewrite', 'pay', '--to', 'dual-publish', '--answer', 'send:src/orders.js:pay=go-on', '--write');
  await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(await stages()).toEqual(['pay dual-publish', 'place dual-publish']);
  const failure = new Error('commit');
  const [exports, seen] = [{}, []];
  runInNewContext(readFileSync(file, 'utf8'), {
    exports,
    require: () => ({ withOutbox: () => Promise.reject(failure) }),
  });
  await exports.pay({}, {}, (error) => seen.push(error));
  expect(seen).toEqual([failure]);
});

test('each hazard gets its question or its reason', async () => {
  const between = (code: string, parameters = 'order') =>
    `(${parameters}) {\n${save}\n${code}\nawait announce(order);\n}`;
  const expected = {
    throws: [between("if (order.late) throw new Error('late');"), 'throw'],
    unawaited: [between("db('log').insert(order).then(() => {});"), 'unawaited'],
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
      `(order) {\n${save}\n(async () => { await announce(order); await db('log').insert(order); })();\n}`,
      'order',
    ],
    marksSent: [`(order) {\nawait announce(order);\n${save}\n}`, 'order'],
    replaces: [between('await cancel(order.id);'), 'publisher-does-more'],
    neverRuns: [between("db('log').insert(order);"), 'write-not-awaited'],
    timer: [between("setTimeout(async () => { await db('log').insert(order); });"), 'write-in-closure'],
    truncates: [between("await db('log').truncate();"), 'query-unsupported'],
    handedIn: [between("await db('log').insert(order).transacting(trx);", 'order, trx'), 'transaction-handed-in'],
    readsJob: [
      `(order) {\n${save}\nconst job = await enqueue(order);\nconsole.log(order[job.id]);\nreturn job;\n}`,
      'publish-result-used',
    ],
    isolated: [
      "(order) {\nawait db.transaction(async (trx) => { await trx('orders').insert(order); }, { isolationLevel: 'serializable' });\nawait announce(order);\n}",
      'transaction-shape',
    ],
    builder: [between("const query = db('log').where(order);\nawait query;"), 'query-builder-outside'],
  };
  const { run } = await service(Object.fromEntries(Object.entries(expected).map(([name, [body]]) => [name, body])));
  const { findings } = await run('scan');
  for (const [name, [, verdict]] of Object.entries(expected)) {
    const { reasons, questions = [] } = findings.find(({ handler }) => handler.name === name).rewrite;
    const found = reasons.length > 0 ? reasons.map(({ code }) => code) : questions.map(({ id }) => id.split(':')[0]);
    expect.soft(found, name).toContain(verdict);
  }
});

test('a call is not deferred if it may change what the span uses, or if its variables change', async () => {
  const { run } = await service({
    changes: `(order) {\n${save}\nawait order.recalculate();\nawait announce(order);\n}`,
    reads: `(order) {\nlet step = 1;\n${save}\nawait axios.post('/audit', step);\nstep = 2;\nawait announce(order);\n}`,
  });
  const choices = (await run('scan')).findings.map(({ rewrite }) =>
    rewrite.questions[0].choices.map(({ value }) => value),
  );
  expect(choices).toEqual([['inside'], ['inside']]);
});

test('a refusal has all of its reasons and a snippet, and touches no file', async () => {
  const { cwd, run } = await service({
    place: `(order) {\n${save}\nawait db('log').truncate();\nreturn await enqueue(order);\n}`,
  });
  const before = readTree(cwd);
  const { reasons, snippet } = await run('rewrite', 'place', '--to', 'dual-publish', '--write');
  expect(reasons.map(({ code }) => code).sort()).toEqual(['publish-result-used', 'query-unsupported']);
  expect(snippet).toContain('await store(');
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
