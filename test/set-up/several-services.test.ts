import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { installRuntime } from '../../scripts/installed-runtime.mjs';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { readJson } from '../files.js';
import { query } from '../query.js';
import { freshDatabase } from '../services/service.js';

const database = await freshDatabase();
const names = ['bills', 'orders'];

const service = (name) => ({
  [`services/${name}/package.json`]: JSON.stringify({
    name: `@shop/${name}`,
    private: true,
    dependencies: { kafkajs: '^2', knex: '^3', pg: '^8' },
  }),
  [`services/${name}/src/place.js`]: `const knex = require('knex');
const { Kafka } = require('kafkajs');

const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, log: { warn: console.error } });
const producer = new Kafka({ brokers: [] }).producer();

async function ${name}(id) {
  await db('items').insert({ id });
  await producer.send({ topic: '${name}', messages: [{ value: JSON.stringify({ id }) }] });
}

module.exports = { db, producer, ${name} };
`,
});

const monorepo = (files = {}) =>
  temporaryProject({
    'package.json': JSON.stringify({ name: 'shop', workspaces: ['services/*'] }),
    'services/node_modules/kafkajs/index.js': 'exports.Kafka = class { producer = () => ({}) };',
    ...service('bills'),
    ...service('orders'),
    ...files,
  });

async function migrate(root) {
  for (const name of names) {
    // Each has a table of its own, so the settings of one must not hold for the other.
    const folder = path.join(root, 'services', name);
    await runOk(folder, ['migration', 'outbox', '--table', `${name}_outbox`, '--write']);
    await runOk(folder, ['rewrite', name, '--to', 'dual-publish', '--write']);
  }
}

/** Loads these services into one process. The connection breaks at the event of item 2, so that item must not be saved either. */
async function expectAtomic(root, loaded) {
  const main = `(async () => {
    const services = ${JSON.stringify(loaded)}.map((name) => [name, require('./services/' + name + '/src/place')]);
    await services[0][1].db.raw('DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE items (id int)');
    await services[0][1].db.raw("CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); END'");
    for (const [name, { db, producer }] of services) {
      producer.send = async ({ topic, messages }) => console.log(topic, JSON.parse(messages[0].value).id);
      await db.migrate.latest({ directory: 'services/' + name + '/migrations', tableName: name + '_migrations' });
      await db.raw("CREATE TRIGGER refuse AFTER INSERT ON " + name + "_outbox FOR EACH ROW WHEN (NEW.payload->>'id' = '2') EXECUTE FUNCTION refuse()");
    }
    await Promise.allSettled(services.flatMap(([name, service]) => [service[name](1), service[name](2)]));
    for (const [, { db }] of services) await db.destroy();
  })();`;
  const options = { cwd: root, env: { DATABASE_URL: database.url, OUTBOX_CLEAR_SENT: 'off' } };
  const sent = String(execFileSync(process.execPath, ['-e', main], options));
  expect(sent.trim().split('\n').sort()).toEqual(loaded.map((name) => `${name} 1`));
  expect(await query(database.url, 'SELECT id FROM items')).toEqual(loaded.map(() => ({ id: 1 })));
  for (const name of loaded)
    expect(await query(database.url, `SELECT payload, delivery FROM ${name}_outbox`)).toMatchObject([
      { payload: { id: 1 }, delivery: { destination: name } },
    ]);
}

const listPackages = (root) =>
  names.flatMap((name) =>
    Object.keys(readJson(root, `services/${name}/package.json`).dependencies).filter((each) =>
      each.startsWith('@outboxify/'),
    ),
  );

/** Stands in for an install, which puts the packages of all members into one folder. */
function install(root) {
  symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
  for (const name of listPackages(root)) installRuntime(path.join(root, 'services'), name);
}

it.skipIf(!database.available)('a service with a process of its own can be changed from its folder', async () => {
  const root = monorepo();
  await migrate(root);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  const inside = await run(path.join(root, 'services/orders'), ['scan']);
  expect(JSON.parse(inside.stdout).findings).toMatchObject([{ stage: 'dual-publish' }]);
  install(root);
  await expectAtomic(root, ['bills']);
  await runOk(path.join(root, 'services/bills'), ['rewrite', 'bills', '--undo', '--write']);
  await expectAtomic(root, ['orders']);
});

it.skipIf(!database.available)('services can share a process, also where the source does not show it', async () => {
  const root = monorepo();
  await migrate(root);
  expect(listPackages(root)).toEqual(['@outboxify/runtime-shop-bills', '@outboxify/runtime-shop-orders']);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  install(root);
  await expectAtomic(root, names);
});

it.each([
  ['--shared-runtime', 'packages/outbox'],
  ['--runtime', 'copy'],
])("'init %s' says that it has no effect", async (...flag) => {
  const { exitCode, stdout, stderr } = await run(monorepo(), ['init', ...flag]);
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining('have no effect')]);
  expect(JSON.stringify(JSON.parse(stdout).config)).not.toContain('runtime');
});

it('asks for the column delivery in an outbox that exists', async () => {
  const root = monorepo({
    'services/bills/migrations/20240101000000_outbox.js':
      "exports.up = (knex) => knex.schema.createTable('outbox', require('./columns'));",
  });
  await runOk(root, ['init']);
  const command = ['migration', 'outbox', '--service', 'bills', '--table', 'outbox', '--write'];
  expect((await run(root, command)).stdout).toContain('--upgrade');
  await runOk(root, [...command, '--upgrade']);
});
