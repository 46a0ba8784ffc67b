// Handlers that no rewrite protects. Each has what its task gives, its body, and the functions beside it.
export const [STEPS, BLOCKED] = ['steps', 'blocked'];
const [ALL, LAST] = ['all-writes', 'last-write'];

const save = "await db('loans').insert({ id });";
const send = "await queue.add('lent', { id });";
const call = "await fetch('https://mail.example', { method: 'POST' });";
const inTransaction = (body) =>
  `await db.transaction(async (trx) => {\nawait trx('loans').insert({ id });\n${body}\n});`;
const saver = (body) => `async function keep(id) {\n${body}\n}`;
const teller = (body) => `async function tell(id) {\n${body}\n}`;

/** By the id with which `rewrite --form explicit` refuses them, on Knex. */
export const refused = {
  'catch-in-span': [
    ALL,
    `await keep(id);\n${send}`,
    saver(`try {\n${save}\n} catch (error) {\nthrow new Error('full');\n}`),
  ],
  'client-unknown': [
    STEPS,
    `const agenda = new Agenda(flag);\n${save}\nawait agenda.now('lent', { id });`,
    "const { Agenda } = require('agenda');",
  ],
  'conditional-publish': [ALL, `${save}\nif (flag.notify) ${send}`],
  'declaration-in-span': [
    STEPS,
    `${inTransaction('')}\nconst job = { id, at: Date.now() };\nawait queue.add('lent', job);\nreturn job;`,
  ],
  'exit-in-span': [ALL, `${save}\nconst job = JSON.parse(flag);\nawait queue.add('lent', job);\nreturn job;`],
  'external-await': [ALL, `${save}\n${call}\n${send}`],
  'helper-decorated': [
    STEPS,
    `await new Desk().keep(id);\n${send}`,
    `class Desk {\n@Throttle()\nasync keep(id) {\n${save}\n}\n}`,
  ],
  'helper-not-plain': [
    STEPS,
    `await keep(id);\n${send}`,
    "const keep = (...ids) => db('loans').insert({ id: ids[0] });",
  ],
  'helper-own-transaction': [STEPS, `await keep(id);\n${send}`, saver(`if (!id) return;\n${inTransaction('')}`)],
  'helper-referenced': [STEPS, `await keep(id);\n${send}`, `${saver(save)}\nexports.all = (ids) => ids.map(keep);`],
  'message-changed-behind': [STEPS, inTransaction("const job = { id };\nawait queue.add('lent', job);\njob.id = 0;")],
  'mixed-transactions': [ALL, `await keep(id);\n${send}`, saver(`${save}\nawait db('fees').insert({ id });`)],
  'name-taken': [
    STEPS,
    `${inTransaction("const flag = 1;\nawait trx('fees').insert({ flag });")}\nawait queue.add('lent', { flag });`,
  ],
  'not-async': [
    STEPS,
    `[id].forEach((each) => {\ndb('loans').insert({ each }).then(console.log);\nqueue.add('lent', { each });\n});`,
  ],
  'no-codemod': [STEPS, `${save}\nawait queue.add.call(queue, 'lent', { id });`],
  'no-data-source': [
    STEPS,
    `await keep(id, db);\n${send}`,
    "const keep = (id, on) => (on ?? db)('loans').insert({ id });",
  ],
  'own-outbox': [BLOCKED, `${save}\nawait db('outbox_events').insert({ payload: { id } });`],
  'nothing-to-protect': [STEPS, `${send}\n${save}`],
  'publish-in-catch': [
    ALL,
    inTransaction(`if (flag) {\nawait queue.add('late', { id });\nthrow new Error('late');\n}\n${send}`),
  ],
  'publish-in-closure': [STEPS, `${save}\nawait Promise.all([id, flag].map((each) => queue.add('lent', { each })));`],
  'publish-in-loop': [
    STEPS,
    inTransaction(`for (const each of flag) {\nawait trx('fees').insert({ each });\n${send}\n}`),
  ],
  'publish-options': [
    STEPS,
    `${save}\nawait sqs.sendMessage({ QueueUrl: 'lent', MessageBody: id }, console.log);`,
    "const AWS = require('aws-sdk');\nconst sqs = new AWS.SQS();",
  ],
  'publish-result-used': [STEPS, `${save}\nreturn (await queue.add('lent', { id })).timestamp;`],
  'publisher-does-more': [
    STEPS,
    `${save}\nawait tell(() => id);`,
    teller(`await db('loans').first();\nawait queue.add('lent', { id: id() });`),
  ],
  'receiver-unknown': [STEPS, `await db.batchInsert('loans', [{ id }]);\n${send}`],
  'several-data-sources': [
    BLOCKED,
    `await Entry.create({ id });\n${send}`,
    "const Entry = require('mongoose').model('Loan', {});",
  ],
  'several-publishes': [STEPS, `${save}\n${send}\n${call}\nawait queue.add('counted', { id });`],
  'span-too-large': [
    STEPS,
    `${save}\n${Array.from({ length: 201 }, (_, at) => `await queue.add('lent${at}', { id });`).join('\n')}`,
  ],
  'transaction-shape': [
    STEPS,
    `const ids = [await db.transaction((trx) => trx('loans').insert({ id }))];\n${send}\nreturn ids;`,
  ],
  'write-in-closure': [STEPS, `${save}\nsetTimeout(() => queue.add('lent', { id }), 10);`],
  'write-not-awaited': [STEPS, `db('loans').insert({ id }).catch(console.error);\n${send}`],
};

