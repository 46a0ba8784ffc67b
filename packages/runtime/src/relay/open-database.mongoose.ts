import mongoose from 'mongoose';
import type { Database } from '../database.mongoose.js';
import type { OpenDatabase } from './process.js';

export async function openDatabase(url: string): Promise<OpenDatabase<Database>> {
  const database = await mongoose.createConnection(url).asPromise();
  return { database, close: () => database.close() };
}
