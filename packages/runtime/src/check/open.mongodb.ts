import { MongoClient } from 'mongodb';
import type { Database } from '../database.mongodb.js';
import { optionsFor } from '../mongodb-versions.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = await join(new MongoClient(url, optionsFor(MongoClient))).connect();
  return { database, close: () => database.close() };
}
