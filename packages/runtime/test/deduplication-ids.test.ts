import { expect, test } from 'vitest';
import { idForSlot, idForWindow } from '../src/brokers/shared/deduplication-ids.js';

const minute = 60_000;
const start = (Math.floor(Date.now() / minute) - 100) * minute;
const idsAt = (findId, id, ...seconds) =>
  seconds.map((each) => findId(id, { type: 'sync', occurredAt: start + each * 1_000, lastError: null }, minute));

test('late messages share an id if they were published in one window, wherever the minute ends', () => {
  const [first, second, third, fourth] = idsAt(idForWindow, 'a', 50, 70, 111, 170);
  expect([second, fourth]).toEqual([first, third]);
  expect(new Set(['a', first, third]).size).toBe(3);
});

test("for a broker with slots, the end of the clock's slot parts them", () => {
  expect(new Set(idsAt(idForSlot, 'b', 50, 70, 111)).size).toBe(2);
});
