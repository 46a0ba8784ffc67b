import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { promisify } from 'node:util';
import amqp from 'amqplib';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { project } from '../../rewrite/typescript/publish-kit.js';
import { query } from '../../query.js';
import { linkPackages } from '../example-app.js';
import { freshDatabase, service } from '../service.js';

const [database, rabbitmq, redis] = [await freshDatabase(), await service('rabbitmq'), await service('redis')];
const name = randomUUID();
const body = (shape) => `Buffer.from(JSON.stringify({ shape: '${shape}', id }))`;
const save = "await db('loans').insert({ id });";
const head = "const amqp = require('amqplib');\nconst { db } = require('./db');\n";

/** The ways in which services keep a client. Each is a service of its own, so that no other client can stand in. */
const shapes = {
  lazy: `${head}let channel;
async function getChannel() {
  channel ??= await (await amqp.connect(process.env.BROKER)).createChannel();
  return channel;
}
exports.lazy = async function lazy(id) {
  ${save}
  const own = await getChannel();
  own.sendToQueue('${name}', ${body('lazy')}, { persistent: true });
};`,
  perSend: `${head}async function tell(queue, content) {
  const connection = await amqp.connect(process.env.BROKER);
  const channel = await connection.createChannel();
  await channel.assertQueue(queue);
  channel.sendToQueue(queue, content);
  await channel.close();
  await connection.close();
}
exports.perSend = async function perSend(id) {
  ${save}
  await tell('${name}', ${body('perSend')});
};`,
  guarded: `${head}class Bus {
  async connect() {
    this.channel = await (await amqp.connect(process.env.BROKER)).createChannel();
  }

  async tell(content) {
    if (!this.channel) await this.connect();
    this.channel.sendToQueue('${name}', content);
  }
}
const bus = new Bus();
exports.guarded = async function guarded(id) {
  ${save}
  await bus.tell(${body('guarded')});
};`,
  ofRequest: `${head}exports.ofRequest = async function ofRequest(id, address = process.env.BROKER) {
  ${save}
  const channel = await (await amqp.connect(address)).createChannel();
  channel.sendToQueue('${name}', ${body('ofRequest')});
};`,
  subclass: `const { Queue } = require('bullmq');
const { db } = require('./db');
const connection = { url: process.env.JOBS };
class Mails extends Queue {
  constructor(given) {
    super('${name}', { connection: given, prefix: 'own' });
  }

  async tell(id) {
    await this.add('lent', { shape: 'subclass', id });
  }
}
exports.subclass = async function subclass(id) {
  ${save}
  await new Mails(connection).tell(id);
};`,
  stream: `const Redis = require('ioredis');
const { db } = require('./db');
const bus = {
  redis: new Redis(process.env.JOBS, { keyPrefix: 'own:' }),
  async tell(id) {
    await this.redis.xadd('${name}', '*', 'body', JSON.stringify({ shape: 'stream', id }));
  },
};
exports.stream = async function stream(id) {
  ${save}
  await bus.tell(id);
};`,
};

/** Dies where the client would have sent. */
const crash = (shape) => `const die = () => process.kill(process.pid, 'SIGKILL');
require('amqplib/lib/channel_model').Channel.prototype.publish = die;
require('bullmq').Queue.prototype.add = die;
require('ioredis').prototype.xadd = die;
require('./src/${shape}').${shape}(1);`;

it.skipIf(!database.available || !rabbitmq.available || !redis.available)(
  'an event arrives after a kill and a restart, however the service keeps its client',
  async () => {
    const connection = await amqp.connect(rabbitmq.url);
    const channel = await connection.createChannel();
    const reader = new Redis(redis.url);
    await channel.assertQueue(name);
    onTestFinished(async () => {
      await channel.deleteQueue(name);
      await connection.close();
      reader.disconnect();
    });
    const arrived = [];
    // The consumer gets null when its queue is deleted.
    await channel.consume(name, (message) => message && arrived.push(JSON.parse(message.content).shape), {
      noAck: true,
    });
    const files = Object.fromEntries(Object.entries(shapes).map(([shape, text]) => [`src/${shape}.js`, `${text}\n`]));
    const { cwd, agree, read, run } = await project(
      {
        ...files,
        'src/db.js':
          "const knex = require('knex');\nexports.db = knex({ client: 'pg', connection: process.env.DATABASE_URL });\n",
      },
      ['amqplib', 'bullmq', 'ioredis'],
    );
    linkPackages(cwd, ['test/tools']);
    const env = { DATABASE_URL: database.url, BROKER: rabbitmq.url, JOBS: redis.url, OUTBOX_RECOVERY_GRACE_MS: '300' };
    const node = (script, more = {}) =>
      promisify(execFile)('node', ['-e', script], { cwd, env: { ...process.env, ...env, ...more } });
    await query(database.url, 'CREATE TABLE loans (id int)');
    await node("const { db } = require('./src/db'); db.migrate.latest().then(() => db.destroy());");

    for (const shape of Object.keys(shapes)) {
      const output = await agree(shape);
      expect(output.includes('Recovery cannot get at'), shape).toBe(shape === 'ofRequest');
      const [, needed = 'NOTHING'] = /which needs (\w+) in/.exec(output) ?? [];
      const more = { [needed]: rabbitmq.url };
      await expect(node(crash(shape), more)).rejects.toMatchObject({ signal: 'SIGKILL' });
      // These two keep no connection to the broker, so recovery must leave none open, and the process ends by itself.
      const ends = ['perSend', 'ofRequest'].includes(shape);
      const script = `require('./src/${shape}');
const server = require('http').createServer().listen(0, '127.0.0.1');
if (${ends}) process.on('SIGTERM', () => server.close(() => require('./src/db').db.destroy()));`;
      const restarted = spawn('node', ['-e', script], { cwd, env: { PATH: process.env.PATH, ...env, ...more } });
      onTestFinished(() => restarted.kill('SIGKILL'));
      let log = '';
      restarted.stderr.on('data', (text) => (log += text));
      restarted.stdout.resume();
      const unsent = () => query(database.url, "SELECT 1 FROM outbox WHERE status <> 'sent'");
      await vi.waitFor(async () => expect(await unsent(), `${shape}: ${log}`).toEqual([]), 30_000);
      restarted.kill('SIGTERM');
      expect(await once(restarted, 'close')).toEqual(ends ? [0, null] : [null, 'SIGTERM']);
      expect(log).toMatch(/^outbox: recovered '.*\n$/);
      await run('rewrite', shape, '--undo', '--write');
      expect(read(`src/${shape}.js`)).toBe(files[`src/${shape}.js`]);
    }

    await vi.waitFor(() => expect(arrived).toEqual(['lazy', 'perSend', 'guarded', 'ofRequest']), 30_000);
    expect(await reader.hget(`own:${name}:1`, 'data')).toContain('subclass');
    expect([await reader.llen(`own:${name}:wait`), await reader.xlen(`own:${name}`)]).toEqual([1, 1]);
  },
);
