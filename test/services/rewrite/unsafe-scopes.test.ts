// Runs the patches of handlers that publish before their write, share a limiter, or publish in a transaction.
import { execFile } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { editFile, readText } from '../../files.js';
import { repetitions } from '../../repetitions.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const clients = `const { Queue } = require('bullmq');
const db = require('knex')({ client: 'pg', connection: process.env.DATABASE_URL });
const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
function tell(id) {
  return queue.add('added', { id });
}
module.exports = { db, queue, tell };
`;

const template = temporaryProject({
  'package.json': JSON.stringify({
    dependencies: { knex: '^3.0.0', pg: '^8.0.0', bullmq: '^5.0.0', 'p-limit': '^3.0.0', async: '^3.0.0' },
  }),
  'src/clients.js': clients,
  'src/handlers.js': "const { db, queue, tell } = require('./clients');\n",
});
let database: Awaited<ReturnType<typeof createDatabase>>;

function open(handlers: string) {
  const cwd = temporaryProject({});
  cpSync(template, cwd, { recursive: true });
  symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
  const edit = (change: (text: string) => string): void => editFile(cwd, 'src/handlers.js', change);
  edit((head) => `${head}${handlers}\n`);
  const command = async (...args: string[]) =>
    JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const plan = (...answers: string[]) =>
    command('rewrite', 'handle', '--to', 'dual-publish', '--write', ...answers.flatMap((each) => ['--answer', each]));
  const check = async (): Promise<string[]> =>
    (await command('check')).problems
      .filter(({ rule }) => /scope|untrue|hold/.test(rule))
      .map(({ message }) => message);
  return {
    edit,
    plan,
    check,
    async rewrite(...answers: string[]): Promise<void> {
      const result = await plan(...answers);
      expect(result.outcome, JSON.stringify(result.reasons)).toBe('written');
      expect(await check(), readText(cwd, 'src/handlers.js')).toEqual([]);
    },
    /** Returns the ids of the items, stored messages and jobs that a script leaves. It may end early with `stop()`. */
    async run(script: string) {
      await database.query('DELETE FROM outbox; DELETE FROM items');
      const main = `const { db, queue } = require('./src/clients'), handlers = require('./src/handlers');
        const stop = async () => {
          const jobs = (await queue.getWaiting()).map(({ data }) => data.id).sort();
          await queue.obliterate();
          process.stdout.write(JSON.stringify(jobs), () => process.kill(process.pid, 'SIGKILL'));
          await new Promise(() => {});
        };
        queue.waitUntilReady().then(async () => { ${script} }).then(stop);`;
      const env = {
        DATABASE_URL: database.url,
        REDIS_URL: redis.url,
        QUEUE: path.basename(cwd),
        OUTBOX_CLEAR_SENT: 'off',
      };
      const { stdout, stderr } = await promisify(execFile)(process.execPath, ['-e', main], {
        cwd,
        env,
        timeout: 60_000,
      }).catch((ended) => ended);
      expect(stdout, stderr).toMatch(/^\[/);
      const stored = (await database.rows('outbox')).map(({ payload }) => payload.id).sort();
      return { items: (await database.rows('items')).map(({ id }) => id).sort(), stored, jobs: JSON.parse(stdout) };
    },
  };
}

describe.skipIf(!postgres.available || !redis.available)('a rewritten handler', () => {
  beforeAll(async () => {
    database = await createDatabase('postgresql', postgres.url);
    for (const command of ['init', 'migration outbox --form captured --write'])
      await outboxify(command.split(' '), { cwd: template });
  });
  afterAll(() => database.drop());

  const crashAtFirstSend = "queue.addJob = stop; await handlers.handle(['a']);";
  const nothing = { items: [], stored: [], jobs: [] };

  it('leaves a publish before its write as it is, although its publisher is captured', async () => {
    const project = open(`exports.handle = async function handle([id]) {
  await tell('early');
  await db('items').insert({ id });
  await tell(id);
};`);
    await project.rewrite();
    expect(await project.run(crashAtFirstSend)).toEqual(nothing);
    expect(await project.run("await handlers.handle(['a'])")).toEqual({
      items: ['a'],
      stored: ['a'],
      jobs: ['a', 'early'],
    });
    project.edit((text) =>
      text.replace("await tell('early')", `await ${/dualPublish\(\w+/.exec(text)?.[0]}, async () => { $&; })`),
    );
    expect(await project.check()).toEqual([expect.stringContaining('before its write')]);
  });

  it.each([
    "for (const id of ids) {\n await tell('early');\n await db('items').insert({ id });\n }\n await tell('late');",
    ...repetitions(
      "if (ids.length > 1) await db('items').insert({ id: 'many' });\n await tell('early');\n await db('items').insert({ id: ids[0] });",
    ),
  ])('asks before a publish that cannot stay outside the scope waits for its write (%#)', async (body) => {
    const project = open(`exports.handle = async function handle(ids) {\n ${body}\n};`);
    const id = 'order:src/handlers.js:handle';
    expect(await project.plan()).toMatchObject({ questions: [{ id }] });
    await project.rewrite(`${id}=commit-first`);
    expect(await project.run(crashAtFirstSend)).toMatchObject({
      items: ['a'],
      stored: expect.arrayContaining(['early']),
    });
  });

  const ownLimiter = `const waiting = [];
let isBusy = false;
function next() {
  if (isBusy || waiting.length === 0) return;
  isBusy = true;
  const { work, resolve, reject } = waiting.shift();
  work().then(resolve, reject).finally(() => { isBusy = false; next(); });
}
function limit(work) {
  return new Promise((resolve, reject) => { waiting.push({ work, resolve, reject }); next(); });
}`;
  const pLimit = "const limit = require('p-limit')(1);";

  it.each([...repetitions(['p-limit', pLimit]), ['a limiter of its own', ownLimiter]])(
    'keeps the job that %s starts after a request that rolls back',
    async (_, limiter) => {
      const project = open(`${limiter}
