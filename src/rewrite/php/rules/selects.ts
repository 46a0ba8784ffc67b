/**
 * Finds the queries that must not run in the transaction in which a scope of one write holds a write: `SELECT charge(?)` calls
 * a function that may write, and `SELECT now()` would get the time at which the transaction began. The generated PHP
 * detects them at run time, in `StatementKind.php`. This file predicts where a scope commits, and
 * test/services/symfony/early-commits.test.ts holds both to one table.
 */
import { LOCKING_CLAUSE } from '../../../sql/statements.js';
import { nameOf } from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { expand } from '../reading/trace/row-changes.js';
import type { TraceStep } from '../reading/trace/steps.js';

/** A string literal of PHP: quoted, or a heredoc. */
const STRING = /'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|<<<['"]?(\w+)['"]?\n[^]*?\n\s*\1/g;
/** Such a literal that begins with `SELECT` or `WITH`. */
const SELECT = /^(?:<<<\S+|.)[\s(]*(?:SELECT|WITH)\b/i;
const WRITES_IN_WITH = /[()]\s*(?:INSERT|UPDATE|DELETE|MERGE)\s/i;
const TELLS_TIME = /\b(?:now\s*\(|(?:CURRENT_|LOCAL)TIME(?:STAMP)?\b)/i;

/** Keywords, types, and built-in functions that only compute. */
const HARMLESS = new RegExp(
  '^(?:select|from|join|lateral|on|using|where|having|by|and|or|not|in|exists|any|all|some|as' +
    '|materialized|union|except|intersect|distinct|case|when|then|else|between|i?like|over|filter|group|values|row' +
    '|array|limit|offset|index|match|against|cast|convert|(?:var)?char|decimal|numeric|count|sum|min|max|avg' +
    '|bool_\\w+|\\w+_agg|group_concat|row_number|(?:dense_)?rank|coalesce|nullif|if(?:null)?|greatest|least|abs|round' +
    '|floor|ceil|mod|lower|upper|[lr]?trim|(?:char_)?length|concat(?:_ws)?|substr(?:ing)?|replace|left|right' +
    '|position|locate|md5|(?:un)?hex|extract|date(?:_(?:trunc|part|add|sub|format))?|year|month|day|unnest' +
    '|to_(?:char|date|jsonb?|tsvector|tsquery)|jsonb?_\\w+|(?:next|curr|last)val|last_insert_id' +
    '|pg_backend_pid|connection_id|now|current_\\w+)$',
  'i',
);

/**
 * Whether a query locks rows, calls a function that may write, or reads PostgreSQL's clock, which stands still in a transaction.
 */
export function needsCommitFirst(code: PhpCode, query: TraceStep): boolean {
  const strings = expand(query).match(STRING) ?? [];
  if (query.kind === 'read' && !code.isOnMysql && strings.some((text) => TELLS_TIME.test(text))) return true;
  const isSql = /^(?:fetch|exec|query$)/.test(nameOf(query.file, query.node));
  return isSql && strings.filter(isSelect).some((text) => LOCKING_CLAUSE.test(text) || callsFunction(text));
}

function isSelect(literal: string): boolean {
  return SELECT.test(literal) && !WRITES_IN_WITH.test(literal);
}

function callsFunction(sql: string): boolean {
  return (sql.match(/\w+(?=["`]?\s*\()/g) ?? []).some((name) => !HARMLESS.test(name));
}
