import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { project, save } from '../../rewrite/typescript/publish-kit.js';
import { linkPackages } from '../example-app.js';
import { freshDatabase, ownBroker, service } from '../service.js';

const [redis, rabbitmq, jobs, messages] = await Promise.all([
  service('redis'),
  service('rabbitmq'),
  freshDatabase(),
  freshDatabase(),
]);

/** Rewrites each handler, and runs a script in a process that is no test. Returns what the script returns. */
async function runRewritten({ packages, head, handlers, script, env }) {
  const functions = Object.entries(handlers).map(
    ([name, body]) => `exports.${name} = async function ${name}(id) {\n  ${save}\n  ${body}\n  return 'done';\n};\n`,
  );
  const files = {
    'src/db.js':
      "const knex = require('knex');\nexports.db = knex({ client: 'pg', connection: process.env.DATABASE_URL });\n",
    'src/loans.js': ["const { db } = require('./db');", 'const seen = (exports.seen = []);', head, ...functions].join(
      '\n',
    ),
  };
  const { cwd, agree, read, write } = await project(files, packages);
  for (const name of Object.keys(handlers))
    expect(JSON.parse(await agree(name)), name).toMatchObject({ outcome: 'written' });
  linkPackages(cwd, ['test/tools']);
  const migrations = readdirSync(path.join(cwd, 'migrations')).map((file) => `./migrations/${file}`);
  write(
    'main.js',
    `const { db } = require('./src/db');
const loans = require('./src/loans');
const ask = (name, id) => loans[name](id).catch((error) => error.message.replace(/ .*/, ''));
const pending = async () => (await db('outbox').where({ status: 'pending' })).length;
const drain = async () => { while (await pending()) await new Promise((resolve) => setTimeout(resolve, 20)); };
(async () => {
  await db.raw('CREATE TABLE loans (id text)');
  for (const file of ${JSON.stringify(migrations)}) await require(file).up(db);
  ${script}
})().then((result) => process.stdout.write(JSON.stringify(result), () => process.exit()));`,
  );
  const options = { cwd, env: { PATH: process.env.PATH, OUTBOX_RECOVERY_GRACE_MS: '6000', ...env }, timeout: 180_000 };
  const { stdout } = await promisify(execFile)(process.execPath, ['main.js'], options);
  return { result: JSON.parse(stdout), source: read('src/loans.js') };
}

it.skipIf(!redis.available || !jobs.available)(
  'a job that Redis refuses follows, or the code gets the error',
  async () => {
    const server = await ownBroker('redis');
    onTestFinished(() => server.remove());
    const { result, source } = await runRewritten({
      packages: ['bullmq', 'ioredis'],
      env: { DATABASE_URL: jobs.url, REDIS_PORT: new URL(server.url).port },
      head: `const { Queue } = require('bullmq');
const queue = new Queue('loans', { connection: { host: '127.0.0.1', port: Number(process.env.REDIS_PORT) } });
exports.queue = queue;
async function tell(id) {
  try {
    await queue.add('told', { id });
  } catch (error) {
    console.error(error.message);
    throw new Error('Unavailable', { cause: id });
  }
  console.log('published');
}
async function insist(id) {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await queue.add('insisted', { id });
      return;
    } catch (error) {
      if (attempt === 3) throw error;
    }
  }
}
async function repeat(id) {
  try {
    await queue.add('repeated', { id });
  } catch {
    await new Promise((resolve) => setTimeout(resolve, 1));
    await queue.add('repeated', { id });
  }
}
async function end(id) {
  try {
    await queue.add('ended', { id });
  } catch (error) {
    await db('loans').where({ id }).del();
    throw error;
  }
}
const timeout = (ms) => new Promise((_, reject) => setTimeout(reject, ms, new Error('Late')));
async function offer(id) {
  try {
    await queue.add('offered', { id });
    return true;
  } catch {
    return false;
  }
}`,
      handlers: {
        direct: "await queue.add('lent', { id });",
        branched: "if (id === 'ended') await end(id);\n  else await queue.add('branched', { id });",
        wrapped: 'await tell(id);',
        retried: 'await insist(id);',
        repeated: 'await repeat(id);',
        raced: "await Promise.race([queue.add('raced', { id }), timeout(300)]);",
        undone:
          "try {\n    await queue.add('undone', { id });\n  } catch (error) {\n    await db('loans').where({ id }).del();\n    throw error;\n  }",
        replaced: "if (!(await offer(id))) return 'inline';",
        numbered: "const job = await queue.add('numbered', { id });\n  return job.id;",
      },
      script: `console.log = (text) => loans.seen.push(text);
  const client = new (require('ioredis'))(Number(process.env.REDIS_PORT), '127.0.0.1');
  const refuse = (count) => client.config('SET', 'min-replicas-to-write', count);
  const answers = {};
  for (const name of ['direct', 'wrapped', 'retried', 'repeated', 'branched', 'ended', 'undone', 'replaced', 'numbered']) {
    await refuse('1');
    answers[name] = await ask(name === 'ended' ? 'branched' : name, name);
    await refuse('0');
    if (answers[name] === 'done') await ask('direct', 'after ' + name);
    await drain();
  }
  await client.client('PAUSE', 600000, 'WRITE');
  answers.raced = await ask('raced', 'raced');
  await client.duplicate().client('UNPAUSE');
  await drain();
  const ids = (await loans.queue.getJobs(['waiting'], 0, -1, true)).map(({ data }) => data.id);
  return { answers, ids, seen: loans.seen };`,
    });
    expect(result, source).toEqual({
      answers: {
        ...{ direct: 'done', wrapped: 'done', retried: 'done', raced: 'done' },
        ...{ repeated: 'done', branched: 'done', ended: 'NOREPLICAS' },
        ...{ undone: 'NOREPLICAS', replaced: 'inline', numbered: 'NOREPLICAS' },
      },
      ids: [...['direct', 'wrapped', 'retried', 'repeated', 'branched'].flatMap((id) => [id, `after ${id}`]), 'raced'],
      seen: [],
    });
  },
);

