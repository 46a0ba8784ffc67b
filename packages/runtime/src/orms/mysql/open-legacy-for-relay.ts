import { createPool } from 'mysql';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';
import { withPromises } from './promises.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const address = `${url}${url.includes('?') ? '&' : '?'}connectionLimit=2`;
  const withCharset = /[?&]charset=/.test(url) ? address : `${address}&charset=utf8mb4`;
  const database = createPool(withCharset) as unknown as Database;
  return Promise.resolve({ database, close: () => withPromises(database).end() });
}
