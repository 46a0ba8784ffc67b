import { expect, it } from 'vitest';
import { packArguments, unpackArguments } from '../../packages/runtime/src/brokers/call/arguments.js';
import { RunningCall } from '../../packages/runtime/src/brokers/call/running-call.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { nest, nestPackages, project, script } from './publish-kit.js';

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
    instance: ['gap as-is', 'await tell({ loan: new Loan() });'],
    mapped: ['gap as-is', 'await tell([id].map(() => new Loan()));'],
    filtered: ['gap as-is', 'await tell([...[new Loan()].filter(Boolean)]);'],
    pushed: ['gap as-is', 'const loans = []; loans.push(new Loan()); await tell(loans);'],
    mappedToIds: ['entry yes', 'await tell([new Loan()].map((loan) => loan.id));'],
    callback: ['gap as-is', 'await tell(() => id);'],
    method: ['gap as-is', 'await useMethod(flag);'],
    asyncContext: ['gap as-is', 'await useContext();'],
    objectOfRequest: ['gap as-is', 'const desk = new Desk(flag); await desk.tell(id);'],
    closure: ['gap as-is', `async function own() { ${lookUp} ${send} } await own();`],
    skipsQueued: ['gap as-is', 'await unlessQueued(id);'],
    skipsSeen: ['gap as-is', 'await unlessSeen(id);'],
    changesArgument: ['gap as-is', 'await count({ count: 0 });'],
    otherGap: ['gap as-is', `${lookUp} await tell(id);`],
  };
  const mapCases = (pick) => Object.fromEntries(Object.entries(cases).map(([name, each]) => [name, each[pick]]));
  const { run } = await project(script(head, mapCases(1)), ['bullmq']);

  const asked = (await run('scan')).findings.map(({ handler, rewrite: { questions } }) => {
    const [{ id, recommended, text }] = questions;
    const words = [id.split(':')[0], recommended?.value, /undo/.exec(text)?.[0]];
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
  const { rewrite, run, read } = await project(script(head, handlers), ['bullmq']);

  await rewrite('kept', '--answer', 'gap=as-is');
  await rewrite('lend', '--answer', 'entry=yes');
  await rewrite('renew');
  await rewrite('fine', '--answer', 'entry=no', '--answer', 'gap=as-is');

  const stated = (await run('scan')).findings.map(({ stage, rewrite }) => `${stage} ${rewrite.protection}`);
  expect(stated).toEqual(['gap', 'all-writes', 'all-writes', 'gap'].map((each) => `dual-publish ${each}`));
  expect(JSON.parse(read('outboxify.json')).answers).toMatchObject({ 'entry:src/loans.js:tell': 'yes' });
});

it('promises no later event where a publisher makes another call after a failed send', async () => {
  const { agree } = await project(script(head, { lend: 'await orPing(id);' }), ['bullmq']);

  const report = await agree('lend');

  expect(report).toContain('handles a failed send itself');
  expect(report).not.toContain('recovery sends the event later');
});

it('stores the call of a private method, moves it to outbox-only, and undoes both', async () => {
  const files = nest("@Inject('BUS') private readonly bus: ClientProxy", { lend: 'await this.tell(id);' });
  const tell = `private async tell(id: number) {\n    ${lookUp}\n    this.bus.emit('lent', { id });\n  }\n  async lend`;
  files['src/loans.ts'] = files['src/loans.ts'].replace('async lend', tell);
  const { agree, run, read } = await project(files, nestPackages);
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
  for (const loan of [new Map(), new (class {})(), () => 1, circular])
    expect(() => packArguments('tell', [1, { loan }])).toThrow(/argument 2\.loan\S* of 'tell' is/);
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

it('judges arguments by their types before set-up, and warns of those that are stored whole', async () => {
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
  const { agree } = await project(files, []);

  const asked = JSON.parse(stdout).findings.map(({ rewrite }) => rewrite.questions.map(({ id }) => id.split(':')[0]));
  expect(asked).toEqual([['gap'], ['entry']]);
  expect(await agree('Desk.withData')).toContain("The fields of 'slip'");
});

it("offers no stored call for a Decimal in one of Prisma's rows", async () => {
  const cases = {
    row: ['gap', 'fine.create({})', 'row'],
    copy: ['gap', 'fine.create({})', '{ ...row }'],
    field: ['gap', 'fine.create({})', 'row.amount'],
    included: ['gap', 'member.create({ include: { fines: true } })', 'row'],
    otherField: ['entry', 'fine.create({})', 'row.id'],
    selected: ['entry', 'fine.create({ select: { id: true } })', 'row'],
    otherModel: ['entry', 'member.create({})', 'row'],
  };
  const handlers = Object.entries(cases).map(
    ([name, [, write, value]]) =>
      `exports.${name} = async function ${name}() { const row = await db.${write}; await tell(${value}); };`,
  );
  const files = {
    'package.json': JSON.stringify({ name: 'library', dependencies: { '@prisma/client': '6', bullmq: '*' } }),
    'prisma/schema.prisma': `datasource db {\n provider = "postgresql"\n url = env("DATABASE_URL")\n}
model Fine {\n id Int @id\n amount Decimal?\n}\nmodel Member {\n id Int @id\n fines Fine[]\n}\n`,
    'src/loans.js': [
      "const { PrismaClient } = require('@prisma/client');\nconst db = new PrismaClient();",
      head,
      ...handlers,
    ].join('\n'),
  };

  const { obstacles } = await project(files, []);

  expect(await obstacles()).toEqual(Object.fromEntries(Object.entries(cases).map(([name, [kind]]) => [name, kind])));
});
