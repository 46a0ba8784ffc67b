// Services in which one wrapper stands before every handler. test/services/rewrite/wrapped-services.test.ts runs the patches.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runInNewContext } from 'node:vm';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { unusedTarball } from '../../cli/tarball.js';
import { temporaryProject } from '../../project.js';
import { nest, nestPackages, plannedProject, script } from './publish-kit.js';

const insert = "query('INSERT INTO crew (id) VALUES ($1)', [id])";
const handlers = (root: string, count = 1): string =>
  ["const queue = new (require('bullmq').Queue)('crew');"]
    .concat(
      Array.from(
        { length: count },
        (_, at) =>
          `exports.join${at} = async (id) => {\n  await ${root}.${insert};\n  await queue.add('joined', { id });\n};`,
      ),
    )
    .join('\n');

async function setUp(
  files: Record<string, string>,
  packages: readonly string[],
  installed: Record<string, string> = {},
) {
  const dependencies = Object.fromEntries([...packages, 'bullmq'].map((name) => [name, '*']));
  const cwd = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({ name: 'port', dependencies }),
    ...files,
  });
  for (const [file, text] of Object.entries(installed)) {
    mkdirSync(path.dirname(path.join(cwd, 'node_modules', file)), { recursive: true });
    writeFileSync(path.join(cwd, 'node_modules', file), text);
  }
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  await run('init', '--runtime', 'package');
  const tool = packages.includes('mongodb') ? [] : ['--tool', 'sql'];
  return {
    cwd,
    run,
    migrate: (...flags: string[]) => run('migration', 'outbox', '--write', ...tool, ...flags),
    read: (file: string) => readFileSync(path.join(cwd, file), 'utf8'),
  };
}

const opened = "const db = require('@port/postgres').open();\n";

describe("a package's handle", () => {
  it.for([
    [
      'a pool that it returns',
      `${opened}exports.ping = async () => (await db.connect()).release();`,
      {},
      'registerDatabase(db);',
    ],
    [
      'a pool in a property',
      `${opened}exports.ping = async () => (await db.pool.connect()).release();`,
      {},
      '(() => db.pool)',
    ],
    [
      'a pool that only its typings show',
      "const { open } = require('@port/postgres');\nconst db = open();\n",
      {
        '@port/postgres/package.json': '{ "name": "@port/postgres", "types": "index.d.ts" }',
        '@port/postgres/index.d.ts':
          'declare class Pool {}\nexport function open(): { query(text: string): unknown; getDriver(): Pool };',
      },
      '(() => db.getDriver())',
    ],
    [
      'a pool that it exports',
      "const { db } = require('@port/postgres');\nexports.ping = async () => (await db.connect()).release();",
      {},
      'registerDatabase(db);',
    ],
  ] as const)('is registered with %s, although pg is no dependency', async ([, head, installed, call]) => {
    const { migrate, read, run } = await setUp(
      { 'src/crew.js': `${head}\n${handlers('db')}` },
      ['@port/postgres'],
      installed,
    );
    const [{ rewrite }] = (await run('scan')).findings;

    await migrate();

    expect(read('src/crew.js')).toContain(call);
    expect(rewrite).toMatchObject({ possible: true, protection: 'all-writes' });
  });

  it('blocks a service until its owner names the pool, which the top of a scan says once', async () => {
    const { cwd, migrate, read, run } = await setUp({ 'src/crew.js': opened + handlers('db', 3) }, ['@port/postgres']);
    const scan = async (): Promise<string> => (await outboxify(['scan'], { cwd })).stdout;
    expect(await scan()).toMatch(/^One obstacle blocks 3 of the 3 handlers of 'port'\. The pool .* --pool /);
    expect(JSON.stringify(await migrate())).toContain('does not show its pool');

    for (const place of ['src/boat.js#db', 'src/crew.js#pool'])
      expect(await migrate('--pool', place)).toMatchObject({
        outcome: 'refused',
        reasons: [{ code: 'pool-not-joined' }],
      });
    expect(await migrate('--pool', 'db.pool')).toMatchObject({ code: 'option-not-possible' });
    expect(read('outboxify.json')).not.toContain('"pool"');
    await migrate('--pool', 'src/crew.js#db.pool');

    expect(JSON.parse(read('outboxify.json')).services[0].pool).toBe('src/crew.js#db.pool');
    expect(await scan()).not.toContain('One obstacle');
    const rewritten = JSON.stringify(await run('rewrite', 'join0', '--to', 'dual-publish', '--write'));
    expect(rewritten).toContain('Recovery sends stored events');
    // The wrapper cannot open a transaction.
    expect(read('src/crew.js')).toContain('dualPublish(');
  });

  it("is asked about beside a pool of the service's own", async () => {
    const own = 'exports.pool = new Pool();';
    const files = { 'src/db.js': `const { Pool } = require('pg');\n${own}`, 'src/crew.js': opened + handlers('db') };
    const { run } = await setUp(files, ['pg', '@port/postgres']);

    const [{ rewrite }] = (await run('scan')).findings;

    expect(rewrite.questions.map(({ id }) => id)).toEqual(['database:port:@port/postgres']);
  });

  it("is no Prisma client unless the schema has the write's model", async () => {
    const write = (model: string): string =>
      `exports.${model} = async (id) => {\n  await store.${model}.upsert({ where: { id } });\n  await queue.add('saved', { id });\n};`;
    const { run } = await setUp(
      {
        'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\nmodel Boat {\n  id Int @id\n}',
        'src/crew.js': `const { store } = require('@port/db');\n${handlers('', 0)}\n${write('boat')}\n${write('page')}`,
      },
      ['@prisma/client', '@port/db'],
    );

    const { findings } = await run('scan');

    expect(findings.map(({ writes: [{ orm }], rewrite }) => [orm, rewrite.protection === 'all-writes'])).toEqual([
      ['prisma', true],
      ['@port/db', false],
    ]);
  });
});

