import { MongoClient } from 'mongodb';
import type { Database } from '../database.mongodb.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = await join(new MongoClient(url)).connect();
  return { database, close: () => database.close() };
}
