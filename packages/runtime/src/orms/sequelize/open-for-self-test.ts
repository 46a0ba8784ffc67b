// Opens the database for `self-test/main`, which runs without the application.

import { Sequelize } from 'sequelize';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

export function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(new Sequelize(url, { logging: false }));
  return Promise.resolve({ database, close: () => database.close() });
}
