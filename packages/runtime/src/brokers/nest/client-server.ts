// Finds the broker that a ClientProxy is configured for. A custom transport tells none.
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { amqpServerAt } from '../amqp/address.js';
import { toServer } from '../shared/same-server.js';
import { isInstance } from './instances.js';

export function nestServerOf(client: unknown): BrokerServer | undefined {
  const own = (name: string): unknown => propertyOf(client, name);
  const option = (name: string): unknown => propertyOf(own('options'), name);
  if (isInstance(client, 'ClientRMQ')) return amqpServerAt(option('urls') ?? 'amqp://localhost');
  if (isInstance(client, 'ClientKafka')) return toServer(own('brokers'), 9092);
  if (isInstance(client, 'ClientNats')) return toServer(option('servers') ?? option('url') ?? 'localhost', 4222);
  if (isInstance(client, 'ClientTCP')) return toServer(client, 3000);
  const options = { host: option('host') ?? option('hostname') ?? 'localhost', port: option('port') };
  if (isInstance(client, 'ClientMqtt')) return toServer(option('servers') ?? option('url') ?? options, 1883);
  return isInstance(client, 'ClientRedis')
    ? toServer(option('sentinels') ?? option('url') ?? options, 6379)
    : undefined;
}
