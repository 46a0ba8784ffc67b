// Each mistake is planted in a correct patch by hand: before its completion, and after it.
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';
import { queue } from './kit.js';

const FILE = 'src/loans.js';
const toFile = (body) => `const { db } = require('./db');
const { queue } = require('./queue');
class Desk {}
const desk = new Desk();
exports.lend = async function lend(id, flag) {
  const job = { id };
${body}
};
`;
const CALL = "await fetch('https://mail.example', { method: 'POST' });";
const original = toFile(`  await db('loans').insert({ id });
  ${CALL}
  if (flag) await queue.add('lent', job);`);
const patched = toFile(`  const event = outboxEvent([]);
  try {
    await transaction(db, async (tx) => {
      await tx('loans').insert({ id });
      if (flag) await event.store(tx, () => queue.add('lent', job));
    });
    ${CALL}
    await event.send();
  } finally {
    await event.discard();
  }`);

const SEND = 'await event.send();';
const WRITE = "await tx('loans').insert({ id });";
const withoutDiscard = (text) => text.replace('await event.discard();', '');
const edit = (from, to) => (text) => text.replace(from, to);

/** Each has its edit, and the line that has to be named. */
const mistakes = {
  'a return before send': [(text) => withoutDiscard(text).replace(CALL, 'if (id > 9) return;'), 'id > 9'],
  'work without discard': [withoutDiscard, 'fetch'],
  'discard before send': [edit(SEND, `await event.discard(); // early\n${SEND}`), 'early'],
  'no send': [edit(SEND, ''), 'outboxEvent('],
  'a call in the transaction': [edit(WRITE, `${WRITE}\nawait fetch('https://crm.example');`), 'crm.example'],
  'a publish in the transaction': [edit(WRITE, `${WRITE}\nawait queue.add('noted', {});`), 'noted'],
  'a caught write': [edit(WRITE, "await tx('loans').insert({ id }).catch(console.error);"), "tx('loans')"],
  'a write without the handle': [edit("tx('loans')", "db('loans')"), "db('loans')"],
  'a store without the handle': [edit('store(tx', 'store(db'), "tx('loans')"],
  'an unawaited store': [edit('await event.store', 'event.store'), '.store('],
  'an unawaited transaction': [edit('await transaction(', 'transaction('), 'transaction(db'],
  'an unawaited write': [edit(WRITE, "tx('loans').insert({ id });"), "tx('loans')"],
  'a write after the commit': [edit(SEND, `await db('loans').update({ flag });\n${SEND}`), '.update('],
  'a service for the database': [edit('transaction(db', 'transaction(desk'), 'transaction(desk'],
  'a change to the stored message': [edit(SEND, `job.isMailed = true;\n${SEND}`), 'isMailed'],
  'the old publish beside send': [edit(SEND, `${SEND}\nif (flag) await queue.add('lent', job); // old`), '// old'],
  'a condition on send alone': [
    (text) => text.replace('if (flag) await event.store', 'await event.store').replace(SEND, `if (flag) ${SEND}`),
    'if (flag)',
  ],
};

async function openCommitted() {
  const files = { 'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n", 'src/queue.js': queue };
  const project = await plannedProject({ ...files, [FILE]: original }, ['bullmq'], null);
  const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com'];
  for (const args of [['init'], ['add', '.'], [...author, 'commit', '-m', 'Set up']])
    execFileSync('git', args, { cwd: project.cwd, stdio: 'ignore' });
  return project;
}

const findLine = (text, part) => text.split('\n').findLastIndex((line) => line.includes(part)) + 1;

it.each(Object.entries(mistakes))('completion and check name %s', async (_, [plant, part]) => {
  const { read, write, run, rewrite } = await openCommitted();
  write(FILE, plant(patched));
  const { reasons } = await rewrite('lend');
  expect(reasons.map(({ message }) => message).join()).toContain(`${FILE}:${findLine(read(FILE), part)})`);
  write(FILE, patched);
  expect(await rewrite('lend')).toMatchObject({ outcome: 'written' });
  expect((await run('check')).problems).toEqual([]);
  write(FILE, plant(read(FILE)));
  const { problems } = await run('check');
  const named = problems
    .filter(({ severity }) => severity === 'error')
    .map((each) => `${each.file}:${each.line}) ${each.message}`);
  expect(named.join(), JSON.stringify(problems)).toContain(`${FILE}:${findLine(read(FILE), part)})`);
});

it.each([
  ['lost', edit('if (flag) await event.store', 'await event.store'), "ran only if 'flag' is true"],
  ['gained', edit('if (flag)', 'if (flag && id > 1)'), "now runs only if 'id > 1' is true"],
])('names a condition that the publish has %s since the last commit', async (_, plant, sentence) => {
  const { read, write, run, rewrite } = await openCommitted();
  write(FILE, plant(patched));
  expect(JSON.stringify((await rewrite('lend')).reasons)).toContain(sentence);
  write(FILE, patched);
  await rewrite('lend');
  write(FILE, plant(read(FILE)));
  expect(JSON.stringify((await run('check')).problems)).toContain(sentence);
});
