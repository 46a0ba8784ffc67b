// A handler in the explicit form whose write does not use the transaction of its event, as behind a wrapper that has its own connection.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase, type Engine } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgresql, mariadb, mongodb, redis] = await Promise.all(
  (['postgres', 'mariadb', 'mongodb', 'redis'] as const).map(service),
);
const servers: Partial<Record<Engine, { available: boolean; url: string }>> = { postgresql, mariadb, mongodb };

const url = 'process.env.DATABASE_URL';
const update = "db.query(`UPDATE items SET amount = amount + 1 WHERE id = '${id}'`)";
const useOtherConnection = `(tx, db) => {
  const { query } = tx;
  tx.query = (...args) => ((tx.query = query), db.query(...args));
}`;
const dropSession = `(db) => {
  const collection = Object.getPrototypeOf(db.db().collection('items'));
  const { updateOne } = collection;
  collection.updateOne = function (filter, change) {
    collection.updateOne = updateOne;
    return this.updateOne(filter, change);
  };
}`;
const stacks = [
  { engine: 'postgresql', driver: 'pg', db: `new (require('pg').Pool)({ connectionString: ${url} })`, write: update },
  { engine: 'mariadb', driver: 'mysql2', db: `require('mysql2/promise').createPool(${url})`, write: update },
  {
    engine: 'mongodb',
    driver: 'mongodb',
    db: `new (require('mongodb').MongoClient)(${url})`,
    write: "db.db().collection('items').updateOne({ _id: id }, { $set: { amount: 2 } })",
  },
] as const;

describe.each(stacks)('a write beside the transaction of its event, with $driver', ({ engine, driver, db, write }) => {
  const server = servers[engine];
  it.skipIf(server?.available !== true || redis?.available !== true)('is reported', async ({ onTestFinished }) => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'mill', dependencies: { [driver]: '*', bullmq: '*' } }),
      'src/db.js': `exports.db = ${db};\n`,
      'src/grind.js': `const { Queue } = require('bullmq');
const { db } = require('./db');
const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
exports.grind = async function grind(id) {
  await ${write};
  await queue.add('ground', { id });
};`,
      'fault.js': `module.exports = eval(${JSON.stringify(engine === 'mongodb' ? dropSession : useOtherConnection)});`,
      // No row has the second id.
      'requests.js': `const { grind } = require('./src/grind');
(async () => { for (const id of (process.env.IDS ?? 'seed,none').split(',')) await grind(id); process.exit(); })();`,
    });
    const database = await createDatabase(engine, server?.url ?? '');
    onTestFinished(() => database.drop());
    const env = { DATABASE_URL: database.url, REDIS_URL: redis?.url, QUEUE: path.basename(cwd) };
    const tool = async (...args: string[]): Promise<{ code: number; stdout: string }> => outboxify(args, { cwd });
    await tool('init');
    await tool(
      'migration',
      'outbox',
      '--write',
      ...(engine === 'mongodb' ? [] : ['--tool', 'sql', '--database', engine]),
    );
    expect(await tool('rewrite', 'grind', '--to', 'dual-publish', '--form', 'explicit', '--write')).toMatchObject({
      code: 0,
    });
    mkdirSync(path.join(cwd, 'node_modules'));
    installRuntime(cwd);
    for (const name of [driver, 'bullmq']) {
      const folder = name === 'mongodb' ? 'test/tools/mongodb-6/node_modules' : 'node_modules';
      symlinkSync(path.join(repository, folder, name), path.join(cwd, 'node_modules', name));
    }
    const measure = async (): Promise<unknown> => {
      await database.reset();
      await promisify(execFile)(process.execPath, ['requests.js'], { cwd, env });
      const { stdout } = await tool('status', '--db', database.url, '--format', 'json');
      return JSON.parse(/"measured": (\{[^[]*),\s*"earlyCommits"/.exec(stdout)?.[1]?.concat('}') ?? stdout);
    };
    const prove = async (more = {}): Promise<string> => {
      const variables = Object.entries({ ...env, ...more }).map(([name, value]) => `${name}=${value}`);
      return (await tool('prove', '--format', 'json', '--', 'env', ...variables, process.execPath, 'requests.js'))
        .stdout;
    };

    expect(await measure()).toMatchObject({ rows: 2, withWrite: 2 });
    expect(await prove()).not.toContain('had written nothing');
    // Under a test runner, the write is the first query of its process.
    if (engine !== 'mongodb')
      expect(await prove({ NODE_TEST_CONTEXT: 'child', IDS: 'seed' })).toContain('"verdict": "proved"');

    const file = path.join(cwd, 'src/grind.js');
    // The scan cannot see this fault.
    const fault = engine === 'mongodb' ? "require('../fault')(db);" : "require('../fault')(tx, db);";
    writeFileSync(file, readFileSync(file, 'utf8').replace(/await (?:tx\.query|db\.db)\(/, `${fault} $&`));
    expect(await measure()).toMatchObject({ rows: 2, withWrite: 0, noWrite: 2 });
    expect(await prove()).toContain('had written nothing');

    if (engine !== 'postgresql') return;
    // PostgreSQL 9 lacks this function. Its rows are still stored.
    await database.query(`CREATE FUNCTION public.txid_current_if_assigned() RETURNS bigint LANGUAGE plpgsql
        AS $$ BEGIN RAISE undefined_function; END $$;
      ALTER DATABASE ${new URL(database.url).pathname.slice(1)} SET search_path = public, pg_catalog`);
    expect(await measure()).toMatchObject({ rows: 2 });
  });
});
