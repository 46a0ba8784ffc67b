import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const postgres = await service('postgres');

const manifest = (name: string, ...packages: string[]): string =>
  JSON.stringify({
    name,
    type: 'module',
    main: 'src/index.js',
    dependencies: Object.fromEntries(packages.map((each) => [each, '*'])),
  });

/** One library makes the pool, a second has a handler, and the application's handler calls that one. */
const files = {
  'package.json': JSON.stringify({ workspaces: ['packages/*'] }),
  'packages/db/package.json': manifest('db', 'knex', 'pg'),
  'packages/db/knexfile.js': "export default { client: 'pg' };\n",
  'packages/db/migrations/20200101000000_items.js':
    'export async function up(knex) {}\nexport async function down(knex) {}\n',
  'packages/db/src/index.js': `import knex from 'knex';
export const db = knex({ client: 'pg', connection: process.argv[2], pool: { min: 0, max: 1 } });
`,
  'packages/stock/package.json': manifest('stock', 'db', 'kafkajs'),
  'packages/stock/src/events.js': `import { Kafka } from 'kafkajs';
const producer = new Kafka({ brokers: [] }).producer();
export async function announce(topic, id) {
  await producer.send({ topic, messages: [{ value: JSON.stringify({ id }) }] });
}
`,
  'packages/stock/src/index.js': `import { db } from 'db';
import { announce } from './events.js';
export { announce };
export async function reserve(id) {
  await db('parts').insert({ id });
  await announce('reserved', id);
}
`,
  'packages/shop/package.json': manifest('shop', 'db', 'stock'),
  'packages/shop/src/index.js': `import { db } from 'db';
import { announce } from 'stock';
export async function place(id, amount) {
  await db('items').insert({ id, amount });
  await announce('placed', id);
}
export async function cancel(id) {
  await db('items').where({ id }).delete();
  await announce('cancelled', id);
}
`,
  'node_modules/kafkajs/index.js':
    'exports.Kafka = class { producer() { return { send: async ({ topic }) => console.log(topic) }; } };\n',
  'test/run.mjs': `await import(process.argv[3]);
const [{ db }, { reserve }, { place }] = [await import('db'), await import('stock'), await import('shop')];
const { withOutbox } = await import('shop/src/outbox/index.js');
const both = (id, amount) => withOutbox({ stage: 'dual-publish', events: [] }, () => reserve(id).then(() => place(id, amount)));
await reserve('alone');
await Promise.all([both('good', 1), both('bad', 'no number').catch(() => {})]);
await db.destroy();
`,
};

function install(cwd: string): void {
  symlinkSync(path.join(repository, 'node_modules/knex'), path.join(cwd, 'node_modules/knex'));
  for (const name of ['db', 'stock', 'shop']) symlinkSync(`../packages/${name}`, path.join(cwd, 'node_modules', name));
  for (const name of ['stock', 'shop']) installRuntime(cwd, `@outboxify/runtime-${name}`);
}

