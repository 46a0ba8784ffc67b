// Draws handlers that go on after a write which they take for committed. A message is `about` the row that it announces.
import { itemModels } from '../../drivers/prisma-client.js';
import { createRandom } from '../grammar.js';

export const POOL_SIZE = 2;
export const TIME_LIMIT_MS = 3_000;
const url = 'process.env.DATABASE_URL';

const libraries = {
  pg: {
    packages: ['pg'],
    open: `const { Pool } = require('pg');
const db = new Pool({ connectionString: ${url}, max: ${POOL_SIZE} });
db.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));`,
    write: (db, id) => `${db}.query('INSERT INTO items (id) VALUES ($1)', [${id}])`,
    read: "db.query('SELECT id FROM parts')",
    transact: (body) =>
      `{\nconst tx = await db.connect();\ntry {\nawait tx.query('BEGIN');\n${body}\nawait tx.query('COMMIT');\n} catch (error) {\nawait tx.query('ROLLBACK');\nthrow error;\n} finally {\ntx.release();\n}\n}`,
  },
  knex: {
    packages: ['knex', 'pg'],
    open: `const db = require('knex')({ client: 'pg', connection: ${url}, pool: { min: 0, max: ${POOL_SIZE} }, log: { warn() {} } });`,
    write: (db, id) => `${db}('items').insert({ id: ${id} })`,
    read: "db('parts').select('id')",
    transact: (body) => `await db.transaction(async (tx) => {\n${body}\n});`,
    begin: (work) => `db.transaction(${work})`,
  },
  prisma: {
    packages: ['@prisma/client', '@prisma/adapter-pg'],
    files: { 'prisma/schema.prisma': `datasource db {\n  provider = "postgresql"\n}\n\n${itemModels}` },
    open: `const { PrismaPg } = require('@prisma/adapter-pg');
const { PrismaClient } = require('@prisma/client');
const adapter = new PrismaPg({ connectionString: ${url}, max: ${POOL_SIZE} });
const db = new PrismaClient({ adapter, transactionOptions: { maxWait: 60000, timeout: 60000 } });`,
    write: (db, id) => `${db}.item.create({ data: { id: ${id} } })`,
    read: 'db.part.count()',
    transact: (body, isTimed = false) =>
      `await db.$transaction(async (tx) => {\n${body}\n}${isTimed ? `, { timeout: ${TIME_LIMIT_MS} }` : ''});`,
    begin: (work) => `db.$transaction(${work})`,
  },
  mongodb: {
    packages: ['mongodb'],
    open: `const { MongoClient } = require('mongodb');\nconst db = new MongoClient(${url});`,
    write: (db, id) => `db.db().collection('items').insertOne({ _id: ${id} }${db === 'db' ? '' : ', { session }'})`,
    read: "db.db().collection('parts').findOne({ _id: id })",
    transact: (body) => `const session = db.startSession();\nawait session.withTransaction(async () => {\n${body}\n});`,
  },
};

const row = (name) => `id + '.${name}'`;
const send = (name) => `queue.add('saved', { about: ${row(name)} })`;
const log = '(error) => console.error(error)';

