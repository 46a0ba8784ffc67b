import { beforeAll, describe, expect, it } from 'vitest';
import { plannedProject, save, saveAnswers, script } from '../publish-kit.js';

const head = `const { Queue } = require('bullmq');
const { lastValueFrom } = require('rxjs');
const { sample } = require('loan-stats');
const redis = new (require('ioredis'))();
const queue = new Queue('loans');
let connection;
require('amqplib').connect('').then((made) => { connection = made; });
async function readRate() { return Number(await redis.get('rate')); }
async function audit(id) { await db('audit').insert({ id }); await sample(id); }
function openQueue(id) { sample(id); return queue; }
async function announce(id) { await queue.add('lent', { id, rate: await redis.get('announced') }); }`;
const packages = ['amqplib', 'bullmq', 'ioredis', 'loan-stats', 'rxjs'];
const add = "await queue.add('lent', { id });";
const read = "await redis.get('rate');";
const file = 'src/loans.js';

async function open(handlers: Readonly<Record<string, string>>) {
  const made = await plannedProject(script(head, handlers), packages);
  saveAnswers(made.cwd, { 'gap:loan-stats:sample': 'harmless', 'gap:loan-stats:json': 'harmless' });
  return made;
}

function listMarked(text: string): readonly string[] {
  return [...text.matchAll(/harmless\(\(\) =>\s+(.*)/g)].map(([, rest = '']) => rest);
}

describe('the marker of a call that is awaited during a hold', () => {
  const cases: Record<string, readonly [body: string, ...marked: string[]]> = {
    usual: [add],
    cache: [`${read}\n  ${add}`, "redis.get('rate'));"],
    declared: [`await sample(id);\n  ${add}`, 'sample(id));'],
    helper: [`await readRate();\n  ${add}`, 'readRate());'],
    helperThatWrites: [`await audit(id);\n  ${add}`, 'sample(id)); }'],
    argument: ["await queue.add('lent', {\n    rate: await redis.get('rate'),\n  });", "redis.get('rate')),"],
    argumentOfBlock: [
      "const channel = await connection.createChannel();\n  channel.sendToQueue('q', await redis.getBuffer(id));",
      'redis.getBuffer(id))],',
    ],
    chain: [`await sample(id).json().catch(() => null);\n  ${add}`, 'sample(id).json()).catch(() => null);'],
    observable: [`await lastValueFrom(sample(id));\n  ${add}`, 'lastValueFrom(sample(id)));'],
    list: [`await Promise.all(flag.map((key) => redis.get(key)));\n  ${add}`, 'redis.get(key))));'],
    callback: [
      `await new Promise((resolve) => redis.get(id, resolve));\n  ${add}`,
      'new Promise((resolve) => redis.get(id, resolve)));',
    ],
    unawaitedPublisher: ['announce(id);', "redis.get('announced')),"],
    unawaited: [`sample(id);\n  ${add}`],
    droppedInHelper: ["await openQueue(id).add('lent', { id });"],
    afterPublish: [`${add}\n  ${read}`],
    afterCommit: [`await fetch('/hook', { method: 'POST' });\n  ${read}\n  ${save}\n  ${add}`],
    betweenHolds: [`${add}\n  ${read}\n  ${save}\n  ${add}`],
    betweenMessages: [`${add}\n  ${read}\n  ${add}`, "redis.get('rate'));"],
  };

  let shared: Awaited<ReturnType<typeof open>>;

  beforeAll(async () => {
    shared = await open(Object.fromEntries(Object.entries(cases).map(([name, [body]]) => [name, body])));
  });

  it.each(Object.entries(cases))('is right in the case %s, and is undone', async (name, [, ...marked]) => {
    const { run, rewrite, read } = shared;
    const original = read(file);

    expect(await rewrite(name)).toMatchObject({ outcome: 'written' });

    const rewritten = read(file);
    await run('rewrite', name, '--undo', '--write');
    expect(listMarked(rewritten)).toEqual(marked);
    expect(rewritten).not.toContain("'gap'");
    expect(read(file)).toBe(original);
  });

  it('keeps the protection, is written once, and lets the handler go on to outbox-only', async () => {
    const { run, rewrite, read } = await open({
      lend: "const rate = await redis.get('rate');\n  await queue.add('lent', { id, rate });",
    });
    await rewrite('lend');
    const rewritten = read(file);
    expect(rewritten).toContain('await harmless(');
    await rewrite('lend');
    expect(read(file)).toBe(rewritten);
    expect((await run('scan')).findings).toMatchObject([
      { stage: 'dual-publish', rewrite: { protection: 'all-writes' } },
    ]);

    const moved = await run('rewrite', 'lend', '--to', 'outbox-only', '--force', 'a test', '--write');

    expect(moved).toMatchObject({ outcome: 'written' });
    expect(read(file)).toMatch(/storeOnly\([^]*harmless\(/);
  });

  it('hides nothing from the scan or from the rewrite of another handler', async () => {
    const { run, rewrite, read, write } = await open({ lend: `await audit(id);\n  ${add}`, renew: add });
    await rewrite('lend');
    const hook = "await harmless(() => fetch('/hook', { method: 'POST' }));";
    write(file, read(file).replace(add, `${hook}\n  await harmless(() => queue.add('lent', { id }));`));

    const { findings } = await run('scan');

    expect(findings.find(({ handler }) => handler.name === 'renew')).toMatchObject({ rewrite: { protection: 'gap' } });
  });

  it('stays in a helper until the last handler that needs it is undone', async () => {
    const body = `await audit(id);\n  ${add}`;
    const { run, rewrite, read } = await open({ lend: body, renew: body });
    const original = read(file);
    await rewrite('lend');
    await rewrite('renew');
    await run('rewrite', 'lend', '--undo', '--write');
    expect(listMarked(read(file))).toEqual(['sample(id)); }']);
    await run('rewrite', 'renew', '--undo', '--write');
    expect(read(file)).toBe(original);
  });

  it.each([
    ['redis.get', 'gap'],
    ['sample', 'conditional'],
  ])('does not fit around %s with an await in it', async (name, protection) => {
    const { run } = await open({ lend: `await ${name}(await db('keys').first());\n  ${add}` });
    expect((await run('scan')).findings).toMatchObject([{ rewrite: { protection } }]);
  });
});

it('marks a call in strict TypeScript, unless it would lose a narrowed type', async () => {
  const handler = (name: string, call: string): string => `
export async function ${name}(id: number, loan: { key?: string }): Promise<void> {
  ${save}
  const rate = ${call};
  await queue.add('lent', { id, rate });
}`;
  const { run, rewrite, read } = await plannedProject(
    {
      'tsconfig.json': '{ "compilerOptions": { "strict": true } }',
      'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
      'src/loans.ts': `import { Queue } from 'bullmq';
import Redis from 'ioredis';
import { db } from './db';
const redis = new Redis();
const queue = new Queue('loans');
${handler('lend', "(await redis.get('rate')) ?? 1")}
${handler('renew', 'loan.key && (await redis.get(loan.key))')}
`,
    },
    ['bullmq', 'ioredis', 'typescript'],
  );
  expect((await run('scan')).findings.map(({ rewrite }) => rewrite.protection)).toEqual(['all-writes', 'conditional']);
  await rewrite('lend');
  expect(listMarked(read('src/loans.ts'))).toEqual(["redis.get('rate'))) ?? 1;"]);
});
