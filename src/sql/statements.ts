/** Reads what SQL statements do. `${}` in their text stands for a part that is computed at run time. */
import { callsUnknownFunction } from './functions.js';

/** A statement begins at the start, after another one, or in or after the brackets of a CTE. */
const AT = String.raw`(?:^|[;()])\s*`;
const NAME = String.raw`((?:"[^"]*"|\`[^\`]*\`|\[[^\]]*\]|[\w$.])+)`;
/** Words between the verb of a statement and the table. */
const MODIFIERS = String.raw`(?:(?:low_priority|high_priority|delayed|quick|ignore|only|or\s+\w+)\s+)*`;

/** SQL that changes rows, alone, in a CTE, or after other statements. */
const DML = new RegExp(
  [
    String.raw`\binsert\s+${MODIFIERS}into\b|\bupdate\s+${MODIFIERS}[^\s;]+\s+(?:(?:as\s+)?\w+\s+)?set\b|\bdelete\s+from\b|\bmerge\s+into\b|\breplace\s+into\b|\btruncate\s+(?:table\s+)?[\w"\`.$]`,
    String.raw`${AT}(?:insert|update|delete)\s+\S`,
    String.raw`(?:^|[;)])\s*merge\s[^;]*\busing\b`,
    String.raw`(?:^|;)\s*(?:replace\s+[\w"\`.$]|load\s+(?:data|xml)\b|copy\s+[^\s(][^;]*\bfrom\b)`,
    // Selecting into a variable, a file or a temporary table changes no rows.
    String.raw`${AT}select\b[^;]*?\binto\s+(?!temp|outfile\b|dumpfile\b)["\`\[\w$]`,
  ].join('|'),
  'i',
);

