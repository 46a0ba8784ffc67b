import { AmqpPublisher } from './amqp-publisher.js';
import { BullPublisher } from './bull-publisher.js';
import { BullmqPublisher } from './bullmq-publisher.js';
import { CallPublisher } from './call-publisher.js';
import { ConfluentPublisher } from './confluent-publisher.js';
import { EventBridgePublisher } from './eventbridge-publisher.js';
import { HttpPublisher } from './http-publisher.js';
import { IoredisPublisher } from './ioredis-publisher.js';
import { KafkajsPublisher } from './kafkajs-publisher.js';
import { NatsIoPublisher } from './nats-io-publisher.js';
import { NatsPublisher } from './nats-publisher.js';
import { NestPublisher } from './nest-publisher.js';
import type { FindProvider } from './find-provider.js';
import type { Publisher } from './publisher.js';
import { PubsubPublisher } from './pubsub-publisher.js';
import { RedisPublisher } from './redis-publisher.js';
import { ServiceBusPublisher } from './service-bus-publisher.js';
import { setting } from './setting.js';
import { SnsPublisher } from './sns-publisher.js';
import { SqsPublisher } from './sqs-publisher.js';

/** The publishers, by transport. The first that knows a route serves it. */
export const createPublishers: (find: FindProvider) => Publisher[] = (find) => [
  new NestPublisher(find),
  new AmqpPublisher(setting('AMQP_URL', 'amqp://user:password@host:5672/vhost')),
  new KafkajsPublisher({
    clientId: 'outbox-relay',
    brokers: setting('KAFKA_BROKERS', 'host:9092,host:9092').split(','),
  }),
  new ConfluentPublisher({
    kafkaJS: { clientId: 'outbox-relay', brokers: setting('KAFKA_BROKERS', 'host:9092,host:9092').split(',') },
  }),
  new IoredisPublisher(setting('REDIS_URL', 'redis://host:6379')),
  new RedisPublisher(setting('REDIS_URL', 'redis://host:6379')),
  new BullmqPublisher(setting('REDIS_URL', 'redis://host:6379')),
  new BullPublisher(setting('REDIS_URL', 'redis://host:6379')),
  new HttpPublisher(),
  new NatsPublisher({ servers: setting('NATS_URL', 'host:4222,host:4222').split(',') }),
  new NatsIoPublisher({ servers: setting('NATS_URL', 'host:4222,host:4222').split(',') }),
  new SnsPublisher(),
  new SqsPublisher(),
  new EventBridgePublisher(),
  new PubsubPublisher(),
  new ServiceBusPublisher(setting('SERVICE_BUS_CONNECTION', 'Endpoint=sb:…;SharedAccessKeyName=…;SharedAccessKey=…')),
  new CallPublisher(find),
];
