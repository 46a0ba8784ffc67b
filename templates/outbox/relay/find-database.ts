import { DataSource } from 'typeorm';
import type { Database } from '../database.js';
import type { FindProvider } from './find-provider.js';

/** The application's own connection. Throws when it has none. */
export function findDatabase(find: FindProvider): Database {
  const dataSource = find(DataSource);
  if (dataSource instanceof DataSource) return dataSource;
  throw new Error('The outbox relay does not start: the application has no DataSource.');
}
