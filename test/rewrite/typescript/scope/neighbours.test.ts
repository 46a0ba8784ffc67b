// Other code of the service must work as it did.
import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

const ADD = "await queue.add('due', { id });";

async function refuse(body, more = '', ...flags) {
  const source = `const { db } = require('./db');
const Redis = require('ioredis');
const queue = new (require('bullmq').Queue)('loans');
const redis = new Redis();
const listener = new Redis();
exports.lend = async function lend(id, outer) {\n${body}\n};\n${more}`;
  const files = { 'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n", 'src/loans.js': source };
  const { rewrite } = await plannedProject(files, ['bullmq', 'ioredis'], null);
  const { outcome, reasons = [] } = await rewrite('lend', ...flags);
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

const SCHEMAS = `const { z } = require('zod');
const Joi = require('joi');
const yup = require('yup');
const v = require('valibot');
const { assert, number, object } = require('superstruct');
const ajv = new (require('ajv'))();`;

it.each([
  ['publish-options', 'z.object({ id: z.number() }).strict()', 'schema.parse(body)'],
  ['publish-options', 'z.strictObject({ id: z.number() }).partial()', 'schema.safeParse(body)'],
  ['publish-options', 'Joi.object({ id: Joi.number() }).required()', 'await schema.validateAsync(body)'],
  ['publish-options', 'Joi.object({ id: Joi.number() })', 'Joi.attempt(body, schema)'],
  ['publish-options', 'yup.object({ id: yup.number() }).noUnknown().strict()', 'schema.validateSync(body)'],
  ['publish-options', 'v.strictObject({ id: v.number() })', 'v.parse(schema, body)'],
  ['publish-options', 'object({ id: number() })', 'assert(body, schema)'],
  ['publish-options', "ajv.compile({ type: 'object', additionalProperties: false })", 'if (!schema(body)) return'],
  ['publish-options', '{ whitelist: true, forbidNonWhitelisted: true }', 'await validateOrReject(body, schema)'],
  [null, 'z.object({ id: z.number() })', 'schema.parse(body)'],
  [null, 'z.object({ id: z.number(), book: z.object({}).strict() })', 'schema.parse(body)'],
  [null, 'z.object({ id: z.number(), eventId: z.string().optional() }).strict()', 'schema.parse(body)'],
  [null, 'Joi.object({ id: Joi.number() }).unknown()', 'schema.validate(body)'],
  [null, 'Joi.object({ id: Joi.number() })', 'schema.validate(body, { allowUnknown: true })'],
  [null, 'yup.object({ id: yup.number() }).strict()', 'schema.validateSync(body)'],
])('gets %s beside a subscriber with the schema %s', async (refusal, schema, check) => {
  const subscriber = `${SCHEMAS}\nconst schema = ${schema};
listener.subscribe('loans');
listener.on('message', async (channel, text) => {\nconst body = JSON.parse(text);\n${check};\n});`;
  const body = "await db('loans').insert({ id });\nawait redis.publish('loans', JSON.stringify({ id }));";

  expect(await refuse(body, subscriber)).toBe(refusal);
});

it.each([
  [null, []],
  ['publish-options', ['--form', 'captured', '--answer', 'gap=close']],
])(
  "gets %s beside a strict worker with %j, since only one transaction changes a job's data",
  async (refusal, flags) => {
    const worker = `${SCHEMAS}
new (require('bullmq').Worker)('loans', async (job) => z.strictObject({ id: z.number() }).parse(job.data));`;

    expect(await refuse(`await db('loans').insert({ id });\n${ADD}`, worker, ...flags)).toBe(refusal);
  },
);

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
