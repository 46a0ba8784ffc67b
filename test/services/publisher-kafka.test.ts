import { connect } from 'node:net';
import type { ISocketFactory } from 'kafkajs';
import { describe, expect, it } from 'vitest';
import { KafkajsPublisher } from '../../templates/outbox/relay/kafkajs-publisher.js';
import { kafka, testKafkaPublisher } from './kafka-publishers.js';
import { messageOf, outcomeOf, publishWhenBack } from './publisher-kit.js';

describe('the publisher to Kafka with kafkajs', () => {
  testKafkaPublisher(async (broker, options = {}) => new KafkajsPublisher({ brokers: [broker] }, options));
});

it.skipIf(!kafka.available)('KafkajsPublisher sends a batch by one request for each topic', async () => {
  let produceRequests = 0;
  /** Each request begins with its length and the number of its kind, which is 0 to produce. */
  const socketFactory: ISocketFactory = ({ host, port, onConnect }) => {
    const socket = connect(port, host, onConnect);
    const write = socket.write.bind(socket) as (data: Buffer) => boolean;
    return Object.assign(socket, {
      write: (data: Buffer) => {
        if (data.readInt16BE(4) === 0) produceRequests += 1;
        return write(data);
      },
    });
  };
  const publisher = new KafkajsPublisher({ brokers: [kafka.url], socketFactory });
  await Promise.all(
    ['orders', 'refunds'].map((topic) => publishWhenBack(publisher, { transport: 'kafka', topic }, messageOf())),
  );
  produceRequests = 0;
  const outcomes = await Promise.all(
    Array.from({ length: 100 }, (_, index) =>
      outcomeOf(publisher, { transport: 'kafka', topic: index % 4 === 0 ? 'refunds' : 'orders' }),
    ),
  );
  expect(new Set(outcomes)).toEqual(new Set(['sent']));
  expect(produceRequests).toBe(2);
  await publisher.close();
});