/** Each returns the helpers and the body of a handler, or null if the library has no such shape. */
const shapes = {
  plain: ({ write, read }, pick) => [
    '',
    `await ${write('db', row('a'))};\n${pick('', `await ${read};`)}\nawait ${send('a')};`,
  ],
  swallowedPublish: ({ write, read }, pick) => [
    `async function tell(id) {\n${pick(`try {\nawait ${send('a')};\n} catch (error) {\nconsole.error(error);\n}`, `await ${send('a')}.catch(${log});`)}\n}`,
    `await ${write('db', row('a'))};\nawait tell(id);\n${pick('', `await ${read};`)}\nawait ${write('db', row('b'))};\nawait ${send('b')};`,
  ],
  ownTransaction: ({ write, transact }) => [
    '',
    `${transact(`await ${write('tx', row('a'))};\nawait ${write('tx', row('b'))};`)}\nawait ${send('b')};`,
  ],
  publishInTransaction: ({ write, transact }) => ['', transact(`await ${write('tx', row('a'))};\nawait ${send('a')};`)],
  // On MongoDB, `rewrite` asks whether that message may wait.
  publishBeforeWrite: ({ write, transact, packages }) =>
    packages.includes('mongodb')
      ? null
      : ['', transact(`await ${send('a')};\nawait ${write('tx', row('a'))};\nif (fails) throw new Error('refused');`)],
  readAfterTransaction: ({ write, read, transact }, pick) => [
    '',
    `${transact(`await ${write('tx', row('a'))};`, true)}\n${pick('', 'if (id) ')}await ${read};\nawait ${send('a')};`,
  ],
  caughtThenPublish: (library, pick) =>
    abortedBy(library, pick, (body) => `${library.transact(body)}\nawait ${send('a')};`),
  caughtAndPublishInside: (library, pick) =>
    abortedBy(library, pick, (body) => library.transact(`${body}\nawait ${send('a')};`)),
  publishThenCaught: (library, pick) =>
    abortedBy(library, pick, (body) => library.transact(body.replace('\n', `\nawait ${send('a')};\n`))),
  retried: ({ write, transact, packages }) =>
    packages.includes('mongodb')
      ? null
      : [
          `async function inUnit(work) {
const later = [];
for (let attempt = 1; ; attempt += 1) {
try {
${transact('await work(tx, attempt, (task) => later.push(task));')}
} catch (error) {
if (attempt === 1) continue;
throw error;
}
for (const task of later) await task();
return;
}
}`,
          `await inUnit(async (tx, attempt, onceSaved) => {
const about = id + '.a' + attempt;
await ${write('tx', 'about')};
onceSaved(() => queue.add('saved', { about }));
await ${write('tx', `attempt === 1 ? 'seed' : ${row('b')}`)};
});`,
        ],
  ambient: (library) => inAmbient(library, (begin) => `return current.getStore() ? work() : ${begin};`),
  ambientWithGuard: (library) =>
    inAmbient(library, (begin) => `if (current.getStore()) return work();\nreturn ${begin};`),
  outlivesTransaction: ({ write, read, transact }, pick) => [
    `async function tell(id) {\nawait ${read};\nawait ${read};\nawait ${read};\nawait ${send('a')};\n}`,
    transact(
      `await ${write('tx', row('a'))};\ntell(id).catch(${log});\n${pick('', "if (fails) throw new Error('refused');")}`,
    ),
  ],
  parallel: ({ write, read }, pick) => {
    const each = `${write('db', 'about')}.then(() => tell(about))`;
    const rows = `[${row('a')}, ${row('b')}, ${row('c')}]`;
    return [
      `async function tell(about) {\nconst id = about;\nawait ${read};\nawait queue.add('saved', { about });\n}`,
      pick(
        `await Promise.all(${rows}.map((about) => ${each}));`,
        `await Promise.all(${rows}.map(async (about) => {\nawait ${write('db', 'about')};\nawait tell(about);\n}));`,
        `const all = [];\nfor (const about of ${rows}) all.push(${each});\nawait Promise.all(all);`,
        `const about = ${row('a')};\nawait Promise.all([${each}, ${write('db', row('b'))}]);`,
      ),
    ];
  },
  rareBranch: ({ write }, pick) => [
    '',
    `await ${write('db', row('a'))};\nif (fails) {\n${pick(`try {\nawait ${write('db', row('b'))};\n} catch (error) {\nconsole.error(error);\n}`, `await ${write('db', row('b'))}.catch(${log});`)}\n}\nawait ${send('a')};`,
  ],
};

