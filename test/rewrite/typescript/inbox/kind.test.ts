import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { contextFor } from '../../../../src/rewrite/engine/context.js';
import { planInbox } from '../../../../src/rewrite/planner.js';
import { outboxify } from '../../../cli/in-process.js';
import { openProject, root } from '../../../codemods/harness.js';
import { inboxProject } from './inbox-kit.js';

const save = "await pool.query('INSERT INTO mails VALUES (1)');";
const mail = "await fetch('http://mailer');";
const worker = (work) => `new Worker('%', async (job) => { ${work} });`;
const consume = (queue, work = `${mail} channel.ack(msg);`) => `channel.consume(${queue}, async (msg) => { ${work} });`;
const group = (id) =>
  `const consumer = new Kafka({}).consumer({ groupId: ${id} }); consumer.run({ eachMessage: async ({ message }) => { ${mail} } });`;

/** Each subscriber, with its codemod, refusal or question. */
const shapes = {
  onlyQueries: [worker(`console.log(job.id); ${save}`), 'inbox-scope'],
  queriesAndAcks: [consume("'%'", `JSON.parse(msg.content.toString()); ${save} channel.ack(msg);`), 'inbox-scope'],
  callsOutside: [worker(`${save} ${mail}`), 'inbox-claim'],
  writesNothing: [worker(mail), 'inbox-claim'],
  namedLikeAMetric: [worker(`${save} await encounter.post();`), 'inbox-claim'],
  unknownValue: [worker(`const id = thing.make(); ${save}`), 'inbox-claim'],
  loops: [worker(`for (const each of job.data) { ${save} }`), 'inbox-claim'],
  swallows: [worker(`try { ${save} } catch (error) { console.log(error); }`), 'inbox-claim'],
  throwsAfterAWrite: [worker(`${save} if (job.data.bad) throw new Error('bad'); ${save}`), 'inbox-claim'],
  readsItsAttempt: [worker(`if (job.attemptsMade === 0) ${save}`), 'inbox-claim'],
  ownEventId: [worker(`await fetch(job.data.eventId);`), 'event-id'],
  sharedQueue: [`const { queue } = await channel.assertQueue('%'); ${consume('queue')}`, 'inbox-claim'],
  unnamedQueue: [`const q = await channel.assertQueue(''); ${consume('q.queue')}`, 'subscriber-shape'],
  unnamedInThen: [`channel.assertQueue('').then(({ queue }) => { ${consume('queue')} });`, 'subscriber-shape'],
  exclusiveQueue: [`await channel.assertQueue('%', { exclusive: true }); ${consume("'%'")}`, 'subscriber-shape'],
  queueOfHost: [`const name = 'mail-' + os.hostname(); ${consume('name')}`, 'subscriber-shape'],
  sharedGroup: [group("'mail'"), 'inbox-claim'],
  groupOfProcess: [group("'mail-' + process.pid"), 'subscriber-shape'],
  broadcast: [
    `const sub = new Redis(); sub.subscribe('%'); sub.on('message', async (channel, text) => { ${save} });`,
    'early-ack',
  ],
  hiddenAck: [consume("'%'", 'await library.handle(msg);'), 'acknowledge-in-span'],
  lateAck: [consume("'%'", 'library.send(1, () => channel.ack(msg));'), 'acknowledge-in-span'],
};

const head = `const amqp = require('amqplib');
const { Worker } = require('bullmq');
const Redis = require('ioredis');
const { Kafka } = require('kafkajs');
const { pool } = require('./db');
exports.start = async () => {
const channel = await (await amqp.connect('amqp://broker')).createChannel();
`;

test('only work that is known to be plain gets the transaction, and a queue of one replica gets nothing', async () => {
  const files = Object.entries(shapes).map(([name, [text]]) => [
    `src/${name}.js`,
    `${head}${text.replaceAll('%', name)}\n};\n`,
  ]);
  const input = openProject((await inboxProject(Object.fromEntries(files), { packages: ['ioredis'] })).cwd);
  const outcomes = input.analysis.result.subscribers.map((subscriber) => {
    const { codemod, result } = planInbox(subscriber, contextFor(input, subscriber.file, {}));
    const obstacle = (result.reason ?? result.reasons?.[0])?.code ?? result.questions?.[0].id.split(':')[0];
    return [path.basename(subscriber.file, '.js'), obstacle ?? codemod];
  });
  expect(Object.fromEntries(outcomes)).toEqual(
    Object.fromEntries(Object.entries(shapes).map(([name, [, outcome]]) => [name, outcome])),
  );
});

const greeter = `const { Worker } = require('bullmq');

async function greet(job) {
  ${mail}
}

new Worker('mails', greet);
`;

