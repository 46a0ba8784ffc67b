import { MongoClient } from 'mongodb';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';
import { optionsFor } from './versions.js';

export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = await new MongoClient(url, optionsFor(MongoClient)).connect();
  return { database, close: () => database.close() };
}
