import { expect, it } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

it('warns at set-up of the major versions that were never run', async () => {
  const dependencies = { knex: '^30.1.0', pg: '^8', bullmq: 'latest', kafkajs: '*', inngest: '^3' };
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'library', dependencies }),
    'node_modules/bullmq/package.json': '{ "version": "99.0.0" }',
    'src/db.js': "exports.db = require('knex')({ client: 'pg' });\n",
  });
  const { outcome, reasons } = JSON.parse(
    (await outboxify(['migration', 'outbox', '--format', 'json'], { cwd })).stdout,
  );
  const { message } = reasons.find(({ code }) => code === 'untried-version');
  expect([outcome, message.match(/'\w+'(?: [\d.]+)?/g)]).toEqual([
    'dry-run',
    ["'knex' 30.1.0", "'bullmq' 99.0.0", "'inngest'"],
  ]);
});
