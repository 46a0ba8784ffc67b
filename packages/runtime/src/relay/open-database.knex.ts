import * as knexPackage from 'knex';
import type { Database } from '../database.knex.js';
import type { OpenDatabase } from './process.js';

/** Knex prints what it also throws: the relay logs that. */
const log = { warn: (): undefined => undefined, error: (): undefined => undefined };

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  // The default export is the one that Knex has in both module systems.
  const database = knexPackage.default({
    client: url.startsWith('postgres') ? 'pg' : 'mysql2',
    connection: url,
    pool: { min: 0, max: 2 },
    log,
  });
  return Promise.resolve({ database, close: () => database.destroy() });
}
