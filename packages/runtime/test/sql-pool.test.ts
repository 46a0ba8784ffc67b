import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { SqlPool, type Client } from '../src/orms/shared/sql-pool.js';

const client: Client<object> = {
  dialect: 'mysql',
  query: () => Promise.resolve({ rows: [], affected: 0 }),
  watch: (raw) => raw,
  standIn: (raw) => raw,
};

it('adds one listener to a connection that cannot remove it, as in mariadb 3.0, and still sees its loss', async () => {
  const emitter = new EventEmitter();
  const raw = { on: emitter.on.bind(emitter) };
  const released: boolean[] = [];
  const pool = new SqlPool(client, {
    acquire: () => Promise.resolve(raw),
    release: (_, isBroken) => released.push(isBroken),
  });
  (await pool.acquire()).release(false);
  const second = await pool.acquire();
  emitter.emit('error', new Error('lost'));
  second.release(false);
  expect([emitter.listenerCount('error'), released]).toEqual([1, [false, true]]);
});
