import { randomUUID } from 'node:crypto';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { requireKept } from '../../../scripts/services/npm-packages.mjs';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgres, redis, jest] = await Promise.all([service('postgres'), service('redis'), service('jest')]);
const sinon = (await requireKept('sinon@22.1.0')).resolve('sinon');

const sends = {
  receive: 'this.notifier.announce(id)',
  scrap: 'this.notifier.report(id)',
  ship: 'enqueue(id)',
  restock: "this.queue.add('restocked', { id })",
  recall: 'this.mailer.warn(id)',
};

const method = ([name, send]) => `  async ${name}(id: string) {
    await this.save(id);
    await ${send};
  }
`;

const files = {
  'package.json': JSON.stringify({ name: 'depot', dependencies: { pg: '^8.0.0', bullmq: '^5.0.0' } }),
  'tsconfig.json': JSON.stringify({
    compilerOptions: { target: 'es2022', module: 'commonjs', esModuleInterop: true, isolatedModules: true },
  }),
  'src/db.ts': `import { Pool } from 'pg';
export const pool = new Pool({ connectionString: process.env.DATABASE_URL });
`,
  'src/jobs.ts': `import { Queue } from 'bullmq';
export const queue = new Queue('depot', { prefix: process.env.PREFIX, connection: { url: process.env.REDIS_URL } });
export async function enqueue(id: string) {
  await queue.add('shipped', { id });
}
`,
  'src/notifier.ts': `import { appendFileSync } from 'fs';
import type { Queue } from 'bullmq';
export class Notifier {
  private readonly attempts = 3;
  constructor(private readonly queue: Queue) {}
  async announce(id: string) {
    console.debug('announcing', id);
    await this.queue.waitUntilReady();
    await this.queue.add('received', { id: id.toUpperCase() }, { attempts: this.attempts });
  }
  async report(id: string) {
    await this.queue.add('scrapped', { id });
    appendFileSync('reports', id);
  }
}
`,
  'src/mailer.ts': `import { Notifier } from './notifier';
export class Mailer {
  constructor(private readonly notifier: Notifier) {}
  async warn(id: string) {
    await this.notifier.announce(id);
  }
}
`,
  'src/purge.js': `const { Queue } = require('bullmq');
const { pool } = require('./db');
function open() {
  require('fs').appendFileSync('reports', 'connected');
  return new Queue('purges');
}
exports.queuePurge = async function queuePurge(id) {
  await open().add('purged', { id });
};
exports.purge = async function purge(id) {
  await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  await exports.queuePurge(id);
};
`,
  'src/depot.ts': `import type { Queue } from 'bullmq';
import { pool } from './db';
import { enqueue, queue } from './jobs';
import { Mailer } from './mailer';
import { Notifier } from './notifier';
export class Depot {
  constructor(private readonly notifier: Notifier, private readonly queue: Queue, private readonly mailer?: Mailer) {}
  async save(id: string) {
    await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  }
${Object.entries(sends).map(method).join('')}}
export const depot = new Depot(new Notifier(queue), queue);
`,
  reports: '',
};

/** The same test for Jest and Vitest: a module mock, mocks that are injected, and then a spy. */
const specFor = (api) => `import { randomUUID as id } from 'crypto';
import { pool } from './src/db';
import { Depot, depot } from './src/depot';
import { enqueue, queue } from './src/jobs';
import { Notifier } from './src/notifier';
${api}.mock('bullmq', () => ({ Queue: class { add = ${api}.fn(); async waitUntilReady() {} } }));
${api}.mock('./src/jobs');
afterAll(() => pool.end());
it('calls each mock once', async () => {
  const notifier = { announce: ${api}.fn().mockResolvedValue(undefined), report: ${api}.fn() };
  const nameless = { add: ${api}.fn() };
  const injected = new Depot(notifier, nameless);
  for (const name of ['receive', 'scrap', 'ship', 'restock']) await injected[name](id());
  for (const each of [notifier.announce, notifier.report, enqueue, nameless.add]) expect(each).toHaveBeenCalledTimes(1);

  const client = { name: 'depot', add: ${api}.fn(), waitUntilReady() {} };
  const spy = ${api}.spyOn(Notifier.prototype, 'announce');
  await new Depot(new Notifier(client)).receive(id());
  spy.mockResolvedValue(undefined);
  await new Depot(new Notifier(client)).receive(id());
  expect(Notifier.prototype.announce).toHaveBeenCalledTimes(2);
  expect(client.add).toHaveBeenCalledTimes(1);
  spy.mockRestore();
  expect(${api}.isMockFunction(Notifier.prototype.announce)).toBe(false);
});
`;

