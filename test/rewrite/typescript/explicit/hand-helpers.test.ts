// A patch by hand whose `store` stands in a callback that a helper calls.
import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { plannedProject } from '../publish-kit.js';
import { queue } from './kit.js';

const FILE = 'src/loans.js';
const open = (helper: string, body: string, more = '') =>
  plannedProject(
    {
      'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
      'src/queue.js': queue,
      [FILE]: `const { db } = require('./db');
const { queue } = require('./queue');
${more}
async function save(id, items, beforeCommit) {
  ${helper}
}
exports.lend = async function lend(id, items) {
  ${body}
};
`,
    },
    ['bullmq'],
    null,
  );
const PUBLISH = "queue.add('lent', { id })";
const WRITE = "await tx('loans').insert({ id });";
const NOTE = "await tx('notes').insert({ id });";
const BACK = 'if (beforeCommit) await beforeCommit(tx);';
const inTransaction = (...lines: string[]): string => `await db.transaction(async (tx) => {\n${lines.join('\n')}\n});`;
const handler = (send = 'await event.send();', start = ''): string => `const event = outboxEvent([]);
  ${start}await save(id, items, async (tx) => {
    await event.store(tx, () => ${PUBLISH});
  });
  ${send}`;
const WITH_PUBLISHER = `await event.send(() => ${PUBLISH});`;

// prettier-ignore
it.each([
  ['skips the callback', `if (!items) return;\n${inTransaction(WRITE, BACK)}`, handler(), 'Other runs publish nothing'],
  ['skips it after a write', inTransaction(WRITE, 'if (!process.env.AUDIT) return;', NOTE, BACK), handler(WITH_PUBLISHER), "commit 'tx('loans')"],
  ['calls it on a branch', inTransaction(WRITE, `if (items) { ${NOTE} ${BACK} }`), handler(WITH_PUBLISHER), "only if 'items' is true"],
  ['skips it by a test that takes the handle', inTransaction(WRITE, 'if (items.isMuted(tx)) return;', NOTE, BACK), handler(WITH_PUBLISHER), "commit 'tx('loans')"],
  ['calls it in a loop', inTransaction(`for (const item of items) { ${WRITE} ${BACK} }`), handler(), 'in each round'],
  ['calls it in a loop, with a result that it ignores', inTransaction(`for (const item of items) { ${WRITE} ${BACK} }`), handler().replace('(tx) =>', '(tx, result) =>'), 'in each round'],
  ['calls it in a map', inTransaction(`await Promise.all(items.map(async () => { ${WRITE} ${BACK} }));`), handler(), 'in each round'],
  ['may write nothing after an earlier write', `await transaction(db, async (tx) => { if (items) { ${NOTE} } ${BACK} });`, `await db('loans').insert({ id });\n${handler()}`, "writes only if 'items' is true"],
])('is refused if the helper %s', async (_, helper, body, sentence) => {
  const { rewrite } = await open(helper, body);
  expect((await rewrite('lend')).reasons.map(({ message }) => message).join()).toContain(sentence);
});

// prettier-ignore
it.each([
  ['always calls it', inTransaction(`for (const item of items) { ${WRITE} }`, BACK), handler()],
  ['passes it each item', inTransaction(`for (const item of items) { ${WRITE} await beforeCommit(tx, item); }`), handler().replace('(tx) =>', '(tx, item) =>').replace('{ id }', '{ item }')],
  ['tests its type', inTransaction(WRITE, "if (typeof beforeCommit === 'function') await beforeCommit(tx);"), handler()],
  ['writes only if its query finds nothing, and the store tests the same', '', `await db('loans').insert({ id });\nconst event = outboxEvent([]);\nawait transaction(db, async (tx) => {\nconst known = await tx('notes').first();\nif (!known) { ${NOTE} }\nif (known === undefined) await event.store(tx, () => ${PUBLISH});\n});\nawait event.send();`],
  ['only throws', inTransaction("if (!items) throw new Error('none');", WRITE, BACK), handler()],
  ['calls it on both branches', inTransaction(`if (items) { ${WRITE} ${BACK} } else { ${NOTE} ${BACK} }`), handler()],
  ['skips it with its write, and send has the publisher', `if (!items) return;\n${inTransaction(WRITE, BACK)}`, handler(WITH_PUBLISHER)],
  ['tells that it has skipped it', `if (!items) return false;\n${inTransaction(WRITE, 'await beforeCommit(tx, true);')}\nreturn true;`, handler('if (isSaved) await event.send();', 'const isSaved = ').replace('(tx) => {', '(tx, result) => { if (result)')],
])('is completed if the helper %s', async (_, helper, body) => {
  const { rewrite, run } = await open(helper, body);
  expect(await rewrite('lend')).toMatchObject({ reasons: [], outcome: 'written' });
  expect((await run('check')).problems).toEqual([]);
});

