import { expect, it } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { nest, nestPackages, plannedProject, save, script } from '../publish-kit.js';

const queues =
  "const { Queue } = require('bullmq');\nconst mail = new Queue('mail');\nconst search = new Queue('search');";
const send = "await mail.add('lent', { id });";
const read = "db('books').where({ id })";

async function listOffers({ run }) {
  const { findings } = await run('scan');
  return findings
    .map(({ handler, publish, rewrite }) => `${handler.name} ${publish.destination} ${rewrite.protection}`)
    .sort();
}

it('a Nest method gets the decorator, unless a scope could harm the rest of its body', async () => {
  const safe = {
    guarded: `const [book] = await ${read};\nif (!book) return;\n${save}\n${send}`,
    readsLater: `${save}\n${send}\nreturn await ${read};`,
    callsFirst: `await fetch('/rates');\n${save}\n${send}`,
    inTransaction: `await db.transaction(async (trx) => {\nawait trx('loans').insert({ id });\n${send}\n});`,
  };
  const unsafe = {
    caught: `try {\n${save}\n${send}\n} catch (error) {\nconsole.error(error);\n}`,
    parallel: `await Promise.all([${read}, ${read}]);\n${save}\n${send}`,
    mapped: `await Promise.all([1, 2].map((id) => ${read}));\n${save}\n${send}`,
    unawaited: `${read}.then(console.log);\n${save}\n${send}`,
    publishesFirst: `await mail.add('asked', { id });\n${save}\n${send}`,
    writesLater: `${save}\n${send}\n${save}`,
  };
  const files = nest('', { ...safe, ...unsafe }, "import { Queue } from 'bullmq';\nconst mail = new Queue('mail');");
  files['src/loans.ts'] = files['src/loans.ts'].replaceAll(`number) {\n    ${save}`, 'number) {');
  const app = await plannedProject(files, ['bullmq', ...nestPackages]);

  await app.run('rewrite', '--all', '--write');

  const source = app.read('src/loans.ts');
  expect(source.match(/(?<=@DualPublish\(.*\s+async )\w+/g)).toEqual(Object.keys(safe));
  expect(source.match(/ dualPublish\(/g)).toHaveLength(Object.keys(unsafe).length);
  expect(source).not.toContain('//');
});

it('a request with a reply is an outside call, and two rewrites share the commit before it', async () => {
  const head = `${queues}
const redis = new (require('ioredis'))();
const waiting = new Map();
let tickets = 0;
async function askIfNeeded(id, flag) {
  await ${read};
  if (flag) {
    const ticket = ++tickets;
    redis.publish('covers', JSON.stringify({ id, ticket }));
    await new Promise((resolve) => waiting.set(ticket, resolve));
  }
}`;
  const body = `await askIfNeeded(id, flag);\n  ${send}`;
  const app = await plannedProject(script(head, { lend: body, renew: body }), ['bullmq', 'ioredis']);
  expect(await listOffers(app)).toEqual(['lend mail conditional', 'renew mail conditional']);

  for (const name of ['lend', 'renew']) expect(await app.rewrite(name)).toMatchObject({ outcome: 'written' });

  expect(app.read('src/loans.js')).not.toMatch(/capture\(\w+, redis/);
  expect(app.read('src/loans.js').match(/commitSoFar\(/g)).toHaveLength(1);
});

it('a message behind a send that cannot wait has a gap, also if that send has a condition', async () => {
  const lend = `if (flag) exports.last = (await search.add('index', { id })).id;\n  ${send}`;
  expect(await listOffers(await plannedProject(script(queues, { lend }), ['bullmq']))).toEqual([
    'lend mail gap',
    'lend search all-writes',
  ]);
});

it("a send does not wait if the 'catch' of a later one would get its error", async () => {
  const lend = `${send}\n  try {\n${send}\n} catch (error) {\nreturn 'not sent';\n}`;
  expect(await listOffers(await plannedProject(script(queues, { lend }), ['bullmq']))).toEqual([
    'lend mail all-writes',
    'lend mail gap',
  ]);
});

it('the sends of a library that takes turns wait for one commit, as those of a loop do', async () => {
  const lend = "await forEachSeries(flag, (part) => mail.add('lent', { id, part }));";
  const head = `${queues}\nconst { forEachSeries } = require('p-iteration');`;
  const app = await plannedProject(script(head, { lend }), ['bullmq', 'p-iteration']);
  expect(await listOffers(app)).toEqual(['lend mail all-writes']);
  expect((await app.rewrite('lend')).patch).toContain('{ defer: true }');
});

const withHelper = (ending, more = '') =>
  script(
    `${queues}
async function insert(id) {\n  ${save}\n  ${ending} search.add('index', { id });\n}
exports.lend = async function lend(id) {\n  await insert(id);\n  ${send}\n};\n${more}`,
    {},
  );

it("a caller does not count on deferring a send whose result the helper's other caller uses", async () => {
  const other = 'exports.track = async (id) => {\n  exports.last = (await insert(id)).id;\n};';
  expect(await listOffers(await plannedProject(withHelper('return await', other), ['bullmq']))).toContain(
    'lend mail gap',
  );
});

it("a caller defers a helper's send whose result is only logged", async () => {
  const tell = `async function tell(id) {
  try {
    const reply = await bridge.send(new PutEventsCommand({ Entries: [{ DetailType: 'lent', Detail: id }] }));
    if (reply.FailedEntryCount) console.error('not sent');
  } catch (error) {
    console.error(error);
  }
}`;
  const head = `const { EventBridgeClient, PutEventsCommand } = require('@aws-sdk/client-eventbridge');
const bridge = new EventBridgeClient({});\n${tell}\nasync function insert(id) {\n  ${save}\n  tell(id);\n}`;
  const { rewrite } = await plannedProject(script(head, { lend: 'await insert(id);\n  tell(id);' }), [
    '@aws-sdk/client-eventbridge',
  ]);
  expect((await rewrite('lend')).patch).toContain('defer: true');
});

it("check reports a caller whose protection a helper's scope has taken", async () => {
  const { cwd, rewrite, read, write } = await plannedProject(withHelper('await'), ['bullmq']);
  for (const name of ['lend', 'insert']) await rewrite(name);
  expect(await outboxify(['check'], { cwd })).toMatchObject({ code: 0 });

  write('src/loans.js', read('src/loans.js').replace('dualPublish(searchRoute,', '$& { withdraw: true },'));

  expect(await outboxify(['check'], { cwd })).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/lend[^]*search/),
  });
});

it('a helper gets no transaction of its own under a caller that counts on deferring its send', async () => {
  const { rewrite } = await plannedProject(withHelper('await'), ['bullmq']);
  await rewrite('lend');
  expect((await rewrite('insert', '--answer', 'gap=close')).reasons).toEqual([
    { code: 'scan-differs', message: expect.stringContaining("protection from 'lend'") },
  ]);
});

it("the undo of a helper keeps its caller's capture, although the diff has moved that line", async () => {
  const helper = `async function note(id) {
  await db.transaction(async (trx) => {
    await trx('notes').insert({ id });
  });
  ${send}
}
exports.note = note;`;
  const files = script(`${queues}\n${helper}`, { lend: "await note(id);\n  await search.add('lent', { id });" });
  const app = await plannedProject(files, ['bullmq']);
  await app.rewrite('lend', '--answer', 'gap=as-is');
  const before = Object.keys(files).map(app.read);
  expect(await app.rewrite('note')).toMatchObject({ outcome: 'written' });
  expect(await app.run('rewrite', 'note', '--undo', '--write')).toMatchObject({ outcome: 'written' });
  expect(Object.keys(files).map(app.read)).toEqual(before);
});
