import { Kysely, MysqlDialect } from 'kysely';
import { createPool } from 'mysql2';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new Kysely<unknown>({
    dialect: new MysqlDialect({ pool: createPool({ uri: url, connectionLimit: 2 }) }),
  });
  return Promise.resolve({ database, close: () => database.destroy() });
}
