import { propertyOf } from '../../common/reflection.js';
import { redisOfQueue } from '../redis/client-server.js';
import { assertUsable } from '../redis/client-state.js';
import type { Resender } from '../shared/resender.js';
import { addCapturedJob } from './stored-job.js';

type Queue = Parameters<typeof addCapturedJob>[0];

/** Lets recovery add a stored job to the service's BullMQ or Bull queue. */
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
