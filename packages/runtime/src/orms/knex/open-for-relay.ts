import * as knexPackage from 'knex';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** Before 0.95, the module itself is the function. */
const createKnex = 'default' in knexPackage ? knexPackage.default : knexPackage;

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
  } catch (error) {
    if (!String(error).includes('mysql2')) throw error;
    return create('mysql', url);
  }
}

function create(client: string, url: string): Database {
  return createKnex({ client, connection: url, pool: { min: 0, max: 2 }, log });
}