/** What a plain transaction gets wrong unless a rule of the explicit form prevents it, and what those rules allow. */
const faults = {
  helperWrites: ({ write }, pick) => [
    `async function save(id) {\n${pick('await', 'return')} ${write('db', row('a'))};\n}\nconst keep = (id) => save(id);`,
    `await ${pick('save', 'keep')}(id);\nawait ${send('a')};`,
  ],
  helperOwnsTransaction: ({ write, transact }) => [
    `async function save(id) {\n${transact(`await ${write('tx', row('a'))};`)}\n}`,
    `await save(id);\nawait ${send('a')};`,
  ],
  helperCatches: ({ write }) => [
    `async function save(id) {\ntry {\nawait ${write('db', "'seed'")};\n} catch (error) {\nconsole.error(error);\n}\n}`,
    `await ${write('db', row('a'))};\nawait save(id);\nawait ${send('a')};`,
  ],
  helperThrows: ({ write }, pick) => [
    `async function save(id, fails) {\nawait ${write('db', row('a'))};\n${pick("if (fails) throw new Error('late');", "JSON.parse(fails ? '' : '1');")}\n}`,
    `await save(id, fails);\nawait ${send('a')};`,
  ],
  messageThrows: ({ write }, pick) => [
    "function toJob(id, fails) {\nif (fails) throw new Error('invalid');\nreturn { about: id + '.a' };\n}",
    `await ${write('db', row('a'))};\n${pick("await queue.add('saved', toJob(id, fails));", "const job = toJob(id, fails);\nawait queue.add('saved', job);")}`,
  ],
  alternatives: ({ write }) => [
    '',
    `if (fails) {\nawait ${write('db', row('b'))};\n} else {\nawait ${write('db', row('a'))};\n}\nawait queue.add('saved', { about: id + (fails ? '.b' : '.a') });`,
  ],
  guarded: ({ write }, pick) => [
    '',
    `await ${write('db', row('a'))};\n${pick("if (fails) throw new Error('refused');\n", 'if (fails) return;\n', 'if (!fails) ')}await ${send('a')};`,
  ],
  severalMessages: ({ write }, pick) => [
    '',
    `const all = [1, 2, 3];\nawait ${write('db', row('a'))};\n${pick(`for (const each of all) await ${send('a')};`, `await ${send('a')};\nawait ${send('a')};`)}`,
  ],
  failsInBetween: ({ write }) => [
    "async function check(fails) {\nawait new Promise(setImmediate);\nif (fails) throw new Error('refused');\n}",
    `await ${write('db', row('a'))};\nawait check(fails);\nawait ${send('a')};`,
  ],
  publisherReads: ({ write, read }) => [
    `async function tell(id) {\nawait ${read};\nawait ${send('a')};\n}`,
    `await ${write('db', row('a'))};\nawait tell(id);`,
  ],
  publisherTakesTurns: ({ write }) => [
    `let turn = Promise.resolve();\nasync function tell(id) {\nconst earlier = turn;\nlet end;\nturn = new Promise((resolve) => (end = resolve));\nawait earlier;\ntry {\nawait ${send('a')};\n} finally {\nend();\n}\n}`,
    `await ${write('db', row('a'))};\nawait tell(id);`,
  ],
  publisherConnects: ({ write }) => [
    `async function tell(id, fails) {\nawait (fails ? Promise.reject(new Error('down')) : queue.waitUntilReady());\nawait ${send('a')};\n}`,
    `await ${write('db', row('a'))};\nawait tell(id, fails);`,
  ],
  callsHandler: ({ write }) => [
    `async function first(id) {\nawait ${write('db', row('a'))};\nawait ${send('a')};\n}\nexports.first = first;`,
    `await first(id);\nawait queue.add('counted', { about: ${row('a')} });`,
  ],
};

/** A listener joins the transaction that the project keeps in its own async context. */
function inAmbient({ write, begin }, join) {
  return (
    begin && [
      `const { AsyncLocalStorage } = require('async_hooks');
const current = new AsyncLocalStorage();
const handle = () => current.getStore() ?? db;
function withAccess(work) {
${join(begin('(tx) => current.run(tx, work)'))}
}
const listeners = new Map();
function listen(topic, listener) {
listeners.set(topic, [...(listeners.get(topic) ?? []), listener]);
}
async function tell(topic, id) {
for (const listener of listeners.get(topic) ?? []) await listener(id);
}
listen('saved', (id) => withAccess(async () => {\nawait ${send('a')};\n}));`,
      `await withAccess(async () => {\nawait ${write('handle()', row('a'))};\nawait tell('saved', id);\n});`,
    ]
  );
}

/** With `fails`, the second write of the transaction fails, and the code goes on. MongoDB would then retry for two minutes. */
function abortedBy({ write, packages }, pick, place) {
  const failing = write('tx', `fails ? 'seed' : ${row('b')}`);
  const caught = pick(
    `try {\nawait ${failing};\n} catch (error) {\nconsole.error(error);\n}`,
    `await ${failing}.catch(${log});`,
  );
  return packages.includes('mongodb') ? null : ['', place(`await ${write('tx', row('a'))};\n${caught}`)];
}

/** Returns a service with one handler of each shape, in a file of that name. */
export function drawService(name, seed, hasFaults = false) {
  const random = createRandom(seed);
  const pick = (...choices) => choices[Math.floor(random() * choices.length)];
  const library = libraries[name];
  const handlers = Object.entries(hasFaults ? { ...shapes, ...faults } : shapes).flatMap(([shape, draw]) => {
    const [helpers, body] = draw(library, pick) ?? [];
    const head = "const { db } = require('./db');\nconst { queue } = require('./queue');";
    return body === undefined
      ? []
      : [
          [
            shape,
            `${head}\n${helpers}\nasync function ${shape}(id, fails) {\n${body}\n}\nexports.${shape} = ${shape};\n`,
          ],
        ];
  });
  const dependencies = Object.fromEntries(['bullmq', ...library.packages].map((each) => [each, '*']));
  const files = {
    ...library.files,
    ...Object.fromEntries(handlers.map(([shape, text]) => [`src/${shape}.js`, text])),
    'package.json': JSON.stringify({ name: 'ledger', dependencies }),
    'src/db.js': `${library.open}\nmodule.exports = { db };\n`,
    'src/queue.js':
      "const { Queue } = require('bullmq');\nconst queue = new Queue('ledger', { connection: { url: process.env.REDIS_URL } });\nmodule.exports = { queue };\n",
  };
  return { names: handlers.map(([shape]) => shape), files };
}
