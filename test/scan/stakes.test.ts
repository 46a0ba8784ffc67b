import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type { Finding } from '../../src/core/finding.js';
import { groupByCause } from '../../src/report/unresolved.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

const WRITE = `await pool.query('INSERT INTO notes VALUES (1)');`;
const packages = 'bullmq pg ioredis nats zeromq pg-listen mqtt knex node-cron @prisma/client @nestjs/microservices';

const files = (code: string, more: Record<string, string> = {}): Record<string, string> => ({
  'package.json': JSON.stringify({ dependencies: Object.fromEntries(packages.split(' ').map((name) => [name, '*'])) }),
  'src/kiln.ts': `import { Queue, Worker } from 'bullmq';\nimport { Pool } from 'pg';\nconst pool = new Pool(), jobs = new Queue('kiln');\n${code}\n`,
  ...more,
});
const scan = (code: string, more?: Record<string, string>): readonly Finding[] =>
  analyse(memoryWorkspace(files(code, more)), defaultConfig).result.findings;
const levels = (findings: readonly Finding[]): readonly string[] =>
  findings.map(({ warning, severity }) => warning?.reason ?? severity);

describe('a message that its broker would not keep', () => {
  const fire = (type: string, module: string, call: string): string =>
    `import type { ${type} } from '${module}';\nexport async function fire(bus: ${type}) { ${WRITE} await bus.${call}; }`;

  test.each([
    ['Redis', 'ioredis', `publish('fired', 'a' + Date.now())`, 'not-kept'],
    ['Redis', 'ioredis', `xadd('fired', '*', 'a', 'b')`, 'error'],
    ['NatsConnection', 'nats', `publish('fired', data)`, 'not-kept'],
    ['JetStreamClient', 'nats', `publish('fired', data)`, 'error'],
    ['Publisher', 'zeromq', `send(data)`, 'not-kept'],
    ['Push', 'zeromq', `send(data)`, 'error'],
    ['Subscriber', 'pg-listen', `notify('fired', data)`, 'not-kept'],
    ['MqttClient', 'mqtt', `publishAsync('fired', data)`, 'error'],
  ])('%s of %s: %s is %s', (type, module, call, level) => {
    expect(levels(scan(fire(type, module, call)))).toEqual([level]);
  });

  test.each<Record<string, string>>([
    { 'src/streams.ts': 'export const open = (nc) => nc.jetstreamManager();' },
    { 'compose.yaml': 'services: { nats: { command: "-js" } }' },
  ])('core NATS stays an error where a stream may capture it: %j', (more) => {
    expect(levels(scan(fire('NatsConnection', 'nats', `publish('fired', data)`), more))).toEqual(['error']);
  });

  test("each of Nest's clients goes by its own transport", () => {
    const code = `import { Inject, Injectable, Module } from '@nestjs/common';
import { ClientProxy, ClientsModule, Transport } from '@nestjs/microservices';
const LIVE = 'live';
@Injectable()
export class Kiln {
  constructor(@Inject(LIVE) private live: ClientProxy, @Inject('books') private books: ClientProxy, @Inject('far') private far: ClientProxy) {}
  async fire() { ${WRITE}\nthis.live.emit('a', {});\nthis.books.emit('b', {});\nthis.far.emit('c', {}); }
}
@Module({ providers: [Kiln], imports: [ClientsModule.register([{ name: LIVE, transport: Transport.REDIS }, { name: 'books', transport: Transport.RMQ }])] })
export class KilnModule {}`;
    expect(levels(scan(code))).toEqual(['not-kept', 'error', 'error']);
  });

  test('a helper that may take a durable way instead stays an error', () => {
    const code = `import type { Redis } from 'ioredis';
async function tell(redis: Redis, data) { if (process.env.LIVE) await redis.publish('kiln', data); else await jobs.add('fired', data); }
export async function fire(redis: Redis, data) { ${WRITE} await tell(redis, data); }`;
    expect(levels(scan(code))).toContain('error');
  });

  test('passes the scan, and `--all` offers only a handler that has a durable one too', async () => {
    const live = fire('Redis', 'ioredis', `publish('fired', data)`);
    expect((await outboxify(['scan'], { cwd: temporaryProject(files(live)) })).code).toBe(0);
    const both = `${live}\nexport async function cool(bus: Redis) { ${WRITE} await bus.publish('cold', data); await jobs.add('sell', {}); }`;
    const { stdout } = await outboxify(['rewrite', '--all', '--format', 'json'], {
      cwd: temporaryProject(files(both)),
    });
    expect(JSON.parse(stdout)).toMatchObject({
      results: [{ name: 'cool' }],
      leftOut: [{ name: 'fire', cause: 'not-kept' }],
    });
  });
});

