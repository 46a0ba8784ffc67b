import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';
import { spellOut } from '../released-spelling.js';

vi.setConfig({ testTimeout: 180_000 });

const db = "const knex = require('knex');\nconst db = knex({ client: 'pg' });\nmodule.exports = { db };\n";

async function project(dependencies: Readonly<Record<string, string>>, files: Readonly<Record<string, string>>) {
  const manifest = JSON.stringify({ name: 'bells', dependencies: { knex: '3', pg: '8', ...dependencies } });
  const cwd = temporaryProject({ 'package.json': manifest, ...files });
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  await run('init');
  for (const role of ['outbox', 'inbox']) await run('migration', role, '--form', 'captured', '--write');
  const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
  const edit = (file: string, from: string | RegExp, to: string): void => {
    expect(read(file)).toMatch(from);
    writeFileSync(path.join(cwd, file), read(file).replace(from, to));
  };
  const causes = async (...args: string[]): Promise<string[]> =>
    ((await run('status', ...args)).missingIds ?? []).map(({ cause }) => cause);
  const asked = async (name: string): Promise<string[]> =>
    ((await run('inbox', '--transaction', name)).questions ?? []).map(({ id }) => id.replace(/[:/].*/, ''));
  return { cwd, run, read, edit, causes, asked };
}

const rabbit = {
  'src/db.js': db,
  'src/broker.js': `const amqp = require('amqplib');
let channel;
exports.connect = async () => {
  channel = await (await amqp.connect('amqp://broker')).createChannel();
};
exports.subscribe = (queue, handle) =>
  channel.consume(queue, async (msg) => {
    const body = JSON.parse(msg.content.toString());
    await handle(body);
    channel.ack(msg);
  });
exports.announce = (body) => channel.sendToQueue('rung', Buffer.from(JSON.stringify(body)));
`,
  'src/bells.js': `const { announce, subscribe } = require('./broker');
const { db } = require('./db');

exports.ring = async function ring(bell) {
  await db('bells').insert({ bell });
  await announce({ bell });
};

async function keep(event) {
  await db('history').insert(event);
}

async function count(event) {
  await db('counts').insert(event);
}

exports.start = () => {
  subscribe('rung', keep);
  subscribe('other', count);
};
`,
};

test('a wrapper passes on where a body came from, for as long as an inbox needs that', async () => {
  const { run, read } = await project({ amqplib: '0.10' }, rabbit);
  for (const name of ['keep', 'count']) await run('inbox', name, '--write');
  expect(read('src/broker.js')).toContain('await handle(fromMessage(msg, body));');
  await run('inbox', 'keep', '--undo', '--write');
  expect(read('src/broker.js')).toMatch(/\{ fromMessage \}[^]*handle\(fromMessage\(msg, body\)\)/);
  expect(read('src/outbox/index.js')).toContain('fromMessage');
  await run('inbox', 'count', '--undo', '--write');
  expect([read('src/broker.js'), read('src/bells.js')]).toEqual([rabbit['src/broker.js'], rabbit['src/bells.js']]);
});

test('the gates wait for each inbox that cannot read an id beside the body', async () => {
  const { cwd, run, edit, causes } = await project({ amqplib: '0.10' }, rabbit);
  await run('rewrite', 'ring', '--to', 'dual-publish', '--write');
  await run('inbox', '--transaction', 'keep', '--write');
  expect(await causes()).toEqual([]);
  const { subscribers, ...scan } = await run('scan');
  expect(subscribers).toMatchObject([{ name: 'keep', readsHeaders: true }, { name: 'count' }]);

  const blind = [{ ...subscribers[0], readsHeaders: undefined }];
  writeFileSync(path.join(cwd, 'other.json'), JSON.stringify({ ...scan, root: '/other', subscribers: blind }));
  expect(await causes('--subscribers', 'other.json')).toEqual(['elsewhere']);

  edit('src/broker.js', 'fromMessage(msg, body)', 'body');
  expect(await causes()).toEqual(['wrapper']);
  expect(JSON.stringify(await run('relay', '--repeat'))).toContain("Let it pass 'fromMessage(message, body)'");
  edit('src/bells.js', 'message: event', 'message: event.data');
  expect(await causes()).toEqual(['body-only']);
  // A released scope puts the id into the body.
  edit('src/bells.js', /[^]+/, (text) => spellOut(text, []));
  expect(await causes()).toEqual([]);
});

