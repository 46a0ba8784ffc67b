import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { ClientRMQ, ServerRMQ, type RmqContext } from '@nestjs/microservices';
import Bull from 'bull';
import * as bullmq from 'bullmq';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { bullBus } from '../../../packages/runtime/src/brokers/bull/bull-bus.js';
import { bullmqBus } from '../../../packages/runtime/src/brokers/bull/bullmq-bus.js';
import { nestBus } from '../../../packages/runtime/src/brokers/nest/bus.js';
import type { Bus, ClientCall } from '../../../packages/runtime/src/core/capture/capture.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { messageIdOf } from '../../../packages/runtime/src/inbox/message-id.js';
import { withOutbox } from '../../../packages/runtime/src/scope/api.js';
import { eventually } from '../relay/relay-kit.js';
import { service } from '../service.js';

const [redis, rabbitmq] = await Promise.all([service('redis'), service('rabbitmq')]);
const { eventId } = integrationEvent({});

/** Returns the arguments with which a default scope makes a call. */
function quietly<Args>(bus: Bus, call: ClientCall): Promise<Args> {
  return withOutbox({ stage: 'dual-publish', events: [], quiet: true }, () =>
    Promise.resolve(bus.read(call, () => eventId).args as Args),
  );
}

type Work = (job: bullmq.Job) => Promise<void>;

function ofBullmq({ Queue, Worker }: typeof bullmq) {
  return (name: string, work: Work): bullmq.Queue => {
    const { hostname, port } = new URL(redis.url);
    const connection = { host: hostname, port: Number(port) };
    const [queue, worker] = [new Queue(name, { connection }), new Worker(name, work, { connection })];
    onTestFinished(async () => {
      await worker.close();
      await queue.obliterate({ force: true });
      await queue.close();
    });
    return queue;
  };
}

function ofBull(name: string, work: Work): bullmq.Queue {
  const queue = new Bull(name, redis.url);
  void queue.process('*', (job) => work(job as unknown as bullmq.Job));
  onTestFinished(() => queue.obliterate({ force: true }).then(() => queue.close()));
  return queue as unknown as bullmq.Queue;
}

describe.skipIf(!redis.available)("a default scope's job", () => {
  it.each([
    ['BullMQ', bullmqBus, () => ofBullmq(bullmq)],
    ['BullMQ 4', bullmqBus, () => ofBullmq(createRequire(import.meta.url)('bullmq-4'))],
    ['Bull', bullBus, () => ofBull],
  ])(
    'reaches a worker of %s with its own number, its data and its id, which no fan-out shares',
    async (_, bus, load) => {
      const open = load();
      const jobs: bullmq.Job[] = [];
      const warnings = open(randomUUID(), (job) => Promise.resolve(void jobs.push(job)));
      const storms = open(randomUUID(), async (job) => {
        jobs.push(job);
        for (const at of ['east', 'west']) await warnings.add(job.name, { ...job.data, at }, job.opts);
      });
      const call = { client: storms, method: 'add', args: ['storm', { force: 9 }] };
      await storms.add(...(await quietly<[string, object, object]>(bus, call)));
      await eventually(
        () => jobs.length,
        (count) => count === 3,
      );
      expect([jobs[0]?.id, jobs[0]?.data, messageIdOf(jobs[0])]).toEqual(['1', { force: 9 }, eventId]);
      expect(new Set(jobs.map(messageIdOf)).size).toBe(3);
    },
  );
});

it.skipIf(!rabbitmq.available)(
  "a default scope's event reaches Nest's handler with its id in the context",
  async () => {
    const options = { urls: [rabbitmq.url], queue: randomUUID(), queueOptions: { autoDelete: true } };
    const [client, server] = [new ClientRMQ(options), new ServerRMQ(options)];
    onTestFinished(() => client.close().then(() => server.close()));
    const seen: { payload: unknown; context: RmqContext }[] = [];
    server.addHandler('storm', (payload, context) => Promise.resolve(void seen.push({ payload, context })), true);
    await new Promise((resolve) => void server.listen(resolve));
    const call = { client, method: 'emit', args: ['storm', { force: 9 }] };
    await lastValueFrom(client.emit(...(await quietly<[string, object]>(nestBus, call))), { defaultValue: null });
    await eventually(
      () => seen.length,
      (count) => count === 1,
    );
    expect([seen[0]?.payload, messageIdOf(seen[0])]).toEqual([{ force: 9 }, eventId]);
  },
);
