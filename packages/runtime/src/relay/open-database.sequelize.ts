import { Sequelize } from 'sequelize';
import type { Database } from '../database.sequelize.js';
import type { OpenDatabase } from './process.js';

/** The relay works in one transaction at a time. */
export function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = new Sequelize(url, { logging: false, pool: { max: 1 } });
  return Promise.resolve({ database, close: () => database.close() });
}
