// ../../../services/rewrite/by-hand.test.ts runs a snippet, and a completed patch on each library.
import { expect, test } from 'vitest';
import { nest, nestPackages, plannedProject, script } from '../publish-kit.js';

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
  expect([await codesOf('beside'), await codesOf('waiting')]).toEqual([['publish-not-found'], ['publisher-does-more']]);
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
