import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const source = `import { Injectable, Module } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Queue } from 'bullmq';
import { knex } from 'knex';

export const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, pool: { min: 0, max: 3 } });
export const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });

@Injectable()
export class Items {
  constructor(private readonly events: EventEmitter2) {}

  async add(id: string) {
    await db('items').insert({ id });
    this.events.emit('item.added', id);
  }

  @OnEvent('item.added', { async: true })
  async announce(id: string) {
    await queue.add('added', { id });
  }
}

@Module({ imports: [EventEmitterModule.forRoot()], providers: [Items] })
export class App {}
`;

const main = `const { App, Items, db, queue } = require('./src/items');
require('@nestjs/core').NestFactory.createApplicationContext(App, { logger: false, abortOnError: false }).then(async (app) => {
  await Promise.all(Array.from({ length: 12 }, (_, n) => app.get(Items).add('item' + n)));
  while ((await queue.count()) < 12) await new Promise((resolve) => setTimeout(resolve, 10));
  await queue.obliterate();
  await Promise.all([queue.close(), db.destroy()]);
});
`;

test.skipIf(!postgres.available || !redis.available)(
  "a scope stores what Nest's listener with 'async: true' publishes",
  async () => {
    const dependencies = { knex: '3', pg: '8', bullmq: '5', '@nestjs/common': '11', '@nestjs/event-emitter': '3' };
    const compilerOptions = {
      target: 'es2022',
      module: 'commonjs',
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
    };
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'items', dependencies }),
      'tsconfig.json': JSON.stringify({ compilerOptions }),
      'src/items.ts': source,
    });
    await outboxify(['migration', 'outbox', '--form', 'captured', '--write'], { cwd });
    const { stdout } = await outboxify(
      ['rewrite', 'Items.add', '--to', 'dual-publish', '--write', '--format', 'json'],
      { cwd },
    );
    expect(JSON.parse(stdout).reasons).toEqual([]);
    for (const name of readdirSync(cwd, { recursive: true }).filter((each) => each.endsWith('.ts'))) {
      const file = path.join(cwd, name);
      writeFileSync(file.replace(/ts$/, 'js'), ts.transpile(readFileSync(file, 'utf8'), compilerOptions));
    }
    symlinkSync(path.join(repository, 'node_modules'), path.join(cwd, 'node_modules'));
    const database = await createDatabase('postgresql', postgres.url);
    try {
      const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: path.basename(cwd) };
      execFileSync(process.execPath, ['-e', main], { cwd, env, stdio: 'pipe', timeout: 60_000 });
      expect(await database.rows('outbox')).toHaveLength(12);
    } finally {
      await database.drop();
    }
  },
);
