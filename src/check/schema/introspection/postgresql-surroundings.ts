import type { DatabaseConnection } from '../connection.js';
import type { Surroundings } from '../../../sql/live.js';

/** Reads what else has a say in the rows of a table. Catalogs only. */
export async function readSurroundings(connection: DatabaseConnection, oid: string): Promise<Surroundings> {
  const [row] = await connection.query<Surroundings>(
    surroundingsSql,
    Array.from({ length: 10 }, () => oid),
  );
  if (row === undefined) throw new Error('a question without a table has an answer, too');
  return row;
}

const list = (fields: string, from: string): string => `(SELECT coalesce(json_agg(${fields}), '[]') FROM ${from})`;

// The bits of tgtype: 1 FOR EACH ROW, 2 BEFORE, 64 INSTEAD OF, 4 INSERT, 8 DELETE, 16 UPDATE. 'O' and 'A': it fires where the application writes.
const surroundingsSql = `SELECT
  ${list(
    `json_build_object('name', t.tgname, 'body', concat_ws(' ', 'IF ' || substring(pg_get_triggerdef(t.oid) FROM ' WHEN (.*) EXECUTE ') || ' THEN', p.proname, p.prosrc, encode(t.tgargs, 'escape')),
      'timing', CASE WHEN t.tgtype & 3 = 3 THEN 'before' WHEN t.tgtype & 64 > 0 THEN 'instead of' ELSE 'after' END,
      'events', array_remove(ARRAY[CASE WHEN t.tgtype & 4 > 0 THEN 'insert' END, CASE WHEN t.tgtype & 8 > 0 THEN 'delete' END, CASE WHEN t.tgtype & 16 > 0 THEN 'update' END], NULL)) ORDER BY t.tgname`,
    "pg_trigger t JOIN pg_proc p ON p.oid = t.tgfoid WHERE t.tgrelid = ?::int8::oid AND NOT t.tgisinternal AND t.tgenabled IN ('O', 'A')",
  )} AS triggers,
  ${list(
    "json_build_object('name', r.rulename, 'event', (ARRAY['SELECT', 'UPDATE', 'INSERT', 'DELETE'])[r.ev_type::text::int], 'isInstead', r.is_instead) ORDER BY r.rulename",
    "pg_rewrite r WHERE r.ev_class = ?::int8::oid AND r.ev_type <> '1' AND r.ev_enabled IN ('O', 'A')",
  )} AS rewrites,
  ${list(
    "json_build_object('name', f.conname, 'columns', ARRAY(SELECT a.attname FROM pg_attribute a WHERE a.attrelid = f.conrelid AND a.attnum = ANY (f.conkey)), 'references', f.confrelid::regclass::text, 'onDelete', CASE f.confdeltype WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' WHEN 'd' THEN 'SET DEFAULT' ELSE 'NO ACTION' END) ORDER BY f.conname",
    "pg_constraint f WHERE f.conrelid = ?::int8::oid AND f.contype = 'f'",
  )} AS "foreignKeys",
  ${list(
    "json_build_object('name', k.conname, 'expression', regexp_replace(pg_get_expr(k.conbin, k.conrelid), '\\mVALUE\\M', coalesce(a.attname, 'VALUE'), 'g'), 'domain', k.contypid::regtype::text) ORDER BY k.conname",
    "pg_constraint k LEFT JOIN pg_attribute a ON a.atttypid = k.contypid AND a.attrelid = ?::int8::oid AND NOT a.attisdropped WHERE k.contype = 'c' AND (k.conrelid = ?::int8::oid OR a.attrelid IS NOT NULL)",
  )} AS checks,
  ${list('h.inhrelid::regclass::text', "pg_inherits h JOIN pg_class parent ON parent.oid = h.inhparent WHERE h.inhparent = ?::int8::oid AND parent.relkind = 'r'")} AS heirs,
  (SELECT relrowsecurity FROM pg_class WHERE oid = ?::int8::oid) AND NOT EXISTS (
    SELECT FROM pg_policy WHERE polrelid = ?::int8::oid AND polpermissive AND polcmd = '*' AND polroles = '{0}' AND pg_get_expr(polqual, polrelid) = 'true') AS "hasRowSecurity",
  NOT EXISTS (SELECT FROM pg_class c, unnest(c.reloptions) AS option WHERE c.oid = ?::int8::oid AND option ~* '^autovacuum_enabled=(off|false|no|f|n|0)$') AS "isVacuumed", NULL AS "onConflict",
  (SELECT json_build_object('by', CASE p.partstrat WHEN 'r' THEN 'range' WHEN 'l' THEN 'list' WHEN 'h' THEN 'hash' ELSE 'other' END,
      'bounds', ARRAY(SELECT pg_get_expr(part.relpartbound, part.oid) FROM pg_inherits i JOIN pg_class part ON part.oid = i.inhrelid WHERE i.inhparent = p.partrelid))
    FROM pg_partitioned_table p WHERE p.partrelid = ?::int8::oid) AS partitions`;
