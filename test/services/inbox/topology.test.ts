// Draws who subscribes to what, and compares the work that is done with an inbox and without one.
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import path from 'node:path';
import amqp from 'amqplib';
import { connect, headers } from 'nats';
import { expect, it, onTestFinished } from 'vitest';
import { placeRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { createRandom } from '../../oracle/grammar.js';
import { service } from '../service.js';
import { repetitions } from '../../repetitions.js';

const [postgresql, mariadb, rabbitmq, nats] = await Promise.all(
  ['postgres', 'mariadb', 'rabbitmq', 'nats'].map((name) => service(name)),
);
const isAvailable = [postgresql, mariadb, rabbitmq, nats].every((each) => each.available);

function drawTopology(seed) {
  const random = createRandom(seed);
  const pick = (...list) => list[Math.floor(random() * list.length)];
  const queues = Array.from({ length: pick(1, 2, 3) }, (_, at) => {
    const options = {
      consumers: pick(['Mail.send'], ['Mail.send', 'Mail.count']),
      failsOnce: pick(false, false, true),
    };
    if (pick(true, false)) return [{ ...options, queue: `shared${at}`, isShared: true, replicas: [0, 1] }];
    return [0, 1].map((replica) => ({ ...options, queue: `own${at}-${replica}`, replicas: [replica] }));
  }).flat();
  const messages = [0, 1, 2].flatMap((event) => {
    const first = { event, key: 'placed', text: `order ${event}`, copies: pick(0, 1, 2) };
    const followUps = [{ text: `part 1 of ${event}` }, { text: `part 2 of ${event}` }, { key: 'forwarded' }];
    return [first, ...followUps.filter(() => pick(true, false)).map((each) => ({ ...first, ...each }))];
  });
  return {
    broker: pick('amqp', 'nats'),
    kind: pick('claim', 'claim', 'transaction'),
    isInBody: pick(true, false),
    queues,
    messages,
  };
}

async function startReplicas(engine) {
  const { folder } = placeRuntime('typeorm', engine);
  const database = await createDatabase(engine, { postgresql, mariadb }[engine].url);
  const urls = JSON.stringify({ database: database.url, amqp: rabbitmq.url, nats: nats.url });
  const [script, stdio] = [
    path.join(import.meta.dirname, 'topology-replica.cjs'),
    ['ignore', 'ignore', 'inherit', 'ipc'],
  ];
  const replicas = [folder, folder].map((each) => fork(script, [each, urls], { stdio }));
  onTestFinished(async () => {
    for (const each of replicas) each.kill('SIGKILL');
    await database.drop();
    rmSync(folder, { recursive: true });
  });
  await Promise.all(replicas.map((each) => once(each, 'message')));
  return replicas;
}

async function connectSenders() {
  const [connection, client] = [await amqp.connect(rabbitmq.url), await connect({ servers: nats.url })];
  onTestFinished(() => Promise.all([connection.close(), client.close()]));
  const channel = await connection.createChannel();
  return {
    amqp: (key, body, eventId) => channel.publish('amq.topic', key, body, { headers: { eventId } }),
    nats(key, body, eventId) {
      const given = headers();
      given.set('eventId', eventId ?? '');
      client.publish(key, body, { headers: given });
    },
  };
}

/** Returns the work that was done, sorted. */
async function run(replicas, senders, { broker, kind, isInBody, queues, messages }, hasCopies) {
  const [topic, ...ids] = Array.from({ length: 4 }, () => randomUUID());
  for (const queue of queues)
    for (const at of queue.replicas) {
      replicas[at].send({ ...queue, broker, topic, kind });
      await once(replicas[at], 'message');
    }
  const reports = [];
  for (const each of replicas) each.on('message', (report) => reports.push(report));
  const sent = messages.flatMap((each) => Array(hasCopies ? 1 + each.copies : 1).fill(each));
  for (const { event, key, text } of sent) {
    const body = Buffer.from(JSON.stringify({ text, eventId: isInBody ? ids[event] : undefined }));
    senders[broker](`${topic}.${key}`, body, isInBody ? undefined : ids[event]);
  }
  const countDelivered = () => reports.filter((each) => each.isDelivered).length;
  await expect.poll(countDelivered, { timeout: 120_000, interval: 10 }).toBe(sent.length * queues.length);
  for (const each of replicas) each.removeAllListeners('message');
  return reports.flatMap(({ done }) => done ?? []).sort();
}

it.skipIf(!isAvailable).each([{ engine: 'postgresql', from: 0 }, ...repetitions({ engine: 'mariadb', from: 100 })])(
  'an inbox skips the copies and nothing else: $engine',
  async ({ engine, from }) => {
    const [replicas, senders] = [await startReplicas(engine), await connectSenders()];
    for (let seed = from; seed < from + 10; seed++) {
      const topology = drawTopology(seed);
      const expected = await run(replicas, senders, { ...topology, kind: 'none' }, false);
      for (const hasCopies of [false, true])
        expect(
          await run(replicas, senders, topology, hasCopies),
          `seed ${seed}, ${topology.kind}, copies: ${hasCopies}`,
        ).toEqual(expected);
    }
  },
);
