import { eq, sql } from 'drizzle-orm';
import { int, mysqlTable, varchar } from 'drizzle-orm/mysql-core';
import { drizzle as drizzleMysql } from 'drizzle-orm/mysql2';
import { drizzle as drizzlePostgres } from 'drizzle-orm/node-postgres';
import { integer, pgTable, text } from 'drizzle-orm/pg-core';
import { drizzle as drizzlePostgresJs } from 'drizzle-orm/postgres-js';
import { createConnection, createPool } from 'mysql2/promise';
import pg from 'pg';
import postgres from 'postgres';
import type { Stack } from '../stack.js';

const postgresItems = pgTable('items', { id: text().primaryKey(), amount: integer().default(0) });
const mysqlItems = mysqlTable('items', { id: varchar({ length: 64 }).primaryKey(), amount: int().default(0) });

export const drizzle = (hasPostgresJs = false): Stack => ({
  name: `drizzle${hasPostgresJs ? ' with Postgres.js' : ''}`,
  orm: 'drizzle',
  hasPostgresJs,
  async connect({ enlist, join }, { engine, url }) {
    const isPostgres = engine === 'postgresql';
    // The two dialects have the same methods, so the types of one serve for both.
    const items = isPostgres ? postgresItems : (mysqlItems as never);
    const open = (client: unknown): ReturnType<typeof drizzlePostgres<{ items: typeof postgresItems }>> =>
      isPostgres
        ? (hasPostgresJs ? (drizzlePostgresJs as never) : drizzlePostgres)(client as pg.Pool, { schema: { items } })
        : (drizzleMysql(client as never, { schema: { items }, mode: 'planetscale' }) as never);
    const pool = hasPostgresJs
      ? postgres(url, { max: 1 })
      : isPostgres
        ? new pg.Pool({ connectionString: url, max: 1 })
        : createPool({ uri: url, connectionLimit: 1 });
    const db = join(open(pool));
    return {
      insert: (id) => enlist(db).insert(items).values({ id }),
      count: async () => enlist(db).$count(items),
      transaction: (work) => enlist(db).transaction((tx) => work((id) => enlist(tx).insert(items).values({ id }))),
      truncate: () => enlist(db).execute(sql`TRUNCATE parts`),
      forms: {
        update: () =>
          enlist(db)
            .update(items)
            .set({ amount: 3 })
            .where(eq(items.id, 'seed'))
            .execute()
            .then(() => null),
        delete: () =>
          enlist(db)
            .delete(items)
            .then(() => null),
        select: () => enlist(db).select().from(items).orderBy(items.id),
        execute: () =>
          enlist(db)
            .execute(sql`DELETE FROM items`)
            .then(() => null),
        query: () => enlist(db).query.items.findMany({ orderBy: items.id }),
        rollback: () =>
          enlist(db)
            .transaction((tx) => tx.delete(items).then(() => tx.rollback()))
            .catch(String),
      },
      refused: {
        'A single connection': async () => {
          const client = isPostgres ? new pg.Client({ connectionString: url }) : await createConnection(url);
          await enlist(open(client))
            .delete(items)
            .finally(() => client.end());
        },
      },
      roots: [db],
      // Without a limit, Postgres.js 3 waits forever for a query whose connection was lost.
      close: () => (hasPostgresJs ? pool.end({ timeout: 5 }) : pool.end()),
    };
  },
});
