import { randomUUID } from 'node:crypto';
import { setImmediate as turn } from 'node:timers/promises';
import { defer, of, Subject } from 'rxjs';
import { expect, test, vi } from 'vitest';
import { expectEvent, noteSend } from '../src/brokers/direct-publish.js';

function storedEvent() {
  const event = { eventId: randomUUID() };
  const onSent = vi.fn();
  expectEvent(event.eventId, onSent);
  return { event, onSent };
}

const down = new Error('down');
const fail = () => {
  throw down;
};

test.each<[string, boolean, object]>([
  ['a call that returns', true, { publish: () => false }],
  ['a call that throws', false, { publish: fail }],
  ['a promise that resolves', true, { publish: () => Promise.resolve() }],
  ['a promise that rejects', false, { publish: () => Promise.reject(down) }],
  ['a promise that stays open', false, { publish: () => new Promise(vi.fn()) }],
  ['a batch with a failed entry', false, { publish: () => Promise.resolve({ Failed: [{ Id: '1' }] }) }],
  ['events with a failed entry', false, { publish: () => Promise.resolve({ FailedEntryCount: 1 }) }],
  ['a request that is not sent yet', false, { publish: () => ({ promise: fail }) }],
  ['a confirm', true, { waitForConfirms: fail, publish: (...args) => args[4](null) }],
  ['a negative confirm', false, { waitForConfirms: fail, publish: (...args) => args[4](down) }],
  ['a buffer that is flushed', true, { publish: vi.fn(), drain: fail, flush: () => Promise.resolve() }],
  ['a buffer that is dropped', false, { publish: vi.fn(), drain: fail, flush: () => Promise.reject(down) }],
])('%s is noted: %s', async (_, isNoted, client) => {
  const { event, onSent } = storedEvent();
  const send = async () => noteSend(client).publish('orders', 'order.placed', Buffer.from(JSON.stringify(event)));
  await Promise.race([send().catch((error) => expect(error).toBe(down)), turn()]);
  await turn();
  expect(onSent).toHaveBeenCalledTimes(Number(isNoted));
});

test("Nest's emit is noted when it completes, and a cold observable is not subscribed to", () => {
  const [first, second, third] = [storedEvent(), storedEvent(), storedEvent()];
  const [sent, failed, request] = [new Subject(), new Subject(), vi.fn(() => of(1))];
  noteSend({ emit: () => sent }).emit('order.placed', first.event);
  noteSend({ emit: () => failed }).emit('order.placed', second.event);
  noteSend({ send: () => defer(request) }).send('order.placed', third.event);
  expect(first.onSent).not.toHaveBeenCalled();
  sent.complete();
  failed.error(down);
  expect([first.onSent, second.onSent, third.onSent, request].map(({ mock }) => mock.calls.length)).toEqual([
    1, 0, 0, 0,
  ]);
});

test('an event that another one carries as data is not noted with it', () => {
  const [outer, inner] = [storedEvent(), storedEvent()];
  const value = JSON.stringify({ ...outer.event, cause: inner.event });
  noteSend({ send: vi.fn() }).send({ topic: 'orders', messages: [{ value }] });
  expect([outer.onSent.mock.calls.length, inner.onSent.mock.calls.length]).toEqual([1, 0]);
});

test('the client keeps its private fields, its class and its results', () => {
  class Client {
    #count = 0;
    get count() {
      return this.#count;
    }
    publish = () => (this.#count += 1);
  }
  const client = noteSend(Object.freeze(new Client()));
  expect([client.publish(), client.count, client instanceof Client, noteSend(null)]).toEqual([1, 1, true, null]);
});
