// Opens the database for `self-test/main`, which runs without the application.

import { MongoClient } from 'mongodb';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';
import { optionsFor } from './versions.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = await join(new MongoClient(url, optionsFor(MongoClient))).connect();
  return { database, close: () => database.close() };
}
