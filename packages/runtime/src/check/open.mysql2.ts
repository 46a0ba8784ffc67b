import { createPool } from 'mysql2/promise';
import type { Database } from '../database.mysql2.js';
import type { Join, Opened } from './kit.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createPool({ uri: url }));
  return Promise.resolve({ database, close: () => database.end() });
}
