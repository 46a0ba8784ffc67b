import type Pg from 'pg';
import type { Stack } from '../stack.js';

export const pg: Stack = {
  name: 'pg',
  orm: 'pg',
  async connect({ enlist, join, load }, { url }) {
    const { Client, Pool } = load<typeof Pg>('pg');
    const pool = join(new Pool({ connectionString: url, max: 1 }));
    const insert = 'INSERT INTO items (id) VALUES ($1)';
    return {
      insert: (id) => enlist(pool).query(insert, [id]),
      count: async () => (await enlist(pool).query('SELECT id FROM items')).rows.length,
      async begin() {
        const client = await enlist(pool).connect();
        const end = (statement: string) => () => client.query(statement).then(() => client.release());
        await client.query('begin;');
        return { insert: (id) => enlist(client).query(insert, [id]), commit: end('COMMIT'), rollBack: end('ROLLBACK') };
      },
      forms: {
        callback: () =>
          new Promise((resolve) => enlist(pool).query(insert, ['b'], (_, result) => resolve(result.rowCount))),
        config: async () => (await enlist(pool).query({ text: `${insert} RETURNING *`, values: ['b'] })).rows,
        'client without a transaction': async () => {
          const client = await enlist(pool).connect();
          const { rowCount } = await client.query(`DELETE FROM items WHERE id = ${client.escapeLiteral('seed')}`);
          client.release();
          return rowCount;
        },
      },
      refused: {
        'A single pg Client': () => enlist(new Client({ connectionString: url })).query(insert, ['b']),
        'COMMIT or ROLLBACK on a pool': () => enlist(pool).query('BEGIN'),
        'A script with its own BEGIN': () => enlist(pool).query("BEGIN; INSERT INTO items VALUES ('b'); COMMIT"),
      },
      roots: [pool],
      close: () => pool.end(),
    };
  },
};
