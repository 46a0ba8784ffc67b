import { MongoClient } from 'mongodb';
import type { Database } from '../database.mongodb.js';
import { optionsFor } from '../mongodb-versions.js';
import type { OpenDatabase } from './process.js';

export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = await new MongoClient(url, optionsFor(MongoClient)).connect();
  return { database, close: () => database.close() };
}
