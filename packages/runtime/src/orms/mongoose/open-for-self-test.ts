// Opens the database for `self-test/main`, which runs without the application.

import mongoose from 'mongoose';
import { optionsFor } from '../mongodb/versions.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const database = join(await mongoose.createConnection().openUri(url, optionsFor(mongoose.mongo.MongoClient)));
  return { database, close: () => database.close() };
}
