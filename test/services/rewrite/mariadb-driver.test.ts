// Services on the driver mariadb whose SQL is built by Knex, rewritten by the tool and run until a kill.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { Queue } from 'bullmq';
import { describe, expect, it, type TestContext } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [mariadb, redis] = await Promise.all([service('mariadb'), service('redis')]);

const drivers = { 2: 'node_modules/mariadb', 3: 'test/tools/mikro-orm-6/node_modules/mariadb' };
const queryFunctions = {
  plain: 'exports.query = (pool, sql, values) => pool.query(sql, values);',
  mapping: `exports.query = async (pool, sql, values) => {
  const rows = await pool.query({ sql, dateStrings: true }, values);
  return Array.isArray(rows) ? rows.map((row) => ({ ...row })) : rows;
};`,
  traced: `const tracer = require('@opentelemetry/api').trace.getTracer('kiln');
exports.query = (pool, sql, values) =>
  tracer.startActiveSpan('query', async (span) => {
    const connection = await pool.getConnection();
    try {
      return await connection.query(sql, values);
    } finally {
      connection.release();
      span.end();
    }
  });`,
};
const read = 'const [item] = await query(pool, sql.find(id));';
const cases = [
  { version: 3, shape: 'plain', between: '', form: 'outboxEvent' },
  { version: 2, shape: 'plain', between: '', form: 'outboxEvent' },
  { version: 3, shape: 'mapping', between: read, form: 'dualPublish' },
  { version: 2, shape: 'traced', between: read, form: 'dualPublish' },
] as const;
type Case = (typeof cases)[number];

const filesOf = ({ shape, between }: Case): Record<string, string> => ({
  'package.json': JSON.stringify({
    name: 'kiln',
    dependencies: { mariadb: '*', knex: '*', bullmq: '*', '@opentelemetry/api': '*' },
  }),
  'src/db.js': `const mariadb = require('mariadb');
exports.pool = mariadb.createPool(process.env.DATABASE_URL);
${queryFunctions[shape]}`,
  'src/sql.js': `const knex = require('knex')({ client: 'mysql' });
exports.add = (id) => knex('items').insert({ id }).toString();
exports.find = (id) => knex('items').where({ id }).toString();
exports.addPart = (id) => knex('parts').insert({ id }).toSQL().toNative();`,
  'src/queue.js': `const { Queue } = require('bullmq');
exports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });`,
  'src/fire.js': `const { pool, query } = require('./db');
const { queue } = require('./queue');
const sql = require('./sql');
exports.fire = async function fire(id) {
  await query(pool, sql.add(id));
  ${between}
  await queue.add('fired', ${between === '' ? '{ id }' : 'item'});
};`,
  'src/worker.js': `const { Worker } = require('bullmq');
const { pool, query } = require('./db');
const sql = require('./sql');
exports.worker = new Worker(process.env.QUEUE, async (job) => {
  const part = sql.addPart(job.id + job.data.id);
  await query(pool, part.sql, part.bindings);
}, { connection: { url: process.env.REDIS_URL } });`,
});

