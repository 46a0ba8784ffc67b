import { expect, it } from 'vitest';
import { ClientPublisher } from '../../../packages/runtime/src/dispatch/recovery/clients.js';
import { keepNewestClient } from '../../../packages/runtime/src/dispatch/recovery/newest-clients.js';
import { recoverWith } from '../../../packages/runtime/src/dispatch/recovery/recover-with.js';

it('takes the client of the last publish only where no lent one fits', async () => {
  const used = [];
  const resender = {
    fits: (client, { delivery }) => client.queue === delivery.destination,
    identify: (client) => client.origin,
    send: async (client) => void used.push(`${client.origin} ${client.queue}`),
  };
  const route = { type: 'lent', transport: 'bullmq' };
  const routes = new Map([['lent', { route, way: { client: 'queues', resender, takesNewestClient: true } }]]);
  const clock = { now: () => 0, after: () => () => undefined };
  const publisher = new ClientPublisher(routes, clock, 'bullmq');
  const send = (destination) => publisher.publishCaptured(route, { type: 'lent', delivery: { destination } });
  recoverWith('queues', (lend) => lend({ origin: 'lent', queue: 'reports' }));
  for (const queue of ['reports', 'mails']) keepNewestClient('lent', queue, { origin: 'newest', queue });

  await send('reports');
  await send('mails');

  expect(used).toEqual(['lent reports', 'newest mails']);
  await expect(send('texts')).rejects.toThrow("no client for 'texts'");
});
