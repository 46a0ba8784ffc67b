import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

const levels = Array.from(
  { length: 6 },
  (_, at) => `async function level${at + 1}(id) { ${`await level${at}(id); `.repeat(4)}}`,
);

const head = `const { createClient } = require('@clickhouse/client');
const { Queue } = require('bullmq');
const co = require('co');
const knex = require('knex');
const mongoose = require('mongoose');
const { connect } = require('nats');
const { later, locks } = require('some-tools');
const { db } = require('./db');
const queue = new Queue('loans');
const reports = knex({ client: 'pg', connection: process.env.REPORTS_URL });
const clicks = createClient();
const Note = mongoose.model('Note', new mongoose.Schema({}));
async function touch(id) { await db('members').update({ id }); }
let tail = Promise.resolve();
function inTurn(work) { const result = tail.then(work); tail = result.catch(() => {}); return result; }
function* steps(id) { yield db('members').update({ id }); }
async function level0(id) { await db('members').where({ id }).first(); }
${levels.join('\n')}`;

const awkward = {
  otherPool: "await reports('visits').insert({ id });",
  otherPoolRead: "await reports('visits').where({ id }).first();",
  otherOrm: 'await Note.create({ id });',
  otherOrmRead: 'await Note.findOne({ id });',
  otherStore: "await clicks.insert({ table: 'visits', values: [{ id }] });",
  outsideCall: "await touch(id); await fetch('price');",
  outsideCallInExpression: "const both = [await touch(id), await fetch('price')];",
  request:
    "await touch(id); const nats = await connect(); const price = await nats.request('price', id); if (!price) throw new Error();",
  unawaited: 'touch(id).catch(console.error);',
  unawaitedSecond: 'await touch(id); touch(id).catch(console.error);',
  unawaitedEach: '[id].forEach(async (each) => { await touch(each); });',
  timer: 'setTimeout(() => touch(id), 10);',
  callback: 'later(() => touch(id));',
  queryCallback: "db('members').update({ id }).asCallback((error) => console.log(error));",
  generator: 'await co(steps(id));',
  lock: "await locks.using('members', () => touch(id));",
  release: 'const release = await locks.acquire(); try { await touch(id); } finally { release(); }',
  promiseChain: 'await inTurn(() => touch(id));',
  advisoryLock: "await db.raw('SELECT pg_advisory_xact_lock(1)');",
  race: 'await Promise.race([touch(id), later()]);',
  apply: 'await Reflect.apply(touch, null, [id]);',
  stream: "for await (const row of db('members').stream()) await touch(row.id);",
  truncate: "await db('drafts').truncate();",
  largeHelper: 'await level6(id);',
  transactionWithOptions:
    "await db.transaction((trx) => trx('members').update({ id }), { isolationLevel: 'serializable' });",
};

const write = "await db('loans').insert({ id });";
const publish = "await queue.add('lent', { id });";

/** The body of a helper, and that of the handler, in which `helper` stands for it. */
const layouts: Record<string, (code: string) => readonly [string, string]> = {
  'in the handler': (code) => ['', `${code}\n${write}\n${publish}`],
  'in a helper of its own': (code) => [code, `await helper(id);\n${write}\n${publish}`],
  'in the helper that makes the last write': (code) => [`${code}\n${write}`, `await helper(id);\n${publish}`],
};

it.each(Object.entries(layouts))('awkward code before the last write, %s', async (layout, layOut) => {
  const outcomes = await listUnprotected(Object.keys(awkward), layOut);

  // The scope holds the helper's earlier write too. A query that loses a race would keep its connection busy.
  const inHelper = [
    'outsideCallInExpression: conditional',
    'release: gap',
    'promiseChain: gap',
    'race: gap',
    'stream: conditional',
    'truncate: conditional',
  ];
  expect(outcomes).toEqual(layout.includes('makes the last write') ? inHelper : []);
});

it.each([
  ['after the last write', (code: string) => `${write}\n${code}`],
  ['before a write that may not run', (code: string) => `${code}\nif (id > 1) ${write}`],
])('a write that commits by itself is not called protected %s', async (_, toHelper) => {
  const names = ['otherPool', 'otherOrm', 'otherStore', 'transactionWithOptions'];

  const outcomes = await listUnprotected(names, (code) => [toHelper(code), `await helper(id);\n${publish}`]);

  expect(outcomes).toEqual([
    'otherPool: database',
    'otherOrm: several-data-sources',
    'otherStore: gap',
    'transactionWithOptions: gap',
  ]);
});

/** Returns each handler that is not protected unasked, with the kind of its question or its refusal. */
async function listUnprotected(names: readonly string[], layOut: (typeof layouts)[string]) {
  const functions = names.map((name) => {
    const [helper, handler] = layOut(awkward[name]);
    return `async function ${name}Helper(id) {\n${helper}\n}
exports.${name} = async function ${name}(id) {\n${handler.replace('helper', `${name}Helper`)}\n};`;
  });
  const { run } = await plannedProject(
    {
      'src/db.js': "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n",
      'src/loans.js': [head, ...functions].join('\n'),
    },
    ['bullmq', 'nats', '@clickhouse/client'],
  );

  const { findings } = await run('scan');

  return names.flatMap((name) => {
    const { rewrite } = findings.find(({ handler, publish }) => handler.name === name && publish.bus === 'bullmq');
    const objections = [...(rewrite.questions ?? []), ...(rewrite.reasons ?? [])];
    const isProtected = objections.length === 0 && /^(?:last-write|all-writes)$/.test(rewrite.protection);
    return isProtected
      ? []
      : `${name}: ${objections[0]?.id?.split(':')[0] ?? objections[0]?.code ?? rewrite.protection}`;
  });
}