/** By the id with which a scope refuses them, after the answer `gap=close`. */
export const refusedByScope = {
  'by-name': [
    STEPS,
    `${save}\nawait eventBus.publish(id, flag, flag.client);`,
    "const { eventBus } = require('@library/events');",
  ],
  generator: [
    STEPS,
    `await co(function* () {\nyield db('loans').insert({ id });\nyield queue.add('lent', { id });\n});`,
    "const co = require('co');",
  ],
  'lock-in-span': [
    ALL,
    `const release = await mutex.acquire();\ntry {\n${save}\n} finally {\nrelease();\n}\n${send}`,
    "const { Mutex } = require('async-mutex');\nconst mutex = new Mutex();",
  ],
  'route-conflict': [
    ALL,
    `${save}\nawait tell(id);`,
    `const { Queue } = require('bullmq');
const near = new Queue('loans', { connection: { url: process.env.NEAR_URL } });
const far = new Queue('loans', { connection: { url: process.env.FAR_URL } });
${teller("await near.add('lent', { id });\nawait far.add('lent', { id });")}`,
  ],
  'unknown-call': [STEPS, `await keep.bind(null, id)();\n${send}`, saver(save)],
};

/** By what makes a scope commit before its publish, on Knex. */
export const gaps = {
  'an outside call': [ALL, `${save}\n${call}\n${send}`],
  'an outside call on a branch': [ALL, `${save}\nif (flag) ${call}\n${send}`],
  'an outside call after an earlier write': [LAST, `await db('fees').insert({ id });\n${save}\n${call}\n${send}`],
  'an outside call and an exit': [ALL, `${save}\nif (!flag) return;\n${call}\n${send}`],
  'an outside call and a loop of messages': [
    ALL,
    `const ids = [id, flag];\n${save}\n${call}\nfor (const each of ids) await queue.add('lent', { each });`,
  ],
  'an outside call, with a write on each branch': [
    ALL,
    `if (flag) {\n${save}\n} else {\nawait db('fees').insert({ id });\n}\n${call}\n${send}`,
  ],
  "an outside call after the code's own transaction": [ALL, `${inTransaction('')}\n${call}\n${send}`],
  "an outside call after a helper's transaction": [ALL, `await keep(id);\n${call}\n${send}`, saver(inTransaction(''))],
  "an outside call before the publisher's read": [
    ALL,
    `${save}\n${call}\nawait tell(id);`,
    teller(`await db('loans').first();\n${send}`),
  ],
  'an outside call beside a job of the catch': [
    ALL,
    `try {\n${save}\n${call}\n${send}\n} catch (error) {\nawait queue.add('failed', { id });\nthrow error;\n}`,
  ],
  'an outside call whose result is the message': [
    STEPS,
    `${save}\nconst { status } = ${call}\nawait queue.add('lent', { status });`,
  ],
  'an unknown call': [ALL, `${save}\nawait flag.notify();\n${send}`],
  'a timer': [ALL, `${save}\nawait new Promise((resolve) => setTimeout(resolve, 1));\n${send}`],
  'a lock': [ALL, `${save}\nawait db('loans').forUpdate().first();\n${send}`],
  'reads in a loop': [
    ALL,
    `${save}\nfor (const each of [id, flag]) await db('fees').where({ each }).first();\n${send}`,
  ],
  'parallel writes': [
    STEPS,
    `await Promise.all([id, flag].map(async (each) => {\nawait db('loans').insert({ each });\n${call}\n}));\n${send}`,
  ],
  "a write's caught error": [STEPS, `try {\n${save}\n} catch (error) {\nconsole.error(error);\n}\n${send}`],
  'a publish before a write': [ALL, `await queue.add('asked', { id });\n${save}\n${send}`],
};

