import mongoose from 'mongoose';
import type { Database } from '../database.mongoose.js';
import { optionsFor } from '../mongodb-versions.js';
import type { OpenDatabase } from './process.js';

export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = await mongoose.createConnection().openUri(url, optionsFor(mongoose.mongo.MongoClient));
  return { database, close: () => database.close() };
}
