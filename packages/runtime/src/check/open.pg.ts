import type { Database } from '../database.pg.js';
import { load } from './kit.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const { Pool } = await load<{ Pool: new (options: object) => Database }>('pg');
  const database = join(new Pool({ connectionString: url }));
  return { database, close: () => database.end() };
}
