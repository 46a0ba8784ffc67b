// Other code of the service must work as it did.
import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

const ADD = "await queue.add('due', { id });";

async function refuse(body, more = '') {
  const source = `const { db } = require('./db');
const Redis = require('ioredis');
const queue = new (require('bullmq').Queue)('loans');
const redis = new Redis();
const listener = new Redis();
exports.lend = async function lend(id, outer) {\n${body}\n};\n${more}`;
  const files = { 'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n", 'src/loans.js': source };
  const { rewrite } = await plannedProject(files, ['bullmq', 'ioredis'], null);
  const { outcome, reasons = [] } = await rewrite('lend');
  return outcome === 'written' ? null : reasons.map(({ code }) => code).join();
}

it.each([
  ['route-conflict', "{ state: 'pending' }", ADD],
  [null, "{ state: 'failed' }", ADD],
  [null, "{ state: 'pending' }", "await queue.add('remind', { id });"],
])('gets %s beside a loop over the rows with %s that runs %s', async (refusal, filter, send) => {
  const sweep = `exports.sweep = async () => {
for (const { id } of await db('loans').where(${filter})) {
${send}
await db('loans').where({ id }).update({ state: 'queued' });
}
};`;

  expect(await refuse(`await db('loans').insert({ id, state: 'pending' });\n${ADD}`, sweep)).toBe(refusal);
});

it.each([
  ['publish-options', 'JSON.parse(text)'],
  ['publish-options', '{ ...body, channel }'],
  [null, '{ id: body.id }'],
  [null, '{ body }'],
])('gets %s beside a subscriber that inserts %s', async (refusal, row) => {
  const subscriber = `listener.subscribe('loans');
listener.on('message', async (channel, text) => {
const body = JSON.parse(text);
await db('notes').insert(${row});
});`;
  const body = "await db('loans').insert({ id });\nawait redis.publish('loans', JSON.stringify({ id }));";

  expect(await refuse(body, subscriber)).toBe(refusal);
});

it.each([
  [
    'publishes',
    "await outer('loans').insert({ id });\nouter.executionPromise.then(() => queue.add('due', { id }));",
    'exports.serve = (id) => db.transaction((trx) => exports.lend(id, trx));',
  ],
  [
    'opens another transaction',
    `await db.transaction(async (trx) => {
await trx('loans').insert({ id });
later(trx, () => db.transaction((inner) => inner('notes').insert({ id })));
});\n${ADD}`,
    'function later(trx, work) {\ntrx.executionPromise.then(work, () => {});\n}',
  ],
])("refuses a scope around a callback of Knex's commit that %s", async (_, body, more) => {
  expect(await refuse(body, more)).toBe('hook');
});
