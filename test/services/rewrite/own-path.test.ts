// Runs the shapes that only seem to have an obstacle, before and after their rewrite, and kills them around the commit.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const compilerOptions = {
  target: 'es2022',
  module: 'commonjs',
  esModuleInterop: true,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
};
const queue = `import { Queue } from 'bullmq';
export const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
`;

const onKnex = `import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { CommandHandler, CqrsModule, EventBus, ofType, Saga } from '@nestjs/cqrs';
import DataLoader from 'dataloader';
import { knex } from 'knex';
import { map, type Observable } from 'rxjs';
import { queue } from './queue';

export const db = knex({ client: 'pg', connection: process.env.DATABASE_URL });
class ItemError extends Error {}

async function remember(id: string) {
  try {
    await db('parts').insert({ id });
  } catch {
    console.error('known');
  }
}

async function notify(notice: { id: string; tag?: string }) {
  if ('tag' in notice) await fetch(process.env.REDIS_URL);
  await queue.add('stored-literal', notice);
}

export async function literal(id: string) {
  await db('items').insert({ id });
  await notify({ id });
}

async function book(id: string) {
  if (id === 'refused') {
    await remember('refusal');
    return { isBooked: false };
  }
  await db('items').insert({ id });
  return { isBooked: true };
}

export async function result(id: string) {
  await remember(id);
  const outcome = await book(id);
  if (!outcome.isBooked) throw new ItemError('refused');
  await queue.add('stored-result', { id });
}

export async function wrapped(id: string) {
  await db('items').insert({ id }).catch(() => {
    throw new ItemError('not saved');
  });
  await queue.add('stored-wrapped', { id });
}

export function chained(id: string) {
  return db('items').insert({ id }).then(async () => {
    await queue.add('stored-chained', { id });
    return id;
  }).catch(() => 'not saved');
}

export async function loaded(id: string) {
  const items = new DataLoader((ids: readonly string[]) => db('items').whereIn('id', ids));
  await db('items').insert({ id, amount: 2 });
  items.clear(id);
  await queue.add('stored-loaded', await items.load(id));
}

class Added {
  constructor(readonly id: string) {}
}

class Pack {
  constructor(readonly id: string) {}
}

@CommandHandler(Pack)
class Packer {
  async execute({ id }: Pack) {
    await queue.add('stored-saga', { id });
  }
}

@Injectable()
class Items {
  constructor(private readonly bus: EventBus) {}

  @Saga()
  added = (events: Observable<any>) => events.pipe(ofType(Added), map(({ id }) => new Pack(id)));

  async saga(id: string) {
    await db('items').insert({ id });
    this.bus.publish(new Added(id));
  }
}

@Module({ imports: [CqrsModule], providers: [Items, Packer] })
class App {}

export async function saga(id: string) {
  const app = await NestFactory.createApplicationContext(App, { logger: false });
  await app.get(Items).saga(id);
}
`;

const onSequelize = `import { AsyncLocalStorage } from 'node:async_hooks';
import { DataTypes, Sequelize } from 'sequelize';
import { queue } from './queue';

const storage = new AsyncLocalStorage<Map<string, unknown>>();
Sequelize.useCLS({
  run: (work) => storage.run(new Map(storage.getStore()), () => work(storage.getStore())),
  bind: (work) => work,
  get: (key) => storage.getStore()?.get(key),
  set: (key, value) => storage.getStore()?.set(key, value),
});
export const db = new Sequelize(process.env.DATABASE_URL, { dialect: 'postgres', logging: false });
const Item = db.define('Item', { id: { type: DataTypes.STRING, primaryKey: true } }, { tableName: 'items', timestamps: false });

async function keep(id: string) {
  const known = await Item.findByPk(id);
  if (known === null) await Item.create({ id });
}

async function announce(id: string) {
  await keep(id);
  await queue.add('stored-ambient', { id });
}

export async function ambient(id: string) {
  await db.transaction(async () => {
    await announce(id);
  });
}
`;

