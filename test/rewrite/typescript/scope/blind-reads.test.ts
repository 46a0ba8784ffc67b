// A read that decides something by the rows of other processes has to follow the commit of the handler's own write.
import { expect, it } from 'vitest';
import { plannedProject, script } from '../publish-kit.js';

const UPDATE = "await db('tasks').where({ id }).update({ done: true });";
const INSERT = "await db('tasks').insert({ batch, name });";
const decide = (read, test = 'found') => `const found = await ${read};\nif (${test}) await queue.add('seen', { id });`;
const tell = (read, value = 'found') => `const found = await ${read};\nawait queue.add('seen', { id, a: ${value} });`;
const SEND = "await queue.add('seen', { id });";
const OWNER = "db('owners').where({ id: batch }).first()";
const LETTERS = "db('letters').where({ batch, state: 'sent' })";
const HELPERS = `function refuseIfAny(rows) {\nif (rows.length > 0) throw new Error('late');\n}
async function hasLetters(batch) {\nconst rows = await ${LETTERS};\nif (rows.length === 0) return false;\nreturn true;\n}`;
const EVERY = 'found.every((task) => task.done)';

const handlers = {
  searchesByChangedColumn: ['gap', UPDATE, decide("db('tasks').where({ batch, done: false }).first('id')", '!found')],
  counts: ['gap', UPDATE, decide("db('tasks').where({ batch }).count()")],
  lists: ['gap', UPDATE, decide("db('tasks').where({ batch })", EVERY)],
  joins: [
    'gap',
    UPDATE,
    decide("db('batches').join('tasks', 'batch', 'batches.id').where('batches.id', batch)", EVERY),
  ],
  searchesInSql: ['gap', UPDATE, decide("db.raw('SELECT 1 FROM tasks WHERE batch = ? AND NOT done', [batch])")],
  searchesForMirror: ['gap', INSERT, decide("db('tasks').where({ batch: name, name: batch }).first()")],
  searchesForAnother: ['gap', INSERT, decide("db('tasks').where({ batch }).whereNot({ id }).first()")],
  listsAfterInsert: ['gap', INSERT, decide("db('tasks').where({ batch })", 'found.length > 2')],
  readsById: ['all-writes', UPDATE, decide("db('tasks').where({ id }).first()")],
  readsByIdInSql: ['all-writes', UPDATE, decide("db.raw('SELECT done FROM tasks WHERE id = ?', [id])")],
  readsUpdatedRows: ['all-writes', UPDATE.replace('{ id }', '{ name }'), decide("db('tasks').where({ name })")],
  readsInsertedRow: ['all-writes', INSERT, decide("db('tasks').where({ name }).first()")],
  readsOtherTable: ['all-writes', UPDATE, tell("db('batches').where({ name }).count()")],
  decidesByOtherTable: ['gap', UPDATE, decide("db('batches').where({ name }).count()")],
  joinsItsParent: ['all-writes', UPDATE, tell("db('notes').join('tasks', 'task', 'tasks.id').where({ name }).first()")],
  namesItsRowInFilter: ['all-writes', UPDATE, tell("db('notes').where({ name: batch.task.name })", EVERY)],
  readsAnotherById: ['gap', UPDATE, decide("db('tasks').where({ id: batch }).first()", 'found.done')],
  readsFlagOfAnother: ['gap', UPDATE, decide(OWNER, 'found.isAway')],
  skipsWithoutRow: ['gap', UPDATE, decide(OWNER)],
  returnsEarly: ['gap', UPDATE, `const [left] = await ${LETTERS};\nif (left) return 'too late';`, SEND],
  throwsIfFound: ['gap', UPDATE, `if ((await ${LETTERS}).length > 0) throw new Error('late');`, SEND],
  answersWithVerdict: ['gap', UPDATE, `const left = await ${LETTERS};`, SEND, 'return { isLate: left.length > 0 };'],
  decidesLater: [
    'gap',
    UPDATE,
    `const left = await ${LETTERS};`,
    SEND,
    "if (left[0]) await db('notes').insert({ id });",
  ],
  decidesByFlag: [
    'gap',
    UPDATE,
    `let isLate = false;\nif ((await ${LETTERS}).length) isLate = true;\nif (!isLate) ${SEND}`,
  ],
  decidesInHelper: ['gap', UPDATE, `refuseIfAny(await ${LETTERS});`, SEND],
  decidesByHelper: ['gap', UPDATE, `if (await hasLetters(batch)) return;`, SEND],
  decidesAfterTransaction: [
    'gap',
    `await db.transaction(async (trx) => {\n${UPDATE.replace('db', 'trx')}\n});`,
    decide(LETTERS, 'found.length === 0'),
  ],
  sendsForEachRow: ['gap', UPDATE, `for (const letter of await ${LETTERS}) await queue.add('seen', letter);`],
  feedsMessage: ['all-writes', UPDATE, `const owner = await ${OWNER};`, "await queue.add('seen', { to: owner.name });"],
  feedsMessageByChoice: [
    'all-writes',
    UPDATE,
    `const owner = await ${OWNER};\nconst body = { id, to: owner ? owner.name : null };`,
    "if (owner?.isAway) body.isLate = true;\nawait queue.add('seen', body);\nreturn body;",
  ],
  feedsMessageWithList: [
    'all-writes',
    UPDATE,
    `const ids = [];\nfor (const each of await ${LETTERS}) if (each.isOpen) ids.push(each.id);`,
    "await queue.add('seen', { ids });",
  ],
  requiresItsRow: [
    'all-writes',
    UPDATE,
    `const owner = await ${OWNER};\nif (!owner) throw new Error('no owner');`,
    "await queue.add('seen', { to: owner.name });",
  ],
  readsChildrenOfNewRow: [
    'all-writes',
    "const [task] = await db('tasks').insert({ name }).returning('*');",
    decide("db('notes').where({ task: task.id })", 'found.length === 0'),
  ],
  onlyLogsCount: ['all-writes', UPDATE, "console.log(await db('tasks').count());\nawait queue.add('seen', { id });"],
  countsCommittedRows: ['last-write', `${UPDATE}\nawait db('notes').insert({ id });`, tell("db('tasks').count()")],
};

