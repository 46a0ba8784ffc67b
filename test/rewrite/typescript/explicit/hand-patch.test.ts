// ../../../services/rewrite/by-hand.test.ts runs a snippet, and a completed patch on each library.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { nest, nestPackages, plannedProject, script } from '../publish-kit.js';
import { queue, setUp } from './kit.js';

const COMPLETE = ['--to', 'dual-publish', '--write'];
const inTransaction = (stores: string): string =>
  `const lent = outboxEvent([]);\n  await transaction(db, async (tx) => {\n    await tx('loans').insert({ id });\n    ${stores}\n  });\n  await lent.send();`;
const withoutSave = (files: Record<string, string>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(files).map(([file, text]) => [file, text.replaceAll("await db('loans').insert({ id });", '')]),
  );

test('rewrite completes a patch by hand, or says what is in the way', async () => {
  const head = `const { Queue } = require('bullmq');
const loans = new Queue('loans');
const mails = new Queue('mails');`;
  const store = (queue: string): string => `await lent.store(tx, () => ${queue}.add('lent', { id }));`;
  const handlers = {
    two: inTransaction(store('loans') + store('mails')),
    beside: `${inTransaction(store('loans'))}\n  await mails.add('lent', { id });`,
    waiting: inTransaction(
      "await lent.store(tx, async () => { await fetch(flag); await loans.add('lent', { id }); });",
    ),
  };
  const { run, read } = await plannedProject(withoutSave(script(head, handlers)), ['bullmq']);
  const before = read('src/loans.js');
  const codesOf = async (name: string) => (await run('rewrite', name, ...COMPLETE)).reasons.map(({ code }) => code);
  expect(await codesOf('waiting')).toEqual(['publisher-does-more']);
  expect(await codesOf('two')).toEqual([]);
  const { findings } = await run('scan');
  expect(findings.filter(({ handler }) => handler.name === 'two')).toMatchObject(
    Array(2).fill({ stage: 'dual-publish', rewrite: { protection: 'all-writes' } }),
  );
  expect(await codesOf('two')).toEqual(['already-there']);
  expect((await run('rewrite', 'two', '--undo', '--write')).reasons).toEqual([]);
  // The code by hand still needs its imports.
  expect(read('src/loans.js').replace(/^const \{\s*outboxEvent,\s*transaction,?\s*\}.*\n/m, '')).toBe(before);
  expect(read('src/outbox/index.js')).toMatch(/outboxEvent[^]*transaction/);
  expect(await codesOf('beside')).toEqual([]);
  const beside = (await run('scan')).findings.filter(({ handler }) => handler.name === 'beside');
  expect(beside.map(({ stage }) => stage).sort()).toEqual(['dual-publish', 'legacy']);
});

test("it lends a Nest service's client to recovery", async () => {
  const open = inTransaction("await lent.store(tx, () => this.client.emit('opened', { id }));");
  const files = withoutSave(nest("@Inject('BUS') private readonly client: ClientProxy", { open }));
  const { run } = await plannedProject(files, nestPackages);
  expect(await run('rewrite', 'Loans.open', ...COMPLETE)).toMatchObject({ outcome: 'written' });
  expect((await run('check')).problems).toEqual([]);
});

test('it completes a patch whose publisher has a write of its own', async () => {
  const head = `const { Queue } = require('bullmq');
const loans = new Queue('loans');
async function start(key) {
  await db('tokens').update({ isFresh: true });
  await loans.add('started', { key });
}`;
  const handlers = { lend: inTransaction('await lent.store(tx, () => start(flag));') };
  const { run } = await plannedProject(withoutSave(script(head, handlers)), ['bullmq']);
  expect((await run('check')).problems.map(({ rule }) => rule)).toContain('missing-route');
  expect((await run('scan')).findings.map(({ handler }) => handler.name)).toContain('lend');
});

