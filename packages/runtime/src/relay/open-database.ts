import { DataSource } from 'typeorm';
import type { Database } from '../database.js';
import type { OpenDatabase } from './process.js';

/** The relay works in one transaction at a time. */
export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new DataSource(
    url.startsWith('postgres')
      ? { type: 'postgres', url, poolSize: 1 }
      : { type: 'mysql', url, poolSize: 1, charset: 'utf8mb4' },
  );
  await database.initialize();
  return { database, close: () => database.destroy() };
}
