import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { compile } from '../../outbox-code/problems.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const source = `import { Controller, HttpCode, Module, Param, ParseIntPipe, Post } from '@nestjs/common';
import { Queue } from 'bullmq';
import { knex } from 'knex';

export const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, pool: { min: 0, max: 3 } });
export const queue = new Queue(process.env.QUEUE!, { connection: { url: process.env.REDIS_URL } });

@Controller()
export class Items {
  private readonly prefix = 'item';

  @Post(':n')
  @HttpCode(202)
  async add(@Param('n', ParseIntPipe) n: number): Promise<{ n: number }> {
    await this.save(n);
    await queue.add('added', { n });
    return { n };
  }

  private async save(n: number): Promise<void> {
    await db('items').insert({ id: this.prefix + n });
    await db('items').insert({ id: n % 2 === 0 ? 'part' + n : null });
  }
}

@Module({ controllers: [Items] })
export class App {}
`;

/** The team may move the decorator up, and add one that marks the prototype's function. */
const reordered = (text: string): string =>
  `${text.replace(/(@HttpCode\(202\))\s*((?:\/\/.*\s*)?@DualPublish\(.*)/, '@Marked $2 $1')}
function Marked(target: Items, key: 'add', _: PropertyDescriptor) {
  Reflect.defineMetadata('marked', true, target[key]);
}`;

const main = `const { App, Items, db, queue } = require('./src/items');
require('@nestjs/core').NestFactory.create(App, { logger: false }).then(async (app) => {
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();
  const post = (n) => fetch(url + '/' + n, { method: 'POST' }).then(async (r) => [r.status, (await r.json()).n]);
  const answers = await Promise.all(Array.from({ length: 24 }, (_, n) => post(n)));
  const { add } = Items.prototype;
  const unbound = await add(0).catch((error) => error.name);
  const method = [add.name, add.length, add.constructor.name, Reflect.getMetadata('marked', add)];
  process.stdout.write(JSON.stringify({ answers, unbound, method, jobs: await queue.count() }) + '\\n');
  await queue.obliterate();
  await Promise.all([app.close(), queue.close(), db.destroy()]);
});
`;

test.skipIf(!postgres.available || !redis.available)(
  'under @DualPublish, each concurrent request of a Nest route keeps its writes, and stores its event',
  async () => {
    const dependencies = { knex: '3', pg: '8', bullmq: '5', '@nestjs/common': '11' };
    const compilerOptions = {
      target: 'es2022',
      module: 'commonjs',
      strict: true,
      skipLibCheck: true,
      esModuleInterop: true,
      types: ['node'],
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
    };
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'items', dependencies }),
      'tsconfig.json': JSON.stringify({ compilerOptions, files: ['src/items.ts'] }),
      'src/items.ts': source,
    });
    await outboxify(['migration', 'outbox', '--form', 'captured', '--write'], { cwd });
    expect(await outboxify(['rewrite', 'Items.add', '--to', 'dual-publish', '--write'], { cwd })).toMatchObject({
      code: 0,
    });
    const file = path.join(cwd, 'src/items.ts');
    writeFileSync(file, reordered(readFileSync(file, 'utf8')));
    symlinkSync(path.join(repository, 'node_modules'), path.join(cwd, 'node_modules'));
    compile(cwd);
    const database = await createDatabase('postgresql', postgres.url);
    try {
      const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: path.basename(cwd) };
      const output = execFileSync(process.execPath, ['-e', main], { cwd, env, encoding: 'utf8', timeout: 120_000 });
      expect(JSON.parse(output.split('\n')[0])).toEqual({
        answers: Array.from({ length: 24 }, (_, n) => (n % 2 === 0 ? [202, n] : [500, null])),
        unbound: 'TypeError',
        method: ['add', 1, 'AsyncFunction', true],
        jobs: 12,
      });
      // A request that fails keeps its first write, as it did before.
      expect([(await database.rows('items')).length, (await database.rows('outbox')).length]).toEqual([36, 12]);
    } finally {
      await database.drop();
    }
  },
);
