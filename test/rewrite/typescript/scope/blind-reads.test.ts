// A read that looks at the rows of concurrent requests has to follow the commit of the handler's own write.
import { expect, it } from 'vitest';
import { plannedProject, script } from '../publish-kit.js';

const UPDATE = "await db('tasks').where({ id }).update({ done: true });";
const INSERT = "await db('tasks').insert({ batch, name });";
const decide = (read, test = 'found') => `const found = await ${read};\nif (${test}) await queue.add('seen', { id });`;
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
  readsOtherTable: ['all-writes', UPDATE, decide("db('batches').where({ name }).count()")],
  joinsItsParent: [
    'all-writes',
    UPDATE,
    decide("db('notes').join('tasks', 'task', 'tasks.id').where({ name }).first()"),
  ],
  namesItsRowInFilter: ['all-writes', UPDATE, decide("db('notes').where({ name: batch.task.name })", EVERY)],
  onlyLogsCount: ['all-writes', UPDATE, "console.log(await db('tasks').count());\nawait queue.add('seen', { id });"],
  countsCommittedRows: ['last-write', `${UPDATE}\nawait db('notes').insert({ id });`, decide("db('tasks').count()")],
};

it('states a gap for just those reads', async () => {
  const head = "const { Queue } = require('bullmq');\nconst queue = new Queue('tasks');";
  const functions = Object.entries(handlers).map(
    ([name, [, ...body]]) => `exports.${name} = async function ${name}(id, batch, name) {\n${body.join('\n')}\n};`,
  );
  const { run } = await plannedProject(script([head, ...functions].join('\n'), {}), ['bullmq']);

  const { findings } = await run('scan');

  expect(Object.fromEntries(findings.map(({ handler, rewrite }) => [handler.name, rewrite.protection]))).toEqual(
    Object.fromEntries(Object.entries(handlers).map(([name, [protection]]) => [name, protection])),
  );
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
