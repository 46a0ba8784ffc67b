// Projects that follow the manual of 0.12.0 are set up by that release, lose an event in a crash, and are updated.
import { spawn } from 'node:child_process';
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Queue } from 'bullmq';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { editFile, readText } from '../../files.js';
import { commitAll, git, npm, run } from '../../pack/install.js';
import { temporaryProject } from '../../project.js';
import { query } from '../../query.js';
import { freshDatabase, service } from '../../services/service.js';
import { buildRelease, current } from './released.js';

const [database, redis] = await Promise.all([freshDatabase(), service('redis')]);
const released = await buildRelease();
/** Without the variables of the test runner, under which recovery does not start. */
const env = {
  DATABASE_URL: database.url,
  REDIS_URL: redis.url,
  OUTBOX_RECOVERY_GRACE_MS: '100',
  OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
};
const dependencies = { bullmq: '^5', pg: '^8' };
const QUEUE = 'upgraded';

const clients = `const pool = new Pool({ connectionString: process.env.DATABASE_URL });
const queue = new Queue('${QUEUE}', { connection: { url: process.env.REDIS_URL } });
`;
const handler = (name, type) => `async function ${name}(id${type}) {
  await pool.query('INSERT INTO orders (id) VALUES ($1)', [id]);
  await queue.add('placed', { id });
}
`;
const ordersTable = 'CREATE TABLE orders (id integer PRIMARY KEY);\n';

function createProject(files) {
  const root = temporaryProject({ '.gitignore': 'node_modules\ndist\n', ...files });
  git(root, 'init', '--quiet');
  commitAll(root);
  return root;
}

function createService(manifest = { private: true }) {
  return createProject({
    'package.json': JSON.stringify({
      name: 'orders',
      version: '1.0.0',
      scripts: { build: 'tsc' },
      dependencies,
      devDependencies: { '@types/node': '^26', '@types/pg': '^8', typescript: '^5' },
      ...manifest,
    }),
    'tsconfig.json': JSON.stringify({
      compilerOptions: { module: 'node16', target: 'es2022', strict: true, skipLibCheck: true, outDir: 'dist' },
      include: ['src'],
    }),
    'migrations/001_orders.sql': ordersTable,
    'src/clients.ts': `import { Queue } from 'bullmq';\nimport { Pool } from 'pg';\n\n${clients.replace(/^const/gm, 'export const')}`,
    'src/index.ts': `import { pool, queue } from './clients';\n\nexport { queue };\n\nexport ${handler('placeOrder', ': number')}`,
  });
}

async function runAll(commandLine, root, ...commands) {
  for (const command of commands) await commandLine(root, command);
}

async function build(root) {
  rmSync(path.join(root, 'dist'), { recursive: true, force: true });
  await npm(['install'], root);
  await npm(['run', 'build', '--if-present'], root);
}

async function migrate(folder) {
  for (const file of readdirSync(path.join(folder, 'migrations')).filter((name) => !name.includes('.down.')))
    await query(database.url, readText(folder, `migrations/${file}`));
}

/** Places an order in a process that is killed at the publish. */
async function crash(cwd, module, id) {
  const script = `const { queue, placeOrder } = require('${module}');
    queue.add = () => process.kill(process.pid, 'SIGKILL');
    placeOrder(${id});`;
  const child = spawn(process.execPath, ['-e', script], { cwd, env, stdio: 'inherit' });
  expect(await new Promise((resolve) => child.once('exit', (_, signal) => resolve(signal)))).toBe('SIGKILL');
}

async function withQueue(use) {
  const queue = new Queue(QUEUE, { connection: { url: redis.url } });
  try {
    return await use(queue);
  } finally {
    await queue.close();
  }
}

const listDelivered = () => withQueue(async (queue) => (await queue.getWaiting()).map(({ data }) => data.id).sort());

/** Runs a process until it has delivered these orders, each once. */
async function expectDelivery(cwd, args, ids) {
  const child = spawn(process.execPath, args, { cwd, env, stdio: 'inherit' });
  onTestFinished(() => void child.kill('SIGKILL'));
  await expect.poll(listDelivered, { timeout: 60_000, interval: 250 }).toEqual(ids);
  await expect.poll(() => query(database.url, "SELECT id FROM outbox WHERE status <> 'sent'")).toEqual([]);
  child.kill('SIGKILL');
}

const starting = (module) => ['-e', `require('${module}'); setInterval(() => {}, 1000);`];

async function update(root) {
  commitAll(root);
  expect(await current(root, 'migration inbox --service orders', 2)).toContain('outboxify update');
  await current(root, 'update --write');
  await build(root);
  await current(root, 'check');
  expect(await current(root, 'update')).toContain('The generated code is up to date.');
  expect(
    git(root, 'ls-files', '--cached', '--others', '--exclude-standard')
      .split('\n')
      .filter((file) => existsSync(path.join(root, file))).length,
  ).toBeLessThan(45);
}

