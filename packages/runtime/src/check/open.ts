import { DataSource } from 'typeorm';
import type { Database } from '../database.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(
    new DataSource(url.startsWith('postgres') ? { type: 'postgres', url } : { type: 'mysql', url }),
  );
  await database.initialize();
  return { database, close: () => database.destroy() };
}
