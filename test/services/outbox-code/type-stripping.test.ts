import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { Queue } from 'bullmq';
import { expect, it, onTestFinished } from 'vitest';
import { readTemplate } from '../../../src/outbox-code/common/files.js';
import { adapt } from '../../../src/outbox-code/node/place.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { query } from '../../query.js';
import { readText } from '../../files.js';
import { freshDatabase, service } from '../service.js';
import { shippedNames } from '../../outbox-code/shipped.js';

const [redis, database] = await Promise.all([service('redis'), freshDatabase()]);
const queueName = `orders-${randomUUID()}`;

const files = {
  'package.json': JSON.stringify({
    name: 'orders',
    type: 'module',
    dependencies: { bullmq: '^6', knex: '^3', pg: '^8' },
  }),
  'tsconfig.json': JSON.stringify({
    compilerOptions: {
      module: 'nodenext',
      target: 'ES2022',
      strict: true,
      noEmit: true,
      allowImportingTsExtensions: true,
      erasableSyntaxOnly: true,
      verbatimModuleSyntax: true,
    },
  }),
  // These two have no relative import that shows the style.
  'src/repository.ts': `import knex from 'knex';

export const db = knex({ client: 'pg', connection: process.env.DATABASE_URL });

export async function insertOrder(id: number): Promise<void> {
  await db('orders').insert({ id });
}
`,
  'src/events.ts': `import { Queue } from 'bullmq';

export const queue = new Queue('${queueName}', { connection: { url: process.env.REDIS_URL } });

export async function orderPlaced(id: number): Promise<void> {
  await queue.add('placed', { id });
}
`,
  'src/orders.ts': `import { orderPlaced } from './events.ts';
import { insertOrder } from './repository.ts';

export async function placeOrder(id: number): Promise<void> {
  await insertOrder(id);
  await orderPlaced(id);
}
`,
  'src/main.ts': `import { queue } from './events.ts';
import { placeOrder } from './orders.ts';
import { db } from './repository.ts';

await db.migrate.latest();
await placeOrder(7);
await Promise.all([db.destroy(), queue.close()]);
`,
};

function runNode(cwd: string, args: readonly string[]): Promise<{ stdout: string }> {
  const env = {
    DATABASE_URL: database.url,
    REDIS_URL: redis.url,
    OUTBOX_CUT_OVER_AT: new Date(Date.now() - 600_000).toISOString(),
    OUTBOX_TIME_LIMIT_MS: '2000',
    OUTBOX_MONITORING_PORT: '0',
  };
  return promisify(execFile)(process.execPath, args, { cwd, env });
}

it.skipIf(!redis.available || !database.available)(
  "a service that imports '.ts' files gets a rewrite and a relay that Node runs without a compiler",
  { timeout: 360_000 },
  async () => {
    const root = temporaryProject(files);
    symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
    const queue = new Queue(queueName, { connection: { url: redis.url } });
    onTestFinished(() => queue.close());
    const jobs = async (): Promise<unknown[]> => (await queue.getWaiting()).map(({ data }) => data as unknown);
    await query(database.url, 'CREATE TABLE orders (id int)');

    for (const table of ['outbox', 'inbox']) await runOk(root, ['migration', table, '--write']);
    const rewritten = await runOk(root, ['rewrite', 'placeOrder', '--to', 'dual-publish', '--write']);
    expect(JSON.stringify(rewritten)).not.toContain('Types were not checked');
    await runOk(root, ['relay', '--repeat', '--force', 'the test reads the queue', '--write']);
    expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });

    await runNode(root, ['--import', './src/outbox/index.ts', 'src/main.ts']);
    expect(await jobs()).toMatchObject([{ id: 7 }]);
    await queue.obliterate();
    const [, entry = ''] = /^ExecStart=.* (\S+)$/m.exec(readText(root, 'deploy/outbox-relay.service')) ?? [];
    await runNode(root, [entry]);
    expect(await jobs()).toMatchObject([{ id: 7 }]);
    expect(await query(database.url, 'SELECT status FROM outbox')).toEqual([{ status: 'sent' }]);
    expect(JSON.stringify(await runOk(root, ['check', '--db', database.url]))).toContain('"problems":[]');
  },
);

it('Node can strip the types of every template that has no decorator', async () => {
  const templates = shippedNames
    .map((file) => [file, adapt(readTemplate(`outbox/${file}`), { importExtension: '.ts', quotes: 'single' })] as const)
    .filter(([, text]) => !/^\s*@\w+\(/m.test(text));
  const root = temporaryProject({ 'templates.json': JSON.stringify(templates) });
  const script = `for (const [file, text] of require('./templates.json')) {
    require('node:module').stripTypeScriptTypes(text);
    console.log(file);
  }`;
  const { stdout } = await runNode(root, ['--eval', script]);
  expect(stdout.trim().split('\n')).toEqual(templates.map(([file]) => file));
});
