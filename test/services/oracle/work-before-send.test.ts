// A patch by hand with work between the commit and `send`, completed by `rewrite`, beside its original on PostgreSQL and BullMQ.
// explicit.test.ts has the faults, on every library.
import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all((['postgres', 'redis'] as const).map(service));

const WRITE = "query('INSERT INTO items (id) VALUES ($1)', [id]);";
/** Completion wants a condition on `store` too, if it is known by then. */
const WORK = `const isInStock = await checkStock(id);
    if (!isInStock) return;`;
const toHandler = (body: string): string => `const { db } = require('./db');
const { queue } = require('./queue');
const { checkStock } = require('./stock');
exports.grind = async function grind(id) {
  ${body}
};
`;
const files = {
  'package.json': JSON.stringify({ name: 'mill', dependencies: { pg: '*', bullmq: '*' } }),
  'src/db.js': "exports.db = new (require('pg').Pool)({ connectionString: process.env.DATABASE_URL });\n",
  'src/queue.js':
    "const { Queue } = require('bullmq');\nexports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });\n",
  'src/stock.js': `exports.checkStock = async function checkStock(id) {
  await new Promise((resolve) => setTimeout(resolve, 1));
  if (id === 'failing') throw new Error('out of stock');
  if (id === 'killed') process.kill(process.pid, 'SIGKILL');
  return id !== 'early';
};`,
  'src/original.js': toHandler(`await db.${WRITE}\n  ${WORK}\n  await queue.add('ground', { id });`).replaceAll(
    'grind',
    'original',
  ),
  'src/grind.js': toHandler(`const ground = outboxEvent([]);
  try {
    await transaction(db, async (tx) => {
      await tx.${WRITE}
      await ground.store(tx, () => queue.add('ground', { id }));
    });
    ${WORK}
    await ground.send();
  } finally {
    await ground.discard();
  }`),
  'requests.js': `const [name, ...ids] = process.argv.slice(2);
const handler = require('./src/' + name)[name];
const { queue } = require('./src/queue');
(async () => {
  const outcomes = [];
  for (const id of ids) outcomes.push(await handler(id).then(() => 'ok', ({ message }) => message));
  if (ids.length === 0) await require('./src/db').db.query('SELECT 1').then(require('./src/outbox').recoverOnce);
  const jobs = (await queue.getJobs()).map(({ data }) => data.id);
  await queue.obliterate();
  console.log(JSON.stringify({ outcomes, jobs }));
  process.exit();
})();`,
};

it.skipIf(!postgres.available || !redis.available)(
  'does what the original does, is recovered after a kill, and is proved and measured',
  async ({ onTestFinished }) => {
    const cwd = temporaryProject(files);
    const database = await createDatabase('postgresql', postgres.url);
    onTestFinished(() => database.drop());
    const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: path.basename(cwd) };
    const tool = async (...args: string[]): Promise<{ code: number; stdout: string }> => outboxify(args, { cwd });
    await tool('init');
    await tool('migration', 'outbox', '--write', '--tool', 'sql', '--database', 'postgresql');
    expect(await tool('rewrite', 'grind', '--to', 'dual-publish', '--write')).toMatchObject({ code: 0 });
    mkdirSync(path.join(cwd, 'node_modules'));
    installRuntime(cwd);
    for (const name of ['pg', 'bullmq'])
      symlinkSync(path.join(repository, 'node_modules', name), path.join(cwd, 'node_modules', name));
    const run = async (...args: string[]): Promise<unknown> =>
      JSON.parse((await promisify(execFile)(process.execPath, ['requests.js', ...args], { cwd, env })).stdout);
    const recover = async (): Promise<unknown> => {
      await database.query("UPDATE outbox SET available_at = available_at - INTERVAL '2' HOUR");
      return run('grind');
    };

    const ids = ['early', 'failing', 'whole'];
    const original = await run('original', ...ids);
    expect(original).toEqual({ outcomes: ['ok', 'out of stock', 'ok'], jobs: ['whole'] });
    await database.reset();
    expect(await run('grind', ...ids)).toEqual(original);
    expect(await recover()).toMatchObject({ jobs: [] });
    await expect(run('grind', 'killed')).rejects.toMatchObject({ signal: 'SIGKILL' });
    expect(await recover()).toMatchObject({ jobs: ['killed'] });

    const status = await tool('status', '--db', database.url, '--format', 'json');
    expect(status.stdout).toMatch(/"rows": 2,\s*"withWrite": 2/);
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const command = ['env', ...variables, process.execPath, 'requests.js', 'grind', ...ids];
    // `prove` runs the requests several times.
    await database.query('ALTER TABLE items DROP CONSTRAINT items_pkey CASCADE');
    const { stdout } = await tool('prove', 'grind', '--format', 'json', '--', ...command);
    expect(stdout).toContain('"verdict": "proved"');
  },
);
