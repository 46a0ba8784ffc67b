import { execFile, spawn } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { project, script } from '../../rewrite/typescript/publish-kit.js';
import { query } from '../../query.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();

const head = "const { SQS } = require('@aws-sdk/client-sqs');\nconst sqs = new SQS({});";
const send = (more: string): string =>
  `await sqs.sendMessage({ QueueUrl: process.env.QUEUE, MessageBody: JSON.stringify({ id }), ${more} });`;

/** Stores events of two types for the group 'a', and one for 'b'. */
const main = `(async () => {
  const { db } = require('./src/db');
  const { withOutbox, capture, sqsBus } = require('./src/outbox');
  const [route] = require('./src/outbox/relay/captured-routes').capturedRoutes;
  await db.raw('CREATE TABLE loans (id int)');
  await db.migrate.latest({ directory: 'migrations' });
  for (const [type, MessageGroupId] of [['opened', 'a'], [route.type, 'a'], [route.type, 'b']])
    await withOutbox({ stage: 'outbox-only', events: [{ ...route, type }] }, async () => {
      await db('loans').insert({ id: 1 });
      await capture(sqsBus, {}).sendMessage({ QueueUrl: 'loans.fifo', MessageBody: '{}', MessageGroupId });
    });
  await db('outbox').where({ message_type: 'opened' }).update({ status: 'failed' });
  await db.destroy();
})();`;

const publishers = `exports.createPublishers = () => [
  { brokerOf: () => null, brokerOfCaptured: () => 'sqs', async publishCaptured() {}, async reset() {}, async close() {} },
];`;

it.skipIf(!database.available)('a relay for a FIFO queue keeps the order of a group, without a setting', async () => {
  const { cwd, agree, run, write } = await project(
    {
      ...script(head, { lend: send('MessageGroupId: flag') }),
      'src/db.js':
        "const knex = require('knex');\nexports.db = knex({ client: 'pg', connection: process.env.DATABASE_URL });\n",
    },
    ['@aws-sdk/client-sqs'],
  );
  await agree('lend');
  expect((await run('relay', '--write')).warnings).toMatchObject([{ code: 'ordered-destination' }]);
  expect((await run('relay')).outcome).toBe('nothing-to-do');

  write('src/outbox/relay/publishers.js', publishers);
  symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'));
  const env = { DATABASE_URL: database.url, OUTBOX_CUT_OVER_AT: '2000-01-01T00:00:00Z', OUTBOX_MONITORING_PORT: '0' };
  await promisify(execFile)(process.execPath, ['-e', main], { cwd, env });
  const relay = spawn(process.execPath, ['src/outbox/relay/main.js'], { cwd, env, stdio: 'ignore' });
  onTestFinished(() => void relay.kill('SIGKILL'));
  const sent = () => query(database.url, "SELECT aggregate_id FROM outbox WHERE status = 'sent'");
  await vi.waitFor(async () => expect(await sent()).not.toEqual([]), { timeout: 30_000 });
  expect(await sent()).toEqual([{ aggregate_id: 'b' }]);
});

it('a relay for a standard queue is not ordered', async () => {
  const { agree, run } = await project(script(head, { lend: send('') }), ['@aws-sdk/client-sqs']);
  await agree('lend');
  const { outcome, warnings } = await run('relay');
  expect([outcome, warnings]).toEqual(['dry-run', undefined]);
});
