// Opens the database for `self-test/main`, which runs without the application.

import { Kysely, MysqlDialect, PostgresDialect } from 'kysely';
import type { Dialect } from 'kysely';
import { find, load } from '../../common/optional-imports.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

async function openDialect(url: string, join: Join): Promise<Dialect> {
  if (!url.startsWith('postgres')) {
    const mysql = await load<{ createPool(url: string): never }>('mysql2');
    return new MysqlDialect({ pool: join(mysql.createPool(url)) });
  }
  const pg = await find<{ Pool: new (options: object) => never }>('pg');
  if (pg !== null) return new PostgresDialect({ pool: join(new pg.Pool({ connectionString: url })) });
  const { PostgresJSDialect } = await load<{ PostgresJSDialect: new (options: object) => Dialect }>(
    'kysely-postgres-js',
  );
  const postgres = await load<{ default(url: string): unknown }>('postgres');
  return new PostgresJSDialect({ postgres: join(postgres.default(url)) });
}

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = new Kysely<unknown>({ dialect: await openDialect(url, join) });
  return { database, close: () => database.destroy() };
}
