import { DataSource } from 'typeorm';
import type { Database } from '../database.js';
import type { OpenDatabase } from './process.js';

/** The relay uses a second connection only while it works off a backlog. */
export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new DataSource(
    url.startsWith('postgres')
      ? { type: 'postgres', url, poolSize: 2 }
      : { type: 'mysql', url, poolSize: 2, charset: 'utf8mb4' },
  );
  await database.initialize();
  return { database, close: () => database.destroy() };
}
