import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { unusedTarball } from '../../../cli/tarball.js';
import { temporaryProject } from '../../../project.js';
import { readTree } from '../../../codemods/harness.js';

const sources = {
  'src/db.js': "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n",
  'src/repository.js': `const { db } = require('./db');

exports.save = (order) => db('orders').insert(order);

exports.count = async () => {
  return db('customers').count();
};

exports.audit = async (order) => {
  await db('audit').insert(order);
};
`,
  'src/events.js': `const { Kafka } = require('kafkajs');
const producer = new Kafka({ brokers: [] }).producer();
exports.announce = async (body) => {
  await producer.send({ topic: 'orders', messages: [{ value: JSON.stringify(body) }] });
};
`,
  'src/consumer.js': `const { Kafka } = require('kafkajs');
const { count, save } = require('./repository');

async function onPaid({ message }) {
  await save(JSON.parse(message.value.toString()));
  await count();
}

exports.start = async () => {
  const consumer = new Kafka({ brokers: [] }).consumer({ groupId: 'orders' });
  await consumer.subscribe({ topic: 'payments' });
  await consumer.run({ eachMessage: onPaid });
};
`,
  'src/orders.js': `const { db } = require('./db');
const { announce } = require('./events');
const { audit, count, save } = require('./repository');

async function place(order) {
  await save(order);
  await audit(order);
  await announce({ total: await count() });
}

async function renew(order) {
  await db('renewals').insert(order);
  await announce({ total: await count() });
}

module.exports = { place, renew };
`,
};

async function service(...handlers: string[]) {
  const cwd = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', kafkajs: '2' } }),
    ...sources,
  });
  const run = async (line: string) => {
    const result = await outboxify(line.split(' '), { cwd });
    expect(result, line).toMatchObject({ code: 0 });
    return result.stdout;
  };
  await run('init', '--runtime', 'package');
  await run('migration outbox --form captured --write');
  // Without the join, a scope wraps each query.
  writeFileSync(path.join(cwd, 'src/db.js'), sources['src/db.js']);
  const tree = () => Object.fromEntries([...readTree(cwd)].filter(([file]) => /^(?:src|.outboxify.undo)\//.test(file)));
  const before = tree();
  for (const name of handlers) await run(`rewrite ${name} --to dual-publish --write`);
  const stages = async () =>
    JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout).findings.map(
      ({ handler, stage }) => `${handler.name} ${stage}`,
    );
  return { cwd, run, tree, before, stages, read: (file: string) => readFileSync(path.join(cwd, file), 'utf8') };
}

test('the undo of an earlier scope leaves exactly what a later one needs, which goes with that one', async () => {
  const { run, tree, before, stages, read } = await service('place', 'renew');
  await run('rewrite place --undo --write');
  expect(await stages()).toEqual(['place legacy', 'renew dual-publish']);
  // A scan does not miss the wrap of a read.
  expect(read('src/repository.js').match(/enlist\(db\).*/g)).toEqual(["enlist(db)('customers').count();"]);
  expect(read('src/events.js')).toContain('capture(');
  await run('rewrite renew --undo --write');
  expect(tree()).toEqual(before);
});

test('the undo of the later scope restores the state before it', async () => {
  const { run, tree } = await service('place');
  const before = tree();
  await run('rewrite renew --to dual-publish --write');
  await run('rewrite renew --undo --write');
  expect(tree()).toEqual(before);
});

test('a handler that another scope calls keeps the wraps of its own queries', async () => {
  const { cwd, run, read } = await service('renew');
  writeFileSync(
    path.join(cwd, 'src/job.js'),
    `const { withOutbox } = require('./outbox/scope');
const { renew } = require('./orders');
exports.job = (order) => withOutbox({ stage: 'dual-publish', events: [] }, () => renew(order));
`,
  );
  await run('rewrite renew --undo --write');
  expect(read('src/orders.js')).toContain("function renew(order) {\n  await enlist(db)('renewals').insert(order);\n");
  expect(read('src/orders.js')).toMatch(/const \{ enlist \} = require/);
  expect(read('src/orders.js')).not.toMatch(/withOutbox|dualPublish/);
  expect(read('src/repository.js')).toContain("enlist(db)('customers').count()");
});

test('the undo of an inbox leaves the wraps that a later rewrite relies on', async () => {
  const { run, tree, stages, read } = await service();
  await run('migration inbox --write');
  const before = tree();
  await run('inbox onPaid --write');
  await run('rewrite renew --to dual-publish --write');
  await run('inbox onPaid --undo --write');
  expect(read('src/consumer.js')).toBe(sources['src/consumer.js']);
  expect(read('src/repository.js').match(/enlist\(db\).*/g)).toEqual(["enlist(db)('customers').count();"]);
  expect(await stages()).toEqual(['place legacy', 'renew dual-publish']);
  await run('rewrite renew --undo --write');
  expect(tree()).toEqual(before);
});

test('the undo of a scope takes back the indentation of a callback that another scope runs', async () => {
  const { run, tree, cwd } = await service();
  writeFileSync(
    path.join(cwd, 'src/orders.js'),
    `const { db } = require('./db');
const { announce } = require('./events');

async function price(order, { onPriced }) {
  const rate = await db('rates').first();
  return onPriced(order.amount * rate.factor);
}

async function place(order) {
  await db('orders').insert(order);
  const total = await price(order, {
    onPriced: (amount) => {
      const rounded = Math.round(amount);

      return Math.max(rounded, 1);
    },
  });
  await announce({ total });
}

async function renew(order) {
  await db('renewals').insert(order);
  await place(order);
  await announce({ renewed: order.id });
}

module.exports = { place, renew };
`,
  );
  const original = tree();
  for (const name of ['place', 'renew']) await run(`rewrite ${name} --to dual-publish --write --answer gap=as-is`);
  await run('rewrite place --undo --write');
  const place = (files) =>
    /async function place[^]*?\n}/.exec(files['src/orders.js'])[0].replace(/enlist\(db\)/g, 'db');
  expect(place(tree())).toBe(place(original));
  await run('rewrite renew --undo --write');
  expect(tree()).toEqual(original);
});
