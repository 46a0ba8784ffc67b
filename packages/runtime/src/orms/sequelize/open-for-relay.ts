import { Sequelize } from 'sequelize';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new Sequelize(url, { logging: false, pool: { max: 2 } });
  return Promise.resolve({ database, close: () => database.close() });
}
