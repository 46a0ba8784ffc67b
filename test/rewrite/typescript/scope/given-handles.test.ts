// A call that is given a transaction's handle would find that transaction closed after the commit.
import { describe, expect, it } from 'vitest';
import { plannedProject, saveAnswers } from '../publish-kit.js';

const WRITE = "await trx('loans').insert({ id });";
const inCallback = (send) => `await db.transaction(async (trx) => {\n${WRITE}\n${send}\n});`;

async function open(body) {
  const source = `const db = require('knex')({ client: 'pg' });
const { PgBoss, fromKnex } = require('pg-boss');
const { adapt, Adapter } = require('some-adapter');
const boss = new PgBoss('postgres://localhost/library');
const queue = new (require('bullmq').Queue)('loans');
async function enqueue(id, options) {\nawait boss.send('due', { id }, options);\n}
async function tell(book) {\nconst { id } = await queue.add('due', book);\nconsole.log(id);\nawait fetch('http://localhost/');\n}
exports.lend = async function lend(id) {\n${body}\n};\n`;
  const project = await plannedProject({ 'src/loans.js': source }, ['pg-boss', 'bullmq', 'some-adapter'], null);
  saveAnswers(project.cwd, { entry: 'yes', 'repeat:pg-boss:send': 'yes' });
  return project;
}

describe.each([
  ['by default', []],
  ['in a scope', ['--form', 'captured']],
  ['in one transaction', ['--form', 'captured', '--answer', 'gap=close']],
])('%s', (_, flags) => {
  it.each([
    ['a function of a package', inCallback("await boss.send('due', { id }, { db: adapt(trx) });")],
    ['a class of a package', inCallback("const db = new Adapter(trx);\nawait boss.send('due', { id }, { db });")],
    ['a helper', inCallback('await enqueue(id, { db: adapt(trx) });')],
    ["another client's options", inCallback("await queue.add('due', { id }, { ...adapt(trx) });")],
    [
      'a transaction by hand',
      `const trx = await db.transaction();\n${WRITE}\nawait enqueue(id, adapt(trx));\nawait trx.commit();`,
    ],
  ])('does not move a send that gets the handle through %s', async (_, body) => {
    const { reasons } = await (await open(body)).rewrite('lend', ...flags);

    expect(reasons).toMatchObject([{ code: 'publish-options', message: expect.stringContaining("given 'trx'") }]);
  });

  it('moves a send that has what the handle has read', async () => {
    const body = inCallback("const book = await trx('books').first();\nawait queue.add('due', { id, book });");

    expect(await (await open(body)).rewrite('lend', ...flags)).toMatchObject({ outcome: 'written' });
  });
});

it("does not store a call with one of pg-boss's adapters, which no row can hold", async () => {
  const body = "await db('loans').insert({ id });\nawait boss.send('due', { id }, { db: fromKnex(db) });";

  const { outcome, questions = [] } = await (await open(body)).rewrite('lend');

  expect([outcome, questions]).toEqual(['refused', []]);
});

it('stores the call of a publisher that is given what the handle has read', async () => {
  const body = inCallback("const book = await db('books').first().transacting(trx);\nawait tell(book);");
  const { agree, read } = await open(body);

  await agree('lend');

  expect(read('src/loans.js')).toContain('storedCall(');
});
