import { expect, test } from 'vitest';
import { analyse } from '../../../../src/analysis/analyse.js';
import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { findingsOfHandler, planRewrite } from '../../../../src/rewrite/planner.js';
import { completeConfig, defaultConfig } from '../../../../src/workspace/config.js';
import { memoryWorkspace } from '../../../../src/workspace/workspace.js';

// These tests are about verdicts. test/services/oracle/concurrent.test.ts shows each hazard on a real database.

const setups = {
  'drizzle-orm': `import { drizzle } from 'drizzle-orm/node-postgres';
import { pgTable } from 'drizzle-orm/pg-core';
const client = drizzle('');
const orders = pgTable('orders', {});
const lines = pgTable('lines', {});`,
  knex: "import { knex } from 'knex';\nconst db = knex({});",
  typeorm: `import { DataSource, Repository } from 'typeorm';
declare const db: DataSource;
declare const orders: Repository<object>;
declare const lines: Repository<object>;`,
  sequelize: `import { Sequelize } from 'sequelize';
const db = new Sequelize();
const Order = db.define('order', { id: { validate: { isInt: true } } });
const Line = db.define('line', { id: { validate: { async isKnown(id) { await Order.findByPk(id); } } } });`,
  mongoose: `import { model, Schema } from 'mongoose';
const Order = model('Order', new Schema({}));
const lineSchema = new Schema({ order: { validate: (id) => Order.exists({ _id: id }) } });
const Line = model('Line', lineSchema);`,
};

function verdictOf(orm, client, body, { top = '' } = {}) {
  const workspace = memoryWorkspace({
    'package.json': JSON.stringify({ dependencies: { [orm]: '*', [client]: '*', amqplib: '*' } }),
    'migrations/1.sql':
      'CREATE TABLE orders (id int);\nCREATE TABLE lines (at timestamptz DEFAULT now(), parent int REFERENCES orders);\nCREATE TABLE visits (at timestamptz DEFAULT now());',
    'queries/latest.sql': 'SELECT * FROM lines ORDER BY at DESC',
    'src/index.ts': `${setups[orm]}\nimport type { Channel } from 'amqplib';\ndeclare const channel: Channel;\n${top}
export async function place(id: string, other: string, ids: string[]) {
${body}
channel.sendToQueue('placed', Buffer.from(JSON.stringify({ id })));
}`,
    'src/earlier.ts':
      "import { withOutbox } from './outbox';\nexport const run = (work) => withOutbox({ events: [] }, work);\n",
    'src/outbox/index.ts':
      "export { withOutbox } from '@outboxify/runtime/scope';\nexport { withInbox } from '@outboxify/runtime/with-inbox';\n",
    'src/outbox/routes.ts': 'export const routes = {};',
  });
  const config = completeConfig(defaultConfig, workspace);
  const analysis = analyse(workspace, config);
  const findings = findingsOfHandler(
    analysis,
    analysis.result.findings.find(({ handler }) => handler.name === 'place'),
  );
  const { result } = planRewrite(
    findings,
    'dual-publish',
    contextFor({ workspace, config, analysis }, 'src/index.ts', { form: 'captured' }),
  );
  if (result.kind === 'edits')
    return result.edits.some(({ text }) => text.includes('isolation')) ? 'read-committed' : '';
  if (result.kind === 'skip') return result.reason.code;
  const kinds = [
    ...result.reasons.map(({ code }) => code),
    ...result.questions.map(({ id }) => `${id.split(':')[0]}?`),
  ];
  return kinds.join(' ');
}

const update = (id, table = 'orders', on = 'db') =>
  `await ${on}('${table}').where({ id: ${id} }).update({ isOpen: true });`;
const insert = (table, on = 'db') => `await ${on}('${table}').insert({ id });`;
const read = "await db('orders').where({ id }).first();";
const search = "const all = await db('orders').where({ other });";
const inOwn = (work) => `await db.transaction(async (trx) => { ${work} });`;

