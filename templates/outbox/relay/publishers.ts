import { AmqpPublisher } from '../brokers/amqp/publisher.js';
import { BullPublisher } from '../brokers/bull/bull-publisher.js';
import { BullmqPublisher } from '../brokers/bull/bullmq-publisher.js';
import { CallPublisher } from '../brokers/call/publisher.js';
import { ConfluentPublisher } from '../brokers/kafka/confluent-publisher.js';
import { EventBridgePublisher } from '../brokers/aws/eventbridge-publisher.js';
import { HttpPublisher } from '../brokers/http/publisher.js';
import { IoredisPublisher } from '../brokers/redis/ioredis-publisher.js';
import { KafkajsPublisher } from '../brokers/kafka/kafkajs-publisher.js';
import { NatsIoPublisher } from '../brokers/nats/nats-io-publisher.js';
import { NatsPublisher } from '../brokers/nats/nats-publisher.js';
import { NestPublisher } from '../brokers/nest/publisher.js';
import type { FindProvider } from '../dispatch/relay/process/find-provider.js';
import type { Publisher } from '../brokers/shared/publisher.js';
import { PubsubPublisher } from '../brokers/google-pubsub/publisher.js';
import { RedisPublisher } from '../brokers/redis/node-redis-publisher.js';
import { ServiceBusPublisher } from '../brokers/service-bus/publisher.js';
import { setting } from '../dispatch/relay/process/setting.js';
import { SnsPublisher } from '../brokers/aws/sns-publisher.js';
import { SqsPublisher } from '../brokers/aws/sqs-publisher.js';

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
