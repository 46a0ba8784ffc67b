// Finds the NATS servers that a client is configured for. Those that a cluster announces later do not count.
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer } from '../shared/same-server.js';

/** Takes the options of `connect`. */
export function natsServerAt(options: unknown): BrokerServer | undefined {
  return toServer(propertyOf(options, 'servers') ?? { host: 'localhost', port: propertyOf(options, 'port') }, 4222);
}

/** A JetStream client has its connection in `nc`. */
export function natsServerOf(client: unknown): BrokerServer | undefined {
  const options = propertyOf(propertyOf(client, 'nc') ?? client, 'options');
  return options === undefined ? undefined : natsServerAt(options);
}
