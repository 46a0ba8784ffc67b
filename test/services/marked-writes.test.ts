import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { project } from '../codemods/publish-kit.js';
import { linkPackages } from './example-app.js';
import { freshDatabase, service } from './service.js';

const [redis, database] = await Promise.all([service('redis'), freshDatabase()]);

const earlier = {
  expression: "const both = [await db('visits').insert({ id }), await fetch(id)];",
  callback:
    'await new Promise((resolve) => setTimeout(() => visit(id).then(resolve), 1));\nawait locks.using(() => visit(id));',
  chain: "await inTurn(() => db('visits').insert({ id }));",
  lock: "const release = await locks.acquire();\ntry { await db('visits').insert({ id }); } finally { release(); }",
  background: "void untilHeld().then(() => db('notes').insert({ id })).then(() => noted());",
  race: 'await Promise.race([visit(id), new Promise(() => {})]);',
  truncate: "await db('visits').truncate();\nawait Reflect.apply(visit, null, [id]);",
};
const helperOf = { ...Object.fromEntries(Object.keys(earlier).map((name) => [name, name])), secondCaller: 'race' };
const names = Object.keys(helperOf);

const helpers = Object.entries(earlier).map(
  ([name, code]) => `async function ${name}Save(id) {
  ${code}
  await db('loans').insert({ id });
  return db('loans').where({ id }).first('id');
}`,
);
const handlers = names.map(
  (name) => `exports.${name} = async function ${name}(id) {
  const loan = await ${helperOf[name]}Save(id);
  const visits = await db('visits').where({ id });
  await queue.add('${name}', { ...loan, visits });
  return loan;
};`,
);

const files = {
  'src/db.js':
    "const knex = require('knex');\nexports.db = knex({ client: 'pg', connection: process.env.DATABASE_URL });\n",
  'src/queue.js':
    "const { Queue } = require('bullmq');\nexports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });\n",
  'src/loans.js': `const { db } = require('./db');
const { queue } = require('./queue');
let tail = Promise.resolve();
function inTurn(work) {
  const result = tail.then(work);
  tail = result.catch(() => {});
  return result;
}
async function visit(id) {
  await db('visits').insert({ id });
  await fetch(id);
}
${[...helpers, ...handlers].join('\n')}\n`,
};

const main = `const { db } = require('./src/db');
const { queue } = require('./src/queue');
const handlers = require('./src/loans');
const seen = [];
globalThis.locks = { using: (work) => work(), acquire: async () => () => {} };
// The background write runs to its end while the handler waits for its last write.
let begin;
globalThis.untilHeld = () => new Promise((resolve) => (begin = resolve));
const { query } = db.client;
db.client.query = async function (connection, statement) {
  const answer = await query.call(this, connection, statement);
  if (/^insert into "visits"/.test(statement.sql)) await fetch();
  if (/^insert into "loans"/.test(statement.sql) && statement.bindings[0] === 'background')
    await new Promise((resolve) => begin((globalThis.noted = resolve)));
  return answer;
};
// This read has a transaction id only if an earlier write is still held.
globalThis.fetch = async () => seen.push((await db.raw('SELECT txid_current_if_assigned() AS held')).rows);
(async () => {
  await db.migrate.latest({ directory: 'migrations' });
  await db.raw(\`DROP TABLE IF EXISTS loans, visits, notes; CREATE TABLE notes (id text); TRUNCATE outbox; CREATE TABLE visits (id text);
    CREATE TABLE loans (id text, tx bigint DEFAULT txid_current());
    ALTER TABLE outbox ADD IF NOT EXISTS tx bigint DEFAULT txid_current()\`);
  await queue.drain();
  for (const [name, handler] of Object.entries(handlers)) seen.push(await handler(name));
  const jobs = (await queue.getWaiting()).map(({ data }) => data);
  const together = await db('loans').join('outbox', 'outbox.tx', 'loans.tx').orderBy('loans.tx').pluck('loans.id');
  process.stdout.write(JSON.stringify({ seen, jobs, together }), () => process.exit());
})();`;

it.skipIf(!redis.available || !database.available)(
  "a helper's last write commits with the event, and its earlier writes commit at once",
  async () => {
    const { cwd, rewrite, read, write, run: outboxify } = await project(files, ['bullmq']);
    linkPackages(cwd, ['test/tools']);
    const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: randomUUID() };
    const run = async () =>
      JSON.parse((await promisify(execFile)(process.execPath, ['-e', main], { cwd, env, timeout: 100_000 })).stdout);
    const original = await run();

    for (const name of names) expect(JSON.stringify(await rewrite(name))).toMatch(/"written".*Protection: last-write/);
    // The wait for the background write must not count as idle.
    write('src/loans.js', read('src/loans.js').replace("holdsOnly: 'backgroundSave'", '$&, idleMs: 60000'));

    expect(await run()).toEqual({ ...original, together: names });
    await outboxify('rewrite', 'race', '--to', 'outbox-only', '--force', 'test', '--write');
    expect(await run()).toEqual({
      ...original,
      jobs: original.jobs.filter(({ id }) => id !== 'race'),
      together: names,
    });
  },
);
