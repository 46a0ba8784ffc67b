import { createPool } from 'mysql';
import type { Database } from '../database.mysql2.js';
import { withPromises } from '../mysql-promises.js';
import type { Join, Opened } from './kit.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createPool(url) as unknown as Database);
  return Promise.resolve({ database, close: () => withPromises(database).end() });
}
