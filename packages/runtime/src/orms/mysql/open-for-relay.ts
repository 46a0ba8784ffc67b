import { createPool } from 'mysql2/promise';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = createPool({ uri: url, connectionLimit: 2 });
  return Promise.resolve({ database, close: () => database.end() });
}
