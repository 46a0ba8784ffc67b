import mongoose from 'mongoose';
import { optionsFor } from '../mongodb/versions.js';
import type { OpenDatabase } from '../shared/open-database.js';
import type { Database } from './database.js';

export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = await mongoose.createConnection().openUri(url, optionsFor(mongoose.mongo.MongoClient));
  return { database, close: () => database.close() };
}
