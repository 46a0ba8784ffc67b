import { expect, it } from 'vitest';
import { packArguments, unpackArguments } from '../../../../packages/runtime/src/brokers/call/arguments.js';
import { RunningCall } from '../../../../packages/runtime/src/brokers/call/running-call.js';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { nest, nestPackages, plannedProject, script } from '../publish-kit.js';

const send = "await queue.add('lent', { id });";
const lookUp = "await fetch('/price');";
const head = `const { AsyncLocalStorage } = require('async_hooks');
const queue = new (require('bullmq').Queue)('loans');
const context = new AsyncLocalStorage();
class Loan {}
class Desk {
  constructor(user) { this.user = user; }
  async tell(id) { ${lookUp} ${send} }
}
async function tell(id) { ${lookUp} ${send} }
const notify = async (id) => { ${lookUp} ${send} };
const seen = new Set();
async function unlessQueued(id) { const old = await queue.getJob(id); if (old) return; ${lookUp} ${send} }
async function unlessSeen(id) { if (seen.has(id)) return; seen.add(id); ${lookUp} ${send} }
async function count(id) { id.count++; ${lookUp} ${send} }
async function orPing(id) { ${lookUp} try { ${send} } catch { await fetch('/ping'); } }
async function mail(id) { await fetch('/mail', { method: 'POST' }); ${send} }
async function replace(id) { const old = await queue.getJob(id); await old.remove(); ${send} }
async function useMethod(loan) { const id = loan.toKey(); ${lookUp} ${send} }
async function useContext() { const id = context.getStore(); ${lookUp} ${send} }`;

it('offers a stored call only where a row can repeat it, and recommends it only where that is harmless', async () => {
  const cases = {
    plain: ['entry yes', 'await tell({ id, at: new Date() });'],
    arrow: ['entry yes', 'await notify(id);'],
    withEffect: ['entry', 'await mail(id);'],
    withRemoval: ['entry undo', 'await replace(id);'],
    instance: ['entry yes', 'await tell({ loan: new Loan() });'],
    unawaited: ['entry again', 'note(id).catch(console.error);'],
    writes: ['entry again', 'await note(id);'],
    callback: ['gap as-is', 'await tell(() => id);'],
    method: ['entry yes', 'await useMethod(flag);'],
    asyncContext: ['gap as-is', 'await useContext();'],
    objectOfRequest: ['gap as-is', 'const desk = new Desk(flag); await desk.tell(id);'],
    closure: ['gap as-is', `async function own() { ${lookUp} ${send} } await own();`],
    skipsQueued: ['entry state', 'await unlessQueued(id);'],
    skipsSeen: ['entry state', 'await unlessSeen(id);'],
    changesArgument: ['entry state', 'await count({ count: 0 });'],
    otherGap: ['gap as-is', `${lookUp} await tell(id);`],
  };
  const mapCases = (pick) => Object.fromEntries(Object.entries(cases).map(([name, each]) => [name, each[pick]]));
  const note = `async function note(id) { await db('history').insert({ id }); ${send} }`;
  const { run } = await plannedProject(script(`${head}\n${note}`, mapCases(1)), ['bullmq']);

  const asked = (await run('scan')).findings.map(({ handler, rewrite: { questions } }) => {
    const [{ id, recommended, text }] = questions;
    const words = [id.split(':')[0], recommended?.value, /undo|again|state/.exec(text)?.[0]];
    return [handler.name, words.filter(Boolean).join(' ')];
  });

  expect(Object.fromEntries(asked)).toEqual(mapCases(0));
});

it('asks once for each publisher, and keeps an answer for the gap', async () => {
  const handlers = {
    kept: 'await tell(id);',
    lend: 'await tell(id);',
    renew: 'await tell(id);',
    fine: 'await mail(id);',
  };
  const { rewrite, run, read } = await plannedProject(script(head, handlers), ['bullmq']);

  await rewrite('kept', '--answer', 'gap=as-is');
  await rewrite('lend', '--answer', 'entry=yes');
  await rewrite('renew');
  await rewrite('fine', '--answer', 'entry=no', '--answer', 'gap=as-is');

  const stated = (await run('scan')).findings.map(({ stage, rewrite }) => `${stage} ${rewrite.protection}`);
  expect(stated).toEqual(['gap', 'all-writes', 'all-writes', 'gap'].map((each) => `dual-publish ${each}`));
  expect(JSON.parse(read('outboxify.json')).answers).toMatchObject({ 'entry:src/loans.js:tell': 'yes' });
});

it('promises no later event where a publisher makes another call after a failed send', async () => {
  const { agree } = await plannedProject(script(head, { lend: 'await orPing(id);' }), ['bullmq']);

  const report = await agree('lend');

  expect(report).toContain('handles a failed send itself');
  expect(report).not.toContain('recovery sends the event later');
});

