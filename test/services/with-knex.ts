import { createRequire } from 'node:module';
import knex, { type Knex } from 'knex';
import Database from 'libsql';
import type { Target } from './target.js';

const require = createRequire(import.meta.url);

/** Knex on a database of a test, for migrations in `directory`. */
export async function withKnex(
  directory: string,
  at: Pick<Target, 'dialect' | 'url'>,
  work: (db: Knex) => Promise<void>,
): Promise<void> {
  const db = openKnex(at, directory);
  try {
    await work(db);
  } finally {
    await db.destroy();
  }
}

export function openKnex(at: Pick<Target, 'dialect' | 'url'>, directory?: string): Knex {
  const client = at.dialect === 'postgresql' ? 'pg' : at.dialect === 'sqlite' ? sqliteClient() : 'mysql2';
  return knex({
    client,
    connection: at.dialect === 'sqlite' ? { filename: at.url } : at.url,
    useNullAsDefault: true,
    migrations: { directory },
  } as Knex.Config);
}

/** libsql has the interface of better-sqlite3, and needs no compiler. */
function sqliteClient(): typeof Knex.Client {
  const Client = require('knex/lib/dialects/better-sqlite3/index.js') as typeof Knex.Client;
  return class extends Client {
    _driver(): unknown {
      return Database;
    }
  } as typeof Knex.Client;
}
