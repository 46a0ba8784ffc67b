import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { cacheForUser, openCache } from '../../src/workspace/cache.js';
import { temporaryProject } from '../project.js';

const entries = new Map([
  ['orders', Buffer.from('placed')],
  ['mails', Buffer.from('sent · ✓')],
]);

/** A project with a cache, and the file that it is in. */
function cached(): { readonly root: string; readonly file: string } {
  const root = temporaryProject({ 'node_modules/some/index.js': '' });
  openCache(root, 'facts').replace(entries);
  const folder = path.join(root, 'node_modules/.cache/outboxify');
  const [name = ''] = readdirSync(folder);
  return { root, file: path.join(folder, name) };
}

describe('the cache of a project', () => {
  test('gives the next run what this one has kept, and nothing older', () => {
    const { root } = cached();
    expect(openCache(root, 'facts').get('mails')).toEqual(entries.get('mails'));
    openCache(root, 'facts').replace(new Map([['orders', Buffer.from('paid')]]));
    expect(openCache(root, 'facts').get('orders')?.toString()).toBe('paid');
    expect(openCache(root, 'facts').get('mails')).toBeNull();
  });

  test('gives the same run what it has just kept', () => {
    const cache = openCache(cached().root, 'facts');
    expect(cache.get('orders')?.toString()).toBe('placed');
    cache.replace(new Map([['orders', Buffer.from('paid')]]));
    expect(cache.get('orders')?.toString()).toBe('paid');
  });

  test('leaves no other file behind', () => {
    const { file } = cached();
    expect(readdirSync(path.dirname(file))).toHaveLength(1);
  });

  test.each([
    ['half-written', (bytes: Buffer) => bytes.subarray(0, bytes.length - 3)],
    [
      'changed',
      (bytes: Buffer) => Buffer.from(bytes.map((byte, index) => (index === bytes.length - 1 ? byte ^ 1 : byte))),
    ],
    ["somebody else's", () => Buffer.from('{"orders":"placed"}')],
    ['empty', () => Buffer.alloc(0)],
  ])('counts as empty when it is %s, and is replaced', (_, spoil) => {
    const { root, file } = cached();
    writeFileSync(file, spoil(readFileSync(file)));
    expect(openCache(root, 'facts').get('orders')).toBeNull();
    openCache(root, 'facts').replace(entries);
    expect(openCache(root, 'facts').get('orders')).toEqual(entries.get('orders'));
  });

  test('is done without where it can not be written', () => {
    const root = temporaryProject({ 'node_modules/.cache': 'a file' });
    openCache(root, 'facts').replace(entries);
    expect(openCache(root, 'facts').get('orders')).toBeNull();
  });
});

test("the user's cache makes a value once for the same inputs, and again if its file is damaged", async () => {
  const home = temporaryProject({});
  vi.stubEnv('XDG_CACHE_HOME', home);
  let count = 0;
  const read = async (input: string) =>
    String(await cacheForUser([input], async () => Buffer.from(`${input} ${(count += 1)}`)));
  expect([await read('pg'), await read('knex'), await read('pg')]).toEqual(['pg 1', 'knex 2', 'pg 1']);
  const folder = path.join(home, 'outboxify/shared');
  for (const name of readdirSync(folder)) writeFileSync(path.join(folder, name), 'cut short');
  expect(await read('pg')).toBe('pg 3');
  vi.unstubAllEnvs();
});