it.skipIf(!rabbitmq.available || !messages.available)('a channel that is missing or closed loses nothing', async () => {
  const queue = randomUUID();
  const send = `channel.sendToQueue('${queue}', Buffer.from(JSON.stringify({ id })));`;
  const { result, source } = await runRewritten({
    packages: ['amqplib'],
    env: { DATABASE_URL: messages.url, AMQP_URL: rabbitmq.url },
    head: `const amqp = require('amqplib');
let channel;
async function connect() {
  channel = await (await amqp.connect(process.env.AMQP_URL)).createChannel();
  await channel.assertQueue('${queue}', { expires: 600000 });
  return channel;
}
exports.connect = connect;
async function tell(id) {
  ${send}
}
function tellAtOnce(id) {
  if (!channel) throw new Error('Unready');
  ${send}
}
async function tellIfReady(id) {
  if (!channel) return;
  ${send}
}
const unsent = (exports.unsent = []);
async function tellOrKeep(id) {
  if (!channel) {
    unsent.push(id);
    return;
  }
  ${send}
}
async function tellSigned(id) {
  channel.sendToQueue('${queue}', Buffer.from('{ "zebra": 1, "id": "' + id + '" }'), { headers: { 'x-signature': 'a' } });
}
async function tellOrReconnect(id) {
  try {
    ${send}
  } catch (error) {
    await connect();
    throw error;
  }
}`,
    handlers: {
      plain: 'await tell(id);',
      guarded: 'tellAtOnce(id);',
      skipping: 'await tellIfReady(id);',
      signed: 'await tellSigned(id);',
      keeping: 'await tellOrKeep(id);',
      reconnecting: 'await tellOrReconnect(id);',
    },
    script: `const answers = [];
  for (const name of ['plain', 'guarded', 'skipping', 'signed']) {
    // Without a backlog, each of them meets the missing channel itself.
    await db('outbox').update({ last_error: 'legacy publish: not confirmed' });
    answers.push(await ask(name, name));
  }
  const stored = await pending();
  answers.push(await ask('keeping', 'kept'));
  while ((await pending()) > stored && loans.unsent.length > 0) await new Promise((resolve) => setTimeout(resolve, 20));
  // Recovery may have claimed a row while it had no note, and would put it back outside the backlog.
  const isDue = db.raw("available_at <= now() - interval '6 seconds' AS due");
  const restore = () => db('outbox').update({ last_error: db('outbox').max('last_error') }).returning(isDue);
  while (!(await restore()).every(({ due }) => due)) await new Promise((resolve) => setTimeout(resolve, 20));
  const channel = await loans.connect();
  await drain();
  await new Promise((resolve) => channel.connection.close(resolve));
  answers.push(await ask('plain', 'closed'));
  // Only this publisher connects again, and its messages are behind the backlog.
  let count = 0;
  for (; await pending(); await new Promise((resolve) => setTimeout(resolve, 300)))
    answers.push(await ask('reconnecting', 'later ' + count++));
  const [reader, ids] = [await loans.connect(), []];
  for (let message; (message = await reader.get('${queue}', { noAck: true })); ) ids.push(message.properties.headers['x-signature'] ? String(message.content) : JSON.parse(message.content).id);
  return { answers: [...new Set(answers)], ids, count };`,
  });
  const later = Array.from({ length: result.count }, (_, at) => `later ${at}`);
  expect(result, source).toMatchObject({
    answers: ['done'],
    ids: ['plain', 'guarded', 'skipping', '{ "zebra": 1, "id": "signed" }', 'closed', ...later],
  });
});
