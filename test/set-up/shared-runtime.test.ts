import { execFileSync } from 'node:child_process';
import { existsSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { readTree } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { editFile, readText } from '../files.js';
import { query } from '../query.js';
import { freshDatabase } from '../services/service.js';

const database = await freshDatabase();
const names = ['bills', 'orders'];

const service = (name) => ({
  [`services/${name}/package.json`]: JSON.stringify({
    name: `@shop/${name}`,
    dependencies: { '@shop/common': '^1.0.0', kafkajs: '^2', knex: '^3', pg: '^8' },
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

const library = (more) => ({
  'packages/common/package.json': JSON.stringify({
    name: '@shop/common',
    version: '1.0.0',
    main: 'src/index.js',
    ...more,
  }),
});

const monorepo = (files = {}) =>
  temporaryProject({
    'package.json': JSON.stringify({ name: 'shop', workspaces: ['services/*', 'packages/*'] }),
    'packages/common/src/index.js': 'exports.currency = "EUR";\n',
    'services/node_modules/kafkajs/index.js': 'exports.Kafka = class { producer = () => ({}) };',
    ...library(),
    ...service('bills'),
    ...service('orders'),
    ...files,
  });

const runtimes = (root) =>
  [...readTree(root).keys()]
    .filter((file) => file.endsWith('/explicit/outbox-event.js'))
    .map((file) => path.posix.join(file, '../..'));

async function migrate(root) {
  for (const name of names) {
    await runOk(root, ['migration', 'outbox', '--service', name, '--write']);
    await runOk(root, ['rewrite', name, '--to', 'dual-publish', '--write']);
  }
}

/** The connection breaks at the event of item 2, so that item must not be saved either. */
async function expectAtomic(root, name) {
  if (!existsSync(path.join(root, 'node_modules'))) {
    symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
    symlinkSync(path.join(root, 'packages'), path.join(root, 'services/node_modules/@shop'), 'junction');
  }
  const main = `(async () => {
    const { db, producer, ${name}: place } = require('./src/place');
    producer.send = async ({ messages }) => console.log(JSON.parse(messages[0].value).id);
    await db.raw('DROP SCHEMA public CASCADE; CREATE SCHEMA public; CREATE TABLE items (id int)');
    await db.migrate.latest();
    await db.raw("CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); END'");
    await db.raw("CREATE TRIGGER refuse AFTER INSERT ON outbox FOR EACH ROW WHEN (NEW.payload->>'id' = '2') EXECUTE FUNCTION refuse()");
    await Promise.allSettled([place(1), place(2)]);
    await db.destroy();
  })();`;
  const options = {
    cwd: path.join(root, 'services', name),
    env: { DATABASE_URL: database.url, OUTBOX_CLEAR_SENT: 'off' },
  };
  expect(String(execFileSync(process.execPath, ['-e', main], options))).toBe('1\n');
  expect(await query(database.url, "SELECT i.id, payload->>'id' AS event FROM items i, outbox")).toEqual([
    { id: 1, event: '1' },
  ]);
}

it.skipIf(!database.available)('services get one runtime, in the library that they all use', async () => {
  const root = monorepo();
  await runOk(root, ['init']);
  await migrate(root);
  expect(runtimes(root)).toEqual(['packages/common/src/outbox-runtime']);
  expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  const inside = await run(path.join(root, 'services/orders'), ['scan']);
  expect(JSON.parse(inside.stdout).findings).toMatchObject([{ stage: 'dual-publish' }]);
  await expectAtomic(root, 'bills');
  // The first rewrite added the bus, and the second needs it.
  await runOk(root, ['rewrite', 'bills', '--undo', '--write']);
  await runOk(root, ['update', '--service', 'bills', '--write']);
  await expectAtomic(root, 'orders');
});

it.skipIf(!database.available)('their runtimes move into a new package, and out again', async () => {
  const root = monorepo();
  await runOk(root, ['init', '--no-shared-runtime']);
  await migrate(root);
  const own = runtimes(root);
  expect(own).toHaveLength(2);
  await runOk(root, ['init', '--force', '--shared-runtime', 'packages/outbox']);
  await runOk(root, ['update', '--move-runtime', '--write']);
  expect(runtimes(root)).toEqual(['packages/outbox/src']);
  expect(JSON.parse(readText(root, 'services/bills/package.json')).dependencies).toHaveProperty(['@shop/outbox']);
  for (const name of names) await expectAtomic(root, name);
  await runOk(root, ['init', '--force', '--no-shared-runtime']);
  await runOk(root, ['update', '--move-runtime', '--write']);
  expect(
    [...own, 'packages/outbox/src'].map((folder) => existsSync(path.join(root, folder, 'outbox-event.js'))),
  ).toEqual([true, true, false]);
  await expectAtomic(root, 'orders');
});

it.each([
  ['hides its files', library({ exports: './src/index.js' })],
  ['is bundled', library({ scripts: { build: 'tsup' } })],
  ['comes from a registry', library({ version: '2.0.0' })],
  ['has another version of the ORM', library({ dependencies: { knex: '^2' } })],
  ['is installed by pnpm', { 'pnpm-workspace.yaml': 'packages:\n  - "*/*"\n' }],
  ['is also used by a front end', { 'packages/web/package.json': '{ "dependencies": { "@shop/common": "*" } }' }],
  [
    'would serve two services in one process',
    { 'all.js': names.map((name) => `require('./services/${name}/src/place');`).join('\n') },
  ],
])('a library does not get the runtime if it %s', async (_, files) => {
  const { config } = await runOk(monorepo(files), ['init']);
  expect(config.services.map(({ runtime }) => runtime)).toEqual([undefined, undefined]);
});

it('refuses a package outside the workspace, and a service that needs other code', async () => {
  const root = monorepo();
  for (const folder of ['libs/outbox', 'packages/common', '../outbox'])
    expect(await run(root, ['init', '--shared-runtime', folder])).toMatchObject({ exitCode: 2 });
  await runOk(root, ['init']);
  await runOk(root, ['migration', 'outbox', '--service', 'orders', '--write']);
  editFile(root, 'outboxify.json', (text) => text.replace('postgresql', 'mysql'));
  const { stdout } = await run(root, ['migration', 'outbox', '--service', 'bills', '--write']);
  expect(JSON.parse(stdout)).toMatchObject({
    outcome: 'refused',
    reasons: expect.arrayContaining([expect.objectContaining({ code: 'runtime-differs' })]),
  });
});

it.each([
  ['a library that they import', { head: "import '../../../libs/money/src/cents';" }, 'libs/money/src/outbox-runtime'],
  ['webpack', { webpack: true }, 'libs/outbox-runtime'],
  ['webpack, and an image of one application', { webpack: true, image: 'COPY apps/bills apps/bills' }, undefined],
  ['tsc, whose output would move', {}, undefined],
])('the applications of a Nest monorepo with %s', async (_, { head = '', webpack, image = 'COPY . .' }, runtime) => {
  const projects = Object.fromEntries(
    names.map((name) => [name, { type: 'application', root: `apps/${name}`, sourceRoot: `apps/${name}/src` }]),
  );
  const root = temporaryProject({
    'package.json': JSON.stringify({ dependencies: { typeorm: '^0.3', pg: '^8' } }),
    'nest-cli.json': JSON.stringify({ monorepo: true, compilerOptions: { webpack }, projects }),
    Dockerfile: image,
    'libs/money/tsconfig.lib.json': '{}',
    'libs/money/src/cents.ts': 'export {};',
    ...Object.fromEntries(names.map((name) => [`apps/${name}/src/main.ts`, head])),
  });
  expect((await runOk(root, ['init'])).config.services.map((each) => each.runtime)).toEqual([runtime, runtime]);
});

it('asks for the column delivery in an outbox that exists', async () => {
  const root = monorepo({
    'services/bills/migrations/20240101000000_outbox.js':
      "exports.up = (knex) => knex.schema.createTable('outbox', require('./columns'));",
  });
  await runOk(root, ['init']);
  const command = ['migration', 'outbox', '--service', 'bills', '--table', 'outbox', '--write'];
  expect(JSON.parse((await run(root, command)).stdout).reasons).toMatchObject([{ code: 'runtime-differs' }]);
  await runOk(root, [...command, '--upgrade']);
});
