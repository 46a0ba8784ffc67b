import { randomUUID } from 'node:crypto';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [postgres, redis, jest] = await Promise.all([service('postgres'), service('redis'), service('jest')]);

/** A module that makes its queue when it is loaded, and leaves a mark if it is. */
const connecting = (name, code) => `import { appendFileSync } from 'fs';
import { Queue } from 'bullmq';
appendFileSync('connections', '${name} ');
export const queue = new Queue('${name}', { prefix: process.env.PREFIX, connection: { url: process.env.REDIS_URL } });
${code}
`;

/** For each handler: its import, its publish, the module of that, and the factory. `FN` makes a mock function. */
const shapes = {
  named: {
    imports: '{ enqueue }',
    send: 'enqueue(id)',
    source: connecting(
      'named',
      `import { randomUUID } from 'crypto';
import { toBody } from './bodies';
const attempts = 3;
export async function enqueue(id: string) {
  await queue.add('named', toBody(id), { attempts, jobId: randomUUID() });
}`,
    ),
    factory: '() => ({ enqueue: FN() })',
  },
  statics: {
    imports: '{ Jobs }',
    send: 'Jobs.start(id)',
    source: connecting(
      'statics',
      `import { Urgency } from './urgency';
import { pool } from './db';
import { types } from 'pg';
function rank(urgency: Urgency) {
  return urgency === Urgency.High ? types.builtins.BOOL : 5;
}
export class Jobs {
  static readonly counts = queue.getJobCounts();
  static async start(id: string) {
    return queue.add('statics', { id }, { priority: rank(Urgency.High) });
  }
  static async count() {
    return pool.query('SELECT 1');
  }
}`,
    ),
    factory: '() => ({ Jobs: { start: FN().mockResolvedValue(undefined) } })',
  },
  classy: {
    imports: '{ Tasks }',
    send: 'Tasks.begin(id)',
    source: connecting(
      'classy',
      `export class Tasks {
  private static readonly tasks = queue;
  static async begin(id: string) {
    await this.tasks.add('classy', { id });
  }
}`,
    ),
    factory: '() => ({ Tasks: class { static async begin() {} } })',
  },
  instance: {
    imports: '{ mailer }',
    send: 'mailer.mail(id)',
    source: connecting(
      'instance',
      `class Mailer {
  constructor(private readonly mails: Queue) {}
  async mail(id: string) {
    await this.mails.add('instance', { id });
  }
}
export const mailer = new Mailer(queue);`,
    ),
    factory: '() => ({ mailer: { mail: FN() } })',
  },
  byDefault: {
    imports: 'notify',
    send: 'notify(id)',
    source: connecting(
      'byDefault',
      `export default async function (id: string) {
  await queue.add('byDefault', { id });
}`,
    ),
    factory: '() => ({ __esModule: true, default: async () => {} })',
  },
  defaultObject: {
    imports: 'alerts',
    send: 'alerts.raise(id)',
    source: connecting(
      'defaultObject',
      `export default {
  closing: queue.close(),
  async raise(id: string) {
    await queue.add('defaultObject', { id });
  },
};`,
    ),
    factory: '() => ({ __esModule: true, default: { raise: FN() } })',
  },
  plain: {
    imports: '{ schedule }',
    send: 'schedule(id)',
    source: connecting(
      'plain',
      `export const schedule = async (id: string) => {
  await queue.waitUntilReady();
  await queue.add('plain', { id });
};`,
    ),
    factory: '() => ({ schedule: async () => {} })',
  },
  hoisted: {
    imports: '{ post }',
    send: 'post(id)',
    source: connecting(
      'hoisted',
      `export async function post(id: string) {
  await queue.add('hoisted', { id });
}`,
    ),
    factory: '() => ({ post: (id) => mockPost(id) })',
  },
  partial: {
    imports: '{ relay }',
    send: 'relay(id)',
    source: `import { Queue } from 'bullmq';
const queue = new Queue('partial');
export async function relay(id: string) {
  await queue.add('partial', { id });
}
`,
    factory: 'ASYNC (importOriginal) => ({ ...ORIGINAL, relay: FN() })',
  },
  library: {
    imports: '{ push }',
    send: 'push(id)',
    source: `import { Queue } from 'bullmq';
const queue = new Queue('library');
export async function push(id: string) {
  await queue.add('library', { id });
}
`,
  },
  required: {
    imports: '{ dispatch }',
    send: 'dispatch(id)',
    extension: 'js',
    source: `const { Queue } = require('bullmq');
const { queue: unused, PRIORITY } = require('./settings');
require('fs').appendFileSync('connections', 'required ');
const queue = new Queue('required');
const closing = queue.close();
async function dispatch(id) {
  console.debug('dispatching');
  await queue.add('required', { id }, { priority: PRIORITY.high });
}
module.exports = { dispatch, closing };
`,
    factory: '() => ({ dispatch: FN() })',
  },
  packaged: {
    imports: '{ encode }',
    send: 'encode(id)',
    source: connecting(
      'packaged',
      `import Redis from 'ioredis';
export async function encode(id: string) {
  await queue.add('packaged', { id, client: Redis.name });
}`,
    ),
    factory: '() => ({ encode: FN() })',
  },
  slow: {
    imports: '{ delay }',
    send: 'delay(id)',
    source: connecting(
      'slow',
      `export async function delay(id: string) {
  await queue.add('slow', { id });
}`,
    ),
    factory: '() => ({ delay: () => new Promise((resolve) => setTimeout(resolve, 50)) })',
  },
  computed: {
    imports: '{ stamp }',
    send: 'stamp(id)',
    source: connecting(
      'computed',
      `const version = appendFileSync('connections', 'version');
export async function stamp(id: string) {
  await queue.add('computed', { id, version });
}`,
    ),
    factory: '() => ({ stamp: FN() })',
  },
  effect: {
    imports: '{ audit }',
    send: 'audit(id)',
    source: connecting(
      'effect',
      `export async function audit(id: string) {
  await queue.add('effect', { id });
  appendFileSync('connections', id);
}`,
    ),
    factory: '() => ({ audit: async () => {} })',
  },
};
const names = Object.keys(shapes);