const protect = (form = '') => [
  'migration outbox --write',
  `rewrite placeOrder --to dual-publish --write${form}`,
  'check --update-baseline',
];

describe.skipIf(!database.available || !redis.available)(
  'after the update, a project of 0.12.0 recovers its events',
  () => {
    beforeEach(async () => {
      await query(database.url, 'DROP SCHEMA public CASCADE; CREATE SCHEMA public');
      await withQueue((queue) => queue.obliterate({ force: true }));
    });

    it.each([
      ['a copy', 'init', './outbox/runtime', ''],
      ['a copy and a scope', 'init', './outbox/runtime', ' --form captured'],
      ['the package', 'init --runtime package', '@outboxify/runtime', ''],
    ])('with %s', async (_, init, runtime, form) => {
      const root = createService();
      const original = readText(root, 'src/index.ts');
      await runAll(released, root, init, ...protect(form));
      const imports = `import './outbox';\nexport { setPayloadCipher } from '${runtime}/payload-cipher';\n`;
      writeFileSync(path.join(root, 'src/cipher.ts'), imports);
      await build(root);
      await migrate(root);
      await crash(root, './dist', 1);

      await update(root);

      await crash(root, './dist', 2);
      await expectDelivery(root, starting('./dist'), [1, 2]);
      const cipher = await run(process.execPath, ['-p', "typeof require('./dist/cipher').setPayloadCipher"], {
        cwd: root,
      });
      expect(cipher.stdout).toBe('function\n');
      await current(root, 'rewrite placeOrder --undo --write');
      expect(readText(root, 'src/index.ts')).toBe(original);
      await current(root, 'rewrite placeOrder --to dual-publish --write');
      await build(root);
    });

    it('with a runtime that two services share', async () => {
      const toService = (name) => ({
        [`services/${name}/package.json`]: JSON.stringify({ name, private: true, dependencies }),
        [`services/${name}/migrations/001_orders.sql`]: ordersTable,
        [`services/${name}/src/index.js`]: `const { Queue } = require('bullmq');\nconst { Pool } = require('pg');\n\n${clients}\n${handler('placeOrder', '')}\nmodule.exports = { queue, placeOrder };\n`,
      });
      const root = createProject({
        'package.json': JSON.stringify({ name: 'shop', private: true, workspaces: ['services/*', 'packages/*'] }),
        ...toService('orders'),
        ...toService('returns'),
      });
      await released(root, 'init --shared-runtime packages/outbox');
      for (const name of ['orders', 'returns']) {
        await released(root, `migration outbox --service ${name} --write`);
        await released(root, `rewrite services/${name}/src/index.js#placeOrder --to dual-publish --write`);
      }
      await released(root, 'check --update-baseline');
      await build(root);
      await migrate(path.join(root, 'services/orders'));
      await crash(root, './services/orders/src', 1);

      await update(root);

      await crash(root, './services/returns/src', 2);
      await expectDelivery(root, starting('./services/orders/src'), [1, 2]);
    });

    it('as a library that is published', async () => {
      const root = createService({ main: 'dist/index.js', files: ['dist'] });
      await runAll(released, root, 'init', ...protect());
      await build(root);
      await migrate(root);
      await crash(root, './dist', 1);

      await update(root);

      const application = temporaryProject({ 'package.json': '{ "private": true }' });
      await npm(['pack', '--pack-destination', application], root);
      await npm(['install', './orders-1.0.0.tgz'], application);
      expect(readText(application, 'package-lock.json')).not.toMatch(/"resolved": "http.*outboxify/);
      await crash(application, 'orders', 2);
      await expectDelivery(application, starting('orders'), [1, 2]);
    });

    it('with a database for each tenant, where it stores events by hand', async () => {
      const root = createService();
      await runAll(released, root, 'init', 'migration outbox --manual --write');
      editFile(root, 'src/outbox/routes.ts', (text) =>
        text.replace('{}', `{ placed: { transport: 'bullmq', queue: '${QUEUE}', name: 'placed' } }`),
      );
      writeFileSync(
        path.join(root, 'src/index.ts'),
        `import { Pool } from 'pg';
import { integrationEvent, store } from './outbox';

export const queue = {};
const poolOf = (url?: string) => new Pool({ connectionString: url });

export async function placeOrder(id: number) {
  const client = await poolOf(process.env.DATABASE_URL).connect();
  await client.query('BEGIN');
  await client.query('INSERT INTO orders (id) VALUES ($1)', [id]);
  await store(client, integrationEvent({ id }), { type: 'placed', aggregateType: 'order', aggregateId: id });
  await client.query('COMMIT');
  process.kill(process.pid, 'SIGKILL');
}
`,
      );
      await runAll(released, root, 'relay --write', 'check --update-baseline');
      await build(root);
      await migrate(root);
      await crash(root, './dist', 1);

      await update(root);

      await crash(root, './dist', 2);
      await expectDelivery(root, ['dist/outbox/relay/main.js'], [1, 2]);
    });
  },
);
