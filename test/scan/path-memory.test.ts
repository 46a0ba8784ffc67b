import { expect, test } from 'vitest';
import { Memory } from '../../src/analysis/paths/memory.js';

interface Key {
  readonly id: number;
  readonly stack: readonly unknown[];
}

const keys = Array.from({ length: 200 }, (_, id): Key => ({ id, stack: Array((id * 5) % 7).fill(null) }));
const remember = (some: readonly Key[]): Memory<Key, number> =>
  some.reduce((memory, key) => memory.with(key, key.id), new Memory<Key, number>());

test('a path remembers the 64 shallowest effects, and of equal ones the latest', () => {
  const best = keys.toSorted((a, b) => a.stack.length - b.stack.length || b.id - a.id).slice(0, 64);
  const kept = keys.filter((key) => best.includes(key));
  const expected = { keys: kept, values: kept.map(({ id }) => id) };
  expect(remember(keys)).toMatchObject(expected);
  expect(remember(keys.slice(0, 120)).merge([remember(keys.slice(120))])).toMatchObject(expected);
});

test('a full memory is not copied for an effect that it would drop', () => {
  const full = remember(keys);
  const deep = { id: -1, stack: Array(9).fill(null) };
  expect(full.with(deep, 0)).toBe(full);
  expect(full.merge([remember([deep])])).toBe(full);
});
