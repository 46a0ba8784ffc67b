// Opens the database for `self-test/main` with the older `mysql` driver.

import { createPool } from 'mysql';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';
import { withPromises } from './promises.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createPool(url) as unknown as Database);
  return Promise.resolve({ database, close: () => withPromises(database).end() });
}
