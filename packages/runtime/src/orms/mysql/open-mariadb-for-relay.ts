import { createPool } from 'mariadb';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const address = `${url.replace(/^mysql:/, 'mariadb:')}${url.includes('?') ? '&' : '?'}connectionLimit=2`;
  const database = createPool(address) as unknown as Database;
  return Promise.resolve({ database, close: () => database.end() });
}
