// Finds the namespace of Service Bus that a sender belongs to.
import { propertyOf } from '../../common/reflection.js';
import type { BrokerServer } from '../../message/delivery.js';
import { toServer } from '../shared/same-server.js';

/** Takes a connection string, or the host of a namespace. */
export function serviceBusServerAt(address: unknown): BrokerServer | undefined {
  if (typeof address !== 'string') return undefined;
  return toServer(/\bEndpoint\s*=([^;]*)/i.exec(address)?.[1] ?? address, 5671);
}

export function serviceBusServerOf(sender: unknown): BrokerServer | undefined {
  return serviceBusServerAt(propertyOf(propertyOf(propertyOf(sender, '_context'), 'config'), 'endpoint'));
}
