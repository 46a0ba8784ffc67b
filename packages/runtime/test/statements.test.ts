import { expect, it } from 'vitest';
import { classify } from '../src/scope/connection/classify-statement.js';

const summaryOf = ({ kind, reason, locks, settings }) =>
  [kind, reason, locks, ...(settings ?? [])].filter(Boolean).join(' ');

it.each([
  ['SELECT count(*), "update" FROM a WHERE b IN (1) AND c = \'; DELETE\'', 'read'],
  ['select * from information_schema.columns where (a, b) = (current_database(), current_schema())', 'read'],
  ['(SELECT 1) UNION (SELECT 2)', 'read'],
  ["SELECT E'it\\'s; COMMIT', $tag$ ; COMMIT $tag$", 'read'],
  ['WITH gone AS (DELETE FROM a RETURNING *) SELECT * FROM gone', 'write'],
  ["SELECT nextval('ids')", 'write'],
  ['SELECT * FROM "public"."orders" FOR NO KEY UPDATE', 'read orders'],
  ['UPDATE "orders" SET a = 1', 'write orders'],
  ['CREATE FUNCTION pg_temp.f() AS $f$ BEGIN INSERT; END $f$; SELECT 1', 'write'],
  ['CREATE INDEX CONCURRENTLY i ON a (b)', 'apart statement'],
  ['CALL settle()', 'apart statement'],
  ['start transaction;', 'begin'],
  ['COMMIT AND CHAIN', 'apart statement'],
  ['ROLLBACK TO SAVEPOINT "a-1"', 'rollBackTo'],
  ['SELECT pg_try_advisory_lock(1)', 'apart lock'],
  ['SELECT pg_advisory_xact_lock(1)', 'write advisory lock'],
  ['SET LOCAL ROLE reader; SET LOCAL TIME ZONE 0', 'read role timezone'],
  ["SELECT set_config('a.b', 'c', false), set_config('d.e', 'f', true)", 'read d.e'],
  ["SELECT set_config('a.' || name, 'c', true) FROM names", 'apart setting'],
  ["INSERT INTO notes VALUES ('set local x')", 'write'],
])('on PostgreSQL, %s is %s', (text, summary) => {
  expect(summaryOf(classify(text, [], 'postgresql'))).toBe(summary);
});

it.each([
  ["SELECT 'it\\'s; COMMIT' # COMMIT", 'read'],
  ['REPLACE INTO `a` VALUES (1)', 'write'],
  ['CREATE TEMPORARY TABLE a (b int)', 'write'],
  ['LOCK TABLES a WRITE', 'apart statement'],
  ['SET autocommit = 1', 'read'],
  ['SET autocommit = 0', 'apart statement'],
  ['BEGIN NOT ATOMIC SELECT 1; END', 'apart statement'],
  ["SELECT GET_LOCK('a', 1)", 'apart lock'],
])('on MySQL, %s is %s', (text, summary) => {
  expect(summaryOf(classify(text, [], 'mysql'))).toBe(summary);
});
