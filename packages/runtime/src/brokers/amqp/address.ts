// Reads the address of RabbitMQ from a client's settings.
import { unescape } from 'querystring';
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer, toUrl } from '../shared/same-server.js';

/** Takes the URL, options or list of them that RabbitMQ's clients connect with. */
export function amqpServerAt(configured: unknown): BrokerServer | undefined {
  const server = toServer(configured, 5672);
  const [first] = [configured].flat();
  const given = propertyOf(first, 'url') ?? first;
  const path = toUrl(given)?.pathname.slice(1) ?? propertyOf(given, 'vhost');
  return server && { ...server, virtualHost: unescape(typeof path === 'string' ? path : '') || '/' };
}
