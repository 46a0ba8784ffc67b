import type * as Mysql from 'mysql2/promise';
import type { Stack } from '../stack.js';

export const mysql2: Stack = {
  name: 'mysql2',
  orm: 'mysql2',
  async connect({ enlist, join, load }, { url }) {
    const { createConnection, createPool } = load<typeof Mysql>('mysql2/promise');
    const pool = join(createPool({ uri: url, connectionLimit: 1 }));
    const insert = 'INSERT INTO items (id) VALUES (?)';
    return {
      insert: (id) => enlist(pool).execute(insert, [id]),
      count: async () => (await enlist(pool).query<Mysql.RowDataPacket[]>('SELECT id FROM items'))[0].length,
      async begin() {
        const connection = await enlist(pool).getConnection();
        await connection.beginTransaction();
        return {
          insert: (id) => enlist(connection).execute(insert, [id]),
          commit: () => connection.commit().then(() => connection.release()),
          rollBack: () => connection.rollback().then(() => connection.release()),
        };
      },
      truncate: () => enlist(pool).query('TRUNCATE parts'),
      forms: {
        query: () =>
          enlist(pool)
            .query(insert, ['b'])
            .then(([header]) => (header as Mysql.ResultSetHeader).affectedRows),
        'pool with callbacks': () =>
          enlist(pool.pool)
            .promise()
            .query('DELETE FROM items')
            .then(() => null),
        callback: () =>
          new Promise((resolve) =>
            enlist(pool.pool).query('SELECT id FROM items', (_, rows, fields) => resolve([rows, fields.length])),
          ),
        'connection without a transaction': async () => {
          const connection = await enlist(pool).getConnection();
          await connection.query(`DELETE FROM items WHERE id = ${connection.escape('seed')}`);
          connection.release();
        },
      },
      refused: {
        'A single mysql2 connection': async () => {
          const connection = await createConnection(url);
          await enlist(connection)
            .query(insert, ['b'])
            .finally(() => connection.end());
        },
      },
      roots: [pool, pool.pool],
      close: () => pool.end(),
    };
  },
};
