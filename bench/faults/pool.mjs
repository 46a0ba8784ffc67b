// Connections of a producer or consumer, and the generated code that it runs.
import { createRequire } from 'node:module';
import path from 'node:path';
import mysql from 'mysql2/promise';
import pg from 'pg';

const require = createRequire(import.meta.url);

/** A module of the runtime, by its name, with the service's settings. */
export function generated(name) {
  require(path.join(process.env.OUTBOX, 'runtime-settings.js'));
  return require(path.join(process.env.OUTBOX, 'node_modules/@outboxify/runtime/dist', name));
}

export function openPool(max) {
  const url = process.env.DATABASE_URL;
  if (!url.startsWith('postgres')) return mysql.createPool({ uri: url, connectionLimit: max });
  const pool = new pg.Pool({ connectionString: url, max });
  pool.on('error', () => undefined);
  return pool;
}