describe.skipIf(!postgres.available || !redis.available)('outboxify prove, on tests with stubs', () => {
  const cwd = temporaryProject(files);
  let database;
  beforeAll(async () => {
    database = await createDatabase('postgresql', postgres.url);
    await outboxify(['init'], { cwd });
    await outboxify(['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--write'], { cwd });
    for (const name of [...Object.keys(sends).map((each) => `Depot.${each}`), 'purge']) {
      // Its write to a file only tells this test that it has run.
      const answers = name === 'purge' ? ['--answer', 'gap=harmless'] : [];
      const { code, stdout, stderr } = await outboxify(['rewrite', name, '--to=dual-publish', '--write', ...answers], {
        cwd,
      });
      expect(code, stdout + stderr).toBe(0);
    }
    symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
    const contents = ['depot', 'notifier', 'jobs', 'mailer'].map((name) => `export * from './src/${name}';`).join('');
    const options = { bundle: true, platform: 'node', packages: 'external', sourcemap: true };
    buildSync({ ...options, absWorkingDir: cwd, stdin: { contents, resolveDir: cwd }, outfile: 'dist/main.js' });
  });
  afterAll(() => database.drop());

  /** Returns the result of each handler, by its method's name. */
  async function prove(file, text, command = [file]) {
    writeFileSync(path.join(cwd, file), text);
    const env = {
      DATABASE_URL: database.url,
      REDIS_URL: redis.url,
      PREFIX: randomUUID(),
      TMPDIR: temporaryProject({}),
    };
    const { stdout, stderr } = await outboxify(['prove', '--format=json', '--', process.execPath, ...command], {
      cwd,
      env,
    });
    expect(stderr, stderr).toMatch(/Scopes on: .*exit code 0/);
    expect(readFileSync(path.join(cwd, 'reports'), 'utf8')).toBe('');
    const entered = JSON.parse(stdout).handlers.filter(({ summary }) => !summary.includes('was not entered'));
    return Object.fromEntries(entered.map(({ name, summary }) => [name.split('.').at(-1), summary]));
  }

  const withSinon = (steps) => `const sinon = require(${JSON.stringify(sinon)}), assert = require('assert');
    const { Depot, depot, Notifier, queue } = require('./dist/main'), id = () => crypto.randomUUID();
    (async () => { ${steps} })().then(() => process.exit(0));`;

  it("runs a wrapper after Sinon's stub without sending, unless it has another effect", async () => {
    const steps = `const stub = sinon.stub(Notifier.prototype, 'announce').resolves();
      sinon.stub(Notifier.prototype, 'report');
      sinon.stub(Depot.prototype, 'ship');
      sinon.stub(queue, 'add').resolves();
      for (const name of ['receive', 'scrap', 'ship', 'restock']) await depot[name](id());
      assert.deepEqual([stub.callCount, queue.add.callCount], [1, 1]);
      sinon.restore();
      assert.equal(Notifier.prototype.announce.isSinonProxy, undefined);`;
    expect(await prove('sinon.js', withSinon(steps))).toEqual({
      receive: expect.stringMatching(/1 of 1 outbox row deliverable; the real 'announce' ran .*\(sinon\.js:3\)/),
      scrap: expect.stringMatching(/^not proved: a test stubs 'report' \(sinon\.js:4\).*'appendFileSync\(…\)'/),
      ship: "not proved: a test stubs 'ship' itself (sinon.js:5)",
      restock: expect.stringMatching(/deliverable; the client is a mock$/),
    });
  });

  it('leaves the wrappers alone if a test notices them, and names the stub of a write', async () => {
    const steps = `sinon.stub(Notifier.prototype, 'announce').resolves();
      sinon.stub(console, 'debug');
      await depot.receive(id());
      assert.equal(console.debug.callCount, 0);
      depot.save = depot.save.bind(depot);
      sinon.stub(depot, 'save');
      await depot.restock(id());`;
    // A bound function is known only by the place of its call.
    expect(await prove('sinon.js', withSinon(steps), ['--enable-source-maps', 'sinon.js'])).toMatchObject({
      receive: expect.stringMatching(/^not proved: .*makes the tests fail/),
      restock: "not proved: a test stubs 'save' (sinon.js:8), which makes its write",
    });
  });

  it("takes the hand-made providers of Nest's testing module for stubs", async () => {
    const steps = `const { Test } = require('@nestjs/testing'), { Mailer } = require('./dist/main'), calls = [];
      class Fake { async announce() { calls.push('announce'); } report() { calls.push('report'); } }
      const module = await Test.createTestingModule({ providers: [Notifier, { provide: Mailer, useValue: { warn() {} } }] })
        .overrideProvider(Notifier).useClass(Fake).compile();
      const faked = new Depot(module.get(Notifier), null, module.get(Mailer));
      for (const name of ['receive', 'scrap', 'recall']) await faked[name](id());
      assert.deepEqual(calls, ['announce', 'report']);`;
    expect(await prove('nest.js', withSinon(steps))).toEqual({
      receive: expect.stringContaining("1 outbox row deliverable; the real 'announce' ran after its stub (nest.js:6)"),
      scrap: expect.stringMatching(/^not proved: a test stubs 'report' \(nest\.js:6\).*'appendFileSync\(…\)'/),
      recall: expect.stringContaining("1 outbox row deliverable; the real 'warn' ran after its stub (nest.js:5)"),
    });
  });

  it('runs a wrapper without making its client, but only where its source is loaded as it is', async () => {
    const purging = (compile) =>
      withSinon(`require.extensions['.ts'] = (module, file) =>
          module._compile(require('esbuild').transformSync(require('fs').readFileSync(file, 'utf8'), { loader: 'ts', format: 'cjs' }).code, file);
        const Module = require('module'), resolve = Module._resolveFilename;
        Module._resolveFilename = (name, from, ...rest) => resolve(from?.filename.includes('node_modules') ? name : name.replace(/^(\\..*)\\.js$/, '$1'), from, ...rest);
        const load = require.extensions['.js'];
        require.extensions['.js'] = (module, file) =>
          file.endsWith('purge.js') ? module._compile(${compile}(require('fs').readFileSync(file, 'utf8')), file) : load(module, file);
        const purges = require('./src/purge');
        sinon.stub(purges, 'queuePurge').resolves();
        await purges.purge(id());`);
    expect(await prove('purge.js', purging('String'))).toEqual({
      purge: expect.stringMatching(/1 outbox row deliverable; the real 'queuePurge' ran .*taken from the route$/),
    });
    expect(await prove('purge.js', purging("'/* compiled */'.concat"))).toEqual({
      purge: expect.stringMatching(/^not proved: a test stubs 'queuePurge' .* was not run because/),
    });
  });

  const expected = (file) => ({
    receive: expect.stringContaining(
      `3 of 3 outbox rows deliverable; the real 'announce' ran after its stub (${file}:10)`,
    ),
    scrap: expect.stringContaining(`not proved: a test stubs 'report' (${file}:10)`),
    ship: expect.stringContaining("1 of 1 outbox row deliverable; the real 'enqueue' ran after its stub"),
    restock: expect.stringMatching(/deliverable; the client is a mock; the destination was taken from the route$/),
  });

  it.skipIf(!jest.available)("sees past Jest's mocks, in a worker", async () => {
    const config = {
      transform: { '\\.ts$': [path.join(jest.url, 'ts-jest'), { diagnostics: false }] },
      moduleNameMapper: { '^(\\..*)\\.js$': '$1' },
      // With this limit, even a single file gets a worker.
      workerIdleMemoryLimit: '2GB',
    };
    const command = [path.join(jest.url, 'jest/bin/jest.js'), '--config', JSON.stringify(config), 'jest.spec'];
    expect(await prove('jest.spec.ts', specFor('jest'), command)).toEqual(expected('jest.spec.ts'));
  });

  it("sees past Vitest's mocks", async () => {
    const command = [path.resolve('node_modules/vitest/vitest.mjs'), 'run', '--globals', 'vi.spec'];
    expect(await prove('vi.spec.ts', specFor('vi'), command)).toEqual(expected('vi.spec.ts'));
  });
});
