// Classifies the application's SQL as a read, a write, transaction control, or a statement that cannot share the
// scope's transaction. The joined pools call it for each statement in a scope.

import { maskIds } from '../../prove/trace-text.js';
import { currentTrace } from '../../prove/trace.js';
import { findMysqlSettings, findPostgresSettings } from './parse-settings.js';
import type { Statement } from '../../core/connection/pool.js';

type Dialect = 'postgresql' | 'mysql';

/** Comments, strings and quoted names. */
const quoted: Readonly<Record<Dialect, RegExp>> = {
  postgresql:
    /--[^\n]*|\/\*[^]*?\*\/|\be'[^'\\]*(?:(?:\\[^]|'')[^'\\]*)*'|'[^']*'|"[^"]*"|(\$(?:[a-z_]\w*)?\$)[^]*?\1/gi,
  mysql: /(?:--\s|#)[^\n]*|\/\*[^]*?\*\/|'[^'\\]*(?:\\[^][^'\\]*)*'|"[^"\\]*(?:\\[^][^"\\]*)*"|`[^`]*`/g,
};

/** Statements that change data and can be part of a transaction. MySQL commits before most others. */
const writes: Readonly<Record<Dialect, RegExp>> = {
  postgresql:
    /^(?:insert|update|delete|merge|truncate|lock|notify|copy|refresh|comment|execute|explain|analyze|(?:create|alter|drop)(?! (?:database|tablespace|system|subscription)\b| [^]*\b(?:concurrently|add value)\b))\b/,
  mysql: /^(?:insert|update|delete|replace|load data|(?:create|drop) temporary)\b/,
};

const neutral =
  /^(?:show|desc|describe|set|reset|use |release|declare|fetch|move|close|deallocate|do 0$|explain(?! [^]*\banaly[sz]e\b))/;

/** Words before a parenthesis that leave a SELECT a read. Any other function may write. */
const harmless = new RegExp(
  '^(?:select|from|where|join|on|using|and|or|not|in|as|by|exists|any|all|some|values|distinct|union|case|when|then|else|having|over|filter|group|lateral' +
    '|between|i?like|limit|offset|array|row|cast|count|sum|avg|min|max|coalesce|nullif|ifnull|if|greatest|least|lower|upper|length|concat|trim|round|abs' +
    '|now|extract|date(?:_trunc)?|unnest|(?:array|string|jsonb?|bool)_\\w+|(?:row_)?to_jsonb?|row_number|version|current_(?:setting|database|schemas?)|database|set_config|(?:var)?char|numeric|decimal)$',
);

/** More functions that only read. */
const builtIn =
  /^(?:to_(?:char|date|timestamp|number|tsvector|tsquery)|date_(?:format|add|sub|part)|datediff|timestampdiff|(?:from_)?unix_?time(?:stamp)?|utc_timestamp|curdate|year|month|day|age|(?:group_)?concat(?:_ws)?|substr(?:ing)?|replace|left|right|floor|ceil(?:ing)?|convert|(?:un)?hex|bin_to_uuid|uuid_to_bin|last_insert_id|found_rows|row_count|currval|lastval|(?:dense_)?rank|lag|lead|st_\w+)$/;

const clock = /\b(?:(?:now|transaction_timestamp) ?\(|current_time(?:stamp)?\b|localtime(?:stamp)?\b)/;

/** Tells what a statement, or several in one string, means for a transaction. In doubt it is `apart`. */
export function classify(text: string, values: unknown, dialect: Dialect): Statement {
  const statement = known[dialect].get(text) ?? classifyNew(text, values, dialect);
  const isTraced = currentTrace() !== undefined && /^(?:read|write|apart)$/.test(statement.kind);
  return isTraced && !/^\s*release\b/i.test(text) ? { ...statement, text: withoutValues(text, dialect) } : statement;
}

/** A service repeats a few texts, unless its library puts the values into them. */
const known = { postgresql: new Map<string, Statement>(), mysql: new Map<string, Statement>() };
const cacheLimits = { texts: 500, length: 5_000 };

function classifyNew(text: string, values: unknown, dialect: Dialect): Statement {
  const statement = { subject: text, ...classifyAll(text, values, dialect) };
  const dependsOnValues = /set_config/i.test(text);
  if (known[dialect].size >= cacheLimits.texts) known[dialect].clear();
  if (text.length <= cacheLimits.length && !dependsOnValues) known[dialect].set(text, statement);
  return statement;
}

/** Replaces literals and parameters with `?`, and a list of them with one. Drops comments. */
export function withoutValues(text: string, dialect: Dialect): string {
  const nameQuote = dialect === 'mysql' ? '`' : '"';
  const withoutStrings = text
    .replace(quoted[dialect], (found) => (found.startsWith(nameQuote) ? found : /^[-/#]/.test(found) ? ' ' : '?'))
    // After a quote that is not escaped, the rest may be data.
    .replace(/(?:'|\?\w)[^]*/, '?')
    .replace(/\?+/g, '?')
    .replace(/\s+/g, ' ');
  return maskIds(withoutStrings.replace(/"[^"]*"|`[^`]*`/g, maskIds).replace(plainValue, '?'))
    .replace(/((?:^|;) ?(?:set (?:local |session )?(?:role|authorization|[\w.@"]+ ?(?:=|to\b))|use\b))[^;]*/gi, '$1 ?')
    .replace(/\?(?: ?, ?\?)+/g, '?')
    .replace(/(\([^()]*\))(?: ?, ?\1)+/g, '$1')
    .trim();
}

const plainValue = /[-$]?\b\d[\w.]*|\b(?:true|false|null|default)\b/gi;

function classifyAll(text: string, values: unknown, dialect: Dialect): Statement {
  const statements = text
    .replace(quoted[dialect], (found) => blank(found, dialect))
    .toLowerCase()
    .split(';')
    .map((part) => part.replace(/\s+/g, ' ').trim())
    .filter((part) => part !== '');
  const parts = statements.map((part) => withClock(classifyOne(part, dialect), part, dialect));
  if (parts.length > 1 && parts.some(({ kind }) => !/^(?:read|write|apart)$/.test(kind))) return script;
  const main = parts.find(({ kind }) => kind === 'apart') ?? parts.find(({ kind }) => kind === 'write') ?? parts[0];
  if (main === undefined) return { kind: 'read' };
  const statement = main.kind === 'write' ? { ...main, tables: statements.flatMap(listWrittenTables) } : main;
  if (statement.kind !== 'read' && statement.kind !== 'write') return statement;
  if (!statements.some((sql) => /^(?:set|reset|use) |set_config/.test(sql))) return statement;
  if (dialect === 'mysql') return { ...statement, ...findMysqlSettings(statements) };
  const code = text.replace(quoted.postgresql, (found) => (/^(?:'[\w.]+'|"[\w.]+")$/.test(found) ? found : ' '));
  const settings = findPostgresSettings(code, Array.isArray(values) ? values : []);
  return settings === null ? { kind: 'apart', reason: 'setting' } : { ...statement, ...settings };
}

const writtenTable =
  /\b(?:into|(?<!\b(?:do|key|for) )update(?: only| ignore)?|delete from(?: only)?) (?:[\w$\u0080-\uffff]+ ?\. ?)*_?([\w$\u0080-\uffff]+)/g;

function listWrittenTables(sql: string): string[] {
  return Array.from(sql.matchAll(writtenTable), ([, table = '']) => table);
}

function withClock(statement: Statement, sql: string, dialect: Dialect): Statement {
  return dialect === 'postgresql' && clock.test(sql) ? { ...statement, readsClock: true } : statement;
}

const script: Statement = { kind: 'apart', reason: 'statement', isScript: true };

/** A quoted name stays a word, but no keyword. */
function blank(found: string, dialect: Dialect): string {
  if (found.startsWith(dialect === 'mysql' ? '`' : '"')) return ` _${found.replace(/[^\w\u0080-\uffff]/g, '')} `;
  return /^[-/#]/.test(found) ? ' ' : " '' ";
}

function classifyOne(sql: string, dialect: Dialect): Statement {
  const control = controlOf(sql);
  if (control !== null) return control;
  if (/^(?:un)?listen\b/.test(sql)) return { kind: 'apart', reason: 'session' };
  if (/^kill\b|\bpg_cancel_backend ?\(/.test(sql)) return { kind: 'cancel' };
  if (/\b(?:pg_(?:try_)?advisory_(?:un)?lock\w*|get_lock|release_(?:all_)?locks?) ?\(/.test(sql))
    return { kind: 'apart', reason: 'lock' };
  if (/^\(* ?(?:select|with|values|table)\b/.test(sql)) return classifyQuery(sql);
  if (neutral.test(sql) && !/^set .*\bautocommit(?! ?= ?(?:1|on)\b)/.test(sql)) return { kind: 'read' };
  if (!writes[dialect].test(sql)) return { kind: 'apart', reason: 'statement' };
  const reads = dialect === 'mysql' && /\b(?:select|join)\b/.test(sql) ? { readsRows: true } : {};
  return {
    kind: 'write',
    ...reads,
    ...lockOf(/^(?:update|delete from|lock(?: table)?) (?:only )?(?:\w+ ?\. ?)?(\w+)/, sql),
  };
}

function controlOf(sql: string): Statement | null {
  const begin =
    /^(?:begin|start transaction)(?: work| transaction)?(?: ((?:isolation|read|with|deferrable|not deferrable)\b.*))?$/.exec(
      sql,
    );
  if (begin !== null) return { kind: 'begin', modes: begin[1] ?? '' };
  if (/^set session transaction\b/.test(sql)) return { kind: 'apart', reason: 'isolation' };
  if (/^set transaction\b/.test(sql)) return { kind: 'level', modes: sql.slice('set transaction '.length) };
  if (/^(?:commit|end)(?: work| transaction)?$/.test(sql)) return { kind: 'commit' };
  if (/^(?:rollback|abort)(?: work| transaction)?$/.test(sql)) return { kind: 'rollBack' };
  const [, rollback, name] =
    /^(?:(rollback(?: work| transaction)? to(?: savepoint)?)|savepoint) _?(\w+)$/.exec(sql) ?? [];
  if (name !== undefined) return { kind: rollback === undefined ? 'savepoint' : 'rollBackTo', name };
  return /^(?:begin|start|commit|rollback|xa|prepare transaction)\b/.test(sql) ? script : null;
}

const bareCall = /^select (?!pg_|nextval|set_config|sleep)[\w. ]+\((?![^]*\bfrom\b)/;

function classifyQuery(sql: string): Statement {
  const lockingClause = /\bfor (?:no key update|update|key share|share)\b|\block in share mode\b/g;
  const plain = sql.replace(lockingClause, '');
  const calls = plain.match(/\w+(?= ?\()/g) ?? [];
  const unknown = calls.filter((name) => !harmless.test(name));
  const hasWrite = /\b(?:insert|update|delete|merge|into)\b/.test(plain);
  const isWrite = hasWrite || unknown.length > 0;
  const kind = isWrite ? 'write' : 'read';
  const call = isWrite && !hasWrite ? { isCall: true, callsBuiltIns: unknown.every((name) => builtIn.test(name)) } : {};
  if (/\bpg_(?:try_)?advisory_xact_lock/.test(sql)) return { kind, locks: 'advisory lock', isLockingRead: true };
  if (isWrite && bareCall.test(sql)) return { kind, ...call, isBareCall: true };
  return plain === sql
    ? { kind, ...call }
    : { kind, ...call, isLockingRead: true, ...lockOf(/\bfrom (?:\w+ ?\. ?)?(\w+)/, sql) };
}

function lockOf(pattern: RegExp, sql: string): Pick<Statement, 'locks'> {
  const table = pattern.exec(sql)?.[1];
  return table === undefined ? {} : { locks: table.replace(/^_/, '') };
}