it('states a gap for just those reads', async () => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('tasks');";
  const functions = Object.entries(handlers).map(
    ([name, [, ...body]]) => `exports.${name} = async function ${name}(id, batch, name) {\n${body.join('\n')}\n};`,
  );
  const { run } = await plannedProject(script([head, HELPERS, ...functions].join('\n'), {}), ['bullmq']);

  const { findings } = await run('scan');

  expect(Object.fromEntries(findings.map(({ handler, rewrite }) => [handler.name, rewrite.protection]))).toEqual(
    Object.fromEntries(Object.entries(handlers).map(([name, [protection]]) => [name, protection])),
  );
});

it.each([
  ['on a branch', `if (flag) {\nconst [left] = await ${LETTERS};\nif (left) return;\n}`],
  ['before a further write', `const [left] = await ${LETTERS};\nif (left) await db('notes').insert({ id });`],
])('commits before such a read %s, which the runtime would not', async (_, body) => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');\nconst batch = 1;";
  const { agree, run, read } = await plannedProject(script(head, { lend: `${body}\n${SEND}` }), ['bullmq']);

  await agree('lend');

  expect(read('src/loans.js')).toMatch(/await commitSoFar\(\);\s+const \[left\]|const \[left\][^]*dualPublish\(/);
  expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});

it('passes check if work in waitFor writes again behind such a read', async () => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('loans');";
  const files = script(head, { lend: "await queue.add('late', { id });" });
  const { rewrite, run, read, write } = await plannedProject(files, ['bullmq']);
  await rewrite('lend');
  const send = "await capture(bullmqBus, queue).add('late', { id });";
  const edited = read('src/loans.js')
    .replace('{ capture,', '{ waitFor, capture,')
    .replace('loansRoute, async', "loansRoute, { protection: 'conditional' }, async")
    .replace(send, `waitFor(remind());\n${send}`);
  const judge = async (work) => {
    const remind = `async function remind() {
  const late = await db('loans').where({ isLate: true });
  if (late.length < 3) return;
  await Promise.all(late.map(async ({ id }) => {\n${work}\n}));
}`;
    write('src/loans.js', `${edited}\n${remind}\n`);
    return (await run('check')).problems.map(({ rule }) => rule);
  };

  expect(await judge(send)).toContain('protection-untrue');
  expect(await judge(`await db('notices').insert({ id });\n${send}`)).not.toContain('protection-untrue');
});
