// Checks a Redis client before recovery adds a job or sends a command through it.
import { propertyOf } from '../../common/reflection.js';
import { BrokerDown } from '../shared/publisher.js';

/** Throws if a client would only queue the command. */
export function assertUsable(client: unknown): void {
  // A command that times out stays in the offline queue of ioredis, so each attempt would arrive in the end.
  if (Number(propertyOf(client, 'retryAttempts')) > 0)
    throw new BrokerDown('its client has lost the connection to Redis');
}
