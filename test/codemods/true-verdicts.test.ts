import { expect, it } from 'vitest';
import { project, script } from './publish-kit.js';

const toManifest = (...names) => JSON.stringify({ dependencies: Object.fromEntries(names.map((name) => [name, '*'])) });

async function listProtections(run) {
  const { findings } = await run('scan');
  return Object.fromEntries(
    findings.map(({ handler, rewrite }) => [handler.name, rewrite.protection ?? rewrite.reasons[0].code]),
  );
}

it('takes a bound method of a model for a write', async () => {
  const source = `const Sequelize = require('sequelize');
const Queue = require('bull');
const sequelize = new Sequelize(process.env.DATABASE_URL, { dialect: 'postgres' });
const Hive = sequelize.define('hive', {});
const queue = new Queue('hives');
const create = Hive.create.bind(Hive);
const check = async (body) => body;
const tell = (hive) => queue.add({ id: hive.id });
exports.inChain = (body) => check(body).then(Hive.create.bind(Hive)).then(tell);
exports.withArgument = (body) => check(body).then(Hive.create.bind(Hive, body)).then(tell);
exports.byName = (body) => check(body).then(create).then(tell);
exports.called = async (body) => { await tell(await create(body)); };
exports.reads = (id) => check(id).then(Hive.findByPk.bind(Hive)).then(tell);`;
  const { run } = await project({ 'package.json': toManifest('sequelize', 'pg', 'bull'), 'src/hives.js': source }, []);
  expect(Object.values(await listProtections(run))).toEqual(Array(4).fill('all-writes'));
});

it.each([
  ["...[{ name: 'chores' }, { name: 'letters' }]", 1],
  ['...Object.values(Names).map((name) => ({ name }))', 1],
  ['...queues', 1],
  ['...Object.values(Names).map(toQueue)', 1],
  ["toQueue('chores'), ...Queues.list().filter(Boolean)", 1],
  ['...Object.values(byName)', 1],
  ["toQueue('chores'), onHost('letters', 'other')", 2],
  ["...[{ name: 'chores' }, { name: 'letters', redis: { host: 'other' } }]", 2],
])('registerQueue(%s) has %i servers', async (registered, count) => {
  const source = `import { BullModule, InjectQueue } from '@nestjs/bull';
import { Injectable, Module } from '@nestjs/common';
import { Queue } from 'bull';
import knex from 'knex';
const db = knex({ client: 'pg' });
enum Names { Chores = 'chores', Letters = 'letters' }
const queues = Object.values(Names).map((name) => ({ name, defaultJobOptions: { attempts: 2 } }));
const toQueue = (name: string) => ({ name });
const onHost = (name: string, host: string) => ({ name, redis: { host } });
const byName = { chores: { name: 'chores' }, letters: toQueue('letters') };
class Queues { static list() { return queues; } }
@Injectable()
export class Hives {
  constructor(@InjectQueue('chores') private readonly chores: Queue) {}
  async settle(id: number) {
    await db('hives').insert({ id });
    await this.chores.add('feed', { id });
  }
}
@Module({
  imports: [BullModule.forRoot({ redis: { host: process.env.REDIS_HOST } }), BullModule.registerQueue(${registered})],
  providers: [Hives],
})
export class AppModule {}`;
  const packages = ['@nestjs/bull', '@nestjs/common', 'bull', 'typescript'];
  const { rewrite, read } = await project({ 'src/app.ts': source }, packages);
  await rewrite('Hives.settle');
  expect(/connection:/.test(read('src/outbox/routes/chores.ts')) ? 2 : 1).toBe(count);
});

it("never advises to move the call that stores an event in the project's own outbox", async () => {
  const head = `const { Queue } = require('bullmq');
const queue = new Queue('loans');
const isLive = () => !process.env.JEST_WORKER_ID && process.env.JOURNAL !== 'off';
const store = (trx, id) => trx('outbox_events').insert({ payload: { id } });
async function bySetting(trx, id) { if (!isLive()) return queue.add('lent', { id }); await store(trx, id); }
async function underTests(trx, id) { if (process.env.JEST_WORKER_ID) return queue.add('lent', { id }); await store(trx, id); }
async function byCaller(trx, id, isUrgent) {
  if (!isUrgent) return store(trx, id);
  try { await queue.add('lent', { id }); } catch { await store(trx, id); }
}`;
  const inTransaction = (name) =>
    `exports.${name}Lend = (id, flag) => db.transaction(async (trx) => { await trx('loans').insert({ id }); await ${name}(trx, id, flag); });`;
  const handlers = ['bySetting', 'underTests', 'byCaller'].map(inTransaction).join('\n');
  const { run } = await project(script(`${head}\n${handlers}`, {}), ['bullmq']);
  const { findings } = await run('scan');
  expect(findings.map(({ handler }) => handler.name)).toEqual(['bySettingLend', 'byCallerLend']);
  expect(findings[0].rewrite.reasons).toMatchObject([{ code: 'own-outbox' }]);
  expect(JSON.stringify(findings)).not.toMatch(/Move 'by(?:Setting|Caller)\(/);
});

it('does not promise that an outage is harmless, if the connect cannot move behind the commit', async () => {
  const head = `const amqp = require('amqplib');
let opened;
async function getChannel() { opened ??= await (await amqp.connect('')).createChannel(); return opened; }`;
  const publish = "const channel = await getChannel();\n  channel.publish('loans', 'lent', Buffer.from(id));";
  const handlers = { moves: publish, stays: `${publish}\n  await db('log').insert({ id });\n  return channel;` };
  const { run } = await project(script(head, handlers), ['amqplib']);
  const notesOf = async (name) => (await run('rewrite', name, '--to', 'dual-publish')).notes.join();
  expect(await notesOf('moves')).toContain('in an outage does not fail the handler');
  expect(await notesOf('stays')).toMatch(
    /^(?!.*does not fail the handler).*'getChannel\(\)' \S+ runs before the message is stored/,
  );
});
