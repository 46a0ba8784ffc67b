import type * as Library from 'kysely';
import type * as PostgresJs from 'kysely-postgres-js';
import { createPool } from 'mysql2';
import pg from 'pg';
import postgres from 'postgres';
import type { Stack } from '../stack.js';

/** Kysely does not listen to the clients that it takes from the pool, in a scope or not. */
const ignoreErrors = (client: pg.PoolClient): unknown => client.on('error', () => undefined);

export const kysely = (hasPostgresJs = false): Stack => ({
  name: `kysely${hasPostgresJs ? ' with Postgres.js' : ''}`,
  orm: 'kysely',
  hasPostgresJs,
  async connect({ enlist, join, load }, { engine, url }) {
    const { Kysely, MysqlDialect, PostgresDialect, sql } = load<typeof Library>('kysely');
    const dialect = hasPostgresJs
      ? new (load<typeof PostgresJs>('kysely-postgres-js').PostgresJSDialect)({
          postgres: join(postgres(url, { max: 1 })),
        })
      : engine === 'postgresql'
        ? new PostgresDialect({
            pool: join(new pg.Pool({ connectionString: url, max: 1 })).on('connect', ignoreErrors),
          })
        : new MysqlDialect({ pool: join(createPool({ uri: url, connectionLimit: 1 })) as never });
    const db = new Kysely<{ items: { id: string; amount?: number } }>({ dialect });
    return {
      insert: (id) => enlist(db).insertInto('items').values({ id }).execute(),
      count: async () => (await enlist(db).selectFrom('items').select('id').execute()).length,
      transaction: (work) =>
        enlist(db)
          .transaction()
          .execute((trx) => work((id) => enlist(trx).insertInto('items').values({ id }).execute())),
      truncate: () => enlist(sql`TRUNCATE parts`).execute(db),
      forms: {
        update: async () =>
          String((await enlist(db).updateTable('items').set({ amount: 3 }).executeTakeFirstOrThrow()).numUpdatedRows),
        select: () => enlist(db).selectFrom('items').selectAll().orderBy('id').executeTakeFirst(),
        raw: async () => String((await enlist(sql`DELETE FROM items`).execute(db)).numAffectedRows),
      },
      refused: { 'startTransaction()': () => enlist(db).startTransaction().execute() },
      roots: [db],
      close: () => db.destroy(),
    };
  },
});
