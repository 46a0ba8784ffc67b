import { Kysely, PostgresDialect } from 'kysely';
import { Pool } from 'pg';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const pool = new Pool({ connectionString: url, max: 2 });
  // The pool replaces a lost connection; its queries fail by themselves.
  pool.on('error', (): undefined => undefined);
  pool.on('connect', (client) => client.on('error', (): undefined => undefined));
  const database = new Kysely<unknown>({ dialect: new PostgresDialect({ pool }) });
  return Promise.resolve({ database, close: () => database.destroy() });
}
