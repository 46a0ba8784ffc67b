import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import Database from 'libsql';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { afterAll, expect } from 'vitest';
import type { Problem } from '../../src/core/problem.js';
import { checkUrl } from '../../src/check/schema/check.js';
import type { Dialect } from '../../src/sql/tables.js';
import { service } from './service.js';

export const postgres = await service('postgres');
export const mariadb = await service('mariadb');
const servers = { postgresql: postgres, mysql: await service('mysql'), mariadb };

export type { Dialect };

/** Whether a database of this kind can be had. */
export const isHere: Readonly<Record<Dialect, boolean>> = {
  postgresql: postgres.available,
  mysql: servers.mysql.available,
  mariadb: mariadb.available,
  sqlite: true,
};

/** A database of one test: its address, and a look at the tables in it. */
export interface Target {
  readonly dialect: Dialect;
  readonly url: string;
  tables(): Promise<readonly string[]>;
  run(sql: string): Promise<void>;
  query(sql: string): Promise<readonly Record<string, unknown>[]>;
  /** What the check has to say of the tables. */
  problems(): Promise<readonly Problem[]>;
}

const drops: (() => Promise<void>)[] = [];
afterAll(async () => {
  for (const drop of drops) await drop();
});

/** A new, empty database; dropped when the file's tests are done. */
export async function target(dialect: Dialect, serverUrl?: string): Promise<Target> {
  const name = `tool_${randomBytes(5).toString('hex')}`;
  if (dialect === 'sqlite') {
    const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-sqlite-'));
    drops.push(async () => rmSync(folder, { recursive: true, force: true }));
    const file = path.join(folder, 'app.db');
    return {
      dialect,
      url: file,
      problems: () => problemsAt(`sqlite:${file}`),
      tables: async () => {
        const db = new Database(file);
        const rows = db.prepare("SELECT name FROM sqlite_master WHERE type = 'table'").all() as { name: string }[];
        db.close();
        return ours(rows.map((row) => row.name));
      },
      run: async (sql) => {
        const db = new Database(file);
        db.exec(sql);
        db.close();
      },
      query: async (sql) => {
        const db = new Database(file);
        try {
          return db.prepare(sql).all() as Record<string, unknown>[];
        } finally {
          db.close();
        }
      },
    };
  }
  const server = serverUrl ?? servers[dialect].url;
  const url = new URL(server);
  url.pathname = `/${name}`;
  const query = async (at: string, sql: string): Promise<readonly Record<string, unknown>[]> => {
    if (dialect === 'postgresql') {
      const client = new pg.Client({ connectionString: at });
      await client.connect();
      try {
        return (await client.query(sql)).rows as Record<string, unknown>[];
      } finally {
        await client.end();
      }
    }
    const connection = await mysql.createConnection({ uri: at, multipleStatements: true });
    try {
      const [rows] = await connection.query(sql);
      return Array.isArray(rows) ? (rows as Record<string, unknown>[]) : [];
    } finally {
      await connection.end();
    }
  };
  await query(server, `CREATE DATABASE ${name}`);
  drops.push(async () => {
    await query(server, `DROP DATABASE IF EXISTS ${name}${dialect === 'postgresql' ? ' WITH (FORCE)' : ''}`);
  });
  return {
    dialect,
    url: url.href,
    problems: () => problemsAt(url.href),
    run: async (sql) => {
      await query(url.href, sql);
    },
    query: (sql) => query(url.href, sql),
    tables: async () =>
      ours(
        (
          await query(
            url.href,
            `SELECT table_name AS name FROM information_schema.tables WHERE table_schema = ${dialect === 'postgresql' ? 'current_schema()' : 'DATABASE()'}`,
          )
        ).map((row) => String(row['name'])),
      ),
  };
}

const problemsAt = async (url: string): Promise<readonly Problem[]> => (await checkUrl(url)).problems;

const ours = (names: readonly string[]): readonly string[] =>
  names.filter((name) => name === 'outbox' || name === 'inbox').sort();

/** Consumers that differ in case or in a space are two; the same one twice is one. */
export async function keepsApart(at: Target): Promise<void> {
  const id =
    at.dialect === 'postgresql' ? "'018f2b6a-0000-7000-8000-000000000001'" : "x'018f2b6a000070008000000000000001'";
  for (const consumer of ['billing', 'Billing', 'billing '])
    await at.run(`INSERT INTO inbox (event_id, consumer) VALUES (${id}, '${consumer}')`);
  await expect(at.run(`INSERT INTO inbox (event_id, consumer) VALUES (${id}, 'billing')`)).rejects.toThrow();
  await at.run(
    `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, available_at) VALUES (${id}, 'order', '1', 'order.placed', '{}', CURRENT_TIMESTAMP)`,
  );
}