test('the claim adds three lines, counts as an inbox, and can be taken back', async () => {
  const main = "require('./db');\nrequire('./worker');\n";
  const { run, read, write } = await inboxProject({ 'src/worker.js': greeter, 'src/main.js': main });
  const { files } = await run('inbox', 'greet', '--write');
  expect(files.map((each) => each.path).filter((each) => each.startsWith('src/'))).toEqual(['src/worker.js']);
  expect(read('src/worker.js').split('\n')).toHaveLength(greeter.split('\n').length + 3);
  expect((await run('scan')).subscribers).toMatchObject([{ inbox: true, readsHeaders: true }]);
  await run('inbox', 'greet', '--undo', '--write');
  expect(read('src/worker.js')).toBe(greeter);

  write('src/main.js', "require('./db');\n");
  expect((await run('inbox', 'greet')).patch).toMatch(/^\+require\('\.\/db/m);
});

test('answers choose the kind, may be short, and are named if they are not used', async () => {
  const busy = `${head}new Worker('busy', async function busy(job) { ${save} await a.post(); ${save} await b.post(); ${save} }); };`;
  const { cwd, run } = await inboxProject({ 'src/worker.js': greeter, 'src/busy.js': busy });
  const [{ id }] = (await run('inbox', 'greet', '--transaction')).questions;
  for (const name of [id, 'effect'])
    expect((await run('inbox', 'greet', '--answer', `${name}=record-after`)).patch).toContain('await withInbox(');
  const stray = ['--answer', 'throw:src/other.js:other=keep'];
  for (const flags of [[], ['--transaction']])
    expect((await run('inbox', 'greet', ...flags, ...stray)).notes.join()).toContain('other=keep was not used');
  expect((await outboxify(['inbox', '--all', ...stray], { cwd })).stderr).toContain("other' was not used");
  expect(JSON.stringify(await run('inbox', 'busy', '--answer', 'external=inside'))).toContain(
    "2 questions of the kind 'external'",
  );
});

test('a subscriber that saves and publishes can get its scope and its claim in either order', async () => {
  const text = greeter
    .replace('{ Worker }', '{ Queue, Worker }')
    .replace('\n\n', "\nconst { pool } = require('./db');\n\nconst queue = new Queue('sent');\n\n")
    .replace(mail, `${mail}\n  ${save}\n  await queue.add('sent', { id: job.data.id });`);
  const { run, read } = await inboxProject({ 'src/worker.js': text });
  await run('migration', 'outbox', '--write');
  const steps = [
    ['inbox', 'greet'],
    ['rewrite', 'greet', '--to', 'dual-publish'],
  ];
  for (const order of [steps, steps.toReversed()]) {
    for (const step of order) expect(await run(...step, '--write')).toMatchObject({ outcome: 'written', reasons: [] });
    expect(await run('scan')).toMatchObject({ subscribers: [{ inbox: true }], findings: [{ stage: 'dual-publish' }] });
    for (const [command, name] of order.toReversed()) await run(command, name, '--undo', '--write');
    expect(read('src/worker.js')).toBe(text);
  }
});

test('claims compile in a strict project', async () => {
  const compilerOptions = {
    strict: true,
    noImplicitReturns: true,
    skipLibCheck: true,
    experimentalDecorators: true,
    target: 'es2022',
    module: 'node16',
    types: ['node'],
  };
  const bodies = [
    '%',
    'try { % } catch (error) { console.error(error); throw error; }',
    "switch (to.id) { case 'a': % default: throw new Error('unknown'); }",
  ];
  const results = [
    [": Promise<{ state: 'sent' }>", "{ state: 'sent' }"],
    [": Promise<'sent' | undefined>", "'sent'"],
    ['', 'true'],
  ];
  const methods = bodies.flatMap((body, row) =>
    results.map(
      ([type, value], column) => `  @EventPattern('mail${row}${column}')
  async mail${row}${column}(@Payload() to: { id: string })${type} {
    ${body.replace('%', `await fetch(to.id); return ${value};`)}
  }`,
    ),
  );
  const source = `import { Ctx, EventPattern, Payload, RmqContext } from '@nestjs/microservices';
import type { Channel } from 'amqplib';
import './db';

export class Mails {
${methods.join('\n')}

  @EventPattern('acks')
  async acks(@Payload() to: { id: string }, @Ctx() context: RmqContext): Promise<void> {
    const channel = context.getChannelRef() as Channel;
    const message = context.getMessage() as never;
    if ((await fetch(to.id)).ok) channel.ack(message);
    else channel.nack(message);
  }
}
`;
  const files = { 'tsconfig.json': JSON.stringify({ compilerOptions }), 'src/mails.ts': source };
  const { cwd, run } = await inboxProject(files, { packages: ['@nestjs/microservices', 'typescript'] });
  symlinkSync(path.join(root, 'node_modules'), path.join(cwd, 'node_modules'), 'junction');
  const all = await run('inbox', '--all');
  expect(all.results.map(({ status }) => status)).toEqual(Array(methods.length + 1).fill('ready'));
  const { outcome, notes } = await run('inbox', 'Mails.acks', '--write');
  expect(outcome).toBe('written');
  expect(notes.join()).not.toContain('Types were not checked');
});

test.each([
  { options: '', asks: true },
  { options: "queue: 'mailers'", asks: false },
])(
  "asks about Nest's NATS transport by its own options, and not by another queue: $asks",
  async ({ options, asks }) => {
    const source = `import { Controller } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, Payload, Transport } from '@nestjs/microservices';
import { Queue } from 'bullmq';
export const queue = new Queue('mails');
@Controller()
export class Prices {
  @EventPattern('prices')
  async forget(@Payload() price: { id: string }) {
    await fetch(price.id);
  }
}
NestFactory.createMicroservice(Prices, { transport: Transport.NATS, options: { ${options} } });
`;
    const files = {
      'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
      'src/prices.ts': source,
    };
    const { run } = await inboxProject(files, {
      packages: ['@nestjs/core', '@nestjs/microservices', 'nats', 'typescript'],
    });
    const { outcome, questions = [] } = await run('inbox', 'Prices.forget', '--answer', 'early-ack=accept-loss');
    expect(questions.map(({ text }) => text.includes('to every replica'))).toEqual(asks ? [true] : []);
    expect(outcome === 'dry-run').toBe(!asks);
  },
);
