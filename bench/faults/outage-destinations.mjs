// A queue or a topic on each broker. `read` returns its events in the broker's order. Nothing consumes before, so no copy is a redelivery.
import { createRequire } from 'node:module';
import { asAdmin, brokers, clientOf, onChannel } from './brokers.mjs';

const { Queue } = createRequire(new URL('../../test/tools/package.json', import.meta.url))('bullmq');

/** Resolves when `subscribe` has passed on this many bodies. */
function collect(count, subscribe) {
  const events = [];
  return new Promise((resolve, reject) => {
    if (count === 0) resolve(events);
    subscribe((body) => events.push(JSON.parse(body)) === count && resolve(events)).catch(reject);
  });
}

export const destinations = {
  rabbitmq: {
    create: (url, name) => onChannel(url, (channel) => channel.assertQueue(name, { durable: true })),
    read: (url, name) => onChannel(url, async (channel) => {
      const { messageCount } = await channel.checkQueue(name);
      return collect(messageCount, (add) => channel.consume(name, ({ content }) => add(content), { noAck: true }));
    }),
  },
  kafka: {
    create: brokers.kafka.prepare,
    async read(url, name) {
      const ends = await asAdmin(url, (admin) => admin.fetchTopicOffsets(name));
      const consumer = clientOf(url).consumer({ groupId: name });
      await consumer.connect();
      await consumer.subscribe({ topics: [name], fromBeginning: true });
      const count = ends.reduce((sum, { high }) => sum + Number(high), 0);
      return collect(count, (add) => consumer.run({ eachMessage: async ({ message }) => add(message.value) })).finally(() => consumer.disconnect());
    },
  },
  redis: {
    create: () => undefined,
    async read(url, name) {
      const queue = new Queue(name, { connection: { url } });
      const jobs = await queue.getWaiting().finally(() => queue.close());
      return jobs.sort((one, other) => one.id - other.id).map(({ data }) => data);
    },
  },
};
