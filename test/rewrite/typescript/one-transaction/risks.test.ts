import { expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { closedProject, kafka, plannedProject, script } from '../publish-kit.js';

const send = "await tell('lent', { id });";
const count = "flag = await db('loans').count();";
const mark = "await db('loans').where({ id }).update({ isSent: true });";
const check = "if (flag) throw new Error('late');";
const lend = ['rewrite', 'lend', '--to', 'dual-publish'];
const library = (handlers: Record<string, string>) => closedProject(script(kafka, handlers), ['kafkajs']);

test('a list of risks is accepted by its id, until it changes', async () => {
  const { cwd, run, read, write, rewrite, stages } = await library({ lend: count + send + mark, renew: count + send });
  const { risks, questions } = await rewrite('lend');
  expect(risks.items.map(({ value }) => value)).toEqual(['miss', 'commit-first']);
  expect(questions).toHaveLength(2);
  expect((await outboxify(lend, { cwd })).stdout).toContain(`--accept ${risks.id}`);
  const { results } = await run('rewrite', '--all', '--accept', risks.id);
  expect(results.map(({ name, status }) => `${name} ${status}`).sort()).toEqual(['lend ready', 'renew asks']);

  const source = read('src/loans.js');
  write('src/loans.js', source.replace(count, ''));
  expect((await outboxify([...lend, '--accept', risks.id], { cwd })).code).toBe(2);
  write('src/loans.js', `\n\n${source}`);
  await rewrite('lend', '--accept', risks.id);
  expect(await stages()).toContain('lend dual-publish');
  expect(Object.values(JSON.parse(read('outboxify.json')).answers).sort()).toEqual(['close', 'commit-first', 'miss']);
});

test('the id of a list survives the rewrite of another handler', async () => {
  const { rewrite } = await library({ lend: count + send + mark, renew: send });
  const { risks } = await rewrite('lend');
  expect((await rewrite('renew')).outcome).toBe('written');
  expect((await rewrite('lend')).risks.items).not.toEqual(risks.items);
  expect((await rewrite('lend', '--accept', risks.id)).outcome).toBe('written');
});

test('without a joined pool, the risks name each throw and no comment', async () => {
  const files = script(`${kafka}\n// The pool comes from knex({ client: 'pg' }).`, {
    lend: `${check} ${mark} if (id) throw new Error('lost'); ${send}`,
  });
  files['src/db.js'] += "exports.pool = knex({ client: 'pg', connection: 'postgres:///other' });\n";
  const { write, rewrite } = await plannedProject(files, ['kafkajs']);
  write('src/db.js', files['src/db.js']);
  const { items } = (await rewrite('lend')).risks;
  const said = items.map(({ text }) => text).join();
  expect(said).toMatch(/'late'.*'lost'/);
  expect(said).toContain('several connections (src/db.js)');
});

test('--all begins with its table, and says once what handlers share', async () => {
  const names = Array.from({ length: 20 }, (_, index) => `lend${index}`);
  const head = `${kafka}\nasync function charge(id) { await fetch('https://pay.example', { method: 'POST' }); ${send} }`;
  // A call with a function cannot be stored, so the question is about the gap.
  const bodies = Object.fromEntries(names.map((name) => [name, 'await charge(() => id);']));
  const { cwd } = await plannedProject(script(head, bodies), ['kafkajs']);
  const { stdout } = await outboxify(['rewrite', '--all'], { cwd });
  expect(stdout).toMatch(/^Name +Result +Details\n(?:lend\d+ +asks +question 1\n){20}\nQuestion 1 \(gap\)/);
  expect(stdout.match(/\| await charge/g)).toHaveLength(1);
  expect(stdout.split('\n').filter((line) => !/^ +\d+ \|/.test(line)).length).toBeLessThan(32);
  const [flag = ''] = /--answer gap=as-is/.exec(stdout) ?? [];
  const answered = await outboxify(['rewrite', '--all', '--max', '1', ...flag.split(' ')], { cwd });
  expect(answered.stdout).toMatch(/^lend\d+ +ready +gap$/m);
});

test('a value that is no choice is rejected, and an answer that is not used is named', async () => {
  const { cwd, rewrite } = await library({ lend: check + send });
  for (const id of ['throw:src/loans.js:lend', 'throw:src/loans.js:other']) {
    const { code, stderr } = await outboxify([...lend, '--answer', `${id}=undo`], { cwd });
    expect(code).toBe(2);
    expect(stderr).toContain("'roll-back'");
  }
  const { outcome, notes } = await rewrite('lend', '--answer', 'deadlock:src/loans.js:lend=fail');
  expect(outcome).toBe('written');
  expect(notes.join()).toContain('was not used');
});

test('a scope that keeps its work retries, unless a catch can hide the deadlock', async () => {
  const swap =
    "await db('books').where({ id }).update({ a: 1 }); await db('books').where({ id: flag }).update({ a: 2 });";
  const { obstacles } = await library({
    lend: swap + check + send,
    renew: `try { ${swap} } catch { throw new Error('failed'); } ${check}${send}`,
  });
  expect(await obstacles()).toEqual({ lend: '', renew: 'deadlock' });
});

test('explain knows a kind of question, and still finds a handler of that name', async () => {
  const { run } = await library({ order: send });
  expect((await run('explain', 'deadlock')).rule.question.choices).toEqual(['fail']);
  expect((await run('explain', 'hook')).rule.question.choices).toContain('before-commit');
  expect((await run('explain', 'order')).findings).toHaveLength(1);
});

test('a write that undoes another after a failed send is one risk', async () => {
  const undo = "await db('loans').where({ id }).update({ status: 'failed' });";
  const { obstacles } = await library({ lend: `try { ${send} } catch (error) { ${undo} throw error; }` });
  expect(await obstacles()).toEqual({ lend: 'send' });
});

test('on MySQL, only a scope that reads is READ COMMITTED', async () => {
  const files = script(kafka, { lend: send, renew: `flag = await db('books').first();${send}` });
  files['src/db.js'] = files['src/db.js'].replace("'pg'", "'mysql2'");
  files['package.json'] = JSON.stringify({ dependencies: { knex: '*', mysql2: '*', kafkajs: '*' } });
  files['compose.yml'] = 'services:\n  db:\n    image: mysql:8\n';
  const { rewrite } = await closedProject(files, []);
  const isSet = async (name: string) => (await rewrite(name)).notes.join().includes('READ COMMITTED');
  expect([await isSet('lend'), await isSet('renew')]).toEqual([false, true]);
});

test("a subscriber's risks are accepted by their id", async () => {
  const subscriber = `const { Worker } = require('bullmq');
new Worker('loans', async function onLoan({ data: { id } }) {
  await db('loans').insert({ id });
  if ((await db('loans').count()) > 3) await db('holds').insert({ id });
});`;
  const { cwd, run } = await closedProject(script(subscriber, {}), ['bullmq']);
  await run('migration', 'inbox', '--write');
  const { risks } = await run('inbox', '--transaction', 'onLoan', '--write');
  expect((await outboxify(['inbox', '--transaction', 'onLoan'], { cwd })).stdout).toContain(`--accept ${risks.id}`);
  expect((await outboxify(['inbox', '--transaction', 'onLoan', '--accept', 'abcdef12'], { cwd })).code).toBe(2);
  expect((await run('inbox', '--all', '--accept', risks.id)).results).toMatchObject([{ status: 'ready' }]);
  expect((await run('inbox', 'onLoan', '--write', '--accept', risks.id)).outcome).toBe('written');
  expect((await run('scan')).subscribers).toMatchObject([{ inbox: true }]);
});

test("an upload's done() is asked about, and is no answer to the broker", async () => {
  const subscriber = `const { Worker } = require('bullmq');
const { Upload } = require('@aws-sdk/lib-storage');
new Worker('loans', async function onLoan({ data: { id } }) {
  await db('loans').insert({ id });
  const upload = new Upload({ params: { Key: id } });
  await upload.done();
  await db('holds').insert({ id });
});`;
  const { run } = await closedProject(script(subscriber, {}), ['bullmq', '@aws-sdk/lib-storage']);
  await run('migration', 'inbox', '--write');
  expect((await run('inbox', '--transaction', 'onLoan')).questions).toMatchObject([
    { id: expect.stringMatching(/^external:/) },
  ]);
});
