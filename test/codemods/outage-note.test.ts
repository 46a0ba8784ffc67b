import { expect, it } from 'vitest';
import { project, script } from './publish-kit.js';

it.each([
  ['{ maxRetriesPerRequest: null }', "This handler's client queues"],
  ['{ enableOfflineQueue: false }', 'once its client reports the outage'],
  ['{ enableOfflineQueue: !process.env.FAIL_FAST }', "If this handler's client queues"],
])('a rewrite says what a client with %s does in an outage', async (options, expected) => {
  const head = `const { Queue } = require('bullmq');
const Redis = require('ioredis');
const connection = new Redis(${options});
const queue = new Queue('chores', { connection });`;
  const { run } = await project(script(head, { settle: "await queue.add('feed', { id });" }), ['bullmq', 'ioredis']);
  expect((await run('rewrite', 'settle', '--to', 'dual-publish')).notes.join()).toContain(expected);
});