it('sends no event later for a write that its publisher takes back', async () => {
  const undo = `async function orUndo(id) { ${lookUp} try { ${send} } catch (error) { await db('loans').del(); throw error; } }`;
  const { agree, read } = await plannedProject(script(`${head}\n${undo}`, { lend: 'await orUndo(id);' }), ['bullmq']);

  await agree('lend');

  expect(read('src/loans.js')).toMatch(/withdraw: true[^]*storedCall\('orUndo'/);
});

it('stores the call of a private method, moves it to outbox-only, and undoes both', async () => {
  const files = nest("@Inject('BUS') private readonly bus: ClientProxy", { lend: 'await this.tell(id);' });
  const tell = `private async tell(id: number) {\n    ${lookUp}\n    this.bus.emit('lent', { id });\n  }\n  async lend`;
  files['src/loans.ts'] = files['src/loans.ts'].replace('async lend', tell);
  const { agree, run, read } = await plannedProject(files, nestPackages);
  const before = read('src/loans.ts');

  expect(await agree('Loans.lend')).toMatch(/"outcome":"written".*Protection: all-writes/);
  const moved = await run('rewrite', 'Loans.lend', '--to', 'outbox-only', '--force', 'test', '--write');
  for (const _ of ['outbox-only', 'dual-publish']) await run('rewrite', 'Loans.lend', '--undo', '--write');

  expect(moved).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.ts')).toBe(before);
});

it('restores plain arguments exactly, and names one that it cannot store', () => {
  const values = [undefined, null, NaN, 2n ** 70n, 'a\0', new Date(7), Buffer.from('ff', 'hex'), { '@': 'date' }];
  const args = [...values, values, { ...values }];
  const circular = {};
  circular.self = circular;

  expect(unpackArguments(JSON.parse(JSON.stringify(packArguments('tell', args))))).toStrictEqual(args);
  class Secret {
    #code = 1;
    read() {
      return this.#code;
    }
  }
  for (const loan of [new WeakMap(), new Secret(), () => 1, circular])
    expect(() => packArguments('tell', [1, { loan }])).toThrow(/argument 2\.loan\S* of 'tell' is/);
});

it('restores an instance with its class, and with no other class of that name', () => {
  class Loan {
    items = [{ loan: this }];
    tags = new Map([['due', new Set([new Date(7)])]]);
  }
  const makeClass = () => class Fine {};
  const store = (value) => JSON.stringify(packArguments('tell', [value]));
  const restore = (json) => unpackArguments(JSON.parse(json))[0];

  const loan = restore(store(new Loan()));

  expect(loan).toStrictEqual(new Loan());
  expect(loan.items[0].loan).toBe(loan);
  expect(() => restore(store(loan).replace(/Loan#\w+/, 'Loan#0'))).toThrow(/'Loan' of an argument has changed/);
  expect(() => restore(store([new (makeClass())(), new (makeClass())()]))).toThrow(/several classes/);
});

it('moves a stored call before a gap, once its owner has agreed to both', async () => {
  const { rewrite, read } = await plannedProject(script(head, { lend: `${lookUp}\n  await tell(id);` }), ['bullmq']);

  const [gap] = (await rewrite('lend')).questions;
  const { questions } = await rewrite('lend', '--answer', 'gap=publish-first');
  await rewrite('lend', '--answer', 'gap=publish-first', '--answer', 'entry=yes');

  expect(gap.choices.map(({ value }) => value)).toContain('publish-first');
  expect(questions.map(({ id }) => id)).toEqual(['entry:src/loans.js:tell']);
  expect(read('src/loans.js')).toMatch(/storedCall\('tell'[^]*fetch\('\/price'\)/);
});

it('stores the call of a client that has no bus', async () => {
  const clients = `const { Client } = require('@temporalio/client');
const { EventPublisher } = require('@acme/kafka-client');
const temporal = new Client();
const publisher = new EventPublisher();`;
  const handlers = {
    signal: "await temporal.workflow.signalWithStart('lend', { workflowId: id, signal: 'lent', signalArgs: [flag] });",
    publish: "await publisher.publish('lent', { id }, { flag });",
  };
  const { agree, read } = await plannedProject(script(clients, handlers), ['@temporalio/client', '@acme/kafka-client']);

  for (const name of Object.keys(handlers)) {
    const report = await agree(name);
    expect(report).toMatch(/"written".*Protection: all-writes/);
    expect(report).not.toContain('gains the field');
  }
  expect(read('src/loans.js').match(/storedCall\(/g)).toHaveLength(2);
});

it('says nothing of a rollback where a send follows an optional transaction', async () => {
  const source = `const { Sequelize } = require('sequelize');
const sequelize = new Sequelize('postgres://localhost/library');
const Loan = sequelize.define('loan', {});
const queue = new (require('bullmq').Queue)('loans');
async function tell(id) { ${send} }
async function lend(id, transaction) {
  await Loan.create({ id }, { transaction });
  if (transaction) transaction.afterCommit(() => tell(id));
  else await tell(id);
}
exports.alone = (id) => lend(id);
exports.inside = (id) => sequelize.transaction((transaction) => lend(id, transaction));`;
  const manifest = JSON.stringify({ name: 'library', dependencies: { sequelize: '6', pg: '8', bullmq: '5' } });
  const { agree } = await plannedProject({ 'package.json': manifest, 'src/loans.js': source }, []);

  const report = await agree('lend');

  expect(report).toContain('"outcome":"written"');
  expect(report).not.toMatch(/bypasses it|was sent inside a transaction/);
});

it('does not mark a call as sent if its repeat skips a send that has failed', async () => {
  const run = async (id, work) => {
    const running = new RunningCall(id, {});
    await running.run(() => work(running));
    return (await running.findOutcome()).kind;
  };
  const skip = () => undefined;

  const outcomes = [
    await run('first', (running) => running.begin('').onSent.fail(new Error('down'))),
    await run('first', skip),
    await run('other', skip),
    await run('first', (running) => running.begin('').onSent()),
  ];

  expect(outcomes).toEqual(['unsent', 'thrown', 'sent', 'sent']);
});

it('offers a stored call before set-up, and warns of arguments that are stored whole', async () => {
  const source = `import { Queue } from 'bullmq';
import knex from 'knex';
import { Loan, Slip } from '@/types';
const db = knex({ client: 'pg' });
const queue = new Queue('loans');
export class Desk {
  async withClass(loan: Loan) { await db('loans').insert({}); await this.tell(loan); }
  async withData(slip: Slip) { await db('loans').insert({}); await this.tell(slip); }
  async tell({ id }: { id: number }) { ${lookUp} ${send} }
}`;
  const files = {
    'package.json': JSON.stringify({ name: 'library', dependencies: { knex: '*', pg: '*', bullmq: '*' } }),
    'tsconfig.json': '{ "compilerOptions": { "baseUrl": ".", "paths": { "@/*": ["src/*"] } } }',
    'src/types.ts': 'export class Loan { id = 0; }\nexport interface Slip { id: number }\n',
    'src/desk.ts': source,
    'src/main.ts': "import { Desk } from './desk';\nconst desk = new Desk();\n",
  };

  const { stdout } = await outboxify(['scan', '--format', 'json'], { cwd: temporaryProject(files) });
  const { agree } = await plannedProject(files, []);

  const asked = JSON.parse(stdout).findings.map(({ rewrite }) => rewrite.questions.map(({ id }) => id.split(':')[0]));
  expect(asked).toEqual([['entry'], ['entry']]);
  expect(await agree('Desk.withData')).toContain("The fields of 'slip'");
});

it('stores the call of a publisher without a bus that makes its own message, and asks for JSON only if it is given one', async () => {
  const names = '{ byId, byTitle, byFields, byPattern, given, copied }';
  const publishers = `const { Camunda8 } = require('@camunda8/sdk');
const flows = new Camunda8().getZeebeGrpcApiClient();
const signal = (name, rest) => \`\${name}-\${rest}\`;
async function byId(loanId) { await flows.publishMessage({ name: 'lent', correlationKey: loanId, variables: { loanId } }); }
async function byTitle(title) { await flows.publishMessage({ name: signal('lent', 1), variables: { title } }); }
async function byFields(loan) { console.log(loan); await flows.publishMessage({ name: 'lent', correlationKey: loan.id }); }
async function byPattern({ id }) { await flows.publishMessage({ name: 'lent', correlationKey: id }); }
async function given(loan) { await flows.publishMessage({ name: 'lent', variables: loan }); }
async function copied(key, loan) { await flows.publishMessage({ name: 'lent', correlationKey: key, variables: { ...loan } }); }
module.exports = ${names};`;
  const cases = {
    id: ['stored', 'await byId(id);'],
    text: ['stored', 'await byTitle(flag);'],
    fields: ['stored', 'await byFields(flag);'],
    pattern: ['stored', 'await byPattern({ id });'],
    message: ['JSON', 'await given({ id });'],
    spread: ['JSON', "await copied('a', flag);"],
  };
  const mapCases = (pick) => Object.fromEntries(Object.entries(cases).map(([name, each]) => [name, each[pick]]));
  const { run, rewrite, read } = await plannedProject(
    { ...script(`const ${names} = require('./flows');`, mapCases(1)), 'src/flows.js': publishers },
    ['@camunda8/sdk'],
  );

  const asked = (await run('scan')).findings.map(({ handler, rewrite: { questions } }) => [
    handler.name,
    questions.map(({ text }) => /stored(?=.*twice, late)|JSON/.exec(text)?.[0]).join(),
  ]);
  expect(Object.fromEntries(asked)).toEqual(mapCases(0));

  expect(await rewrite('id', '--answer', 'entry:src/flows.js:byId=no')).toMatchObject({ outcome: 'refused' });
  expect(await rewrite('id', '--answer', 'entry=yes')).toMatchObject({ outcome: 'written' });
  expect(read('src/loans.js')).toContain("capture(storedCall('byId'");

  const closed = await rewrite('fields', '--answer', 'gap=close');
  expect(closed.questions).toMatchObject([{ text: expect.stringMatching(/^(?!.*JSON).*twice, late/) }]);
  await rewrite('fields', '--answer', 'gap=close', '--answer', 'entry=yes');
  expect(read('src/loans.js')).toContain("callBus('byFields', 0, { idIn: false })");
});
