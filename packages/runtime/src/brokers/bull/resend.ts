import { propertyOf } from '../../common/reflection.js';
import type { CapturedRoute } from '../../message/delivery.js';
import { redisOfQueue, serverOf } from '../redis/client-server.js';
import { assertUsable } from '../redis/client-state.js';
import type { Resender } from '../shared/resender.js';
import { addCapturedJob } from './stored-job.js';

type Queue = Parameters<typeof addCapturedJob>[0];

/** Lets recovery add a stored job to the service's BullMQ or Bull queue. */
export const jobResender: Resender = {
  order: 'connection',
  serverOf: (queue, route) => serverOf(clientOf(queue, route)),
  fits(queue, { delivery: { destination, prefix = '' } }) {
    const own = propertyOf(propertyOf(queue, 'opts'), 'prefix') ?? propertyOf(queue, 'keyPrefix') ?? 'bull';
    return propertyOf(queue, 'name') === destination && own === prefix;
  },
  async send(queue, message, route) {
    assertUsable(clientOf(queue, route));
    await addCapturedJob(queue as Queue, message.delivery.name ?? '', message);
  },
};

function clientOf(queue: unknown, { transport }: CapturedRoute): unknown {
  return transport === 'bull' ? propertyOf(queue, 'client') : redisOfQueue(queue);
}
