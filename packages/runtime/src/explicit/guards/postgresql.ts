// On PostgreSQL, any error aborts the transaction, and a rollback to a savepoint would undo the statements of a parallel
// branch too. So the insert runs in a block that catches its own errors. That also leaves no lock and no setting behind.
import type { Batched } from '../../core/connection/pool.js';
import { run } from '../../store/run.js';
import type { Handle } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import type { Guard, Insertion } from '../guard-types.js';
import { toHandle } from '../library-types.js';

/**
 * For PostgreSQL 10 and later. A transaction gets its id with its first changed row. A statement that matches no row leaves
 * only its lock, which is slower to look up.
 */
const hasWritten = `CASE WHEN txid_current_if_assigned() IS NOT NULL THEN true ELSE EXISTS
  (SELECT 1 FROM pg_catalog.pg_locks WHERE pid = pg_backend_pid() AND mode = 'RowExclusiveLock') END`;

/** Nested transactions share their connection, so each running insert has settings of its own. */
const usedSlots = new Set<number>();

/** `slot` is the prefix of the settings through which the block gets its rows, and reports. */
function toBlock(insert: string, slot: string): string {
  const rows = `convert_from(decode(current_setting('${slot}rows'), 'base64'), 'UTF8')`;
  const body = `DECLARE kept text := current_setting('lock_timeout'); found_write text := 'unknown'; BEGIN
    IF current_setting('${slot}outcome') = 'check' THEN
      BEGIN found_write := CASE WHEN (${hasWritten}) THEN 'written' ELSE 'empty' END;
      EXCEPTION WHEN undefined_function THEN NULL; END;
    END IF;
    IF found_write <> 'empty' THEN
      PERFORM set_config('lock_timeout', current_setting('${slot}limit'), true);
      ${insert.replace('$1', rows)};
    END IF;
    PERFORM set_config('lock_timeout', kept, true), set_config('${slot}outcome', found_write, true);
  EXCEPTION WHEN OTHERS OR query_canceled THEN PERFORM set_config('${slot}outcome', SQLSTATE || SQLERRM, true); END`;
  // Some libraries take a dollar sign for a parameter.
  return `DO '${body.replace(/'/g, "''")}'`;
}

/** No data can fail these statements. The rows are in base64, since the database's encoding may lack a character of theirs. */
async function runInBlock(handle: Handle, insert: string, values: readonly string[], slot: string): Promise<Insertion> {
  const pass = `SELECT length(set_config('${slot}rows', $1, true) || set_config('${slot}limit', $2, true) || set_config('${slot}outcome', $3, true)) AS size
    FROM pg_catalog.pg_language WHERE lanname = 'plpgsql' AND has_language_privilege(oid, 'USAGE') AND version() NOT LIKE 'Cockroach%'`;
  if ((await run(handle, pass, values)).rows.length === 0)
    return { kind: 'failed', error: new Error('The database user needs USAGE on the language plpgsql.') };
  await run(handle, toBlock(insert, slot));
  const read = `SELECT current_setting('${slot}outcome') AS outcome, txid_current()::text AS id`;
  const { rows } = await run<Record<string, string>>(handle, read).catch((error: Error) =>
    // Outside a transaction, a pooler may have changed the connection.
    hasCode(error, /^42704$/) ? { rows: [] as Record<string, string>[] } : Promise.reject(error),
  );
  const { outcome = '', id: transactionId = '' } = rows[0] ?? {};
  if (outcome === '') return { kind: 'no-transaction' };
  if (outcome === 'empty') return { kind: 'empty' };
  if (outcome === 'written' || outcome === 'unknown') return { kind: 'stored', transactionId, written: outcome };
  return {
    kind: 'failed',
    transactionId,
    error: Object.assign(new Error(outcome.slice(5)), { code: outcome.slice(0, 5) }),
  };
}

/** Returns the statements that `insert` would run. */
async function listStatements(insert: (handle: Handle) => Promise<void>): Promise<Batched[]> {
  const statements: Batched[] = [];
  await insert(
    toHandle((text, values) => (statements.push({ text, values }), Promise.resolve({ rows: [], affected: 0 }))),
  );
  return statements;
}

export const guard: Guard = {
  async insert({ handle }, insert, { limit, needsWrite }) {
    const statements = await listStatements(insert).catch((error: unknown) => ({ error }));
    if ('error' in statements) return { kind: 'failed', error: statements.error };
    let slot = 0;
    while (usedSlots.has(slot)) slot += 1;
    usedSlots.add(slot);
    try {
      let insertion: Insertion | null = null;
      for (const { text, values } of statements) {
        if (insertion !== null && insertion.kind !== 'stored') break;
        if (!text.startsWith('INSERT')) await run(handle, text, values);
        else {
          const given = [
            Buffer.from(String(values[0])).toString('base64'),
            String(limit.ms),
            needsWrite ? 'check' : 'run',
          ];
          insertion = await runInBlock(handle, text, given, `outbox.insert${slot}_`);
        }
      }
      return insertion ?? { kind: 'stored' };
    } finally {
      usedSlots.delete(slot);
    }
  },

  // Nothing can come between these statements, so a savepoint will do.
  async insertLast({ handle, takesScripts, hasWritten: hasSeenWrite }, insert, limit, commitWith) {
    if (commitWith === undefined && takesScripts !== true) return undefined;
    const listed = await listStatements(insert).catch((error: unknown) => ({ error }));
    if ('error' in listed) return listed;
    // Without a write this fails, so that the rows are inserted with a note of that.
    const check = `, (CASE WHEN (${hasWritten}) THEN '0' ELSE 'no write before this outbox row' END)::int`;
    const before = [
      'SAVEPOINT outbox_store',
      `SELECT set_config('lock_timeout', '${limit.ms}', true)${hasSeenWrite?.() === true ? '' : check}
        FROM (SELECT set_config('outbox.lock_timeout', current_setting('lock_timeout'), true) OFFSET 0) AS kept`,
    ];
    // The commit may run the application's deferred triggers.
    const restore = " RETURNING set_config('lock_timeout', current_setting('outbox.lock_timeout'), true)";
    const statements = listed.map(({ text, values }) => ({
      text: text.startsWith('INSERT') ? text + restore : text,
      values,
    }));
    const toBatched = (text: string): Batched => ({ text, values: [] });
    try {
      if (commitWith !== undefined) await commitWith([...before.map(toBatched), ...statements]);
      else
        for (const { text, values } of [toBatched(before.join('; ')), ...statements]) await run(handle, text, values);
      return null;
    } catch (error) {
      // This fails if the transaction was aborted before, or the error is that of the commit.
      await run(handle, 'ROLLBACK TO SAVEPOINT outbox_store').catch(() => Promise.reject(error as Error));
      return { error };
    }
  },

  async readTransactionId({ handle }) {
    return (await run<{ readonly id: string }>(handle, 'SELECT txid_current()::text AS id')).rows[0]?.id ?? '';
  },
};
