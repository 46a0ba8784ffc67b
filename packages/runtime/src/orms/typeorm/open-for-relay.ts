import type { Database } from '../../store/shared/database.js';
import type { OpenDatabase } from '../shared/open-database.js';
import { connect, createDataSource, disconnect } from './versions.js';

/** The relay uses a second connection only while it works off a backlog. */
export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = createDataSource(
    url.startsWith('postgres')
      ? { type: 'postgres', url, extra: { max: 2 } }
      : { type: 'mysql', url, extra: { connectionLimit: 2 }, charset: 'utf8mb4' },
  );
  await connect(database);
  return { database, close: () => disconnect(database) };
}
