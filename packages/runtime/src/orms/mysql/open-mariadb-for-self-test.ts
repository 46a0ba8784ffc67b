// Opens the database for `self-test/main` with the driver `mariadb`.

import { createPool } from 'mariadb';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createPool(url.replace(/^mysql:/, 'mariadb:')) as unknown as Database);
  return Promise.resolve({ database, close: () => database.end() });
}
