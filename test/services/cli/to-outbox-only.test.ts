import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgres, redis] = await Promise.all([service('postgres'), service('redis')]);

const files = {
  'package.json': JSON.stringify({ name: 'loans', dependencies: { knex: '3', pg: '8', bull: '4' } }),
  'src/db.js': "exports.db = require('knex')({ client: 'pg', connection: process.env.DATABASE_URL });\n",
  'src/loans.js': `const Queue = require('bull');
const { db } = require('./db');

const queue = new Queue('loans', process.env.REDIS_URL);

exports.lend = async function lend(id) {
  await db('items').insert({ id: 'loan ' + id });
  await queue.add('slip', { id });
};

exports.markLate = async function markLate(id) {
  await db('items').insert({ id: 'late ' + id });
  await queue.add('fine', { id });
};

queue.process('slip', async function printSlip(job) {
  await db('done').insert({ work: 'slip ' + job.data.id });
});

queue.process('fine', async function chargeFine(job) {
  await db('done').insert({ work: 'fine ' + job.data.id });
});
`,
};

it.skipIf(!postgres.available || !redis.available)(
  'one job goes through the trial of a separate relay to outbox-only, and the other job of its queue is never repeated',
  { timeout: 180_000 },
  async () => {
    const cwd = temporaryProject(files);
    const database = await createDatabase('postgresql', postgres.url);
    onTestFinished(() => database.drop());
    await database.query('CREATE TABLE done (id serial, work text)');
    const run = async (line: string, expected = 0): Promise<string> => {
      const { code, stdout, stderr } = await outboxify(line.split(' '), { cwd });
      expect(code, line + stdout + stderr).toBe(expected);
      return stdout;
    };
    const env = {
      NODE_PATH: path.join(repository, 'node_modules'),
      DATABASE_URL: database.url,
      REDIS_URL: redis.url,
      OUTBOX_MONITORING_PORT: '0',
      OUTBOX_CLEAR_SENT: 'off',
    };
    const read = async () => ({
      done: (await database.rows('done')).map(({ work }) => work).sort(),
      rows: (await database.rows('outbox')).map((row) => `${row.status}: ${row.last_error}`).sort(),
      duplicates: (await database.rows('inbox')).map(({ duplicates }) => duplicates).sort(),
    });
    const deploy = async (id: number, expected: object): Promise<void> => {
      const requests = `const loans = require('./src/loans'); loans.lend(${id}).then(() => loans.markLate(${id}))`;
      const children = [['-e', requests], ['src/outbox/relay/main.js']].map((args) =>
        spawn(process.execPath, args, { cwd, env, stdio: ['ignore', 'ignore', 'inherit'] }),
      );
      const ended = children.map((child) => once(child, 'exit'));
      try {
        await expect.poll(read, { timeout: 60_000 }).toEqual(expected);
      } finally {
        for (const child of children) child.kill();
        await Promise.all(ended);
      }
    };
    const [direct, relayed] = ['sent: legacy publish: sent', 'sent: null'];

    await run('init');
    await run('migration outbox --write');
    await run('rewrite lend --to dual-publish --write');
    await run('relay --write');
    expect(await run('rewrite lend --to outbox-only --write', 1)).toContain('relay --repeat');
    expect(await run('relay --repeat --write', 1)).toContain('inbox printSlip');
    await run('migration inbox --write');
    await run('inbox printSlip --write');
    await run('relay --repeat slip --write');
    await run('rewrite markLate --to dual-publish --write');
    await deploy(1, { done: ['fine 1', 'slip 1'], rows: [direct, relayed], duplicates: [1] });

    expect(await run(`status --db ${database.url} --record`)).toMatch(/markLate +loans#fine/);
    await run('rewrite lend --to outbox-only --write');
    const done = ['fine 1', 'fine 2', 'slip 1', 'slip 2'];
    await deploy(2, { done, rows: [direct, direct, relayed, relayed], duplicates: [0, 1] });

    await database.query("UPDATE outbox SET status = 'pending'");
    expect(await run(`ops lag --db ${database.url}`)).toContain('such as slip, fine');
    await database.query("UPDATE outbox SET status = 'failed'");
    const [, id] = /(\S+) +loans#slip[^]*loans#fine/.exec(await run(`ops failed --db ${database.url}`));
    expect(await run(`ops show ${id} --db ${database.url}`)).toContain('loans#slip');
    expect(await run('scan --format html')).toMatch(
      /<dt><code>loans#fine<.*?from <code>markLate<.*?to <code>chargeFine</,
    );
  },
);
