import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';

// Verdicts and reports. The oracle and test/drivers run these shapes.

vi.setConfig({ testTimeout: 180_000 });

async function service(source: string, main?: string) {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({
      name: 'bills',
      dependencies: { knex: '3', pg: '8', bullmq: '5', amqplib: '0.10', typescript: '5' },
    }),
    'tsconfig.json': '{ "compilerOptions": { "module": "commonjs", "target": "ES2022" } }',
    'src/db.ts': main ?? "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/bills.ts': `import type { Channel } from 'amqplib';
import { Queue, Worker, type Job } from 'bullmq';
${main === undefined ? "import { db } from './db';" : ''}
export const mails = new Queue('mails');
${source}
`,
  });
  const text = async (...args: string[]) => (await outboxify(args, { cwd })).stdout;
  const run = async (...args: string[]) => JSON.parse(await text(...args, '--format', 'json'));
  await run('init');
  for (const role of ['outbox', 'inbox']) await run('migration', role, '--form', 'captured', '--write');
  /** Answers each question with its last choice other than `harmless`. */
  const write = async (...args: string[]) => {
    const { questions = [], reasons } = await run(...args, '--write');
    const answers = questions.flatMap(({ id, choices }) => [
      '--answer',
      `${id}=${choices.findLast(({ value }) => value !== 'harmless').value}`,
    ]);
    expect(answers.length === 0 ? reasons : (await run(...args, ...answers, '--write')).reasons).toEqual([]);
    return {
      asked: questions.map(({ id }) => id.split(':')[0]),
      code: readFileSync(path.join(cwd, 'src/bills.ts'), 'utf8'),
    };
  };
  return { cwd, run, text, write };
}

const save = "await db('bills').insert({ id: 1 });";
const markFailed = "await db('failures').insert({ id: 1 });";

test('a job that records its failure keeps its work', async () => {
  const { write } = await service(`async function bill(job: Job): Promise<{ note?: string | undefined }> {
  try {
    ${save}
    return { note: job.name };
  } catch (error) {
    ${markFailed}
    throw error;
  }
}
new Worker('bills', bill);`);
  const { asked, code } = await write('inbox', '--transaction', 'bill');
  expect(asked).toEqual(['result']);
  expect(code).toMatch(/withInbox<.*\(\{[^}]*keep: true[^]*catch[^]* as Promise</);
});

test('a catch that writes and rejects the message stays outside, and callbacks are named by their queues', async () => {
  const { cwd, run, write } = await service(`export async function listen(channel: Channel, queues) {
  await channel.consume(queues.bills, async (message) => {
    try {
      await new Promise((done) => setTimeout(() => done(1), 5));
      ${save}
      channel.ack(message);
    } catch {
      ${markFailed}
      channel.nack(message);
    }
  });
  await channel.consume(queues.others, async (message) => {
    ${save}
  });
}`);
  const { code } = await write('inbox', '--transaction', 'src/bills.ts:6');
  expect(code).toMatch(
    /try \{[^]*withInbox\(\{\s+consumer: 'bills.bills.queues.bills'[^}]*keep: true[^]*\}\);\s+channel.ack/,
  );
  const records = path.join(cwd, '.outboxify/undo');
  const record = readFileSync(path.join(records, readdirSync(records)[0]), 'utf8');
  await write('inbox', '--transaction', `src/bills.ts:${(await run('scan')).subscribers[1].line}`);
  await write('inbox', JSON.parse(record).id, '--undo');
  expect((await run('scan')).subscribers).toMatchObject([{ inbox: false }, { inbox: true }]);
});

test('scan and status tell of a scope that commits in parts at both stages, and a gate names what it blocks', async () => {
  const { cwd, run, text, write } = await service(`async function bill(job: Job) {
  ${save}
  const response = await fetch('https://bank.invalid');
  if (!response.ok) throw new Error('declined');
  await db('payments').insert({ id: 1 });
  await mails.add('paid', { id: job.id });
}
new Worker('bills', bill);
export const listen = (name) => new Worker(name, async function mail() {
  ${save}
});`);
  expect((await write('inbox', '--transaction', 'bill')).code).toMatch(/keep: true[^}]*record: 'last'[^]*commitSoFar/);
  const partialCommits = ['keep', 'commit-so-far'];
  expect((await run('scan')).findings).toMatchObject([{ stage: 'dual-publish', partialCommits }]);
  expect(JSON.stringify(await run('relay', '--repeat'))).toMatch(/'mail' \(src[^"]*has no inbox for '\w/);
  await write('rewrite', 'bill', '--to', 'outbox-only', '--force', 'test');
  expect((await run('scan')).safe).toContainEqual(expect.objectContaining({ partialCommits }));
  expect((await run('status')).handlers).toMatchObject([{ partialCommits }]);
  for (const command of ['scan', 'status'])
    expect(await text(command)).toMatch(/'bill' .* can still leave a write without its event/);
  await run('inbox', 'mail', '--idempotent', 'test', '--write');
  await run('relay', '--force', 'test', '--write');
  expect(await outboxify(['check'], { cwd })).toMatchObject({ code: 0 });
});

test('the inbox finds the pool behind a helper, and a second call of one function gets its own question', async () => {
  const { run, write } = await service(
    `import type { Knex } from 'knex';
const orTransaction = (pool: Knex, trx?: Knex): Knex => trx ?? pool;
export class Bills {
  constructor(private readonly knex: Knex) {
    new Worker('bills', (job) => this.bill(job));
  }
  async bill(job: Job) {
    await orTransaction(this.knex)('bills').insert({ id: 1 });
    await fetch('https://mail.invalid');
    const { ok } = await fetch('https://bank.invalid');
    console.log(ok);
  }
}`,
    "import knex from 'knex';\nimport { Bills } from './bills';\nconst db = knex({ client: 'pg' });\nnew Bills(db);\n",
  );
  const { id } = (await run('inbox', '--transaction', 'bills')).questions.find((each) =>
    each.id.startsWith('external'),
  );
  expect((await write('inbox', '--transaction', 'bills', '--answer', `${id}=after`)).code).toMatch(
    /database: \(\) => this\.knex[^]*afterCommit/,
  );
});

test('a factory of subscribers gets no inbox unasked if one of its uses is in a static field', async () => {
  const { run } = await service(`const requests = new (require('node:async_hooks').AsyncLocalStorage)();
const inRequest = (work) => requests.run({}, work);
function logged(handle) {
  return async (job: Job) => {
    await inRequest(async () => await handle(job));
  };
}
new Worker('bills', logged(async () => { ${save} }));
export class Refunds {
  static worker = new Worker('refunds', logged(async () => { ${save} await fetch('https://bank.invalid'); }));
}`);
  expect((await run('inbox', '--transaction', 'bills')).reasons).toMatchObject([
    { message: expect.stringContaining('may be subscribed several times') },
    { message: expect.stringContaining('https://bank.invalid') },
  ]);
});

test('an error of the inbox passes a catch that would swallow it', async () => {
  const worker = (name, end) => `async function ${name}(job: Job) {
  try {
    await fetch('https://mail.example', { method: 'POST', body: job.data.text });
  } catch (error) {
    console.error(error);${end}
  }
}
new Worker('${name}', ${name});`;
  const { run } = await service([worker('logs', ''), worker('throws', ' throw error;')].join('\n'));
  const passes = [];
  for (const name of ['logs', 'throws']) {
    const [{ id }] = (await run('inbox', '--transaction', name)).questions;
    const { patch } = await run('inbox', name, '--answer', `${id}=record-after`);
    passes.push(/catch \(error\) \{\n\+ {4}rethrowInboxError\(error\);/.test(patch));
  }
  expect(passes).toEqual([true, false]);
});
