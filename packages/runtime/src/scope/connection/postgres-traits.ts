// Reads and caches the PostgreSQL settings that decide how a scope of one write can delay a commit.

import { performance } from 'perf_hooks';
import { limits } from '../../core/connection/pool.js';
import type { Connection, Pool } from '../../core/connection/pool.js';

/** What a scope of one write has to know of a PostgreSQL database before it holds a write. */
export interface Traits {
  /** The isolation level that a statement without a transaction has. */
  readonly level: string;
  /** Whether any constraint can be deferred. If none can, the check after each write is saved. */
  readonly hasDeferrable: boolean;
}

const known = new WeakMap<Pool, { readonly traits: Traits; readonly readAt: number }>();

const query = `SELECT current_setting('default_transaction_isolation') AS level,
  EXISTS (SELECT 1 FROM pg_catalog.pg_trigger WHERE tgdeferrable)::text AS deferrable`;

/** Returns null if they have to be read, also again after a while, since a migration may have run. */
export function findTraits(pool: Pool): Traits | null {
  const entry = known.get(pool);
  return entry !== undefined && performance.now() - entry.readAt < limits.traitsMs ? entry.traits : null;
}

export async function readTraits(pool: Pool, { sql }: Connection): Promise<Traits> {
  const [row] = (await sql?.select<{ readonly level: string; readonly deferrable: string }>(query, [])) ?? [];
  const traits = { level: row?.level ?? 'read committed', hasDeferrable: row?.deferrable !== 'false' };
  known.set(pool, { traits, readAt: performance.now() });
  return traits;
}