async function setUp(given: Case, { onTestFinished }: TestContext) {
  const cwd = temporaryProject(filesOf(given));
  const tool = async (command: string): Promise<string> => {
    const { stdout, stderr, code } = await outboxify([...command.split(' '), '--format', 'json'], { cwd });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  await tool('init');
  await tool('migration outbox --tool sql --write');
  const rewritten = await tool('rewrite fire --to dual-publish --write');
  mkdirSync(path.join(cwd, 'node_modules'));
  symlinkSync(path.join(repository, drivers[given.version]), path.join(cwd, 'node_modules/mariadb'));
  installRuntime(cwd);
  for (const name of ['knex', 'bullmq', '@opentelemetry'])
    symlinkSync(path.join(repository, 'node_modules', name), path.join(cwd, 'node_modules', name));
  const database = await createDatabase('mariadb', mariadb.url);
  const queue = new Queue(path.basename(cwd), { connection: { url: redis.url } });
  onTestFinished(() => Promise.all([database.drop(), queue.close()]).then(() => undefined));
  const url = `${database.url.replace(/^mysql:/, 'mariadb:')}?connectionLimit=2`;
  const env = { DATABASE_URL: url, REDIS_URL: redis.url, QUEUE: queue.name };
  /** Resolves to the signal that has ended the script, or to its output. */
  const run = (script: string): Promise<string> =>
    new Promise((resolve) => {
      const main = `(async () => { ${script}; process.exit(); })()`;
      execFile(process.execPath, ['-e', main], { cwd, env, timeout: 60_000 }, (error, stdout, stderr) =>
        resolve(error?.signal ?? (stdout + stderr).trim()),
      );
    });
  return { cwd, tool, rewritten, database, queue, run };
}

describe.skipIf(!mariadb.available || !redis.available)('the driver mariadb', () => {
  it.for(cases)('$version with a $shape query function recovers an event after a kill', async (given, context) => {
    const { cwd, tool, rewritten, database, queue, run } = await setUp(given, context);
    expect(rewritten).toContain('Protection: all-writes');
    expect(readFileSync(path.join(cwd, 'src/fire.js'), 'utf8')).toContain(`${given.form}(`);

    const kill = "require('bullmq').Queue.prototype.add = () => process.kill(process.pid, 'SIGKILL')";
    expect(await run(`${kill}; await require('./src/fire').fire('vase')`)).toBe('SIGKILL');
    expect(await database.rows('items')).toMatchObject([{ id: 'vase' }]);
    const [row] = await database.query(
      'SELECT status, JSON_VALUE(delivery, "$.commitNote.reason") AS reason FROM outbox',
    );
    expect(row).toEqual({ status: 'pending', reason: null });
    expect(await run("await require('./src/fire').fire('vase').catch(({ code }) => console.log(code))")).toBe(
      'ER_DUP_ENTRY',
    );

    await database.query('UPDATE outbox SET available_at = available_at - INTERVAL 1 HOUR');
    await run("require('./src/fire'); await require('./src/outbox').recoverOnce()");
    const jobs = await queue.getJobs();
    expect(jobs).toMatchObject([{ name: 'fired', data: { id: 'vase' } }]);
    expect(await database.rows('outbox')).toHaveLength(1);

    await tool('migration inbox --tool sql --write');
    await tool('inbox --all --write');
    await queue.add('fired', jobs[0]?.data, { ...jobs[0]?.opts, jobId: 'copy' });
    await run(`let left = 2; const { worker } = require('./src/worker');
      await new Promise((done) => worker.on('failed', done).on('completed', () => --left || done()))`);
    expect(await queue.getCompletedCount()).toBe(2);
    expect(await database.rows('parts')).toHaveLength(1);
  });

  it.for(cases.slice(2))('$version has the same connections inside a scope as outside', async (given, context) => {
    const { database, run } = await setUp(given, context);
    const output = await run(`const { pool } = require('./src/db');
      const { dualPublish, ...others } = require('./src/outbox');
      const insert = 'INSERT INTO items (id) VALUES (?)';
      const work = async (name) => {
        const seen = [(await pool.batch(insert, [[name + 1], [name + 2]])).affectedRows];
        const abandoned = await pool.getConnection();
        await abandoned.beginTransaction();
        await abandoned.query(insert, [name + ' abandoned']);
        await abandoned.release();
        const connection = await pool.getConnection();
        await connection.beginTransaction();
        seen.push(typeof (await connection.query(insert, [name + 3])).insertId, typeof connection.prepare);
        await connection.commit();
        await (await connection.prepare?.('DELETE FROM items WHERE id = ?'))?.execute([name + 2]);
        const rows = connection.queryStream('SELECT RIGHT(id, 1) AS n FROM items WHERE id LIKE ?', [name + '%']);
        await require('events').once(rows.on('data', ({ n }) => seen.push(n)), 'end');
        await connection.end();
        return seen.join();
      };
      const route = Object.entries(others).find(([name]) => name.endsWith('Route'))[1];
      console.log('seen', await work('out'), await dualPublish(route, () => work('in')))`);
    const seen = given.version === 3 ? '2,bigint,function,1,3' : '2,number,undefined,1,2,3';
    expect(output).toContain(`seen ${seen} ${seen}`);
    expect(await database.query("SELECT id FROM items WHERE id LIKE '%abandoned'")).toEqual([]);
  });
});
