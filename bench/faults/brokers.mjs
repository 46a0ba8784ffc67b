// What the harness asks of a broker: a place that a fanout of `name` reaches, once for each consumer.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { consumers } from './verdict.mjs';

export const brokers = {
  rabbitmq: {
    title: 'RabbitMQ',
    relay: { transport: 'amqp', setting: 'AMQP_URL', route: "{ transport: 'amqp', exchange: process.env.EXCHANGE, routingKey: 'order.placed' }" },
    prepare: (url, name) => onChannel(url, async (channel) => {
      await channel.assertExchange(name, 'fanout', { durable: true });
      for (const queue of queuesOf(name)) {
        await channel.assertQueue(queue, { durable: true });
        await channel.bindQueue(queue, name, '');
      }
    }),
    /** Messages that no consumer has in its hands. */
    countWaiting: (url, name) => onChannel(url, async (channel) => {
      let sum = 0;
      for (const queue of queuesOf(name)) sum += (await channel.checkQueue(queue)).messageCount;
      return sum;
    }),
    remove: (url, name) => onChannel(url, async (channel) => {
      for (const queue of queuesOf(name)) await channel.deleteQueue(queue);
      await channel.deleteExchange(name);
    }),
    /** Runs `handle` for each message, some at once. What it throws for comes again. */
    async consume(url, { name, consumer, atOnce }, handle) {
      // One that is just starting may take the connection and never answer.
      const patience = setTimeout(() => process.exit(1), 15_000);
      const connection = await connect(url);
      connection.on('error', () => undefined);
      connection.on('close', () => process.exit(1)); // what runs it starts it again
      const channel = await connection.createChannel();
      await channel.prefetch(atOnce);
      await channel.consume(`${name}.${consumer}`, (message) => handle(message.content.toString()).then(() => channel.ack(message), () => channel.nack(message)));
      clearTimeout(patience);
    },
  },
  kafka: {
    title: 'Kafka',
    relay: { transport: 'kafkajs', setting: 'KAFKA_BROKERS', route: "{ transport: 'kafka', topic: process.env.EXCHANGE }" },
    prepare: (url, name) => asAdmin(url, (admin) => admin.createTopics({ topics: [{ topic: name, numPartitions: 4 }] })),
    /** Messages that no consumer has dealt with. A broker that has just started does not know yet. */
    countWaiting: (url, name) => untilKnown(() => asAdmin(url, async (admin) => {
      const ends = new Map((await admin.fetchTopicOffsets(name)).map(({ partition, high }) => [partition, Number(high)]));
      const done = await Promise.all(consumers.map((consumer) => admin.fetchOffsets({ groupId: `${name}.${consumer}`, topics: [name] })));
      return done.flatMap(([topic]) => topic.partitions).reduce((sum, { partition, offset }) => sum + ends.get(partition) - Math.max(0, Number(offset)), 0);
    })),
    remove: (url, name) => asAdmin(url, (admin) => admin.deleteTopics({ topics: [name] })),
    /** Runs `handle` for each message, one after another in each partition. What it throws for comes again. */
    async consume(url, { name, consumer }, handle) {
      const group = clientOf(url).consumer({ groupId: `${name}.${consumer}`, sessionTimeout: 6_000, heartbeatInterval: 1_000 });
      group.on(group.events.CRASH, () => process.exit(1)); // what runs it starts it again
      await group.connect();
      await group.subscribe({ topics: [name], fromBeginning: true });
      await group.run({ partitionsConsumedConcurrently: 4, autoCommitThreshold: 100, eachMessage: ({ message }) => handle(message.value.toString()) });
    },
  },
};

brokers['kafka-cluster'] = {
  ...brokers.kafka,
  title: 'Kafka with two brokers',
  prepare: (url, name) => asAdmin(url, (admin) => admin.createTopics({ topics: [{ topic: name, numPartitions: 4, replicationFactor: 2 }] })),
  /** Whether both brokers lead a partition of the topic. */
  isBalanced: (url, name) => untilKnown(() => asAdmin(url, async (admin) => {
    const { topics: [{ partitions }] } = await admin.fetchTopicMetadata({ topics: [name] });
    return new Set(partitions.map(({ leader }) => leader)).size === 2;
  })),
};

const queuesOf = (name) => consumers.map((consumer) => `${name}.${consumer}`);
export const clientOf = (url) => new Kafka({ clientId: 'faults', brokers: [url], logLevel: logLevel.NOTHING });

export async function onChannel(url, work) {
  const connection = await connect(url);
  try {
    return await work(await connection.createChannel());
  } finally {
    await connection.close();
  }
}

export async function asAdmin(url, work) {
  const admin = clientOf(url).admin();
  await admin.connect();
  try {
    return await work(admin);
  } finally {
    await admin.disconnect();
  }
}

async function untilKnown(ask) {
  for (let tries = 0; ; tries += 1) {
    try {
      return await ask();
    } catch (error) {
      if (error.retriable !== true || tries === 60) throw error;
      await sleep(500);
    }
  }
}
