import { createPool } from 'mysql';
import type { Database } from '../database.mysql2.js';
import { withPromises } from '../mysql-promises.js';
import type { OpenDatabase } from './process.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const address = `${url}${url.includes('?') ? '&' : '?'}connectionLimit=2`;
  const withCharset = /[?&]charset=/.test(url) ? address : `${address}&charset=utf8mb4`;
  const database = createPool(withCharset) as unknown as Database;
  return Promise.resolve({ database, close: () => withPromises(database).end() });
}