describe('the call of registerDatabase', () => {
  const load = (name: string, module: string, isEsm: boolean): string =>
    isEsm ? `import { ${name} } from '${module}';` : `const { ${name} } = require('${module}');`;
  const cases = ['js', 'ts'].flatMap((extension) => {
    const [db, open, other] = [
      load('db', '@port/postgres', extension === 'ts'),
      load('open', '@port/postgres', extension === 'ts'),
      load('EventEmitter', 'events', extension === 'ts'),
    ];
    const heads = [
      [db],
      [db, other],
      [other, db],
      [other, 'const limit = 1;', db],
      [db, 'const limit = 1;', other],
      [open, 'const db = open();', other],
      [opened, other],
    ];
    return heads.map((lines) => [extension, lines.join('\n')] as const);
  });

  it.for(cases)('follows its import in %s after %j', async ([extension, head]) => {
    const file = `src/crew.${extension}`;
    const { migrate, read } = await setUp({ [file]: `${head}\n${handlers('db')}` }, ['@port/postgres', 'pg']);
    await migrate('--pool', `${file}#db`);
    const registered: unknown[] = [];
    const db = {};
    const exported = { db, open: () => db, Queue: Object, registerDatabase: (given) => registered.push(given) };

    const { outputText } = ts.transpileModule(read(file), {
      compilerOptions: { module: 'commonjs', target: 'es2022' },
    });
    runInNewContext(outputText, { exports: {}, require: () => exported });

    expect(registered).toHaveLength(1);
    expect(registered[0]).toBe(db);
  });

  it('is in each file whose handlers import the named pool', async () => {
    const text = `const { db } = require('@port/postgres');\n${handlers('db')}`;
    const { migrate, read } = await setUp({ 'src/crew.js': text, 'src/boat.js': text }, ['@port/postgres']);

    const result = JSON.stringify(await migrate('--pool', 'src/crew.js#db'));

    for (const file of ['src/crew.js', 'src/boat.js']) expect(read(file).split('registerDatabase(db)')).toHaveLength(2);
    expect(result).not.toContain('does not show where');
  });

  it.for([
    ["const { query } = require('@port/postgres');", 'query', 'src/crew.js#query'],
    [opened, 'db.query', 'src/crew.js#db.query'],
    ["const { query } = require('./db');", 'query', 'src/db.js#query'],
  ])('does not take a query function: %s', async ([head, callee, place]) => {
    const files = {
      'src/db.js': "const query = require('@port/postgres').open();\nmodule.exports = { query };",
      'src/crew.js': `${head}\n${handlers('db').replace('db.query', callee)}`,
    };
    const { migrate } = await setUp(files, ['@port/postgres', 'pg']);

    expect(await migrate('--pool', place)).toMatchObject({
      outcome: 'refused',
      reasons: [{ message: expect.stringContaining('has to export the pool') }],
    });
  });
});

