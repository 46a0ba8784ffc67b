// What each client tells of its broker without a connection.
import { SQSClient } from '@aws-sdk/client-sqs';
import { ServiceBusClient } from '@azure/service-bus';
import { ClientProxyFactory, Transport } from '@nestjs/microservices';
import { Cluster, Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { amqpServerAt } from '../../../packages/runtime/src/brokers/amqp/address.js';
import { awsServerOf, learnServer } from '../../../packages/runtime/src/brokers/aws/client-server.js';
import { kafkaServerAt } from '../../../packages/runtime/src/brokers/kafka/client-server.js';
import { nestServerOf } from '../../../packages/runtime/src/brokers/nest/client-server.js';
import { serverOf } from '../../../packages/runtime/src/brokers/redis/client-server.js';
import {
  serviceBusServerAt,
  serviceBusServerOf,
} from '../../../packages/runtime/src/brokers/service-bus/client-server.js';
import { compareServers } from '../../../packages/runtime/src/brokers/shared/same-server.js';

const nest = (name, options) => nestServerOf(ClientProxyFactory.create({ transport: Transport[name], options }));
const cluster = (...hosts) =>
  serverOf(
    new Cluster(
      hosts.map((host) => ({ host, port: 7000 })),
      { lazyConnect: true },
    ),
  );
const sentinel = (host) => serverOf(new Redis({ sentinels: [{ host }], name: 'main', lazyConnect: true }));
const key = (name) => `Endpoint=sb://${name}.example/;SharedAccessKeyName=a;SharedAccessKey=b`;
const sender = (name) => serviceBusServerOf(new ServiceBusClient(key(name)).createSender('orders'));
async function sqs(endpoint?) {
  const client = new SQSClient({ region: 'eu-west-1', endpoint });
  await learnServer(client);
  return awsServerOf(client);
}

it.each([
  [
    true,
    'a URL and the same options',
    amqpServerAt('amqp://me:p%40ss@Live/shop'),
    amqpServerAt({ hostname: 'live', vhost: 'shop' }),
  ],
  [false, 'two virtual hosts', amqpServerAt('amqp://live/shop'), amqpServerAt('amqp://live/staging')],
  [
    true,
    'two spellings of the default virtual host',
    amqpServerAt('amqp://live/%2F'),
    amqpServerAt('amqp://live:5672'),
  ],
  [true, 'lists that overlap', nest('RMQ', { urls: ['amqp://a', 'amqp://b'] }), amqpServerAt('amqp://b')],
  [
    false,
    'lists that do not',
    nest('KAFKA', { client: { brokers: ['a:9092'] } }),
    kafkaServerAt({ 'bootstrap.servers': 'b, c' }),
  ],
  [
    true,
    'two kinds of settings for Kafka',
    kafkaServerAt({ brokers: ['c:9092'] }),
    kafkaServerAt({ 'metadata.broker.list': 'b, c' }),
  ],
  [false, 'two servers of MQTT', nest('MQTT', { url: 'mqtt://live' }), nest('MQTT', {})],
  [false, "two servers of Nest's Redis", nest('REDIS', { host: 'live' }), nest('REDIS', { host: 'staging' })],
  [false, 'two ports of TCP', nest('TCP', { port: 1 }), nest('TCP', { port: 2 })],
  [true, 'two lists of one Redis Cluster', cluster('a', 'b'), cluster('b', 'c')],
  [false, 'two Redis Clusters', cluster('a'), cluster('b')],
  [false, 'two Sentinels', sentinel('a'), sentinel('b')],
  [true, "a sender and the relay's key", sender('live'), serviceBusServerAt(key('live'))],
  [false, 'two namespaces', sender('live'), serviceBusServerAt('staging.example')],
  [true, 'two endpoints of AWS', await sqs(), await sqs('https://vpce-1.sqs.eu-west-1.vpce.amazonaws.com')],
  [false, 'AWS and an emulator', await sqs(), await sqs('http://127.0.0.1:9324')],
])('one server (%s): %s', (isSame, _, meant, actual) => {
  expect([meant?.address, actual?.address]).toEqual([expect.any(String), expect.any(String)]);
  expect(compareServers({ transport: 'any' }, meant, actual) === null).toBe(isSame);
});

it('a function that finds the brokers gives no address', () => {
  expect(kafkaServerAt({ brokers: () => ['a:9092'] })).toBeUndefined();
});
