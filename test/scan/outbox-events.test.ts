import { describe, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type { ScanResult } from '../../src/core/report.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const outbox = {
  'src/outbox/index.ts': `export { outboxEvent } from './outbox-event';
export { transaction } from './scope/explicit/transaction';
export { capture } from './capture';
export const lentRoute = { type: 'lent', transport: 'bullmq' };`,
  'src/outbox/outbox-event.ts': 'export function outboxEvent() {}',
  'src/outbox/scope/explicit/transaction.ts': 'export function transaction() {}',
  'src/outbox/capture.ts': 'export function capture() {}',
};

function scan(head: string, body: string): ScanResult {
  const source = `import { Queue } from 'bullmq';
import { capture, lentRoute, outboxEvent, transaction } from './outbox';
const queue = new Queue('lent');
const announce = async (id) => { await capture(bullmq, queue).add('lent', { id }); };
${head}
export async function lend(id, flag) {
  ${body.includes('outboxEvent(') ? '' : 'const lent = outboxEvent(lentRoute);'}
  ${body}
}`;
  return analyse(memoryWorkspace({ 'package.json': '{}', 'src/loans.ts': source, ...outbox }), defaultConfig).result;
}

/** The stage and protection of each message, and then the faults. */
function judge(head: string, body: string): string {
  const { findings, safe, eventFaults = [] } = scan(head, body);
  const messages = [
    ...findings,
    ...safe.flatMap(({ finding }) => (finding ? { ...finding, stage: 'outbox-only' } : [])),
  ].map(
    ({ handler, stage, protection = '' }) =>
      `${handler.name === 'lend' ? '' : `${handler.name}: `}${stage === 'dual-publish' ? '' : `${stage} `}${protection}`,
  );
  return [...messages, ...eventFaults.map(({ cause }) => cause)].map((each) => each.trim()).join(', ');
}

const STORE = 'await lent.store(tx, () => announce(id));';
const SEND = 'await lent.send();';
const inTransaction = (work: string, db = 'db'): string =>
  `await transaction(${db}, async (tx) => { ${work} }); ${SEND}`;

const INSERT = "'INSERT INTO loans VALUES (1)'";
const SELECT = "'SELECT * FROM loans'";
const PG = "import { Pool } from 'pg'; const db = new Pool();";
const KNEX = "import knex from 'knex'; const db = knex({});";

/** `$` is the handle, or else the database. `$(…)` is left out without the handle. */
const libraries: readonly (readonly [name: string, head: string, write: string, read: string, db?: string])[] = [
  ['pg', PG, `$.query(${INSERT})`, `$.query(${SELECT})`],
  [
    'mysql2',
    "import { createPool } from 'mysql2/promise'; const db = createPool({});",
    `$.execute(${INSERT})`,
    `$.query(${SELECT})`,
  ],
  [
    'Postgres.js',
    "import postgres from 'postgres'; const db = postgres();",
    '$`INSERT INTO loans VALUES (1)`',
    '$`SELECT 1 FROM loans ${db`LIMIT 1`}`',
  ],
  ['Knex', KNEX, "$.table('loans').insert({ id })", "$.table('loans').where({ id })"],
  [
    'Knex with transacting',
    KNEX,
    "db('loans').insert({ id })$(.transacting(tx);)",
    "db('loans').first()$(.transacting(tx);)",
  ],
  [
    'Objection',
    "import { Model } from 'objection'; class Loan extends Model {}",
    'Loan.query($(tx;)).insert({ id })',
    'Loan.query($(tx;)).findById(id)',
    'Loan.knex()',
  ],
  [
    'Kysely',
    "import { Kysely } from 'kysely'; const db = new Kysely({});",
    "$.insertInto('loans').values({ id }).execute()",
    "$.selectFrom('loans').execute()",
  ],
  [
    'Drizzle',
    "import { drizzle } from 'drizzle-orm/node-postgres'; const db = drizzle('');",
    '$.insert(loans).values({ id })',
    '$.select().from(loans)',
  ],
  [
    'TypeORM',
    "import { DataSource } from 'typeorm'; class Loan {} const db = new DataSource({});",
    '$.getRepository(Loan).save({ id })',
    '$.getRepository(Loan).find()',
  ],
  [
    'Sequelize',
    "import { Model } from 'sequelize'; class Loan extends Model {}",
    'Loan.create({ id }$(, { transaction: tx };))',
    'Loan.findAll($({ transaction: tx };))',
    'Loan.sequelize',
  ],
  [
    'Prisma',
    "import { PrismaClient } from '@prisma/client'; class Db extends PrismaClient {} const db = new Db();",
    '$.loan.create({ data: { id } })',
    '$.loan.findMany()',
  ],
  [
    'mongodb',
    "import { MongoClient } from 'mongodb'; const db = new MongoClient('').db();",
    "db.collection('loans').insertOne({ id }$(, { session: tx };))",
    "db.collection('loans').find({ id }$(, { session: tx };)).toArray()",
  ],
  [
    'Mongoose',
    "import mongoose from 'mongoose'; const Loan = mongoose.model('Loan', new mongoose.Schema({}));",
    'Loan.create([{ id }]$(, { session: tx };))',
    'Loan.findById(id)$(.session(tx);)',
    'Loan',
  ],
];

