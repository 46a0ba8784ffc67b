// A client that keeps dates, such as Agenda's, has to get them from a replay too.
import { expect, it, vi } from 'vitest';
import { callBus } from '../../packages/runtime/src/brokers/call/bus.js';
import { CallPublisher } from '../../packages/runtime/src/brokers/call/publisher.js';

async function replay(body: unknown, edit = (_options) => undefined) {
  const { messages } = callBus('Agenda.now', 1).read({ method: 'now', args: ['remind', body] }, () => 'e');
  const { payload, delivery } = JSON.parse(JSON.stringify(messages[0]));
  edit(delivery.options);
  const now = vi.fn();
  const route = { type: 'remind', transport: 'call', destinations: ['Agenda.now'], findClient: () => ({ now }) };
  await new CallPublisher(() => undefined).publishCaptured(route, { payload, delivery });
  return now.mock.calls[0][1];
}

it('gives a replayed call its dates, and leaves text that looks like one', async () => {
  const due = new Date(5_000);
  const body = { due, loans: [{ due }], text: due.toISOString() };

  expect(await replay(body)).toEqual({ ...body, eventId: 'e' });
  expect(await replay(due)).toEqual(due);
});

it('replays a row that names no dates', async () => {
  const replayed = await replay({ due: new Date(0) }, (options) => void delete options.dates);

  expect(replayed).toEqual({ due: '1970-01-01T00:00:00.000Z', eventId: 'e' });
});