const sequelize = `const { Sequelize } = require('sequelize');
exports.db = new Sequelize('postgres://localhost/library');
exports.Loan = exports.db.define('Loan', {}, { hooks: { afterCreate: () => fetch('https://mail.example', { method: 'POST' }) } });`;
const mongoose = `const mongoose = require('mongoose');
mongoose.connect('mongodb://localhost/library?replicaSet=main');
exports.Loan = mongoose.model('Loan', new mongoose.Schema({}));`;
const typeorm = `const { BaseEntity, DataSource } = require('typeorm');
exports.Loan = class Loan extends BaseEntity {};
exports.db = new DataSource({ type: 'postgres', entities: [exports.Loan] });`;
const drizzleOn = (driver, client) =>
  `const { drizzle } = require('drizzle-orm/${driver}');\n${client}\nexports.db = drizzle(client);\nexports.Loan = require('drizzle-orm/pg-core').pgTable('loans', {});`;
const onDrizzle = `await db.insert(Loan).values({ id });\n${send}`;

/** Refusals that need a service of their own: the id, the result, the packages, the files and the body. */
export const elsewhere = [
  [
    'transaction-handed-in',
    STEPS,
    ['sequelize', 'pg'],
    { 'src/db.js': sequelize },
    `await Loan.destroy({ ...flag });\n${send}`,
  ],
  ['hook', STEPS, ['sequelize', 'pg'], { 'src/db.js': sequelize }, `await Loan.create({ id });\n${send}`],
  [
    'shared-transaction',
    STEPS,
    ['mongoose'],
    { 'src/db.js': mongoose },
    `await Loan.updateOne({ id }, { $inc: { count: 1 } });\n${send}`,
  ],
  ['query-unsupported', STEPS, ['mongoose'], { 'src/db.js': mongoose }, `await Loan.create(flag);\n${send}`],
  ['reassigned-variable', STEPS, ['mongoose'], { 'src/db.js': mongoose }, `id = await Loan.create({ id });\n${send}`],
  ['active-record', STEPS, ['typeorm', 'pg'], { 'src/db.js': typeorm }, `await Loan.save({ id });\n${send}`],
  [
    'database-unsupported',
    BLOCKED,
    ['drizzle-orm', 'pg'],
    { 'src/db.js': drizzleOn('node-postgres', "const { Client } = require('pg');\nconst client = new Client();") },
    onDrizzle,
  ],
  [
    'database-unsupported',
    BLOCKED,
    ['drizzle-orm', '@neondatabase/serverless'],
    {
      'src/db.js': drizzleOn(
        'neon-http',
        "const client = require('@neondatabase/serverless').neon(process.env.DATABASE_URL);",
      ),
    },
    onDrizzle,
  ],
  [
    'database-unsupported',
    BLOCKED,
    ['@prisma/client'],
    {
      'src/db.js': "const { PrismaClient } = require('@prisma/client');\nexports.db = new PrismaClient();",
      'prisma/schema.prisma':
        'datasource db {\n  provider = "mongodb"\n  url = env("DATABASE_URL")\n}\nmodel Loan {\n  id String @id @map("_id")\n}\n',
    },
    `await db.loan.create({ data: { id } });\n${send}`,
    'captured',
  ],
];
