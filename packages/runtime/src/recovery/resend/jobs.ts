import { redisOfQueue } from '../../buses/redis-server.js';
import { propertyOf } from '../../driver-types.js';
import { addCapturedJob } from '../../relay/captured-jobs.js';
import type { Resender } from '../types.js';
import { assertUsable } from './redis-client.js';

type Queue = Parameters<typeof addCapturedJob>[0];

/** Adds a job to a Queue of BullMQ or Bull. */
export const jobResender: Resender = {
  order: 'connection',
  fits(queue, { delivery: { destination, prefix = '' } }) {
    const own = propertyOf(propertyOf(queue, 'opts'), 'prefix') ?? propertyOf(queue, 'keyPrefix') ?? 'bull';
    return propertyOf(queue, 'name') === destination && own === prefix;
  },
  async send(queue, message, route) {
    const client = route.transport === 'bull' ? propertyOf(queue, 'client') : redisOfQueue(queue);
    assertUsable(client, message.delivery, route);
    await addCapturedJob(queue as Queue, message.delivery.name ?? '', message);
  },
};
