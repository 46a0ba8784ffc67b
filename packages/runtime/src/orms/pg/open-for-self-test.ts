// Opens the database for `self-test/main`, which runs without the application.

import { load } from '../../common/optional-imports.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const { Pool } = await load<{ Pool: new (options: object) => Database }>('pg');
  const database = join(new Pool({ connectionString: url }));
  return { database, close: () => database.end() };
}
