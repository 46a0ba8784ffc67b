import { Sequelize } from 'sequelize';
import type { Database } from '../database.sequelize.js';
import type { OpenDatabase } from './process.js';

/** The relay uses a second connection only while it works off a backlog. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new Sequelize(url, { logging: false, pool: { max: 2 } });
  return Promise.resolve({ database, close: () => database.close() });
}