it.skipIf(!postgres.available)(
  "commits the scopes of two packages together on a library's pool, in any order of loading",
  async () => {
    const cwd = temporaryProject(files);
    const run = async (...args: string[]) =>
      JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
    expect((await run('scan')).findings.map(({ rewrite }) => rewrite.possible)).toEqual([true, true, true]);
    expect((await run('rewrite', 'reserve', '--to', 'dual-publish')).reasons[0].message).toContain('--service stock');
    for (const [name, handler] of [
      ['shop', 'place'],
      ['stock', 'reserve'],
    ]) {
      expect(await run('migration', 'outbox', '--service', name, '--form', 'captured', '--write')).toMatchObject({
        outcome: 'written',
      });
      expect(await run('rewrite', handler, '--to', 'dual-publish', '--write')).toMatchObject({
        outcome: 'written',
        reasons: [],
      });
    }
    await run('rewrite', 'cancel', '--to', 'dual-publish', '--write');
    await run('migration', 'inbox', '--service', 'stock', '--write');
    expect(readdirSync(path.join(cwd, 'packages/db/migrations'))).toHaveLength(3);
    expect(readFileSync(path.join(cwd, 'packages/db/src/index.js'), 'utf8').match(/joinPool\(/g)).toHaveLength(1);
    expect(await run('update')).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
    expect((await run('check')).problems).toEqual([]);

    install(cwd);
    const database = await createDatabase('postgresql', postgres.url);
    onTestFinished(() => database.drop());
    for (const first of ['db', 'shop/src/outbox/runtime/join-shared.js']) {
      await database.reset();
      const { stdout } = await promisify(execFile)(process.execPath, ['test/run.mjs', database.url, first], { cwd });
      expect(stdout).toBe('reserved\nreserved\nplaced\n');
      expect((await database.rows('parts')).map(({ id }) => id)).toEqual(['alone', 'good']);
      expect((await database.rows('outbox')).map((row) => row['message_type']).sort()).toEqual([
        'placed',
        'reserved',
        'reserved',
      ]);
    }
    expect(await run('rewrite', 'place', '--undo', '--write')).toMatchObject({ outcome: 'written' });
    expect((await run('scan')).findings.map(({ stage }) => stage).sort()).toEqual([
      'dual-publish',
      'dual-publish',
      'legacy',
    ]);
    expect(readFileSync(path.join(cwd, 'packages/shop/src/index.js'), 'utf8')).toContain('./outbox/index.js');
    expect(readFileSync(path.join(cwd, 'packages/shop/src/outbox/index.js'), 'utf8')).toContain('/join-shared');
  },
);

/** Loads the named modules in their order, runs each handler, and prints whether Node's sockets are hooked. */
const runEach = `import { Socket } from 'node:net';
const { write } = Socket.prototype;
for (const name of process.argv.slice(3)) await import(name);
const [{ db }, { reserve }, { place, cancel }] = [await import('db'), await import('stock'), await import('shop')];
await reserve('a');
await place('a', 1);
await cancel('a');
console.log(Socket.prototype.write === write ? 'no hooks' : 'hooks');
await db.destroy();
`;

/** Takes the library's event for lost, and has it recovered. */
const recover = `for (const name of process.argv.slice(3)) await import(name);
const [{ db }, { recoverOnce }] = [await import('db'), await import('stock/src/outbox/index.js'), await import('stock')];
const longAgo = new Date(Date.now() - 600_000);
const unsent = { status: 'pending', last_error: 'legacy publish: not confirmed' };
await db('outbox').update({ ...unsent, occurred_at: longAgo, available_at: longAgo });
await recoverOnce();
await db.destroy();
`;

it.skipIf(!postgres.available)("hooks a library's pool only while a package has a scope", async () => {
  const cwd = temporaryProject({ ...files, 'test/run.mjs': runEach, 'test/recover.mjs': recover });
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const write = async (...args: string[]) =>
    expect(await run(...args, '--write')).toMatchObject({ outcome: 'written' });
  const database = await createDatabase('postgresql', postgres.url);
  onTestFinished(() => database.drop());
  const expectInEachOrder = async (hooks: string, stored: readonly string[]): Promise<void> => {
    const outboxes = ['shop', 'stock'].map((name) => `${name}/src/outbox/index.js`);
    for (const order of [outboxes, outboxes.toReversed()].flatMap((each) => [
      each,
      each.toSpliced(1, 0, 'db'),
      ['db', ...each],
    ])) {
      await database.reset();
      const output = await promisify(execFile)(process.execPath, ['test/run.mjs', database.url, ...order], { cwd });
      expect({ order, ...output }).toEqual({ order, stdout: `reserved\nplaced\ncancelled\n${hooks}\n`, stderr: '' });
      expect((await database.rows('outbox')).map((row) => row['message_type']).sort()).toEqual(stored);
      const recovered = await promisify(execFile)(process.execPath, ['test/recover.mjs', database.url, ...order], {
        cwd,
      });
      expect({ order, ...recovered }).toEqual({
        order,
        stdout: 'reserved\n',
        stderr: expect.stringMatching(/^outbox: recovered 'reserved' .*\n$/),
      });
    }
    expect((await run('check')).problems.filter(({ rule }) => rule !== 'new-dual-write')).toEqual([]);
  };

  for (const name of ['shop', 'stock']) await write('migration', 'outbox', '--service', name);
  expect(readFileSync(path.join(cwd, 'packages/db/src/index.js'), 'utf8')).toContain('db = registerDatabase(knex(');
  for (const handler of ['reserve', 'place'])
    await write('rewrite', handler, '--to', 'dual-publish', '--form', 'explicit');
  install(cwd);
  await expectInEachOrder('no hooks', ['placed', 'reserved']);

  await write('rewrite', 'cancel', '--to', 'dual-publish', '--form', 'captured');
  await expectInEachOrder('hooks', ['cancelled', 'placed', 'reserved']);
  expect(await run('update')).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });

  await write('rewrite', 'cancel', '--undo');
  await expectInEachOrder('no hooks', ['placed', 'reserved']);
});
