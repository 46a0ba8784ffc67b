// Runs the handlers of a public service, reads `status --db`, and kills them. See docs/measurements.md.
//   node bench/services.mjs --postgres <url> --redis <url> [--runs 5] [--only <regexp>] [--kills <most>] [--no-status] <driver> <checkout>
// A driver in bench/services names its commit. The checkout needs its dependencies, and is rewritten or, as the control, original.
// It needs psql. Both servers must be on 127.0.0.1. Give each checkout a database of its own. Its outbox and the Redis database are emptied.
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import Redis from 'ioredis';
import pg from 'pg';

const string = { type: 'string' };
const options = { postgres: string, redis: string, runs: { ...string, default: '5' }, only: string, kills: string, 'no-status': { type: 'boolean' } };
const { values, positionals: [name, checkout] } = parseArgs({ options, allowPositionals: true });
if (checkout === undefined || !values.postgres || !values.redis) {
  console.error('Usage: node bench/services.mjs --postgres <url> --redis <url> <driver> <checkout>');
  process.exit(2);
}

const driver = await import(`./services/${name}.mjs`);
const cases = Object.entries(driver.cases).filter(([handler]) => new RegExp(values.only).test(handler));
const url = new URL(values.postgres);
const sql = new pg.Pool({ connectionString: url.href });
const redis = new Redis(values.redis);
const mock = createServer(async (request, response) => {
  const answer = driver.answer(request.url, await text(request));
  response.setHeader('content-type', 'application/json').end(typeof answer === 'string' ? answer : JSON.stringify(answer));
});
await once(mock.listen(0, '127.0.0.1'), 'listening');
const mockHost = `127.0.0.1:${mock.address().port}`;
const children = [];

// It prepares the data and runs recovery.
const replica = start();
try {
  await replica('migrate');
  const isRewritten = (await sql.query(`SELECT to_regclass('outbox') AS found`)).rows[0].found !== null;
  if (isRewritten) await sql.query('TRUNCATE outbox');
  const service = start();
  const driven = [];
  for (const [handler, each] of cases) {
    try {
      driven.push([handler, each, await measure(service, handler, each, isRewritten)]);
    } catch (error) {
      console.log(`not driven\t${handler}\t${error.message}`);
      process.exitCode = 1;
    }
  }
  if (isRewritten && !values['no-status']) {
    const cli = path.join(import.meta.dirname, '../bin/outboxify.js');
    execFileSync(process.execPath, [cli, 'status', '--db', url.href], { cwd: checkout, stdio: 'inherit' });
  }
  for (const each of driven) await killAtEachStep(...each, isRewritten);
} finally {
  for (const child of children) child.kill('SIGKILL');
  await Promise.all([sql.end(), redis.quit()]);
  mock.close();
}

/** Returns the queues for which the runtime noted, in any run, that a job committed with a write. */
async function measure(service, handler, { queues, written, hookJobs }, isRewritten) {
  const since = new Date();
  for (let run = 0; run < Number(values.runs); run++) {
    const data = await prepare(handler);
    if (await exists(written(data))) throw new Error('The write is there before the run.');
    await service('run', handler, data);
    if (!(await exists(written(data))) || (await countJobs(queues, hookJobs)).includes(0)) throw new Error('The write or a job is missing.');
  }
  if (!isRewritten) return [];
  const { rows } = await sql.query(`SELECT delivery->>'destination' AS queue, payload::text, delivery->'commitNote' AS note FROM outbox WHERE occurred_at >= $1`, [since]);
  return queues.filter((queue) => {
    const notes = rows.filter((row) => row.queue === queue && !hookJobs?.test(row.payload)).map(({ note }) => note.reason ?? 'with-write');
    console.log(`notes\t${handler}\t${queue}\t${notes.join(' ')}`);
    return notes.includes('with-write');
  });
}

async function killAtEachStep(handler, { queues, written, hookJobs }, protectedQueues, isRewritten) {
  if (driver.recoversAfterFirstRun) await replica('run', handler, await prepare(handler));
  const counts = { kills: 0, lost: 0, lostProtected: 0, recovered: 0 };
  for (let isAllSent = false; !isAllSent && counts.kills < Number(values.kills ?? Infinity); counts.kills++) {
    const data = await prepare(handler);
    const kill = { steps: counts.kills + 1, query: `SELECT 1 FROM ${written(data)}`, url: url.href };
    if ((await start()('run', handler, data, kill)) !== 'SIGKILL') break;
    await sleep(150);
    const sent = await countJobs(queues, hookJobs);
    isAllSent = !sent.includes(0);
    if (isRewritten) await replica('recover');
    const jobs = await countJobs(queues, hookJobs);
    const lost = queues.filter((_, at) => jobs[at] === 0);
    counts.lost += Number(lost.length > 0);
    counts.lostProtected += Number(lost.some((queue) => protectedQueues.includes(queue)));
    counts.recovered += Number(jobs.some((count, at) => count > 0 && sent[at] === 0));
  }
  console.log(`kills\t${handler}\t${JSON.stringify(counts)}`);
  if (counts.lostProtected > 0 || counts.kills === 0) process.exitCode = 1;
}

async function prepare(handler) {
  const data = await replica('seed', handler);
  await redis.flushdb();
  return data;
}

async function exists(from) {
  return (await sql.query(`SELECT FROM ${from}`)).rowCount > 0;
}

/** `hookJobs` matches the data of the jobs that an ORM hook adds to the same queue. They do not count. */
function countJobs(queues, hookJobs) {
  const count = async (key) => {
    const ids = await Promise.all([redis.lrange(`${key}:wait`, 0, -1), redis.zrange(`${key}:prioritized`, 0, -1), redis.zrange(`${key}:delayed`, 0, -1)]);
    const jobs = await Promise.all(ids.flat().map((id) => redis.hget(`${key}:${id}`, 'data')));
    return jobs.filter((data) => data !== null && !hookJobs?.test(data)).length;
  };
  return Promise.all(queues.map((queue) => count(`bull:${queue}`)));
}

/** Starts a process, and returns a function that gives it a command. That resolves with 'SIGKILL' if it was killed. */
function start() {
  const env = {
    ...driver.environment(url, new URL(values.redis), mockHost),
    PATH: process.env.PATH,
    MOCK_HOST: mockHost,
    NODE_ENV: 'production',
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
    OUTBOX_RECOVERY: 'off',
    OUTBOX_RECOVERY_GRACE_MS: '100',
  };
  const child = fork(path.join(import.meta.dirname, 'services/process.mjs'), [name], { cwd: checkout, env, stdio: ['ignore', 2, 2, 'ipc'] });
  children.push(child);
  const exit = once(child, 'exit').then(([code, signal]) => [signal === 'SIGKILL' ? { result: signal } : { error: `Exit with ${code ?? signal}` }]);
  return async (...command) => {
    child.send(command);
    const [{ result, error }] = await Promise.race([once(child, 'message'), exit]);
    if (error !== undefined) throw new Error(error);
    return result;
  };
}
