import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { Aedes } from 'aedes';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { callBus } from '../../../packages/runtime/src/brokers/call/bus.js';
import { project, script } from '../../rewrite/typescript/publish-kit.js';
import { query } from '../../query.js';
import { freshDatabase, service } from '../service.js';

const [database, redis] = [await freshDatabase(), await service('redis')];
const stream = randomUUID();

const bus = `const Redis = require('ioredis');
const mqtt = require('mqtt');
const redis = new Redis(process.env.REDIS_URL);
const waiting = [];
async function flush() {
  for (const event of waiting.splice(0)) await redis.xadd('${stream}', '*', 'body', JSON.stringify(event));
}
exports.collect = async (event) => {
  waiting.push(event);
  if (waiting.length > 1) await flush();
};
exports.client = mqtt.connect(process.env.MQTT_URL, { clientId: 'near' + process.pid });`;

const far = "exports.client = require('mqtt').connect(process.env.MQTT_URL, { clientId: 'far' + process.pid });";

const handlers = {
  buffered: "await collect({ id });\n  await db('loans').insert({ id: flag });",
  both: `await new Promise((ok, no) => { client.publish('due', JSON.stringify({ id }), { qos: 1 }, (error) => (error ? no(error) : ok())); });
  await client.publishAsync('lent', JSON.stringify({ id }), { qos: 1 });
  await tellFar(id);`,
};

const main = `(async () => {
  const { db } = require('./src/db');
  const { buffered, both } = require('./src/loans');
  await db.raw('CREATE TABLE loans (id int)');
  await db.migrate.latest({ directory: 'migrations' });
  await buffered(1, 0);
  await buffered(2, 'no number').catch(() => {});
  await both(4);
  await db.destroy();
  process.exit();
})();`;

it.skipIf(!database.available || !redis.available)(
  'the relay repeats the entry of a buffer, and calls of two MQTT clients',
  async () => {
    const broker = await Aedes.createBroker();
    const server = createServer(broker.handle).listen(0, '127.0.0.1');
    const reader = new Redis(redis.url);
    await once(server, 'listening');
    onTestFinished(async () => {
      broker.close();
      server.close();
      await reader.del(stream);
      reader.disconnect();
    });
    const published: string[] = [];
    const describe = (body: unknown): string => {
      const { id, eventId } = JSON.parse(String(body));
      return `${id} ${eventId}`;
    };
    broker.on('publish', ({ topic, payload }, sender) => {
      if (sender !== null) published.push(`${sender.id.replace(/\d+/, '')} ${topic} ${describe(payload)}`);
    });
    const arrived = async (): Promise<string[]> =>
      [...(await reader.xrange(stream, '-', '+')).map(([, [, body]]) => describe(body)), ...published].sort();

    const { cwd, agree, run, stages } = await project(
      {
        ...script("const { collect, client } = require('./bus');\nconst { tellFar } = require('./tell');", handlers),
        'src/db.js':
          "const knex = require('knex');\nexports.db = knex({ client: 'pg', connection: process.env.DATABASE_URL });\n",
        'src/bus.js': bus,
        'src/far.js': far,
        'src/tell.js':
          "const { client } = require('./far');\nexports.tellFar = (id) => client.publishAsync('lent', JSON.stringify({ id }), { qos: 1 });",
      },
      ['ioredis', 'mqtt'],
    );
    const outputs = [await agree('buffered'), await agree('both')];
    expect(await stages(), outputs.join()).toEqual(['buffered dual-publish', 'both dual-publish']);
    await run('relay', '--repeat', '--force', 'the test subscribes', '--write');

    symlinkSync(path.resolve(import.meta.dirname, '../../../node_modules'), path.join(cwd, 'node_modules'));
    const env = {
      DATABASE_URL: database.url,
      REDIS_URL: redis.url,
      MQTT_URL: `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`,
      OUTBOX_CUT_OVER_AT: '2000-01-01T00:00:00Z',
    };
    await promisify(execFile)(process.execPath, ['-e', main], { cwd, env, timeout: 60_000 });
    const legacy = await arrived();
    expect(legacy.map((each) => each.replace(/ [\da-f-]{36}$/, ''))).toEqual([
      '1',
      '2',
      'far lent 4',
      'near due 4',
      'near lent 4',
    ]);

    const relay = spawn(process.execPath, ['src/outbox/relay/main.js'], { cwd, env, stdio: 'ignore' });
    onTestFinished(() => void relay.kill('SIGKILL'));
    await vi.waitFor(async () => expect(await arrived()).toEqual([...legacy, ...legacy].sort()), { timeout: 30_000 });
    const unsent = "SELECT id FROM outbox WHERE status <> 'sent'";
    await vi.waitFor(async () => expect(await query(database.url, unsent)).toEqual([]), { timeout: 30_000 });
  },
);

it('puts the id where the client has its message', () => {
  const given = { args: [{ id: 1 }] };
  const sent = (idIn: string | false): unknown =>
    callBus('a.start', 0, { idIn }).read({ method: 'start', args: [given] }, () => 'e').args[0];
  expect([sent('args.0'), sent(false)]).toEqual([{ args: [{ id: 1, eventId: 'e' }] }, { args: [{ id: 1 }] }]);
});
