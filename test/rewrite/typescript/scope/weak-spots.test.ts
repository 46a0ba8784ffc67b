import { describe, expect, it } from 'vitest';
import { itemModels } from '../../../drivers/prisma-client.js';
import { plannedProject } from '../publish-kit.js';

// The oracle in test/services/oracle/committed.test.ts runs such handlers under faults.

const add = "await queue.add('lent', { id });";
const log = '.catch((error) => console.error(error))';
const [save, saveIn] = ["db('loans').insert({ id })", "tx('loans').insert({ id })"];
const create = 'await db.$transaction(async (tx) => {\nawait tx.item.create({ data: { id } });\n});';
const order = 'await Loan.create([{ id }], { session });';

/** For each library: its set-up, and handlers with their protection and a part of its cause. */
const libraries = {
  knex: {
    head: `const db = require('knex')({ client: 'pg' });
async function tell(id) {\nawait db('books').first();\n${add}\n}
const mails = new (require('bullmq').Queue)('mails');
async function tellTwice(id) {\nawait mails.add('lent', { id });\nawait db('books').first();\n${add}\n}`,
    handlers: {
      promptAndLateListener: [
        `await db.transaction(async (tx) => {\nawait ${saveIn};\ntellTwice(id)${log};\n});`,
        'conditional',
        'does not wait for',
      ],
      fanOut: [`await Promise.all(flag.map((id) => ${save}.then(() => tell(id))));`, 'conditional', 'in parallel'],
      besideOtherWrite: [
        `await Promise.all([${save}.then(() => tell(id)), db('books').del()]);`,
        'conditional',
        'in parallel',
      ],
      oneByOne: [`for (const id of flag) {\nawait ${save};\nawait tell(id);\n}`, 'all-writes'],
      parallelWritesFirst: [`await Promise.all(flag.map((id) => ${save}));\n${add}`, 'last-write'],
      lateListener: [
        `await db.transaction(async (tx) => {\nawait ${saveIn};\ntell(id)${log};\n});`,
        'conditional',
        'does not wait for',
      ],
      caughtInside: [
        `await db.transaction(async (tx) => {\nawait ${saveIn};\nawait tx('log').insert({ id })${log};\n});\n${add}`,
        'all-writes',
        'is no longer sent',
      ],
      settledInside: [
        `await db.transaction(async (tx) => {\nawait ${saveIn};\nawait Promise.allSettled([tx('log').insert({ id })]);\n});\n${add}`,
        'all-writes',
        'is no longer sent',
      ],
      caughtInLoop: [
        `for (const id of flag) {\nawait db.transaction(async (tx) => {\nawait ${saveIn};\nawait tx('log').insert({ id })${log};\n});\n${add}\n}`,
        'all-writes',
        'It is still sent if an earlier write',
      ],
      caughtSavepoint: [
        `await db.transaction(async (tx) => {\nawait ${saveIn};\nawait tx.transaction((inner) => inner('log').insert({ id }))${log};\n});\n${add}`,
        /write$/,
      ],
      rareCatch: [
        `await ${save};\nif (flag) await db('log').insert({ id })${log};\n${add}`,
        'conditional',
        "Depending on 'flag'",
      ],
      rareSerializable: [
        `await ${save};\nif (flag) {\nawait db.transaction((tx) => ${saveIn}, { isolationLevel: 'serializable' });\n}\n${add}`,
        'conditional',
        'serializable',
      ],
      catchOnBothBranches: [
        `await ${save};\nif (flag) await db('log').insert({ id })${log};\nelse await db('log').del()${log};\n${add}`,
        'gap',
      ],
    },
  },
  prisma: {
    packages: ['@prisma/client'],
    files: { 'prisma/schema.prisma': `datasource db {\n  provider = "postgresql"\n}\n\n${itemModels}` },
    head: "const { PrismaClient } = require('@prisma/client');\nconst db = new PrismaClient();",
    handlers: {
      direct: [`${create}\n${add}`, 'all-writes'],
      read: [`${create}\nawait db.part.count();\n${add}`, 'gap', 'has a time limit'],
      rareRead: [`${create}\nif (flag) await db.part.count();\n${add}`, 'conditional', 'has a time limit'],
      readAfterBatch: [
        `await db.$transaction([db.item.create({ data: { id } })]);\nawait db.part.count();\n${add}`,
        'all-writes',
      ],
    },
  },
  mongoose: {
    packages: ['mongoose'],
    head: `const mongoose = require('mongoose');
const Loan = mongoose.model('Loan', new mongoose.Schema({}));
exports.start = () => mongoose.connect(process.env.URL);`,
    handlers: {
      managed: [
        `await mongoose.connection.transaction(async (session) => {\n${order}\n});\n${add}`,
        'gap',
        'commit at its end',
      ],
      byHand: [
        `const session = await mongoose.startSession();\nsession.startTransaction();\n${order}\nawait session.commitTransaction();\n${add}`,
        'gap',
        'commit at its end',
      ],
      afterPlainWrite: [
        `await Loan.deleteMany({ id });\nawait mongoose.connection.transaction(async (session) => {\n${order}\n});\n${add}`,
        'gap',
        'commit at its end',
      ],
      inside: [`await mongoose.connection.transaction(async (session) => {\n${order}\n${add}\n});`, 'all-writes'],
    },
  },
};

