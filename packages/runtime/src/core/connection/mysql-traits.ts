// Finds out, and caches, whether a MySQL server accepts writes at READ COMMITTED.

import { performance } from 'perf_hooks';
import { hasCode } from '../../store/shared/database-errors.js';
import { limits } from './pool.js';
import type { Connection, Pool } from './pool.js';

const known = new WeakMap<Pool, { readonly isAllowed: boolean; readonly readAt: number }>();

const query = `SELECT 'yes' AS refuses FROM DUAL
  WHERE @@log_bin = 1 AND @@sql_log_bin = 1 AND @@binlog_format = 'STATEMENT'`;

/** Resolves to false if MySQL keeps a binary log of statements, with which it refuses any write at READ COMMITTED. */
export async function allowsReadCommitted(pool: Pool, { sql }: Connection): Promise<boolean> {
  if (pool.dialect !== 'mysql') return true;
  const entry = known.get(pool);
  if (entry !== undefined && performance.now() - entry.readAt < limits.traitsMs) return entry.isAllowed;
  // A server that only speaks MySQL's protocol may lack these variables. A lost connection fails the next statement.
  const rows = (await sql?.select(query, []).catch((): unknown[] => [])) ?? [];
  known.set(pool, { isAllowed: rows.length === 0, readAt: performance.now() });
  return rows.length === 0;
}

/** Returns true, and remembers it, if MySQL has refused a write for its level. The log's format can change at any time. */
export function noteRefusedLevel(pool: Pool, error: unknown): boolean {
  const isRefused = pool.dialect === 'mysql' && hasCode(error, /^1665$/);
  if (isRefused) known.set(pool, { isAllowed: false, readAt: performance.now() });
  return isRefused;
}
