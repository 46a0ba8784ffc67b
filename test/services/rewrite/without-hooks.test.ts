import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);
const handler = (name, between) => `exports.${name} = async function ${name}(id) {
  await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  ${between}
  await queue.add('${name}', { id });
};`;
const head = "const { pool } = require('./db');\nconst { queue } = require('./queue');\n";
const read = "await pool.query('SELECT id FROM parts');";
const files = {
  'package.json': JSON.stringify({ name: 'shop', dependencies: { pg: '*', bullmq: '*' } }),
  'src/db.js':
    "const { Pool } = require('pg');\nexports.pool = new Pool({ connectionString: process.env.DATABASE_URL });\n",
  'src/queue.js': `const { Queue } = require('bullmq');
exports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });`,
  'src/first.js': head + handler('first', read),
  'src/second.js': head + handler('second', read),
  'src/gap.js': head + handler('gap', 'await fetch(process.env.PARTNER);'),
  'src/worker.js': `const { Worker } = require('bullmq');
const { pool } = require('./db');
new Worker('mails', async (job) => {
  await fetch(process.env.MAILER);
  await pool.query('INSERT INTO parts (id) VALUES ($1)', [job.data.id]);
});`,
};

describe.skipIf(!postgres.available || !redis.available)('a service that is set up without hooks', () => {
  it('gets them with its first scope that protects, and loses them with the last', async ({ onTestFinished }) => {
    const cwd = temporaryProject(files);
    linkPackages(cwd, ['test/tools']);
    const database = await createDatabase('postgresql', postgres.url);
    onTestFinished(() => database.drop());
    const run = async (command) => {
      const { stdout, code } = await outboxify([...command.split(' '), '--format', 'json'], { cwd });
      expect({ command, code, stdout }).toEqual({ command, code: 0, stdout: code === 0 ? stdout : '' });
      return stdout;
    };
    const hasJoinCode = () =>
      ['output/install.js', 'scope/one-write/scope.js'].some((file) =>
        existsSync(path.join(cwd, 'src/outbox/runtime', file)),
      );
    /** Runs a handler in a new process. Returns whether that has hooks, and the reason of its row, if it committed apart. */
    const call = async (name) => {
      await database.reset();
      const script = `const { write } = require('net').Socket.prototype; globalThis.fetch = () => new Promise((go) => setTimeout(go, 50));
        require('./src/${name}').${name}('a').then(() => { console.log(require('net').Socket.prototype.write !== write); process.exit(); });`;
      const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: path.basename(cwd) };
      const { stdout } = await promisify(execFile)(process.execPath, ['-e', script], { cwd, env });
      const rows = await database.rows('outbox');
      return {
        hasHooks: JSON.parse(stdout),
        rows: rows.map(({ delivery }) => (delivery.commitNote.reason ? 'apart' : 'together')),
      };
    };

    await run('init');
    await run('migration outbox --form explicit --tool sql --database postgresql --write');
    await run('migration inbox --tool sql --write');
    await run('inbox --all --write');
    await run('rewrite gap --to dual-publish --form captured --answer gap=as-is --write');
    expect(readFileSync(path.join(cwd, 'src/worker.js'), 'utf8')).toContain('skipDuplicates');
    expect([hasJoinCode(), await call('gap')]).toEqual([false, { hasHooks: false, rows: ['apart'] }]);
    await run('rewrite gap --undo --to dual-publish --write');

    expect(await run('rewrite first --to dual-publish --form captured --write')).toContain('first scope');
    expect(await run('rewrite second --to dual-publish --form captured --write')).not.toContain('first scope');
    expect(await call('first')).toEqual({ hasHooks: true, rows: ['together'] });
    await run('rewrite first --undo --to dual-publish --write');
    expect(await call('second')).toEqual({ hasHooks: true, rows: ['together'] });
    await run('rewrite second --undo --to dual-publish --write');
    expect([hasJoinCode(), await call('second')]).toEqual([false, { hasHooks: false, rows: [] }]);
  });
});