/** Calls a handler with each id, and prints the outcomes and the jobs. It dies where the row or the job would leave. */
const host = `const net = require('node:net');
const [name, stop, ...ids] = process.argv.slice(2);
const port = { row: new URL(process.env.DATABASE_URL).port, send: new URL(process.env.REDIS_URL).port }[stop];
const { write } = net.Socket.prototype;
net.Socket.prototype.write = function (chunk, ...rest) {
  const hasEvent = /stored-|outbox.insert/.test(String(chunk));
  if (hasEvent && String(this.remotePort) === port) process.kill(process.pid, 'SIGKILL');
  return write.call(this, chunk, ...rest);
};
const handlers = require('./src/items');
const { queue } = require('./src/queue');
(async () => {
  const outcomes = [];
  for (const id of ids) outcomes.push(await handlers[name](id).catch((error) => error.constructor.name));
  while ((await queue.count()) === 0) await new Promise((resolve) => setTimeout(resolve, 10));
  const jobs = (await queue.getJobs('waiting', 0, -1, true)).map((job) => [job.name, job.data]);
  await queue.obliterate();
  process.stdout.write(JSON.stringify({ outcomes, jobs }), () => process.exit());
})();
`;

function compile(cwd: string): void {
  for (const name of readdirSync(path.join(cwd, 'src'), { recursive: true }).filter((each) => each.endsWith('.ts'))) {
    const file = path.join(cwd, 'src', name);
    writeFileSync(file.replace(/ts$/, 'js'), ts.transpile(readFileSync(file, 'utf8'), compilerOptions));
  }
}

const stacks = [
  {
    source: onKnex,
    packages: ['knex', 'dataloader', 'rxjs', '@nestjs/common', '@nestjs/core', '@nestjs/cqrs'],
    handlers: ['literal', 'result', 'wrapped', 'chained', 'loaded', 'saga'],
    subjects: { saga: 'Items.saga' },
  },
  { source: onSequelize, packages: ['sequelize'], handlers: ['ambient'], subjects: { ambient: 'announce' } },
];

it.for(stacks)('does as before, and a kill leaves no write without its event: $handlers', async (stack, context) => {
  context.skip(!postgres.available || !redis.available);
  const dependencies = Object.fromEntries(['pg', 'bullmq', ...stack.packages].map((name) => [name, '*']));
  const files = {
    'package.json': JSON.stringify({ name: 'items', dependencies }),
    'tsconfig.json': JSON.stringify({ compilerOptions }),
    'host.cjs': host,
    'src/queue.ts': queue,
    'src/items.ts': stack.source,
  };
  const [original, rewritten] = [temporaryProject(files), temporaryProject(files)];
  const run = (command: string) => outboxify(command.split(' '), { cwd: rewritten });
  await run('migration outbox --tool sql --write');
  for (const name of stack.handlers) {
    const { stdout } = await run(`rewrite ${stack.subjects[name] ?? name} --to dual-publish --write --format json`);
    expect(stdout, name).toMatch(/Protection: (?:all-writes|last-write)/);
  }
  expect(await run('check')).toMatchObject({ code: 0 });
  for (const cwd of [original, rewritten]) {
    compile(cwd);
    linkPackages(cwd, ['test/tools']);
  }
  const database = await createDatabase('postgresql', postgres.url);
  context.onTestFinished(() => database.drop());
  const call = async (cwd: string, ...args: string[]) => {
    await database.reset();
    const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: path.basename(cwd) };
    const child = spawn(process.execPath, ['host.cjs', ...args], { cwd, env });
    const [[, signal], output, log] = await Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
    const [items, parts, outbox] = await Promise.all(['items', 'parts', 'outbox'].map((table) => database.rows(table)));
    const written = items.filter(({ id }) => id !== 'seed');
    return { signal, output: signal ?? (output || log), items: written, parts, events: outbox.length };
  };

  for (const name of stack.handlers) {
    const { events: _, ...before } = await call(original, name, 'never', 'a', 'a', 'refused');
    expect(before.output, name).toContain(`stored-${name}`);
    expect(await call(rewritten, name, 'never', 'a', 'a', 'refused'), name).toMatchObject(before);
    expect(await call(rewritten, name, 'row', 'a'), name).toMatchObject({ signal: 'SIGKILL', items: [], events: 0 });
    const killed = await call(rewritten, name, 'send', 'a');
    expect(killed, name).toMatchObject({ signal: 'SIGKILL', items: [{ id: 'a' }], events: 1 });
  }
});
