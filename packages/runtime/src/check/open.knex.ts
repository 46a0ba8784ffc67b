import * as knexPackage from 'knex';
import type { Database } from '../database.knex.js';
import { find } from './kit.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const client = url.startsWith('postgres') ? 'pg' : (await find('mysql2')) === null ? 'mysql' : 'mysql2';
  const database = join(knexPackage.default({ client, connection: url }));
  return { database, close: () => database.destroy() };
}