describe('what a loss costs', () => {
  const load = `export async function load(id) {
  await pool.query("UPDATE pots SET status = 'waiting' WHERE id = $1", [id]);
  await jobs.add('fire', { id });
}`;
  const worker = (queue = 'kiln', table = 'pots'): string =>
    `new Worker('${queue}', async (job) => { await pool.query("UPDATE ${table} SET status = 'fired' WHERE id = $1", [job.data.id]); });`;
  const sweep = (query = "pots WHERE status = 'waiting'", job = 'fire'): string => `async function sweep() {
  const { rows } = await pool.query("SELECT id FROM ${query}");
  for (const { id } of rows) await jobs.add('${job}', { id });
}`;
  const stakeOf = (code: string): string | undefined =>
    scan(code).find(({ handler }) => handler.name === 'load')?.stake?.kind;

  test.each([
    ['its subscriber ends the state', worker(), 'stuck'],
    ['the worker of another queue does', worker('glaze'), undefined],
    ['its subscriber writes another table', worker('kiln', 'shelves'), undefined],
    ['an interval sweeps', `${worker()}\n${sweep()}\nsetInterval(sweep, 60000);`, 'repeated'],
    [
      'a crontab sweeps',
      `import cron from 'node-cron';\n${sweep()}\ncron.schedule(process.env.AT, () => sweep());`,
      'repeated',
    ],
    [
      'a repeating job sweeps',
      `${sweep()}\nnew Worker('nightly', sweep);\nnew Queue('nightly').add('run', {}, { repeat: { every: 1000 } });`,
      'repeated',
    ],
    ['nothing schedules the sweep', `${worker()}\nexport ${sweep()}`, 'stuck'],
    [
      'the sweep takes other rows',
      `${worker()}\n${sweep("pots WHERE status = 'cracked'")}\nsetInterval(sweep, 9);`,
      'stuck',
    ],
    ['the sweep sends another job', `${sweep(undefined, 'count')}\nsetInterval(sweep, 9);`, undefined],
    ['a schedule only runs the handler', 'setInterval(() => load(1), 9);', undefined],
  ])('%s', (_, code, kind) => {
    expect(stakeOf(`${load}\n${code}`)).toBe(kind);
  });

  test.each([
    [
      `import { PrismaClient, Heat } from '@prisma/client';\nconst db = new PrismaClient();`,
      (value: string) => `await db.pot.update({ where: { id }, data: { status: Heat.${value} } });`,
    ],
    [
      `import knex from 'knex';\nconst db = knex({});\nconst change = (id, data) => db('pots').where({ id }).update(data);`,
      (value: string) => `await change(id, { firing_state: '${value}' });`,
    ],
  ])('the state is read through an ORM: %s', (head, set) => {
    const code = `${head}\nexport async function load(id) { ${set('WAITING')} await jobs.add('fire', { id }); }
new Worker('kiln', async ({ data: { id } }) => { ${set('FIRED')} });`;
    expect(stakeOf(code)).toBe('stuck');
  });

  test('a sweep repeats nothing for a row that the write has finished', () => {
    expect(
      stakeOf(`${load.replace('waiting', 'done')}\n${worker()}\n${sweep()}\nsetInterval(sweep, 9);`),
    ).toBeUndefined();
  });

  test('orders the reports, the checklist and the list of `--all`', async () => {
    const cwd = temporaryProject(
      files(`import type { Redis } from 'ioredis';
export async function aLive(bus: Redis) { ${WRITE} await bus.publish('seen', data); }
export async function bSwept() { await pool.query('INSERT INTO shelves VALUES (1)'); await jobs.add('dust', {}); }
export async function cPlain() { ${WRITE} await jobs.add('sell', {}); }
${load.replace('load', 'dStuck')}\n${worker()}\n${sweep('shelves', 'dust')}\nsetInterval(sweep, 9);`),
    );
    const order = (text: string): readonly string[] => [...new Set(text.match(/aLive|bSwept|cPlain|dStuck/g))];
    const expected = ['dStuck', 'cPlain', 'bSwept', 'aLive'];
    for (const command of ['pretty', 'json', 'markdown', 'sarif'].map((format) => `scan --format ${format}`)) {
      const { stdout } = await outboxify(command.split(' '), { cwd });
      expect(order(stdout), command).toEqual(expected);
      expect(stdout).toContain('A loss can leave pots.status at waiting');
      expect(stdout).toContain('A scheduled task reads shelves');
    }
    expect(order((await outboxify(['rewrite', '--all'], { cwd })).stdout)).toEqual(expected);
    await outboxify(['plan'], { cwd });
    const [, handlers = ''] = readFileSync(path.join(cwd, 'OUTBOX-MIGRATION.md'), 'utf8').split('## Handlers');
    expect(order(handlers)).toEqual(expected);
  });
});