const files = {
  'package.json': JSON.stringify({ name: 'depot', dependencies: { pg: '^8.0.0', bullmq: '^5.0.0' } }),
  'tsconfig.json': JSON.stringify({
    compilerOptions: { target: 'es2022', module: 'commonjs', esModuleInterop: true, isolatedModules: true },
  }),
  'src/db.ts': `import { Pool } from 'pg';
export const pool = new Pool({ connectionString: process.env.DATABASE_URL });
`,
  'src/bodies.ts': connecting('bodies', 'export const toBody = (id: string) => ({ id, at: Date.now() });'),
  'src/settings.js': `exports.queue = require('fs').appendFileSync('connections', 'settings ');
exports.PRIORITY = Object.freeze({ high: 1 });
`,
  'src/urgency.ts': 'export enum Urgency { Low, High }\n',
  ...Object.fromEntries(names.map((name) => [`src/${name}.${shapes[name].extension ?? 'ts'}`, shapes[name].source])),
  'src/depot.ts': [
    "import { pool } from './db';",
    ...names.map((name) => `import ${shapes[name].imports} from './${name}';`),
    ...names.map(
      (name) => `export async function ${name}(id: string) {
  await pool.query('INSERT INTO items (id) VALUES ($1)', [id]);
  await ${shapes[name].send};
}`,
    ),
    '',
  ].join('\n'),
  connections: '',
};

function specFor(api) {
  const mock = (name) =>
    `${api}.mock('./src/${name}', ${shapes[name].factory});`
      .replace('ASYNC', api === 'vi' ? 'async' : '')
      .replace('ORIGINAL', api === 'vi' ? '(await importOriginal())' : `jest.requireActual('./src/${name}')`);
  return `import { randomUUID } from 'crypto';
import { pool } from './src/db';
import * as depot from './src/depot';
import { enqueue } from './src/named';
const mockPost = ${api === 'vi' ? 'vi.hoisted(() => FN())' : 'FN()'};
${api}.mock('bullmq', () => ({ Queue: class { add = FN() } }));
${names.flatMap((name) => (shapes[name].factory === undefined ? [] : mock(name))).join('\n')}
afterAll(() => pool.end());
it('calls each mock once', async () => {
  for (const name of ${JSON.stringify(names)}) await depot[name](randomUUID());
  for (const each of [enqueue, mockPost]) expect(each).toHaveBeenCalledTimes(1);
});
`.replaceAll('FN', `${api}.fn`);
}

const jestConfig = {
  transform: { '\\.ts$': [path.join(jest.url, 'ts-jest'), { diagnostics: false }] },
  moduleNameMapper: { '^(\\..*)\\.js$': '$1' },
};
const commands = {
  jest: [path.join(jest.url, 'jest/bin/jest.js'), '--config', JSON.stringify(jestConfig)],
  vi: [path.resolve('node_modules/vitest/vitest.mjs'), 'run', '--globals'],
};

describe.skipIf(!postgres.available || !redis.available || !jest.available).each(['explicit', 'captured'])(
  'outboxify prove, on module factories and the %s form',
  (form) => {
    const cwd = temporaryProject(files);
    let database;
    beforeAll(async () => {
      database = await createDatabase('postgresql', postgres.url);
      await outboxify(['init'], { cwd });
      await outboxify(['migration', 'outbox', '--form', form, '--tool', 'sql', '--write'], { cwd });
      const { code, stdout, stderr } = await outboxify(['rewrite', '--all', '--write'], { cwd });
      expect(code, stdout + stderr).toBe(0);
      symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
    });
    afterAll(() => database.drop());

    it.each(['vi', 'jest'])('sees past a factory in %s.mock, and loads no module that it replaces', async (api) => {
      writeFileSync(path.join(cwd, `${api}.spec.ts`), specFor(api));
      const env = {
        DATABASE_URL: database.url,
        REDIS_URL: redis.url,
        PREFIX: randomUUID(),
        TMPDIR: temporaryProject({}),
      };
      const args = ['prove', '--format=json', '--', process.execPath, ...commands[api], `${api}.spec`];
      const { stdout, stderr } = await outboxify(args, { cwd, env });
      const results = Object.fromEntries(JSON.parse(stdout).handlers.map(({ name, summary }) => [name, summary]));
      expect(stderr, stderr).toMatch(/Scopes on: .*exit code 0/);
      expect(readFileSync(path.join(cwd, 'connections'), 'utf8')).toBe('');
      const replayed = expect.stringMatching(/1 of 1 outbox row deliverable; the real '\w+' ran after its stub/);
      expect(results).toEqual({
        ...Object.fromEntries(names.map((name) => [name, replayed])),
        library: expect.stringContaining('1 of 1 outbox row deliverable; the client is a mock'),
        computed: expect.stringMatching(
          /^not proved: a test stubs 'stamp' .* needs 'version' \(src\/computed\.ts:\d+\)/,
        ),
        slow: expect.stringMatching(/^not proved: the stub of 'delay' .* waits/),
        packaged: expect.stringMatching(/^not proved: a test stubs 'encode' .* needs the module 'ioredis'/),
        effect: expect.stringMatching(/^not proved: a test stubs 'audit' .*'appendFileSync\(…\)'/),
      });
    });
  },
);
