import { createPool } from 'mysql2/promise';
import type { Database } from '../database.mysql2.js';
import type { OpenDatabase } from './process.js';

/** The relay works in one transaction at a time. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = createPool({ uri: url, connectionLimit: 1 });
  return Promise.resolve({ database, close: () => database.end() });
}