test.each([
  ['two rows of a table', 'pg', update('id') + update('other'), 'deadlock?'],
  ['rows in a loop', 'pg', `for (const each of ids) ${update('each')}`, 'deadlock?'],
  [
    'one row in a loop',
    'pg',
    "for (const each of ids) await db.raw('UPDATE orders SET a = ? WHERE id = ?', [each, id]);",
    '',
  ],
  [
    'rows in a loop of SQL',
    'pg',
    "for (const each of ids) await db.raw('UPDATE orders SET a = ? WHERE id = ?', [id, each]);",
    'deadlock?',
  ],
  ...[
    ['pg', 'MERGE INTO orders USING (SELECT ? AS id) given ON orders.id = given.id WHEN MATCHED THEN DELETE'],
    ['mysql2', 'REPLACE INTO orders (id) VALUES (?)'],
  ].map(([client, sql]) => [sql, client, `for (const each of ids) await db.raw('${sql}', [each]);`, 'deadlock?']),
  ['rows in parallel', 'pg', `await Promise.all(ids.map(async (each) => { ${update('each')} }));`, 'deadlock?'],
  ['one row twice', 'pg', update('id') + update('id'), ''],
  ['one of two rows', 'pg', `if (other) { ${update('other')} } else { ${update('id')} }`, ''],
  [
    'two rows in a transaction of its own',
    'pg',
    inOwn(update('id', 'orders', 'trx') + update('other', 'orders', 'trx')),
    '',
  ],
  ['a child and then its parent', 'mysql2', insert('lines') + update('id'), 'deadlock?'],
  ['a child and then its parent', 'pg', insert('lines') + update('id'), ''],
  ['a parent and then its child', 'mysql2', update('id') + insert('lines'), ''],
  ['two rows with a time', 'pg', insert('lines') + insert('lines'), 'time?'],
  ['two rows with a time', 'mysql2', insert('lines') + insert('lines'), ''],
  ['two rows that nothing orders by their time', 'pg', insert('visits') + insert('visits'), ''],
  ['a row without a foreign key and then an update', 'mysql2', insert('visits') + update('id'), ''],
  ['a new row and another', 'pg', `const [made] = ${insert('orders')}${update('made.id')}${update('other')}`, ''],
  [
    'the parent of a new row and another',
    'pg',
    `const [made] = ${insert('orders')}${update('made.parent')}${update('other')}`,
    'deadlock?',
  ],
  ['a search that is only logged', 'pg', `${insert('orders')}${search} console.log(all);`, ''],
  ['a search that decides', 'pg', `${insert('orders')}${search} if (all.length > 1) id = other;`, 'visibility?'],
  ['two rows without a time', 'pg', insert('orders') + insert('orders'), ''],
  ['two reads', 'mysql2', insert('orders') + read + read, 'read-committed'],
  ['two reads', 'pg', insert('orders') + read + read, ''],
  ['one read', 'mysql2', insert('orders') + read, ''],
  ['two reads beside a transaction of its own', 'mysql2', inOwn(insert('orders', 'trx')) + read + read, 'isolation?'],
  [
    'a local setting',
    'pg',
    inOwn(`await trx.raw("SELECT set_config('role', 'a', true)"); ${insert('orders', 'trx')}`),
    'query-unsupported',
  ],
])('%s with %s', (_, client, body, verdict) => {
  expect(verdictOf('knex', client, body)).toBe(verdict);
});

test.each([
  ['lines', ''],
  ['orders', 'deadlock?'],
])('a builder names its table, whatever its client is called: %s', (table, verdict) => {
  const body = `await client.update(orders).set({}).where(id); await client.update(${table}).set({}).where(other);`;
  expect(verdictOf('drizzle-orm', 'pg', body)).toBe(verdict);
});

test.each([
  ['{ id }', ''],
  ['{ other }', 'visibility?'],
])('a read in a helper is judged by the filter that it is given: %s', (filter, verdict) => {
  const top = "async function find(filter: object) { return await db('orders').where(filter); }";
  const body = `${insert('orders')} const all = await find(${filter}); if (all.length > 1) id = other;`;
  expect(verdictOf('knex', 'pg', body, { top })).toBe(verdict);
});

test('a helper that updates one row counts for each row that it is given', () => {
  const top = `async function open(key: string) { ${update('key')} }`;
  expect(verdictOf('knex', 'pg', 'await open(id); await open(other);', { top })).toBe('deadlock?');
  expect(verdictOf('knex', 'pg', 'await open(id); await open(id);', { top })).toBe('');
});

test("a package's cache that queries cannot run in the transaction", () => {
  const top = `import { LRUCache } from 'lru-cache';\nconst known = new LRUCache({ fetchMethod: async (id) => ${read.slice(0, -1)} });`;
  expect(verdictOf('knex', 'pg', `${insert('orders')} id = await known.fetch(id);`, { top })).toBe('external-await');
});

test('a server whose callback queries is no loader', () => {
  const top = `import { Server } from 'rpc';\nconst server = new Server(async (id) => { ${read} });`;
  expect(verdictOf('knex', 'pg', `${insert('orders')} id = await server.ping();`, { top })).toBe('external?');
});

test.each([
  ['sequelize', 'pg'],
  ['mongoose', 'mongodb'],
])('a validator of %s that queries is an obstacle for its own model only', (orm, client) => {
  expect(verdictOf(orm, client, 'await Line.create({ id });')).toBe('hook');
  expect(verdictOf(orm, client, 'await Order.create({ id });')).toBe('');
});

test('a row that a helper saves is no new child if its caller has loaded it', () => {
  const top = 'async function close(line) { line.isOpen = false; await lines.save(line); }';
  const body = 'const line = await lines.findOneBy({ id });\nawait close(line);\nawait orders.update(id, {});';
  expect(verdictOf('typeorm', 'mysql2', body, { top })).toBe('');
});