test('a subscriber of Nest gets the context, which has the headers', async () => {
  const methods = {
    plain: ['(event: Rung)', '(@Payload() event: Rung, @Ctx() context?: unknown)', '{ payload: event, context }'],
    apart: [
      '({ bell }: Rung)',
      '(@Payload() message: Rung, @Ctx() context?: unknown)',
      '{ payload: message, context }',
    ],
    bare: ['()', '(@Payload() message?: unknown, @Ctx() context?: unknown)', '{ payload: message, context }'],
    rabbit: ['(event: Rung)', '(event: Rung, context?: unknown)', '{ payload: event, context }'],
  };
  const decorator = (name: string): string =>
    name === 'rabbit'
      ? "@RabbitSubscribe({ exchange: 'bells', routingKey: 'rabbit', queue: 'rabbit' })"
      : `@EventPattern('${name}')`;
  const { run, read } = await project(
    { '@nestjs/common': '11', '@nestjs/microservices': '11', '@golevelup/nestjs-rabbitmq': '6' },
    {
      'tsconfig.json': '{ "compilerOptions": { "target": "es2021", "experimentalDecorators": true } }',
      'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
      'src/bells.ts': `import { RabbitSubscribe } from '@golevelup/nestjs-rabbitmq';
import { Controller } from '@nestjs/common';
import { EventPattern } from '@nestjs/microservices';
import { db } from './db';

interface Rung {
  bell: number;
}

@Controller()
export class Bells {
${Object.entries(methods)
  .map(([name, [given]]) => `  ${decorator(name)}\n  async ${name}${given} {\n    await db('rung').insert({});\n  }\n`)
  .join('\n')}}
`,
    },
  );
  for (const [name, [, parameters, message]] of Object.entries(methods)) {
    expect(await run('inbox', `Bells.${name}`, '--write')).toMatchObject({ outcome: 'written' });
    const [, method = ''] = read('src/bells.ts').split(`async ${name}`);
    expect(method.slice(0, parameters?.length)).toBe(parameters);
    expect(method).toContain(` ${message},`);
  }
  expect((await run('scan')).subscribers.map(({ readsHeaders }) => readsHeaders)).toEqual([true, true, true, true]);
});

test('an inbox asks where another subscriber spreads a body with an id into several messages', async () => {
  const { run, asked } = await project(
    { ioredis: '5' },
    {
      'src/db.js': db,
      'src/storms.js': `const Redis = require('ioredis');
const { db } = require('./db');
const redis = new Redis();
const storms = new Redis();
const warnings = new Redis();

async function warn(channel, text) {
  const storm = JSON.parse(text);
  for (const harbour of storm.harbours) await redis.publish('warnings', JSON.stringify({ ...storm, harbour }));
}

async function record(channel, text) {
  await db('warnings').insert(JSON.parse(text));
}

storms.subscribe('storms');
storms.on('message', warn);
warnings.subscribe('warnings');
warnings.on('message', record);
`,
    },
  );
  expect(await asked('record')).toEqual(['early-ack', 'event-id']);
  expect((await run('inbox', 'record')).questions[1].text).toContain("give 'warn' its inbox first");
});

test('an inbox asks before it hides the progress of a long job', async () => {
  const loop = (body: string): string => `for (const item of job.data.items) {\n    ${body}\n  }`;
  const jobs = {
    saves: loop("await db('runs').where({ id: job.data.id }).update({ progress: item.n });"),
    helper: loop('await saveProgress(job.data.id, item.n);'),
    polls: loop(`if ((await db('runs').where({ id: job.data.id }).first()).stop) return;
    await db('runs').where({ id: job.data.id }).update({ n: item.n });`),
    starts: `await db('runs').where({ id: job.data.id }).update({ state: 'running' });\n  ${loop("await db('labels').insert(item);")}`,
    sums: loop("await db('orders').where({ id: job.data.id }).increment('total', item.price);"),
    others: loop('await saveProgress(item.id, 100);'),
  };
  const { asked } = await project(
    { bullmq: '5' },
    {
      'src/db.js': db,
      'src/jobs.js': `const { Worker } = require('bullmq');
const { db } = require('./db');

async function saveProgress(id, progress) {
  await db('runs').where({ id }).update({ progress });
}

${Object.entries(jobs)
  .map(([name, body]) => `async function ${name}(job) {\n  ${body}\n}\nnew Worker('${name}-queue', ${name});\n`)
  .join('\n')}`,
    },
  );
  const asking: string[] = [];
  for (const name of Object.keys(jobs)) if ((await asked(name)).includes('visibility')) asking.push(name);
  expect(asking).toEqual(['saves', 'helper', 'polls', 'starts']);
});
