// Opens the database for `self-test/main`, which runs without the application.

import { find, load } from '../../common/optional-imports.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

interface Pool {
  end(): Promise<unknown>;
}

async function openPool(url: string): Promise<readonly [driver: string, pool: Pool]> {
  if (!url.startsWith('postgres'))
    return ['mysql2', (await load<{ createPool(url: string): Pool }>('mysql2/promise')).createPool(url)];
  const pg = await find<{ Pool: new (options: object) => Pool }>('pg');
  if (pg !== null) return ['node-postgres', new pg.Pool({ connectionString: url })];
  return ['postgres-js', (await load<{ default(url: string): Pool }>('postgres')).default(url)];
}

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const [driver, pool] = await openPool(url);
  const orm = await load<{ drizzle(pool: Pool): Database }>(`drizzle-orm/${driver}`);
  return { database: orm.drizzle(join(pool)), close: () => pool.end() };
}
