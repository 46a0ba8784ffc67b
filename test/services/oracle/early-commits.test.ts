// Holds each reason for an early commit against what the rewrite states, what `check` says and what the row notes.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { earlyCommits } from '../../../src/cli/explain/ids/early-commits.js';
import { READING_WORDS } from '../../../src/rewrite/typescript/reading/queries/query-sql.js';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { otherReasons, stacks } from '../../oracle/early-commits/cases.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const redis = await service('redis');
const servers = {
  postgresql: await service('postgres'),
  mariadb: await service('mariadb'),
  mongodb: await service('mongodb'),
};
const drivers = { knex: ['pg'], sequelize: ['mariadb'], typeorm: ['mysql2'] };

const toHandler = (name, write, next) => `const { db, Item, Hooked } = require('./db');
const { queue } = require('./queue');

exports.${name} = async function ${name}(id) {
  ${write}
  ${next}
  await queue.add('event-${name}', { id });
};
`;

/** A case is rewritten as it is (`first`), and also without what follows its write, which is then added (`later`). */
async function setUp({ library, engine, head, cases }) {
  const packages = [library, 'bullmq', ...(drivers[library] ?? [])];
  const handlers = cases.flatMap(([reason, write, next], at) => [
    { name: `first${at}x`, reason, write, next },
    ...(next === '' ? [] : [{ name: `later${at}x`, reason, write, next: '// next', added: next }]),
  ]);
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ dependencies: Object.fromEntries(packages.map((name) => [name, '*'])) }),
    'host.cjs': readFileSync(new URL('../../oracle/early-commits/host.cjs', import.meta.url), 'utf8'),
    'src/db.js': head,
    'src/queue.js': `const { Queue } = require('bullmq');
exports.queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });`,
    ...Object.fromEntries(handlers.map(({ name, write, next }) => [`src/${name}.js`, toHandler(name, write, next)])),
  });
  const run = (command) => outboxify(command.split(' '), { cwd });
  await run(engine === 'mongodb' ? 'init' : `init --database ${engine}`);
  await run(`migration outbox --form captured --write${engine === 'mongodb' ? '' : ' --tool sql'}`);
  for (const handler of handlers) {
    const command = `rewrite ${handler.name} --to dual-publish --answer gap=as-is --write --format json`;
    const { code, stdout, stderr } = await run(command);
    expect(code, stdout + stderr).toBe(0);
    handler.stated = /Protection: ([\w-]+)/.exec(stdout)[1];
  }
  expect((await run('check --update-baseline')).code).toBe(0);
  for (const { name, added } of handlers.filter((each) => each.added !== undefined)) {
    const file = path.join(cwd, `src/${name}.js`);
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace('// next', () => added),
    );
  }
  const checked = (await run('check')).stdout;
  linkPackages(cwd, ['test/tools/mongodb-6', 'test/tools']);
  return { cwd, handlers, checked };
}

it('has a case for each reason', () => {
  const reasons = stacks.flatMap(({ cases }) => cases.flatMap(([reason]) => reason ?? []));

  expect([...new Set([...reasons, ...otherReasons])].sort()).toEqual(Object.keys(earlyCommits).sort());
});

it('takes the same functions for reads as the runtime does', () => {
  const source = readFileSync('packages/runtime/src/scope/connection/classify-statement.ts', 'utf8');
  const lists = /const harmless = new RegExp\(([^]*?),\n\);[^]*?const builtIn =\s*\/(.*)\/;/.exec(source);
  const patterns = [new Function(`return (${lists[1]})`)(), lists[2]].map((each) => each.slice(4, -2));

  expect(READING_WORDS.join('|')).toBe(patterns.join('|'));
});

it.for(stacks)('states, checks and measures what a kill leaves with $library', async (stack, context) => {
  context.skip(!redis.available || !servers[stack.engine].available);
  const { cwd, handlers, checked } = await setUp(stack);
  const database = await createDatabase(stack.engine, servers[stack.engine].url);
  context.onTestFinished(() => database.drop());
  await database.reset();
  if (stack.library === 'pg') await database.query('CREATE VIEW generated AS SELECT pg_sleep(0.7)::text');
  const env = { DATABASE_URL: database.url, REDIS_URL: redis.url, QUEUE: path.basename(cwd) };
  const names = handlers.map(({ name }) => name);
  const host = fork('host.cjs', names, { cwd, env, execArgv: [], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
  const isLost = {};
  host.on('message', async (name) => {
    isLost[name] = (await database.rows('items')).some(({ id, _id = id }) => _id === name);
    host.send('go on');
  });
  const [[code], log] = await Promise.all([once(host, 'exit'), text(host.stderr)]);
  expect(code, log).toBe(0);
  const rows = (await database.rows('outbox')).map((row) => JSON.stringify(row).replaceAll('\\', ''));

  for (const { name, reason, write, next, added, stated } of handlers) {
    const noted = /"commitNote":\{[^}]*"reason": ?"([\w-]+)/.exec(rows.find((row) => row.includes(`event-${name}`)));
    const isPromised = /write/.test(stated) && !checked.includes(`${name}.js`);
    const label = `${name} is stated ${stated}: ${write} ${added ?? next}`;
    const isEarly = reason !== null;
    expect
      .soft({ isLost: isLost[name], isPromised, isNoted: noted !== null }, label)
      .toEqual({ isLost: isEarly, isPromised: !isEarly, isNoted: isEarly });
    if (added !== undefined && isEarly) expect.soft(noted?.[1], label).toBe(reason);
  }
});
