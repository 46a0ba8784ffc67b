import amqp from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it } from 'vitest';
import { ownBroker, service } from '../services/service.js';

const rabbitmq = await service('rabbitmq');
const kafka = await service('kafka');

describe.skipIf(!rabbitmq.available)('the RabbitMQ of the tests', () => {
  it('can be stopped, killed and started again with its data', async () => {
    const broker = await ownBroker();
    await store(broker.url, 'kept');
    await broker.stop();
    await expect(amqp.connect(broker.url)).rejects.toThrow(/ECONNREFUSED/);
    await broker.start();
    expect(await fetchOne(broker.url)).toBe('kept');
    await store(broker.url, 'kept again');
    await broker.kill();
    await broker.start();
    expect(await fetchOne(broker.url)).toBe('kept again');
    await broker.remove();
  }, 180_000);
});

describe.skipIf(!kafka.available)('the Kafka of the tests', () => {
  it('can be stopped, killed and started again with its data', async () => {
    const broker = await ownBroker('kafka');
    await produce(broker.url, 'kept');
    await broker.stop();
    await expect(produce(broker.url, 'lost')).rejects.toThrow(/ECONNREFUSED/);
    await broker.start();
    await produce(broker.url, 'kept again');
    await broker.kill();
    await broker.start();
    expect(await consume(broker.url, 2)).toEqual(['kept', 'kept again']);
    await broker.remove();
  }, 180_000);
});

const client = (url: string, retries = 0): Kafka =>
  new Kafka({ brokers: [url], logLevel: logLevel.NOTHING, retry: { retries } });

async function produce(url: string, value: string): Promise<void> {
  const admin = client(url).admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'kept' }], waitForLeaders: true });
  await admin.disconnect();
  const producer = client(url).producer();
  await producer.connect();
  await producer.send({ topic: 'kept', messages: [{ value }] });
  await producer.disconnect();
}

async function consume(url: string, count: number): Promise<readonly string[]> {
  const consumer = client(url, 20).consumer({ groupId: 'test' });
  await consumer.connect();
  await consumer.subscribe({ topic: 'kept', fromBeginning: true });
  const values: string[] = [];
  await new Promise<void>((resolve) => {
    void consumer.run({
      eachMessage: ({ message }) => {
        values.push(String(message.value));
        if (values.length === count) resolve();
        return Promise.resolve();
      },
    });
  });
  await consumer.disconnect();
  return values;
}

async function store(url: string, text: string): Promise<void> {
  const connection = await amqp.connect(url);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('kept', { durable: true });
  channel.sendToQueue('kept', Buffer.from(text), { persistent: true });
  await channel.waitForConfirms();
  await connection.close();
}

async function fetchOne(url: string): Promise<string | null> {
  const connection = await amqp.connect(url);
  const channel = await connection.createChannel();
  const message = await channel.get('kept', { noAck: true });
  await connection.close();
  return message === false ? null : message.content.toString();
}