describe.each(libraries)('an outbox event on %s', (_, head, write, read, db) => {
  const on = (query: string): string => `await ${query.replace(/\$\((.*?);\)/, '$1').replace('$', 'tx')};`;
  const off = (query: string): string => `await ${query.replace(/\$\((.*?);\)/, '').replace('$', 'db')};`;

  test.each([
    ['all-writes', inTransaction(`${on(write)} ${on(read)} ${STORE}`, db)],
    ['last-write, earlier-write', off(write) + inTransaction(on(write) + STORE, db)],
    ['gap, write-without-handle', inTransaction(off(write) + STORE, db)],
    ['all-writes, query-without-handle', inTransaction(on(write) + off(read) + STORE, db)],
  ])('has %s', (expected, body) => {
    expect(judge(head, body)).toBe(expected);
  });
});

test.each([
  ['its own entity manager', 'db', inTransaction(`tx.persist(id); await tx.flush(); ${STORE}`), 'all-writes'],
  ['the injected one', 'db', inTransaction(`await db.flush(); await db.find(id); ${STORE}`), 'all-writes'],
  ['a fork', 'db.fork()', inTransaction(`await em.flush(); ${STORE}`, 'em'), 'all-writes'],
  ['another fork', 'db.fork()', inTransaction(`await em.flush(); ${STORE}`), 'gap, write-without-handle'],
])('an outbox event on MikroORM, with %s', (_, em, body, expected) => {
  const head = "import { MikroORM } from '@mikro-orm/core'; const db = (await MikroORM.init()).em;";
  expect(judge(head, `const em = ${em}; ${body}`)).toBe(expected);
});

