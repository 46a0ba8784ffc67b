// Opens the database for `self-test/main`, which runs without the application.

import * as knexPackage from 'knex';
import { find } from '../../common/optional-imports.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

/** Before 0.95, the module itself is the function. */
const createKnex = 'default' in knexPackage ? knexPackage.default : knexPackage;

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const client = url.startsWith('postgres') ? 'pg' : (await find('mysql2')) === null ? 'mysql' : 'mysql2';
  const database = join(createKnex({ client, connection: url }));
  return { database, close: () => database.destroy() };
}
