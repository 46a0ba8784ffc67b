import { DataSource } from 'typeorm';
import type { Database } from '../store/shared/database.js';
import type { FindProvider } from '../dispatch/relay/process/find-provider.js';

/** The application's own connection. Throws when it has none. */
export function findDatabase(find: FindProvider): Database {
  const dataSource = find(DataSource);
  if (dataSource instanceof DataSource) return dataSource;
  throw new Error('The outbox relay does not start: the application has no DataSource.');
}