describe('titles', () => {
  const work = `${WRITE} await jobs.add('fire', {});`;
  const endpoint = (name: string): string =>
    `class Door { constructor(run) { this.run = run; } }\nexport default class ${name} extends Door { constructor() { super(async () => { ${work} }); } }`;

  test.each([
    [endpoint('Stoke'), 'Stoke'],
    [endpoint(''), 'kiln'],
    [
      `export const kilnFactory = () => { const stoke = async () => { ${work} };\nnew Worker('wood', () => stoke()); };`,
      'stoke',
    ],
    [
      `export const makeKiln = () => { new Worker('wood', async () => { ${work} }); return { stop() {} }; };`,
      'wood worker',
    ],
    [`export async function stoke() { const once = async () => { ${work} }; await once(); }`, undefined],
  ])('%s is called %s', (code, title) => {
    expect(scan(code).map(({ handler }) => handler.title)).toEqual([title]);
  });

  test('the id stays, and both names select the handler', async () => {
    const cwd = temporaryProject(files(endpoint('Stoke')));
    for (const name of ['Stoke', 'Stoke.constructor']) {
      const { stdout } = await outboxify(['explain', name], { cwd });
      expect(stdout).toMatch(/^Stoke {2}lost-event.* 15db21f6a18d$/m);
    }
  });

  test('a job is named by the option that picks its queue', () => {
    const code = `const queues: Record<string, Queue> = {};
function enqueue(options) { const queue: Queue = queues[options.kind]; return queue.add('job', options.data); }
export async function load() { ${WRITE} await enqueue({ kind: 'fire', data: {} }); }`;
    expect(scan(code).map(({ publish }) => publish.jobTitle)).toEqual(['fire']);
  });
});

test('unresolved places are grouped by cause, missing code first', () => {
  const place = (line: number, cause: string, text = 'save(…)') => ({ file: 'a.ts', line, text, cause, hint: text });
  const groups = groupByCause([
    place(1, 'far'),
    ...[2, 3, 4, 5].map((line) => place(line, 'untyped')),
    place(6, 'untyped', 'send(…)'),
    { ...place(7, 'import'), isGap: true },
  ]);
  expect(groups.map(({ cause, size, examples }) => [cause, size, examples.map(({ line }) => line)])).toEqual([
    ['import', 1, [7]],
    ['untyped', 5, [2, 6, 3]],
    ['far', 1, [1]],
  ]);
});
