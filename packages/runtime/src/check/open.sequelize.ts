import { Sequelize } from 'sequelize';
import type { Database } from '../database.sequelize.js';
import type { Join, Opened } from './kit.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(new Sequelize(url, { logging: false }));
  return Promise.resolve({ database, close: () => database.close() });
}
