import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { heldRows, releaseRows } from '../src/core/sends/recovery-link.js';
import { markLimit, waitForMarks } from '../src/core/sends/wait-for-marks.js';

const usual = { ...markLimit };
let transport;
beforeEach(() => void (transport = randomUUID()));
afterEach(() => {
  Object.assign(markLimit, usual);
  heldRows.clear();
});

/** Starts a wait for messages that the broker has yet to confirm. */
function send({ count = 1, limitMs = 600_000, mode = 'awaited', on = transport } = {}) {
  markLimit.ms = limitMs;
  const rows = Array.from({ length: count }, () => ({ id: randomUUID(), type: 'sold' }));
  for (const { id } of rows) heldRows.set(id, false);
  const frame = { options: { events: [{ type: 'sold', transport: on }] } };
  const ended = waitForMarks(rows.map((row) => ({ rows: [row], mode, frame })));
  const waits = () => Promise.race([ended.then(() => false), nextTurn(true)]);
  return { rows, ended, waits, mark: () => (releaseRows(rows), nextTurn()) };
}

async function waitsNow(options = {}) {
  const { waits, mark } = send(options);
  return waits().finally(mark);
}

test('a handler waits until the last of its rows is settled', async () => {
  const { rows, waits } = send({ count: 3 });
  releaseRows(rows.slice(1));
  expect(await waits()).toBe(true);
  releaseRows(rows);
  expect(await waits()).toBe(false);
});

test('code that does not await its publish does not come to wait for the broker', async () => {
  expect(await waitsNow({ mode: 'unawaited' })).toBe(false);
});

test('after a wait has run out, none waits until a mark comes in time', async () => {
  await Promise.all([send({ limitMs: 1 }).ended, send({ limitMs: 1 }).ended]);
  const [second, third] = [send(), send()];
  expect([await second.waits(), await third.waits()]).toEqual([false, false]);

  await Promise.all([second.mark(), third.mark()]);

  expect(await waitsNow()).toBe(true);
});

test('the marks of another broker neither stop waiting nor start the waits of a blocked one again', async () => {
  await send({ limitMs: 1 }).ended;
  expect([await waitsNow({ on: 'other' }), await waitsNow()]).toEqual([true, false]);
});

test('a caller whose marks succeed only while it does not wait gets a pause', async () => {
  markLimit.pauseMs = 600_000;
  for (const _ of [1, 2]) {
    await send({ limitMs: 1 }).ended;
    expect(await waitsNow()).toBe(false);
  }
  expect(await waitsNow()).toBe(false);

  markLimit.pauseMs = 0;

  expect(await waitsNow()).toBe(true);
});