describe.each(Object.entries(libraries))('with %s', async (_, { head, handlers, packages = ['knex', 'pg'], files }) => {
  const functions = Object.entries(handlers).map(
    ([name, [body]]) => `exports.${name} = async function ${name}(id, flag) {\n${body}\n};`,
  );
  const dependencies = Object.fromEntries(['bullmq', ...packages].map((name) => [name, '*']));
  const source = ["const queue = new (require('bullmq').Queue)('loans');", head, ...functions].join('\n');
  const manifest = JSON.stringify({ name: 'library', dependencies });
  const app = await plannedProject({ ...files, 'package.json': manifest, 'src/loans.js': source }, []);
  const { results } = await app.run('rewrite', '--all', '--write', '--answer', 'gap=as-is');
  const listUntrue = async () =>
    (await app.run('check')).problems.filter(({ rule }) =>
      /^(?:protection-untrue|unsafe-scope|call-in-hold)$/.test(rule),
    );

  it.each(Object.entries(handlers))('states what %s protects, and why', (name, [, protection, cause = '']) => {
    const result = results.find((each) => each.name === name);
    expect(result.protection, JSON.stringify(result)).toMatch(protection);
    expect(result.notes.join('\n')).toContain(cause);
  });

  it('passes check, which names each of these scopes once it states all-writes', async () => {
    expect(await listUntrue()).toEqual([]);
    app.write('src/loans.js', app.read('src/loans.js').replace(/: '(?:gap|conditional)'/g, ": 'all-writes'"));
    const messages = (await listUntrue()).map(({ message }) => message).join('\n');
    for (const [name, [, protection, cause]] of Object.entries(handlers))
      if (cause && protection !== 'all-writes') expect(messages).toContain(`'${name}'`);
  });
});

it('states less where the code tests the answer to its COMMIT, so that a report of a rollback is sent', async () => {
  const source = `const queue = new (require('bullmq').Queue)('loans');
const pool = new (require('pg').Pool)();
exports.lend = async function lend(id) {
  const client = await pool.connect();
  await client.query('BEGIN');
  await client.query('INSERT INTO loans VALUES ($1)', [id]);
  const { command } = await client.query('COMMIT');
  client.release();
  await queue.add('lent', { isLost: command === 'ROLLBACK' });
};`;
  const manifest = JSON.stringify({ dependencies: { knex: '*', pg: '*', bullmq: '*' } });
  const app = await plannedProject({ 'package.json': manifest, 'src/loans.js': source }, []);

  expect((await app.run('scan')).findings).toMatchObject([{ rewrite: { protection: 'conditional' } }]);
});