describe('a package whose name does not tell its driver', () => {
  const later = `exports.later = async (id) => {
  await db.${insert};
  setTimeout(() => queue.add('joined', { id }), 500);
};`;
  const files = { 'src/crew.js': `const db = require('@port/store').open();\n${handlers('db', 2)}\n${later}` };

  it('is known by what it depends on, and the missing pool is then the first obstacle of each handler', async () => {
    const installed = { '@port/store/package.json': '{ "dependencies": { "pg": "^8" } }' };
    const { cwd, read } = await setUp(files, ['@port/store'], installed);

    expect(JSON.parse(read('outboxify.json')).services).toMatchObject([{ orm: 'pg', database: 'postgresql' }]);
    expect((await outboxify(['scan'], { cwd })).stdout).toMatch(/^One obstacle blocks 3 of the 3 .* 'src\/crew.js#/);
  });

  it('is known in that way if it only exports a query function', async () => {
    const installed = { '@port/store/package.json': '{ "dependencies": { "pg": "^8" } }' };
    const crew = `const { query } = require('@port/store');\n${handlers('db').replace('db.query', 'query')}`;
    const { read } = await setUp({ 'src/crew.js': crew }, ['@port/store'], installed);

    expect(JSON.parse(read('outboxify.json')).services).toMatchObject([{ orm: 'pg', database: 'postgresql' }]);
  });

  it("leads every command to the setting 'orm', which also tells the database", async () => {
    const { cwd, run, read, migrate } = await setUp(files, ['@port/store']);
    const { stdout, stderr } = await outboxify(['init', '--force'], { cwd });
    expect(stdout + stderr).toContain("'orm'");
    expect((await outboxify(['scan'], { cwd })).stdout).toMatch(/^One obstacle blocks 3 of the 3 .*'orm'/);
    for (const { rewrite } of (await run('scan')).findings) expect(rewrite.reasons[0].message).toContain("'orm'");

    writeFileSync(path.join(cwd, 'outboxify.json'), read('outboxify.json').replace('"orm": null', '"orm": "pg"'));

    expect(await migrate()).toMatchObject({ outcome: 'written' });
  });
});

it("registers MongoDB's client in the callback that gets it", async () => {
  const db = `const { MongoClient } = require('mongodb');
exports.start = (done) => MongoClient.connect(process.env.URL, (error, client) => {
  if (error) return done(error);
  exports.db = client.db();
  done();
});`;
  const { migrate, read } = await setUp({ 'src/db.js': db }, ['mongodb']);

  await migrate();

  expect(read('src/db.js')).toContain('exports.db = registerDatabase(client).db();');
});

it('asks in the scan what the rewrite asks, if set-up registers one of several databases', async () => {
  const db = `const { MongoClient } = require('mongodb');
const connect = (url, done) => MongoClient.connect(url, (error, client) => done(error, client));
exports.crew = false;
exports.start = (done) => connect(process.env.URL, (error, client) => {
  exports.crew = client.db();
  connect(process.env.FILES_URL, (error, other) => {
    exports.files = other.db();
    done();
  });
});`;
  const crew = `const db = require('./db');\n${handlers('', 0)}
exports.join = async (id) => {
  await db.crew.collection('crew').insertOne({ id });
  await queue.add('joined', await db.crew.collection('crew').findOne({ id }));
};`;
  const { migrate, read, run } = await setUp({ 'src/db.js': db, 'src/crew.js': crew }, ['mongodb']);
  const listIds = ({ questions = [] }): string[] => questions.map(({ id }) => id);
  const [{ rewrite }] = (await run('scan')).findings;

  await migrate();

  expect(read('src/db.js')).toContain('registerDatabase(exports.crew)');
  expect(listIds(await run('rewrite', 'join', '--to', 'dual-publish'))).toEqual(listIds(rewrite));
});

describe('a listener', () => {
  const send = "await queue.add('lent', { id });";
  const price = "await fetch('/price');";

  it('is offered as a stored call only if a replay would send', async () => {
    const cases = {
      inline: ['entry', `async ({ id }) => { ${price} ${send} }`],
      named: ['entry', 'tell'],
      notesFirst: [
        'gap',
        `async ({ id }) => { if (await db('seen').first()) return; await fetch('/seen', { method: 'POST' }); ${send} }`,
      ],
      remembers: ['gap', `async ({ id }) => { if (seen.has(id)) return; seen.add(id); ${price} ${send} }`],
      throttles: [
        'gap',
        `async ({ id }) => { if (Date.now() - last < 60000) return; last = Date.now(); ${price} ${send} }`,
      ],
      readsClock: ['gap', `async ({ id }) => { const age = Date.now() - id; if (age > 500) return; ${price} ${send} }`],
      readsDate: ['gap', `async ({ id }) => { ${price} if (new Date().getHours() < 20) ${send} }`],
      readsVariable: ['gap', `async ({ id }) => { if (last > 0) return; ${price} ${send} }`],
      readsField: ['gap', `async ({ id }) => { if (state.isPaused) return; ${price} ${send} }`],
      asksHelper: ['gap', `async ({ id }) => { if (!isDue()) return; ${price} ${send} }`],
      throwsFirst: ['gap', `async ({ id }) => { if (last > 0) throw new Error('busy'); ${price} ${send} }`],
      readsPayload: ['entry', `async ({ id }) => { if (id > LIMIT) return; ${price} ${send} }`],
      takesRequest: ['gap', `async (req) => { const { id } = req; ${price} ${send} }`],
      nextTurn: ['', "({ id }) => { process.nextTick(() => queue.add('lent', { id })); }"],
      delayed: ['write-in-closure', "({ id }) => { setTimeout(() => queue.add('lent', { id }), 500); }"],
    };
    const head = `const queue = new (require('bullmq').Queue)('loans');
const events = new (require('events'))();
const seen = new Set();
const LIMIT = 9;
const state = { isPaused: false };
let last = 0;
exports.pause = () => { state.isPaused = true; };
function isDue() { return Date.now() > last; }
async function tell({ id }) { ${price} ${send} }
${Object.entries(cases)
  .map(([name, [, listener]]) => `events.on('${name}', ${listener});`)
  .join('\n')}`;
    const mapCases = (pick) =>
      Object.fromEntries(Object.entries(cases).map(([name, each]) => [name, pick(name, each)]));
    const { obstacles } = await plannedProject(
      script(
        head,
        mapCases((name) => `events.emit('${name}', { id });`),
      ),
      ['bullmq'],
    );

    expect(await obstacles()).toEqual(mapCases((_, [expected]) => expected));
  });

  it.for([
    ['', true],
    ['let total = id; total += 1;', true],
    ['count += 1;', false],
    ['tally();', false],
  ] as const)('that runs %j is recommended: %s', async ([work, isRecommended]) => {
    const head = `const queue = new (require('bullmq').Queue)('loans');
const events = new (require('events'))();
let count = 0;
function tally() { count++; }
events.on('lent', async ({ id }) => { ${work} ${price} ${send} });`;
    const { run } = await plannedProject(script(head, { lend: "events.emit('lent', { id });" }), ['bullmq']);

    const { questions } = await run('rewrite', 'lend', '--to', 'dual-publish');

    expect(questions.map(({ id, recommended }) => [id.split(':')[0], recommended !== undefined])).toEqual([
      ['entry', isRecommended],
    ]);
  });

  it('that reads first makes its handler wait, which the rewrite says', async () => {
    const head = `const queue = new (require('bullmq').Queue)('loans');
const events = new (require('events'))();
events.on('lent', async ({ id }) => { await db('loans').first(); ${send} });`;
    const { agree } = await plannedProject(script(head, { lend: "events.emit('lent', { id });" }), ['bullmq']);

    expect(await agree('lend')).toContain('The handler now waits for');
  });

  it('of Nest keeps its name and its decorator, and the undo restores it', async () => {
    const files = nest(
      'private readonly events: EventEmitter2',
      { lend: "this.events.emit('loan.made', { id });" },
      "import { EventEmitter2 } from '@nestjs/event-emitter';",
    );
    files['src/notices.ts'] = `import { Injectable } from '@nestjs/common';
import { OnEvent } from '@nestjs/event-emitter';
import { Queue } from 'bullmq';

@Injectable()
export class Notices {
  constructor(private readonly queue: Queue) {}

  @OnEvent('loan.made')
  async notify({ id }: { id: number }): Promise<void> {
    ${price}
    await this.queue.add('lent', { id });
  }
}
`;
    const { agree, read, run } = await plannedProject(files, [...nestPackages, '@nestjs/event-emitter', 'bullmq']);

    expect(await agree('Loans.lend')).toContain('Protection: all-writes');
    expect(read('src/notices.ts')).toMatch(
      /@OnEvent\('loan.made'\)\n {2}async notify\(event: .*\n.*storedCall\(.*\.handleLoanMade\(event\)/,
    );
    expect((await run('check')).problems.filter(({ severity }) => severity === 'error')).toEqual([]);
    await run('rewrite', 'Loans.lend', '--undo', '--write');
    expect(read('src/notices.ts')).toBe(files['src/notices.ts']);
  });
});
