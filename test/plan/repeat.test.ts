import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { listCopies } from '../../src/plan/copies.js';
import { repeatGate } from '../../src/plan/repeat-gate.js';
import { outboxify } from '../cli/in-process.js';
import { plannedProject, script } from '../rewrite/typescript/publish-kit.js';
import { drawProgram, renderProgram } from '../oracle/stored-calls/grammar.js';
import { editFile } from '../files.js';
import { subscriber } from './handlers.js';

const worker = (fields = {}) => ({ ...subscriber('work', 'chores'), bus: 'bullmq', ...fields });
const ready = worker({ inbox: true });
const [unknown, open] = ['no-known-subscriber', 'subscriber-without-inbox'];
const codes = ({ reasons }) => reasons.map(({ code }) => code);

it.each([
  ['no subscriber', [], [unknown]],
  ['only a processor of another job', [worker({ inbox: true, jobs: ['sell'] })], [unknown]],
  ['only a consumer of another broker', [worker({ inbox: true, destination: null, bus: 'kafkajs' })], [unknown]],
  ['an inbox, beside a consumer of another broker', [ready, worker({ destination: null, bus: 'kafkajs' })], []],
  ['an inbox, beside an unread worker', [ready, worker({ destination: null, unread: 'a path' })], [open]],
  [
    'an inbox, beside an unread worker of another queue',
    [ready, worker({ destination: 'mail', unread: 'a path' })],
    [],
  ],
  ['an inbox in the branch of the job', [worker({ inboxJobs: ['feed'] })], []],
  ['an inbox in another branch', [worker({ inboxJobs: ['sell'] })], [open]],
  ['an inbox in a branch, and a computed job name', [worker({ inboxJobs: ['feed'] })], [open], { jobs: undefined }],
  ['a queue behind a topic', [worker({ bus: 'aws-sqs', destination: 'mail' })], [open], { transport: 'sns' }],
])('the gate of a second copy, with %s', (_, subscribers, expected, changed = {}) => {
  const route = {
    type: 'chores',
    transport: 'bullmq',
    destination: 'chores',
    address: null,
    jobs: ['feed'],
    ...changed,
  };
  const copies = listCopies({ routes: [route], handlers: [] }, subscribers);
  expect(codes({ reasons: repeatGate(copies, { subscribers, missingIds: [] }) })).toEqual(expected);
});

const head = `const Queue = require('bull');
const queue = new Queue('chores');
queue.process('feed', async function feed(job) {
  // outboxify-idempotent: it sets a flag
  await db('hives').update({ fed: job.data.id });
});
queue.process('sell', async function sell(job) { await db('sold').insert(job.data); });`;

async function startService() {
  const handlers = {
    settle: "await queue.add('feed', { id });",
    retire: "await queue.add('sell', { id });",
    any: 'await queue.add(flag, { id });',
  };
  const made = await plannedProject(script(head, handlers), ['bull']);
  await made.rewrite('settle');
  const run = (line: string) => made.run(...line.split(' '));
  return { cwd: made.cwd, run, repeated: async () => (await run('status')).services[0].repeat };
}

it('needs no inbox and no figures for outbox-only with the relay inside, and an undo names the rows without a sender', async () => {
  const { run } = await startService();
  expect((await run('rewrite settle --undo')).notes.join()).toContain("Pending rows of 'chores' will have no sender");
  for (const line of ['relay --inside', 'rewrite retire --to dual-publish', 'rewrite retire --to outbox-only'])
    expect(await run(`${line} --write`), line).toMatchObject({ outcome: 'written' });
  expect(JSON.stringify(await run('rewrite retire --undo'))).not.toContain('no sender');
});

it('keeps a trial inside the service, and stops a later rewrite that may store a repeated job', async () => {
  const { cwd, run, repeated } = await startService();
  await run('relay --inside --write');
  const mistyped = await outboxify(['relay', '--repeat', 'fed'], { cwd });
  expect([mistyped.code, mistyped.stderr]).toEqual([2, expect.stringContaining("takes 'chores#feed'")]);
  expect((await run('relay --repeat --write')).files).toMatchObject([{ path: 'src/outbox/index.js' }]);
  expect(await repeated()).toEqual(['chores#feed']);
  expect(codes(await run('rewrite any --to dual-publish --write'))).toEqual([open, 'gate-not-met']);
  await run('relay --no-repeat --write');
  expect(await run('rewrite any --to dual-publish --write')).toMatchObject({ outcome: 'written' });
});

it('leaves a stored call out of a trial, and does not wait for one before outbox-only', async () => {
  const files = {
    ...renderProgram({ ...drawProgram(0), use: 'once' }),
    'src/queue.js': "const { Queue } = require('bullmq');\nexports.queue = new Queue('loans');\n",
  };
  const { agree, cwd, run } = await plannedProject({ ...script('', {}), ...files }, ['bullmq']);
  await agree('lend0');
  const relay = await outboxify(['relay', '--repeat', '--write'], { cwd });
  expect([relay.code, relay.stderr]).toEqual([0, expect.stringMatching(/left out \(\S*tell0/)]);
  expect((await run('status')).services[0].repeat).toEqual([]);
  const gate = codes(await run('rewrite', 'lend0', '--to', 'outbox-only'));
  expect([gate.includes('no-figures'), gate.includes('relay-silent')]).toEqual([true, false]);
});

it('lets a relay without the list repeat everything, with a warning, until --no-repeat', async () => {
  const { cwd, run, repeated } = await startService();
  const parts = 'src/outbox/relay/parts.js';
  const readParts = () => readFileSync(path.join(cwd, parts), 'utf8');
  editFile(cwd, 'src/outbox/index.js', (text) => text.replace("'none'", "'inside'"));
  for (const line of ['relay --inside', 'relay', 'update', 'relay --repeat feed']) await run(`${line} --write`);
  expect([await repeated(), readParts().includes('on-request')]).toEqual(['all', false]);
  expect((await run('rewrite retire --to dual-publish')).notes.join()).toMatch(
    /Before this goes live: 'sell'.* has no inbox/,
  );

  editFile(cwd, parts, (text) => text.replace('needsCutOver: false', "$&, defaultOrder: 'none'"));
  await run('relay --no-repeat --write');
  for (const line of ['update --write', 'relay --write']) expect((await run(line)).outcome).toBe('nothing-to-do');
  expect([await repeated(), readParts()]).toEqual([[], expect.stringMatching(/on-request[^]*defaultOrder/)]);
  expect(await run('rewrite retire --to dual-publish --write')).toMatchObject({ outcome: 'written' });
});

it('ends a trial whose event an undo brings back to a subscriber without an inbox', async () => {
  const { cwd, run, repeated } = await startService();
  for (const line of ['relay --inside --repeat', 'rewrite settle --to outbox-only']) await run(`${line} --write`);
  expect(JSON.stringify(await run('rewrite settle --undo'))).not.toContain('no longer repeats');
  const [{ file }] = (await run('scan')).subscribers;
  editFile(cwd, file, (text) => text.replace('outboxify-idempotent: ', ''));
  expect(await run('rewrite settle --undo --write')).toMatchObject({ outcome: 'written' });
  expect(await repeated()).toEqual([]);
});
