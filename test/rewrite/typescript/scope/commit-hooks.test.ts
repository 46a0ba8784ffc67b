// A callback that runs behind the code's own commit must see what it saw, and fail only what it failed.
import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

const CREATE = 'const loan = await Loan.create({ id }, { transaction });';
const inTransaction = (body) => `await sequelize.transaction(async (transaction) => {\n${body}\n});`;

async function rewrite(source) {
  const head = `const { Sequelize } = require('sequelize');
const sequelize = new Sequelize('postgres://localhost/library');
const Loan = sequelize.define('loan', {});
const queue = new (require('bullmq').Queue)('loans');
const redis = new (require('ioredis'))();\n`;
  const dependencies = { sequelize: '6', pg: '8', bullmq: '5', ioredis: '5', amqplib: '0.10' };
  const files = { 'package.json': JSON.stringify({ name: 'library', dependencies }), 'src/loans.js': head + source };
  const project = await plannedProject(files, [], null);
  const { outcome, reasons = [] } = await project.rewrite('lend');
  return { outcome, refusal: reasons.map(({ message }) => message).join(' '), patched: project.read('src/loans.js') };
}

it.each([
  [true, 'loan.toJSON()', "await loan.update({ state: 'paid' }, { transaction });"],
  [true, '{ first: loan.lines[0] }', 'loan.lines = [];'],
  [true, '{ state: loan.state }', 'settle(loan);'],
  [true, '{ state: given.state }', "given.state = 'paid';"],
  [false, '{ id: loan.id }', "await loan.update({ state: 'paid' }, { transaction });"],
  [false, '{ state: loan.state }', 'console.log(loan.state);'],
])('refuses (%s) a callback that sends %s, if a caller goes on with %s', async (refuses, data, later) => {
  const { outcome, refusal } = await rewrite(`async function lend(id, given, transaction) {
${CREATE}
transaction.afterCommit(() => queue.add('lent', ${data}));
return loan;
}
function settle(loan) {\nloan.state = 'paid';\n}
async function pass(id, given, transaction) {\nreturn lend(id, given, transaction);\n}
exports.serve = async (id, given) => {
${inTransaction(`const loan = await pass(id, given, transaction);\n${later}`)}
};`);

  expect([refusal.includes('cannot begin before the commit'), outcome === 'written']).toEqual([refuses, !refuses]);
});

const beside = (hook) =>
  rewrite(
    `exports.lend = async (id) => {\n${inTransaction(`${CREATE}\n${hook}\nawait queue.add('lent', { id });`)}\n};`,
  );

it('does not commit in an outage that then fails a hook', async () => {
  const { refusal } = await beside("transaction.afterCommit(() => redis.del('loans'));");

  expect(refusal).toContain('has to get the error of a failed send: it rolls your transaction back');
});

it('takes no hook into account that the branch of the send rules out', async () => {
  const { refusal, outcome } = await rewrite(`let channel;
exports.start = async () => {\nchannel = await (await require('amqplib').connect('')).createConfirmChannel();\n};
async function tell(id) {\nchannel.sendToQueue('loans', Buffer.from(id));\nawait channel.waitForConfirms();\n}
async function save(id, transaction) {
${CREATE}
if (transaction) transaction.afterCommit(() => tell(loan.id));
else await tell(loan.id);
}
exports.remind = async (id) => {\nawait save(id);\n};
const Book = sequelize.define('book', {});
exports.lend = async (id) => {
${inTransaction('const book = await Book.create({ id }, { transaction });\nawait save(book.id, transaction);\nawait Book.create({}, { transaction });')}
};`);

  expect([refusal, outcome]).toEqual(['', 'written']);
});

it.each([
  ["transaction.afterCommit(() => fetch('http://search/refresh'));", 'dualPublish('],
  ['', 'outboxEvent('],
])("lets no hook stand between the commit and the send, beside '%s'", async (hook, call) => {
  expect((await beside(hook)).patched).toContain(call);
});

it.each([
  [
    'a value of its locked row',
    'const [, [loan]] = await Loan.update({ id }, { where: { id }, transaction });',
    'loan',
  ],
  ['another hook beside it', `${CREATE}\ntransaction.afterCommit(() => redis.del('loans'));`, '{ id }'],
])('protects a send that already followed the commit, with %s', async (_, write, data) => {
  const send = `transaction.afterCommit(() => queue.add('lent', ${data}));`;
  const { refusal, patched } = await rewrite(
    `exports.lend = async (id) => {\n${inTransaction(`${write}\n${send}`)}\n};`,
  );

  expect([refusal, patched.includes('storeAhead('), /withdraw|inTransaction: false/.test(patched)]).toEqual([
    '',
    true,
    false,
  ]);
});
