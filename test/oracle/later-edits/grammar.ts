/** Writes handlers that make no outside call, and draws the calls that somebody adds to them after their rewrite. */
import { itemModels } from '../../drivers/prisma-client.js';
import { createRandom } from '../grammar.js';

const sqlStack = (open, { placeholder, read, checkOut }) => ({
  open,
  write: (table, id, db = 'db') => `await ${db}.query('INSERT INTO ${table} (id) VALUES (${placeholder})', [${id}]);`,
  read,
  transact: (body) =>
    `const tx = await db.${checkOut}();\ntry {\nawait tx.query('BEGIN');\n${body}\nawait tx.query('COMMIT');\n} finally {\ntx.release();\n}`,
});

/** `read` is an expression that counts the items with an id. */
const stacks = {
  pg: {
    packages: ['pg'],
    ...sqlStack(
      "const { Pool } = require('pg');\nconst db = new Pool({ connectionString: process.env.DATABASE_URL });",
      {
        placeholder: '$1',
        read: "(await db.query('SELECT id FROM items WHERE id = $1', [id])).rows.length",
        checkOut: 'connect',
      },
    ),
  },
  mysql2: {
    packages: ['mysql2'],
    ...sqlStack("const mysql = require('mysql2/promise');\nconst db = mysql.createPool(process.env.DATABASE_URL);", {
      placeholder: '?',
      read: "(await db.execute('SELECT id FROM items WHERE id = ?', [id]))[0].length",
      checkOut: 'getConnection',
    }),
  },
  mongodb: {
    packages: ['mongodb'],
    open: "const { MongoClient } = require('mongodb');\nconst db = new MongoClient(process.env.DATABASE_URL);",
    write: (table, id) => `await db.db().collection('${table}').insertOne({ _id: ${id} });`,
    read: "((await db.db().collection('items').findOne({ _id: id })) ? 1 : 0)",
    readApart: "(await db.db().collection('items').find({ _id: id }).toArray()).length",
  },
  prisma: {
    packages: ['@prisma/client', '@prisma/adapter-pg'],
    files: { 'prisma/schema.prisma': `datasource db {\n  provider = "postgresql"\n}\n\n${itemModels}` },
    open:
      "const { PrismaPg } = require('@prisma/adapter-pg');\nconst { PrismaClient } = require('@prisma/client');\n" +
      'const db = new PrismaClient({ adapter: new PrismaPg({ connectionString: process.env.DATABASE_URL }) });',
    write: (table, id, db = 'db') => `await ${db}.${table.slice(0, -1)}.create({ data: { id: ${id} } });`,
    read: '(await db.item.count({ where: { id } }))',
    readApart: '(await db.$transaction([db.part.count(), db.item.count({ where: { id } })]))[1]',
    transact: (body) => `await db.$transaction(async (tx) => {\n${body}\n});`,
  },
};

/** The places that are edited later: the handler itself, and a helper that it calls. */
const [IN_HANDLER, IN_HELPER] = ['const inHandler = id;', 'const inHelper = id;'];

const listBodies = ({ write, read, transact }) => ({
  oneWrite: write('items', 'id'),
  twoWrites: `${write('parts', 'id')}\n${write('items', 'id')}`,
  ...(transact && { ownTransaction: transact(`${write('parts', 'id', 'tx')}\n${write('items', 'id', 'tx')}`) }),
  // It is also the other request that reads in a scope of its own.
  readFirst: `const found = ${read};\n${write('items', 'found ? `${id} ${Math.random()}` : id')}`,
});

export const listShapes = (stack) => Object.keys(listBodies(stacks[stack]));

export function renderService(name) {
  const stack = stacks[name];
  const handlers = Object.entries(listBodies(stack)).map(([shape, body]) => [
    `src/${shape}.js`,
    `const { db } = require('./db');\nconst { queue } = require('./queue');\n
async function describe(id) {\n${IN_HELPER}\nreturn inHelper;\n}\n
exports.handle = async function ${shape}(id) {\n${body}\n${IN_HANDLER}\nconst text = await describe(inHandler);
await queue.add('${shape}', { id, text });\nreturn ${shape === 'readFirst' ? 'found' : 'text'};\n};\n`,
  ]);
  return {
    'package.json': JSON.stringify({
      name: 'ferry',
      dependencies: Object.fromEntries(['bullmq', ...stack.packages].map((each) => [each, '*'])),
    }),
    'src/db.js': `${stack.open}\nmodule.exports = { db };\n`,
    'src/queue.js':
      "const { Queue } = require('bullmq');\nexports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });\n",
    'src/count.js': `const { db } = require('./db');\nexports.count = async (id) => ${stack.readApart ?? stack.read};\n`,
    ...Object.fromEntries(handlers),
    ...stack.files,
  };
}

/** The names in clients.cjs. */
export const calls = [
  ...[
    'fetch',
    'http',
    'tls',
    'http2Headers',
    'http2Body',
    'ioredis',
    'pipelined',
    'nodeRedis',
    'amqplib',
    'kafkajs',
    'ws',
  ],
  ...['wakeReader', 'wakeScope'],
];

export function drawEdit(seed, stack) {
  const random = createRandom(seed);
  const pick = (...choices) => choices[Math.floor(random() * choices.length)];
  const drawStep = (call) => ({ call, isAwaited: pick(true, false, false), isInHelper: pick(true, false) });
  // Consecutive seeds go through all calls.
  const steps = [calls[seed % calls.length], ...[1, 2].flatMap(() => pick([], [], ['read'], [pick(...calls)]))].map(
    drawStep,
  );
  return { seed, shape: pick(...listShapes(stack)), steps: steps.sort(() => pick(-1, 1)) };
}

/** Returns the text of a handler's file, original or rewritten, with the edit. */
export function applyEdit(text, { steps }, stack) {
  const render = (isInHelper) =>
    steps.map(({ call, isAwaited, ...step }, at) => {
      if (step.isInHelper !== isInHelper) return '';
      if (call === 'read') return `void ${stacks[stack].read};`;
      return `${isAwaited ? 'await' : 'void'} globalThis.clients.${call}(id + '~${at}');`;
    });
  return text
    .replace(IN_HANDLER, (line) => [line, ...render(false)].join('\n'))
    .replace(IN_HELPER, (line) => [line, ...render(true)].join('\n'));
}
