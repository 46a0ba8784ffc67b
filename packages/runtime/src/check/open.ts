import type { Database } from '../database.js';
import { connect, createDataSource, disconnect } from '../typeorm-versions.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(createDataSource({ type: url.startsWith('postgres') ? 'postgres' : 'mysql', url }));
  await connect(database);
  return { database, close: () => disconnect(database) };
}
