// Opens the database for `self-test/main`, which runs without the application.

import { createPool } from 'mysql2/promise';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createPool({ uri: url }));
  return Promise.resolve({ database, close: () => database.end() });
}