describe('an outbox event', () => {
  const WRITE = "await tx('loans').insert({ id });";
  const PLAIN = "await db('members').update({ id });";
  const head = `${KNEX}
async function insert(id, tx) { await (tx ?? db)('loans').insert({ id }); }
async function insertOn(id, tx = db) { await tx('loans').insert({ id }); }
async function insertIf(id, tx) { const query = db('loans').insert({ id }); if (tx) query.transacting(tx); await query; }
async function count(tx) { const query = db('loans').count(); if (tx) query.transacting(tx); return await query; }
class Loans { db = db; async tell() { await announce(await count()); } async add(id, tx?) { await (tx ?? this.db)('loans').insert({ id }); } }
const loans = new Loans();
async function save(id, beforeCommit) { await db.transaction(async (tx) => { ${WRITE} await beforeCommit?.(tx); }); }
async function saveHastily(id, beforeCommit) { await db.transaction(async (tx) => { ${WRITE} beforeCommit(tx); }); }
async function within(work) { return db.transaction((tx) => work(tx)); }
async function record(event, tx, id) { await event.store(tx, () => announce(id)); }
async function deliver(event) { await event.send(); }`;

  test.each([
    ["in the code's own transaction", `await db.transaction(async (tx) => { ${WRITE} ${STORE} }); ${SEND}`],
    ['in one that is ended by hand', `const tx = await db.transaction(); ${WRITE} ${STORE} await tx.commit(); ${SEND}`],
    ["in a helper's transaction", `await within(async (tx) => { ${WRITE} ${STORE} }); ${SEND}`],
    ['stored by a callback', `await save(id, (tx) => lent.store(tx, () => announce(id))); ${SEND}`],
    [
      'whose send has the publisher too',
      'await save(id, (tx) => lent.store(tx, () => announce(id))); await lent.send(() => announce(id));',
    ],
    [
      'in a transaction with options',
      `await transaction(db, async (tx) => { ${WRITE} ${STORE} }, { singleStatement: true }); ${SEND}`,
    ],
    ['with an optional handle', inTransaction(`await insert(id, tx); ${STORE}`)],
    ['with a default handle', inTransaction(`await insertOn(id, tx); ${STORE}`)],
    ['with a field as the default', inTransaction(`await loans.add(id, tx); ${STORE}`)],
    ['with a builder that may join', inTransaction(`await insertIf(id, tx); await count(tx); ${STORE}`)],
    [
      'with a spread handle',
      `await transaction(db, async (...tx) => { await insert(id, ...tx); await lent.store(tx[0], () => announce(id)); }); ${SEND}`,
    ],
    [
      'with a spread through a function',
      `const add = (...tx) => insert(id, ...tx); ${inTransaction(`await add(tx); ${STORE}`)}`,
    ],
    [
      'passed to helpers',
      `await transaction(db, async (tx) => { ${WRITE} await record(lent, tx, id); }); await deliver(lent);`,
    ],
    ['stored before its write', inTransaction(STORE + WRITE)],
    ['stored on a condition', inTransaction(`${WRITE} if (flag) ${STORE}`)],
    ['stored in a loop', inTransaction(`for (const each of id) { ${WRITE} ${STORE} }`)],
    [
      'stored for a list',
      inTransaction(`${WRITE} await Promise.all(id.map((each) => lent.store(tx, () => announce(each))));`),
    ],
    ['with a read before the write', inTransaction(`await count(); ${WRITE} ${STORE}`)],
    [
      'with a subquery and a fragment',
      inTransaction(`${WRITE} await tx('a').whereIn('id', db('b').select(db.raw('id'))); ${STORE}`),
    ],
    [
      'whose stored call reads',
      inTransaction(`${WRITE} await lent.store(tx, () => capture(storedCall('a'), loans).tell());`),
    ],
    ['with a write after the send', inTransaction(WRITE + STORE) + PLAIN],
    ['with a catch around it all', `try { ${inTransaction(WRITE + STORE)} } catch (error) { ${PLAIN} }`],
  ])('protects all writes %s', (_, body) => {
    expect(judge(head, body)).toBe('all-writes');
  });

  const stating = (options: string): string => `const lent = outboxEvent([lentRoute], { ${options} });`;
  const branch = (write: string): string => `{ await transaction(db, async (tx) => { ${write} ${STORE} }); }`;

  test.each([
    ['on two branches', `if (flag) ${branch(WRITE)} else ${branch(WRITE)} ${SEND}`, 'all-writes, all-writes'],
    ['beside a branch without one', `if (flag) ${branch(WRITE)} else { ${PLAIN} } ${SEND}`, 'all-writes'],
    ['twice in a transaction', inTransaction(WRITE + STORE + STORE), 'all-writes, all-writes'],
    ['twice in a row', inTransaction(WRITE + STORE) + inTransaction(WRITE + STORE), 'all-writes, all-writes'],
    [
      'that states last-write',
      stating("protection: 'last-write'") + PLAIN + inTransaction(WRITE + STORE),
      'last-write',
    ],
    ['that only stores', stating('storeOnly: true') + inTransaction(WRITE + STORE), 'outbox-only all-writes'],
    [
      'that only stores, with a gap',
      stating('storeOnly: true') + inTransaction(PLAIN + STORE),
      'outbox-only gap, write-without-handle',
    ],
    ['whose helper gets no handle', inTransaction(`await insert(id); ${STORE}`), 'gap, write-without-handle'],
    [
      'with one branch on the pool',
      inTransaction(`if (flag) ${PLAIN} else ${WRITE} ${STORE}`),
      'gap, write-without-handle',
    ],
    ['stored on the pool', inTransaction(WRITE + STORE.replace('tx', 'db')), 'gap, write-without-handle'],
    [
      'stored in a second transaction',
      `await within(async (tx) => { ${WRITE} }); await within(async (tx) => { ${STORE} }); ${SEND}`,
      'gap, write-without-handle',
    ],
    ['with a write between commit and send', `${branch(WRITE)} ${PLAIN} ${SEND}`, 'gap, write-without-handle'],
    [
      'with a write on the pool between two others',
      inTransaction(WRITE + PLAIN + WRITE + STORE),
      'last-write, query-without-handle',
    ],
    [
      "with a helper's read on the pool",
      inTransaction(`${WRITE} ${STORE} await count();`),
      'all-writes, query-without-handle',
    ],
    [
      'with a handle of unknown origin',
      `const tx = globalThis.current; ${PLAIN} ${STORE} ${SEND}`,
      'conditional, handle-unknown',
    ],
    ['whose store is not awaited', inTransaction(WRITE + STORE.replace('await', '')), 'all-writes, store-not-awaited'],
    [
      'whose callback is not awaited',
      `await saveHastily(id, (tx) => lent.store(tx, () => announce(id))); ${SEND}`,
      'all-writes, store-not-awaited',
    ],
    [
      'stored in forEach',
      inTransaction(`${WRITE} id.forEach(async () => { ${STORE} });`),
      'all-writes, store-not-awaited',
    ],
    ['that is never sent', branch(WRITE), 'all-writes, send-missing'],
    ['that is sent before the commit', branch(WRITE).replace(STORE, STORE + SEND), 'all-writes, send-in-transaction'],
    [
      'whose publisher reads first',
      inTransaction(`${WRITE} await lent.store(tx, () => loans.tell());`),
      'gap, publisher-waits',
    ],
    ['without a route', `const lent = outboxEvent([]); ${inTransaction(WRITE + STORE)}`, 'legacy, no-route'],
    [
      'whose publisher captures nothing',
      inTransaction(`${WRITE} await lent.store(tx, () => queue.add('lent', {}));`),
      'legacy, not-captured',
    ],
  ])('%s', (_, body, expected) => {
    expect(judge(head, body)).toBe(expected);
  });

  test('in a transaction of plain SQL is sent after a finally', () => {
    const body = `const tx = await db.connect();
try { await tx.query('BEGIN'); await tx.query(${INSERT}); ${STORE} await tx.query('COMMIT'); }
catch (error) { await tx.query('ROLLBACK'); throw error; } finally { tx.release(); }
await db.query(${SELECT}); ${SEND}`;
    expect(judge(PG, body)).toBe('all-writes');
  });

  test('is read before its imports are there', () => {
    const source = `import { Queue } from 'bullmq'; ${KNEX}
export async function lend(id) {
  const lent = outboxEvent([]);
  ${inTransaction(`${WRITE} await lent.store(tx, () => new Queue('lent').add('lent', {}));`)}
}`;
    const { findings } = analyse(memoryWorkspace({ 'package.json': '{}', 'loans.ts': source }), defaultConfig).result;
    expect(findings).toMatchObject([{ stage: 'legacy', event: { protection: 'all-writes' } }]);
  });

  test('may write on the connection that `transaction` gets', () => {
    const body = `const client = await db.connect(); ${inTransaction(`await client.query(${INSERT}); ${STORE}`, 'client')}`;
    expect(judge(PG, body)).toBe('all-writes');
  });

  test('keeps the id of its dual write, and lists the type of its route', () => {
    const [before] = scan(head, 'await save(id); await announce(id);').findings;
    const { findings, stored } = scan(head, `await save(id, (tx) => lent.store(tx, () => announce(id))); ${SEND}`);
    expect(findings).toMatchObject([{ id: before?.id, kind: 'lost-event', severity: 'warning' }]);
    expect(stored).toMatchObject([{ type: 'lent', jobs: ['lent'] }]);
  });
});

