// Opens the database for `self-test/main`, which runs without the application.

import type { Database } from '../../store/shared/database.js';
import type { Join, Opened } from '../shared/open-database.js';
import { connect, createDataSource, disconnect } from './versions.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createDataSource({ type: url.startsWith('postgres') ? 'postgres' : 'mysql', url }));
  await connect(database);
  return { database, close: () => disconnect(database) };
}