it.each([
  ['behind a flag', 'await audit(tx, id);', 'if (!process.env.AUDIT) return;'],
  ['in a loop', 'for (const item of items) await audit(tx, item);', ''],
])('a task puts no callback beside a last write %s', async (_, call, guard) => {
  const audit = `async function audit(tx, id) {\n${guard}\nawait fetch('https://keys.example');\n${NOTE}\n}`;
  const tasks = [];
  for (const helper of [
    `const tx = db;\n${WRITE}\n${call}`,
    `await require('@acme/data').transaction(async () => {\nconst tx = db;\n${WRITE}\n${call}\n});`,
  ]) {
    const body = `await save(id, items);\nawait fetch('https://mail.example');\nawait ${PUBLISH};`;
    const { cwd } = await open(helper, body, audit);
    tasks.push((await outboxify(['explain', 'lend', '--format', 'markdown'], { cwd })).stdout);
  }
  for (const task of tasks) {
    expect(task).toContain('## What has to change');
    expect(task).not.toMatch(/Pass a callback down through [^,]*audit/);
  }
});

it('a row stays for recovery if only the publisher returns the result of its send', async () => {
  const announce = `async function announce(id) {\nconst loan = await db('loans').first();\nreturn queue.add('lent', loan);\n}`;
  const { run, read } = await open(inTransaction(WRITE, BACK), handler().replace(PUBLISH, 'announce(id)'), announce);
  const { outcome } = await run('rewrite', 'lend', '--to', 'dual-publish', '--write', '--answer', 'entry=yes');
  expect(outcome).toBe('written');
  expect(read(FILE)).not.toContain('withdraw');
});

it('a publisher that makes a query is completed with the stored call that its refusal describes', async () => {
  const desk = `class Desk {
async announce(id) {\nconst loan = await db('loans').first();\nawait queue.add('lent', loan);\n}
}
async function renew(context, id, items) {\n${handler().replace(PUBLISH, 'context.desk.announce(id)')}\n}
exports.start = () => {\nconst desk = new Desk();\nreturn (id, items) => renew({ desk }, id, items);\n};`;
  const { rewrite, run, read, write } = await open(inTransaction(WRITE, BACK), '', desk);
  const { reasons } = await rewrite('renew', '--answer', 'entry=yes');
  const [, call] = /write (capture\(.*?\(id\))/.exec(reasons[0]?.message) ?? [];
  const imports = "const { capture, recoverWith, storedCall } = require('./outbox');\n";
  const offered = "new Desk();\nrecoverWith('call:announce', (send) => send(desk));";
  const patched = read(FILE)
    .replace('context.desk.announce(id)', call.replace('this', 'context.desk'))
    .replace('new Desk();', offered);
  write(FILE, imports + patched);

  const { outcome, files, notes } = await rewrite('renew');
  expect(outcome).toBe('written');
  // The runtime finds a call's route and its client by the name that 'storedCall' is given.
  const route = read(files.find(({ path }) => path.includes('/routes/')).path);
  expect(route).toContain("destinations: ['announce']");
  expect(route).toContain("client: 'call:announce'");
  expect(notes.join()).not.toContain('context.desk.announce');
  expect((await run('check')).problems).toEqual([]);
});

it('check passes a patch in a loop with a store on each branch', async () => {
  const branch = (write: string): string =>
    `await transaction(db, async (tx) => { ${write} await event.store(tx, () => ${PUBLISH}); });`;
  const body = `for (const item of items) {\nconst event = outboxEvent([]);\nif (item) { ${branch(WRITE)} } else { ${branch(NOTE)} }\nawait event.send();\n}`;
  const { rewrite, run } = await open('', body);
  expect(await rewrite('lend')).toMatchObject({ reasons: [], outcome: 'written' });
  expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});

it('rewrite names a file that it cannot parse', async () => {
  const { cwd } = await open('', `${handler()} }}`);
  const { stderr } = await outboxify(['rewrite', 'lend', '--to', 'dual-publish'], { cwd });
  expect(stderr).toContain(`It may be in '${FILE}'`);
});
