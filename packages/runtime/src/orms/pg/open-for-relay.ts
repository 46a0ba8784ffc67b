import { Pool } from 'pg';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new Pool({ connectionString: url, max: 2 });
  // The pool replaces a lost connection; its queries fail by themselves.
  database.on('error', (): undefined => undefined);
  database.on('connect', (client) => client.on('error', (): undefined => undefined));
  return Promise.resolve({ database, close: () => database.end() });
}
