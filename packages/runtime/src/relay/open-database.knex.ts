import * as knexPackage from 'knex';
import type { Database } from '../database.knex.js';
import type { OpenDatabase } from './process.js';

/** Knex prints what it also throws: the relay logs that. */
const log = { warn: (): undefined => undefined, error: (): undefined => undefined };

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = url.startsWith('postgres') ? create('pg', url) : createForMysql(url);
  return Promise.resolve({ database, close: () => database.destroy() });
}

/** Knex throws at once if a driver is not installed. */
function createForMysql(url: string): Database {
  try {
    return create('mysql2', url);
  } catch {
    return create('mysql', url);
  }
}

function create(client: string, url: string): Database {
  // The default export is the one that Knex has in both module systems.
  return knexPackage.default({ client, connection: url, pool: { min: 0, max: 2 }, log });
}