const TYPEORM =
  "import { DataSource, Repository } from 'typeorm'; class Loan {} declare const loans: Repository<Loan>; const db = new DataSource({});";
const MONGOOSE = "import mongoose from 'mongoose'; const Loan = mongoose.model('Loan', new mongoose.Schema({}));";
const SEQUELIZE =
  "import { Sequelize } from 'sequelize'; const db = new Sequelize(''); const Loan = db.define('loan', {});";

test.each([
  ['a repository', TYPEORM, inTransaction(`await tx.withRepository(loans).save({ id }); ${STORE}`, 'loans')],
  [
    'an optional manager',
    `${TYPEORM} const add = (id, tx?) => (tx?.withRepository(loans) ?? loans).save({ id });`,
    inTransaction(`await add(id, tx); ${STORE}`, 'loans.manager'),
  ],
  [
    'a query runner',
    TYPEORM,
    `const tx = db.createQueryRunner(); await tx.startTransaction(); await tx.manager.save(Loan, { id }); ${STORE} await tx.commitTransaction(); ${SEND}`,
  ],
  [
    'withTransaction',
    MONGOOSE,
    `const tx = await mongoose.startSession(); await tx.withTransaction(async () => { await new Loan({ id }).save({ session: tx }); ${STORE} }); ${SEND}`,
  ],
  [
    "Mongoose's connection",
    MONGOOSE,
    inTransaction(
      `await Loan.updateOne({ id }, {}).session(tx ?? null); await Loan.find({}, null, { session: tx }).exec(); ${STORE}`,
      'mongoose.connection',
    ),
  ],
  [
    'a session on a condition',
    MONGOOSE,
    inTransaction(`await Loan.updateOne({ id }, {}, { ...(tx && { session: tx }) }); ${STORE}`, 'Loan.db'),
  ],
  [
    "Sequelize's CLS",
    `${SEQUELIZE} Sequelize.useCLS(namespace);`,
    inTransaction(`await Loan.create({ id }); await Loan.count(); ${STORE}`),
  ],
  [
    'options that are spread',
    `${SEQUELIZE} const add = (id, ...tx) => Loan.create({ id }, ...tx.map((transaction) => ({ transaction })));`,
    inTransaction(`await add(id, tx); ${STORE}`),
  ],
  [
    'options that are passed down',
    `${SEQUELIZE} const add = (id, options = {}) => Loan.create({ id }, { hooks: false, ...options });`,
    inTransaction(`await add(id, { transaction: tx }); ${STORE}`),
  ],
  [
    'a database of unknown type',
    SEQUELIZE,
    inTransaction(`await Loan.create({ id }, { transaction: tx }); ${STORE}`, 'globalThis.models.sequelize'),
  ],
  [
    "mysql2's own transaction",
    "import { createPool } from 'mysql2/promise'; const db = createPool({});",
    `const tx = await db.getConnection(); await tx.beginTransaction(); await tx.query(${INSERT}); ${STORE} await tx.commit(); ${SEND}`,
  ],
])('an outbox event protects all writes with %s', (_, head, body) => {
  expect(judge(head, body)).toBe('all-writes');
});
