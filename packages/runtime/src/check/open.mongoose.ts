import mongoose from 'mongoose';
import type { Database } from '../database.mongoose.js';
import type { Join, Opened } from './kit.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(await mongoose.createConnection(url).asPromise());
  return { database, close: () => database.close() };
}
