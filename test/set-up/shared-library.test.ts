import { execFile } from 'node:child_process';
import { existsSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { installRuntime } from '../../scripts/installed-runtime.mjs';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { query } from '../query.js';
import { readText } from '../files.js';
import { freshDatabase } from '../services/service.js';

const database = await freshDatabase();

function service(name: string, range: string): Record<string, string> {
  return {
    [`services/${name}/package.json`]: JSON.stringify({
      name,
      dependencies: { '@shop/shared': range, knex: '^3', pg: '^8' },
    }),
    [`services/${name}/src/place.js`]: `const knex = require('knex');
const { insert, announce } = require('@shop/shared');

const db = knex({ client: 'pg', connection: process.env.DATABASE_URL, searchPath: ['${name}'] });

async function place(id) {
  await insert(db, { id });
  await announce('${name}', { id });
}

module.exports = { db, place };
`,
  };
}

function monorepo(range: string): string {
  return temporaryProject({
    'package.json': JSON.stringify({ name: 'shop', workspaces: ['services/*', 'packages/*'] }),
    'packages/shared/package.json': JSON.stringify({
      name: '@shop/shared',
      version: '2.0.0',
      main: 'src/index.js',
      dependencies: { kafkajs: '^2' },
    }),
    'packages/shared/src/index.js': `const { Kafka } = require('kafkajs');

const producer = new Kafka({ brokers: [] }).producer();

async function insert(db, row) {
  await db('items').insert(row);
}

async function announce(topic, body) {
  await producer.send({ topic, messages: [{ value: JSON.stringify(body) }] });
}

module.exports = { insert, announce };
`,
    'all.js': "require('./services/orders/src/place');\nrequire('./services/bills/src/place');\n",
    ...service('orders', range),
    ...service('bills', range),
    'packages/node_modules/kafkajs/index.js': `exports.Kafka = class {
  producer() {
    return { send: async ({ topic, messages }) => console.log(topic, JSON.parse(messages[0].value).id) };
  }
};`,
    'services/node_modules/@shop/shared/index.js': "module.exports = require('../../../../packages/shared');",
  });
}

async function addOutboxes(root: string): Promise<void> {
  await runOk(root, ['init']);
  // Set-up finds only the pool of 'bills'. The other service needs the library to enlist its query.
  const place = path.join(root, 'services/orders/src/place.js');
  renameSync(place, `${place}.later`);
  writeFileSync(place, '');
  await runOk(root, ['migration', 'outbox', '--service', 'orders', '--form', 'captured', '--write']);
  renameSync(`${place}.later`, place);
  await runOk(root, ['migration', 'outbox', '--service', 'bills', '--form', 'captured', '--write']);
}

function rewrite(name: string): string[] {
  return ['rewrite', `services/${name}/src/place.js#place`, '--to', 'dual-publish', '--form', 'captured', '--write'];
}

/** Both services run in one process. The outbox refuses the event of item 2. */
const main = `(async () => {
  const services = { orders: require('./services/orders/src/place'), bills: require('./services/bills/src/place') };
  for (const [name, { db }] of Object.entries(services)) {
    await db.raw('CREATE SCHEMA ' + name + '; CREATE TABLE items (id int)');
    await db.migrate.latest({ directory: 'services/' + name + '/migrations', schemaName: name });
    await db.raw("ALTER TABLE outbox ADD CHECK (payload->>'id' <> '2')");
  }
  await Promise.all([services.orders.place(1), services.bills.place(3)]);
  await services.orders.place(2).catch(() => console.log('rolled back'));
  await require('./packages/shared').announce('outside', { id: 4 });
  for (const { db } of Object.values(services)) await db.destroy();
})();`;

describe('a write and a publish in a shared library', { timeout: 120_000 }, () => {
  it.skipIf(!database.available)('join the scope of the service that calls them', async () => {
    const root = monorepo('^2.0.0');
    await addOutboxes(root);
    await runOk(root, rewrite('orders'));
    const library = readText(root, 'packages/shared/src/index.js');
    await runOk(root, rewrite('bills'));
    // Only 'bills' has recovery, to which the library now offers its producer.
    const offer = /^const \{ recoverWith \}.*\n|^recoverWith\('kafka'.*\n\n/gm;
    expect(readText(root, 'packages/shared/src/index.js').replace(offer, '')).toBe(library);
    const scanned = JSON.parse((await run(root, ['scan'])).stdout);
    expect(scanned.findings).toMatchObject([{ stage: 'dual-publish' }, { stage: 'dual-publish' }]);

    symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
    // Each service has the package under a name of its own, and the library has none.
    for (const name of ['orders', 'bills']) installRuntime(path.join(root, 'services'), `@outboxify/runtime-${name}`);
    expect(readText(root, 'packages/shared/package.json')).not.toContain('@outboxify');
    const options = { cwd: root, env: { DATABASE_URL: database.url, OUTBOX_CLEAR_SENT: 'off' } };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, ['-e', main], options);
    expect(stderr).toBe('');
    expect(stdout.trim().split('\n').sort()).toEqual(['bills 3', 'orders 1', 'outside 4', 'rolled back']);
    for (const [name, id] of Object.entries({ orders: 1, bills: 3 })) {
      expect(await query(database.url, `SELECT id FROM ${name}.items`)).toEqual([{ id }]);
      const stored = await query(database.url, `SELECT payload, delivery FROM ${name}.outbox`);
      expect(stored).toMatchObject([{ payload: { id }, delivery: { destination: name } }]);
    }
    for (const [name, isLeft] of [
      ['orders', true],
      ['bills', false],
    ]) {
      await runOk(root, ['rewrite', `services/${name}/src/place.js#place`, '--undo', '--write']);
      expect(existsSync(path.join(root, 'packages/shared/src/outbox/.gitattributes'))).toBe(isLeft);
    }
  });

  it('are not edited if the service installs another version from a registry', async () => {
    const root = monorepo('1.4.0');
    await addOutboxes(root);
    const before = readText(root, 'packages/shared/src/index.js');
    const { stdout } = await run(root, rewrite('orders'));
    expect(stdout).toContain('gets from a registry (@shop/shared@1.4.0)');
    expect(readText(root, 'packages/shared/src/index.js')).toBe(before);
  });
});