test('it completes a single statement whose stores start together, and whose send has a publisher', async () => {
  const publish = "() => loans.add('lent', { id })";
  const lend = inTransaction(`await Promise.all(flag.map((id) => lent.store(tx, ${publish})));`)
    .replace('\n  });', '\n  }, { singleStatement: true });')
    .replace('send()', `send(${publish})`);
  const head = "const { Queue } = require('bullmq');\nconst loans = new Queue('loans');";
  const { run } = await plannedProject(withoutSave(script(head, { lend })), ['bullmq']);
  expect(await run('rewrite', 'lend', ...COMPLETE)).toMatchObject({ outcome: 'written' });
  expect((await run('scan')).findings).toMatchObject([
    { stage: 'dual-publish', rewrite: { protection: 'all-writes' } },
  ]);
  expect((await run('check')).problems).toEqual([]);
});

test.each([
  ['a hook', (hook) => hook],
  ['a hook behind a function', (hook) => `(row, options) => ${hook}(row, options)`],
  ['a hook behind a wrapper', (hook) => `logged(${hook})`],
])('it completes a patch in %s of Sequelize', async (_, wrap) => {
  const publish = "await queue.add('lent', { id: loan.id });";
  const model = `const { Sequelize } = require('sequelize');
const { queue } = require('./queue');
const db = new Sequelize('postgres://localhost/library');
const logged = (hook) => async (row, options) => { console.log('hook'); await hook(row, options); };
async function announce(loan, options) {
  ${publish}
}
const Loan = db.define('Loan', {}, { hooks: { afterCreate: ${wrap('announce')} } });
exports.db = db;
exports.lend = (id) => db.transaction((transaction) => Loan.create({ id }, { transaction }));
`;
  const files = { 'src/queue.js': queue, 'src/db.js': model };
  const cwd = await setUp(files, ['sequelize', 'pg']);
  const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const body = `const event = outboxEvent([]);
  await event.store(options.transaction, () => queue.add('lent', { id: loan.id }));
  options.transaction.afterCommit(() => event.send());`;
  const file = path.join(cwd, 'src/db.js');
  writeFileSync(file, readFileSync(file, 'utf8').replace(publish, body));
  const [{ id }] = (await run('scan')).findings;
  expect(await run('rewrite', id, ...COMPLETE)).toMatchObject({ outcome: 'written', reasons: [] });
  // Only a caller that passes a transaction gives the hook one.
  expect((await run('scan')).findings).toMatchObject([
    { stage: 'dual-publish', rewrite: { protection: 'conditional' } },
  ]);
  expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test('it completes a store in a callback that a helper runs in its transaction', async () => {
  const head = `const { Queue } = require('bullmq');
const loans = new Queue('loans');
async function keep(id, beforeCommit) {
  const loan = await transaction(db, async (tx) => {
    const [result] = await tx('loans').insert({ id }).returning('id');
    if (beforeCommit) await beforeCommit(tx, result);
    return result;
  });
  await fetch('https://search.example', { method: 'POST' });
  return loan;
}`;
  const lend = `const event = outboxEvent([]);
  try {
    await keep(id, async (tx, result) => { await event.store(tx, () => loans.add('lent', result)); });
    await event.send();
  } finally {
    await event.discard();
  }`;
  const { run } = await plannedProject(withoutSave(script(head, { lend })), ['bullmq']);
  expect(await run('rewrite', 'lend', ...COMPLETE)).toMatchObject({ outcome: 'written', reasons: [] });
  expect((await run('scan')).findings).toMatchObject([
    { stage: 'dual-publish', rewrite: { protection: 'all-writes' } },
  ]);
  expect((await run('check')).problems).toEqual([]);
});

test('a request between two writes announces neither, so the patch has last-write', async () => {
  const earlier =
    "await db('visits').insert({ id });\n  await this.client.send('rate', { id }).toPromise().then((rate) => (flag = rate));";
  const open = `${earlier}\n  ${inTransaction("await lent.store(tx, () => this.client.emit('opened', { id, flag }));")}`;
  const files = withoutSave(nest("@Inject('BUS') private readonly client: ClientProxy", { open }));
  const { run, read } = await plannedProject(files, nestPackages);
  expect(await run('rewrite', 'Loans.open', ...COMPLETE)).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.ts')).toContain("protection: 'last-write'");
});
