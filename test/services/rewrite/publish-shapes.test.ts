import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { query } from '../../query.js';
import { repetitions } from '../../repetitions.js';
import { freshDatabase, service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

/** As in version 2 of the SDK, a request is sent by `promise()`, and emits `success` first. */
const awsSdk = `const { EventEmitter } = require('node:events');
exports.sent = [];
exports.SQS = class {
  sendMessage(input) {
    const request = new EventEmitter();
    request.promise = async () => {
      if (input.QueueUrl === 'down') throw new Error('queue is down');
      exports.sent.push(input.QueueUrl);
      request.emit('success', { data: {} });
      return { MessageId: 'real' };
    };
    return request;
  }
};`;

/** As Nest's client does, it sends at once and returns an observable. */
const nestClient = `const { of, throwError } = require('rxjs');
exports.emitted = [];
exports.ClientProxyFactory = {
  create: () => ({
    emit: (name) => (name === 'down' ? throwError(() => new Error('bus is down')) : of(exports.emitted.push(name))),
  }),
};`;

const loans = `const knex = require('knex');
const AWS = require('aws-sdk');
const { Queue } = require('bullmq');
const { bus } = require('./bus');

const db = knex({ client: 'pg', connection: process.env.DATABASE_URL });
const queue = new Queue('${randomUUID()}', { connection: { url: process.env.REDIS_URL } });
const sqs = new AWS.SQS();

async function tell(QueueUrl, id) {
  await sqs.sendMessage({ QueueUrl, MessageBody: JSON.stringify({ id }) }).promise();
}

async function remind(id) {
  await db('loans').insert({ id });
  const job = await queue.add('remind', { id });
  await db('loans').where({ id }).update({ job: job.id });
  return job.id;
}

async function lend(id, first, second) {
  await db('loans').insert({ id });
  await tell(first, id);
  tell(second, id).catch(console.error);
}

async function renew(id, name) {
  await db('loans').insert({ id });
  await new Promise((resolve, reject) => {
    bus.emit(name, { id }).subscribe({ next: () => resolve(), error: reject });
  });
}

module.exports = { db, queue, remind, lend, renew };
`;

const main = `(async () => {
  const { db, queue, remind, lend, renew } = require('./src/loans');
  await db.raw('CREATE TABLE loans (id int, job text)');
  await db.migrate.latest({ directory: 'migrations' });
  const id = await remind(1);
  const [{ job }] = await db('loans');
  const queued = (await queue.getJob(id))?.data.id;
  const errors = [];
  for (const call of [() => lend(2, 'a', 'down'), () => lend(3, 'down', 'b'), () => renew(4, 'c'), () => renew(5, 'down')])
    errors.push(await call().then(() => null, (error) => error.message));
  const sent = [...require('./src/node_modules/aws-sdk').sent, ...require('./src/node_modules/@nestjs/microservices').emitted];
  console.log(JSON.stringify({ isSaved: job === id, queued, errors, sent }));
  await queue.obliterate();
  await queue.close();
  await db.destroy();
})();`;

// One transaction sends all of its messages, also those behind one that fails.
const scopes = await Promise.all(
  [
    { scope: 'a default scope', answers: [], queues: ['a'] },
    ...repetitions({
      scope: 'one transaction',
      answers: ['gap=close', 'order:src/loans.js:remind=commit-first'],
      queues: ['a', 'b'],
    }),
  ].map(async (each) => ({ ...each, database: await freshDatabase() })),
);

describe.skipIf(!postgres.available || !redis.available).each(scopes)(
  'in $scope, publishes whose result is used',
  ({ answers, queues, database }) => {
    it("keep a job's id, settle an observer's promise, and throw only the errors that they threw", async () => {
      const dependencies = { '@nestjs/microservices': '^11', 'aws-sdk': '^2', bullmq: '^5', knex: '^3', pg: '^8' };
      const root = temporaryProject({
        'package.json': JSON.stringify({ name: 'library', dependencies }),
        'src/bus.js':
          "const { ClientProxyFactory } = require('@nestjs/microservices');\nconst bus = ClientProxyFactory.create({});\nmodule.exports = { bus };\n",
        'src/loans.js': loans,
        'src/node_modules/aws-sdk/index.js': awsSdk,
        'src/node_modules/@nestjs/microservices/index.js': nestClient,
      });
      await runOk(root, ['init']);
      await runOk(root, ['migration', 'outbox', '--form', 'captured', '--write']);
      const flags = answers.flatMap((answer) => ['--answer', answer]);
      await runOk(root, ['rewrite', 'remind', '--to', 'dual-publish', ...flags, '--write']);
      const scopeFlags = answers.includes('gap=close') ? ['--answer', 'gap=close'] : [];
      for (const name of ['lend', 'renew'])
        await runOk(root, ['rewrite', name, '--to', 'dual-publish', ...scopeFlags, '--write']);

      symlinkSync(path.resolve(import.meta.dirname, '../../../node_modules'), path.join(root, 'node_modules'));
      const options = {
        cwd: root,
        env: { DATABASE_URL: database.url, REDIS_URL: redis.url, OUTBOX_CLEAR_SENT: 'off' },
        timeout: 60_000,
      };
      const { stdout } = await promisify(execFile)(process.execPath, ['-e', main], options);
      expect(JSON.parse(stdout)).toEqual({
        isSaved: true,
        queued: 1,
        errors: [null, 'queue is down', null, 'bus is down'],
        sent: [...queues, 'c'],
      });
      const rows =
        "SELECT delivery->>'destination' AS name FROM outbox WHERE last_error LIKE '%: sent' AND delivery->>'destination' IN ('a', 'b', 'down') ORDER BY 1";
      expect(await query(database.url, rows)).toEqual(queues.map((name) => ({ name })));
    });
  },
);