exports.handle = async function handle(id) {
  await db.transaction(async (trx) => {
    await trx('items').insert({ id });
    await limit(async () => {
      await tell(id);
    });
    await trx.raw('SELECT pg_sleep(0.05)');
    await trx('items').insert({ id: id === 'broken' ? id : id + '-line' });
  });
};
exports.block = (promise) => limit(() => promise);
exports.remind = (id) => limit(async () => { await tell(id); });`);
      await project.rewrite();
      // Each request queues up behind the one before it.
      const script = `let open;
      const all = [handlers.block(new Promise((resolve) => (open = resolve)))];
      for (const id of ['broken', 'good']) {
        all.push(handlers.handle(id).catch(() => {}));
        await new Promise((resolve) => db.on('query-response', (_, { method }) => method === 'insert' && setTimeout(resolve, 20)));
        all.push(handlers.remind('after-' + id));
      }
      open();
      await Promise.all(all);`;
      expect(await project.run(script)).toEqual({
        items: ['good', 'good-line'],
        stored: ['good'],
        jobs: ['after-broken', 'after-good', 'good'],
      });
    },
  );

  it.each([
    ['a limiter', pLimit, "limit(() => db('items').first())", "limit(() => tell('other'))"],
    [
      "a pool's worker",
      "const pool = require('async').queue(async (task) => task.run(), 1);",
      'pool.pushAsync({ run: () => new Promise(setImmediate) })',
      "pool.pushAsync({ run: () => tell('other') })",
    ],
  ])("keeps another request's work out of its scope if %s does not publish for it", async (_, limiter, own, other) => {
    const project = open(`${limiter}
exports.handle = async function handle(id) {
  await db.transaction(async (trx) => {
    await trx('items').insert({ id });
    await ${own};
    await tell(id);
  });
};
exports.other = () => ${other};`);
    await project.rewrite();
    // The other request queues up right behind the handler's call.
    project.edit((text) =>
      text.replace(/await (outsideScope.*|limit.*|pool.*);/, 'await [$1, global.startOther()][0];'),
    );
    const script = `let other;
      global.startOther = require('async_hooks').AsyncResource.bind(() => void (other = handlers.other()));
      await handlers.handle('a');
      await other;`;
    expect(await project.run(script)).toEqual({ items: ['a'], stored: ['a'], jobs: ['a', 'other'] });
    project.edit((text) => text.replace(/outsideScope\((\w+)\)/, '$1'));
    expect(await project.check()).toContainEqual(expect.stringContaining('enters the limiter'));
  });

  it("is refused if a pool's one worker publishes for all requests", async () => {
    const project = open(`const pool = require('async').queue(async (id) => { await tell(id); }, 1);
exports.handle = async function handle(id) {
  await db('items').insert({ id });
  await pool.pushAsync(id);
};`);
    expect(await project.plan()).toMatchObject({ reasons: [{ code: 'publish-in-closure' }] });
  });

  const mayWrite = "if (id === 'written') await trx('items').insert({ id });\n  await tell(id);";
  const end = "if (id === 'broken') throw new Error(id);";
  const inCaller = (body: string, rest: string): string => `async function handle(trx, id) {\n  ${body}\n}
exports.start = (id) => db.transaction(async (trx) => {\n  await handle(trx, id);\n  ${rest}\n});`;

  it.each([
    [
      'its own',
      `exports.start = handle;\nasync function handle(id) {\n await db.transaction(async (trx) => {\n  ${mayWrite}\n  ${end}\n });\n}`,
    ],
    ["its caller's", inCaller(mayWrite, end)],
    ...repetitions(["its caller's, before the write,", inCaller(mayWrite.split('\n').reverse().join('\n'), end)]),
  ])('follows %s transaction in a run without a query', async (_, handlers) => {
    const project = open(handlers);
    await project.rewrite();
    const script = "for (const id of ['broken', 'empty', 'written']) await handlers.start(id).catch(() => {});";
    expect(await project.run(script)).toEqual({
      items: ['written'],
      stored: ['empty', 'written'],
      jobs: ['empty', 'written'],
    });
  });

  const saves = "await trx('items').insert({ id });\n  await tell(id);";
  // A poll that failed in an outage would keep the send in its transaction.
  const polls =
    'while ((await queue.count().catch(() => 0)) === 0) await new Promise((resolve) => setTimeout(resolve, 5));';

  it.each([
    ['its caller polls', inCaller(saves, polls)],
    [
      'it awaits an event',
      inCaller(`const seen = new Promise((resolve) => queue.once('waiting', resolve));\n  ${saves}\n  await seen;`, ''),
    ],
  ])('sends in place if %s for the job inside the transaction', async (_, handlers) => {
    const project = open(handlers);
    expect(await project.plan()).toMatchObject({
      reasons: [{ message: expect.stringContaining('may wait for its subscriber') }],
    });
    expect(await project.run("await handlers.start('a')")).toMatchObject({ items: ['a'], jobs: ['a'] });
  });

  it('follows the commit if the wait comes after the transaction, and fails check once it moves inside', async () => {
    const project = open(
      `${inCaller(saves, '// end')}\nexports.finish = async (id) => {\n  await exports.start(id);\n  ${polls}\n};`,
    );
    await project.rewrite();
    expect(await project.run("await handlers.finish('a')")).toEqual({ items: ['a'], stored: ['a'], jobs: ['a'] });
    project.edit((text) => text.replace('// end', polls));
    expect(await project.check()).toEqual([expect.stringContaining('only after the commit')]);
  });
});