/** A procedure call or a block of code. */
const PROCEDURE = /(?:^|;)\s*(?:\{?\s*(?:\?\s*=\s*)?call|do|exec(?:ute)?)\b/i;

/** A statement that begins with a computed part. */
const UNKNOWN_STATEMENT = /(?:^|;)[\s(]*\$\{\}|\bas\s+(?:(?:not\s+)?materialized\s+)?\(\s*\$\{\}/i;
/** The part of a `WITH` before its main query, once the brackets are removed. */
const BEFORE_THE_QUERY = /^\s*with\b[^]*?(?=\b(?:select|insert|update|delete|merge|values|table)\b|$)/i;

const WRITTEN = new RegExp(
  String.raw`\b(?:(?:insert|replace|merge)\s+${MODIFIERS}(?:into\s+)?|update\s+${MODIFIERS}|delete\s+(?:[\w.*,\s]*?\s)?from\s+${MODIFIERS}|truncate\s+(?:table\s+)?|copy\s+|into\s+(?:table\s+)?)${NAME}`,
  'i',
);
/** The clause with which a read locks its rows for a write. Part of a pattern. */
export const FOR_UPDATE = String.raw`\bfor\s+(?:no\s+key\s+)?update\b`;
/** Any clause with which a read locks its rows. */
export const LOCKING_CLAUSE = new RegExp(
  String.raw`${FOR_UPDATE}|\bfor\s+(?:key\s+)?share\b|\block\s+in\s+share\s+mode\b`,
  'i',
);
/** This `UPDATE` locks rows and names no table: `… FOR UPDATE SKIP LOCKED) UPDATE jobs SET …`. */
const LOCK = new RegExp(FOR_UPDATE, 'gi');
const READ = new RegExp(String.raw`\bfrom\s+${NAME}`, 'i');

/** The beginning of each kind of statement, up to its table. An insert's includes its columns. */
const HEADS = [
  ['insert', String.raw`(?:insert|replace)\s+${MODIFIERS}(?:into\s+)?${NAME}(?:\s+as\s+\w+)?\s*(?:\(([^)]*)\))?`],
  ['update', String.raw`update\s+${MODIFIERS}${NAME}`],
  ['delete', String.raw`delete\s+from\s+${MODIFIERS}${NAME}`],
  ['select', String.raw`select\b[^]*?\bfrom\s+${MODIFIERS}${NAME}`],
] as const;
const HEAD_PATTERNS = HEADS.map(([verb, head]) => ({ verb, pattern: new RegExp(String.raw`^\s*${head}`, 'i') }));

/** In source code, a table's quotes may be escaped, and DQL has a class in its place. */
const NAME_IN_SOURCE = String.raw`([\w."\`\\]+)`;
const WRITE_IN_SOURCE = new RegExp(
  String.raw`\b(?:(?:insert|replace|merge)\s+${MODIFIERS}into|update|delete\s+from)\s+${MODIFIERS}${NAME_IN_SOURCE}`,
  'i',
);
const READ_IN_SOURCE = new RegExp(String.raw`\b(?:from|join)\s+${NAME_IN_SOURCE}`, 'gi');

const OPENS = /^\s*(?:begin|start\s+transaction)\b/i;
/** This `BEGIN` opens a block of procedural code, not a transaction: `BEGIN TRY`, `BEGIN close_orders(); END;`. */
const BLOCK =
  /^\s*begin\s+(?!\s|$|\$|(?:tran|transaction|work|isolation|read|deferred|deferrable|immediate|exclusive)\b)/i;
const COMMITS = /^\s*(?:commit|end)\b/i;
const ROLLS_BACK = /^\s*(?:rollback|abort)\b(?!\s+(?:(?:transaction|work)\s+)?to\b)/i;

const STATEMENT =
  /^[\s(]*(?:select|insert|update|delete|with|merge|replace|truncate|call|exec|execute|do|copy|load|values|table|explain|begin|start|commit|rollback|set|create|alter|drop)\s/i;

/** Removes comments and empties string literals. `$${}` is a parameter with a computed number, not a dollar quote. */
function stripLiterals(sql: string): string {
  return /['$]|--|\/\*/.test(sql)
    ? sql.replace(/--[^\n]*|\/\*[^]*?\*\/|'(?:[^'\\]|''|\\.)*'|\$(\w*)\$(?!\{\})[^]*?\$\1\$/g, (part) =>
        part.startsWith('-') || part.startsWith('/') ? ' ' : "''",
      )
    : sql;
}

/** True if a text begins like an SQL statement. */
export function isStatement(text: string): boolean {
  return (
    STATEMENT.test(text) || ((text.startsWith('-') || text.startsWith('/')) && STATEMENT.test(stripLiterals(text)))
  );
}

export function changesRows(sql: string): boolean {
  return DML.test(stripLiterals(sql));
}

/** True for dynamic SQL, procedure calls, and calls of functions that are not built into the database. */
export function hasUnknownEffects(sql: string): boolean {
  const text = stripLiterals(sql);
  return UNKNOWN_STATEMENT.test(text) || PROCEDURE.test(text) || isUnknownAfterWith(text) || callsUnknownFunction(text);
}

function isUnknownAfterWith(text: string): boolean {
  if (!/^\s*with\b/i.test(text) || !text.includes('${}')) return false;
  let outside = text;
  for (let before = ''; before !== outside;) {
    before = outside;
    outside = outside.replace(/\([^()]*\)/g, ' ');
  }
  return BEFORE_THE_QUERY.exec(outside)?.[0].includes('${}') === true;
}

/** Returns the table that SQL changes, or else reads, without schema and quotes. Null if it names none. */
export function tableOf(sql: string): string | null {
  const text = stripLiterals(sql).replace(LOCK, ' ');
  const [, name] = (DML.test(text) ? WRITTEN : READ).exec(text) ?? [];
  const table =
    name
      ?.replace(/["`[\]]/g, '')
      .split('.')
      .at(-1) ?? '';
  // In `INSERT INTO ${table}` and `format('INSERT INTO %I …')`, the match is a placeholder or a keyword.
  return /^[\p{L}_#][\p{L}\p{N}_$#]*$/u.test(table) && !/^(?:into|from|table)$/i.test(table) ? table : null;
}

/** Reads the beginning of a single statement. The name and the columns are as written. */
export function readHead(statement: string): { verb: (typeof HEADS)[number][0]; name: string; columns: string } | null {
  for (const { verb, pattern } of HEAD_PATTERNS) {
    const [, name, columns = ''] = pattern.exec(statement) ?? [];
    if (name !== undefined) return { verb, name, columns };
  }
  return null;
}

export interface SqlWrite {
  /** `update` stands for every write that can lock existing rows, such as DELETE, MERGE, REPLACE and an upsert. */
  readonly kind: 'insert' | 'update';
  /** As written, with its schema and quotes. */
  readonly table: string;
  /** Where the statement begins in the source. */
  readonly index: number;
}

/** Returns the first write in source code that contains SQL. */
export function findWrite(source: string): SqlWrite | null {
  const match = WRITE_IN_SOURCE.exec(source);
  if (match === null) return null;
  const { 0: head, 1: table = '', index } = match;
  return { kind: /^insert/i.test(head) && !isUpsert(source) ? 'insert' : 'update', table, index };
}

/** Returns the tables after FROM and JOIN in source code that contains SQL, as written. */
export function findReadTables(source: string): readonly string[] {
  return Array.from(source.matchAll(READ_IN_SOURCE), ([, table = '']) => table);
}

/** True for an insert that updates the row if its key is taken. */
export function isUpsert(sql: string): boolean {
  return /\b(?:do|key)\s+update\b/i.test(sql);
}

/** True for an insert that does nothing if its key is taken. */
export function ignoresDuplicates(sql: string): boolean {
  return /\binsert\s+ignore\b|\bdo\s+nothing\b/i.test(sql);
}

/** Returns whether a read with FOR UPDATE waits for locked rows or skips them. Null if it has no such clause. */
export function lockingOf(sql: string): 'waits' | 'skips' | null {
  const tails = sql.split(LOCK).slice(1);
  if (tails.length === 0) return null;
  return tails.every((tail) => /^\s+skip/i.test(tail)) ? 'skips' : 'waits';
}

/**
 * Returns what SQL does to the transaction of its connection. Beside writes, only a single control statement before or
 * after all of them counts, as in `BEGIN; UPDATE …`.
 */
export function transactionControl(sql: string | null): 'open' | 'commit' | 'rollback' | null {
  const statements = stripLiterals(sql ?? '')
    .split(';')
    .filter((each) => each.trim() !== '');
  const controls = statements.map(controlBy);
  const at = controls.findIndex((control) => control !== null);
  const control = controls[at] ?? null;
  if (!statements.some(changesRows)) return at === 0 || control === 'open' ? control : null;
  if (
    controls.findLastIndex((each) => each !== null) !== at ||
    statements.some((each) => BLOCK.test(each) || UNKNOWN_STATEMENT.test(each))
  )
    return null;
  return writesFirst(sql ?? '') && (control === 'open' || statements.slice(at).some(changesRows)) ? null : control;
}

/** True if SQL changes rows before it does anything to its transaction. */
export function writesFirst(sql: string): boolean {
  return changesRows(
    stripLiterals(sql)
      .split(';')
      .find((each) => changesRows(each) || controlBy(each) !== null) ?? '',
  );
}

function controlBy(statement: string): 'open' | 'commit' | 'rollback' | null {
  if (changesRows(statement)) return null;
  if (OPENS.test(statement)) return 'open';
  if (COMMITS.test(statement)) return 'commit';
  return ROLLS_BACK.test(statement) ? 'rollback' : null;
}
