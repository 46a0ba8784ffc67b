import { callsUnknownFunction } from './sql-functions.js';

/** Where a statement begins: at the start, behind another one, in the brackets of a CTE, or behind these. */
const AT = String.raw`(?:^|[;()])\s*`;
const NAME = String.raw`((?:"[^"]*"|\`[^\`]*\`|\[[^\]]*\]|[\w$.])+)`;
/** Words between the verb of a statement and the table. */
const MODIFIERS = String.raw`(?:(?:low_priority|high_priority|delayed|quick|ignore|only|or\s+\w+)\s+)*`;

/** SQL that changes rows, alone, in a CTE, or behind others. */
const DML = new RegExp(
  [
    String.raw`\binsert\s+${MODIFIERS}into\b|\bupdate\s+${MODIFIERS}[^\s;]+\s+(?:(?:as\s+)?\w+\s+)?set\b|\bdelete\s+from\b|\bmerge\s+into\b|\breplace\s+into\b|\btruncate\s+(?:table\s+)?[\w"\`.$]`,
    String.raw`${AT}(?:insert|update|delete)\s+\S`,
    String.raw`(?:^|[;)])\s*merge\s[^;]*\busing\b`,
    String.raw`(?:^|;)\s*(?:replace\s+[\w"\`.$]|load\s+(?:data|xml)\b|copy\s+[^\s(][^;]*\bfrom\b)`,
    // What is put into variables, files and temporary tables is no row of a service.
    String.raw`${AT}select\b[^;]*?\binto\s+(?!temp|outfile\b|dumpfile\b)["\`\[\w$]`,
  ].join('|'),
  'i',
);

/** SQL that runs code of which it doesn't tell what it does. */
const PROCEDURE = /(?:^|;)\s*(?:\{?\s*(?:\?\s*=\s*)?call|do|exec(?:ute)?)\b/i;

/** A part that is not known where a statement begins. */
const UNKNOWN_STATEMENT = /(?:^|;)[\s(]*\$\{\}|\bas\s+(?:(?:not\s+)?materialized\s+)?\(\s*\$\{\}/i;
/** The part of a `WITH` before what it is for, without what is in brackets. */
const BEFORE_THE_QUERY = /^\s*with\b[^]*?(?=\b(?:select|insert|update|delete|merge|values|table)\b|$)/i;

const WRITTEN = new RegExp(
  String.raw`\b(?:(?:insert|replace|merge)\s+${MODIFIERS}(?:into\s+)?|update\s+${MODIFIERS}|delete\s+(?:[\w.*,\s]*?\s)?from\s+${MODIFIERS}|truncate\s+(?:table\s+)?|copy\s+|into\s+(?:table\s+)?)${NAME}`,
  'i',
);
/** Rows are locked by it, and no table is named: `… FOR UPDATE SKIP LOCKED) UPDATE jobs SET …`. */
const LOCK = /\bfor\s+(?:no\s+key\s+)?update\b/gi;
const READ = new RegExp(String.raw`\bfrom\s+${NAME}`, 'i');

const OPENS = /^\s*(?:begin|start\s+transaction)\b/i;
/** It begins a block of procedural code, and no transaction: `BEGIN TRY`, `BEGIN close_orders(); END;`. */
const BLOCK =
  /^\s*begin\s+(?!\s|$|\$|(?:tran|transaction|work|isolation|read|deferred|deferrable|immediate|exclusive)\b)/i;
const COMMITS = /^\s*(?:commit|end)\b/i;
const ROLLS_BACK = /^\s*(?:rollback|abort)\b(?!\s+(?:(?:transaction|work)\s+)?to\b)/i;

const STATEMENT =
  /^[\s(]*(?:select|insert|update|delete|with|merge|replace|truncate|call|exec|execute|do|copy|load|values|table|explain|begin|start|commit|rollback|set|create|alter|drop)\s/i;

/** SQL without its comments and the texts in it. `$${}` begins none: it is a parameter whose number is not known. */
function plain(sql: string): string {
  return /['$]|--|\/\*/.test(sql)
    ? sql.replace(/--[^\n]*|\/\*[^]*?\*\/|'(?:[^'\\]|''|\\.)*'|\$(\w*)\$(?!\{\})[^]*?\$\1\$/g, (part) =>
        part.startsWith('-') || part.startsWith('/') ? ' ' : "''",
      )
    : sql;
}

/** Whether a text is SQL, by how it begins. */
export function isStatement(text: string): boolean {
  return STATEMENT.test(text) || ((text.startsWith('-') || text.startsWith('/')) && STATEMENT.test(plain(text)));
}

/** Whether SQL changes rows. */
export function changesRows(sql: string): boolean {
  return DML.test(plain(sql));
}

/** Whether SQL does not tell what it does: a statement that is not known, a call of a procedure, or of a function that is none of the database's own. */
export function isUntold(sql: string): boolean {
  const text = plain(sql);
  return (
    UNKNOWN_STATEMENT.test(text) || PROCEDURE.test(text) || isUnknownBehindWith(text) || callsUnknownFunction(text)
  );
}

function isUnknownBehindWith(text: string): boolean {
  if (!/^\s*with\b/i.test(text) || !text.includes('${}')) return false;
  let outside = text;
  for (let before = ''; before !== outside;) {
    before = outside;
    outside = outside.replace(/\([^()]*\)/g, ' ');
  }
  return BEFORE_THE_QUERY.exec(outside)?.[0].includes('${}') === true;
}

/** The table that SQL changes, or reads, by its own name; null: it names none. */
export function tableOf(sql: string): string | null {
  const text = plain(sql).replace(LOCK, ' ');
  const [, name] = (DML.test(text) ? WRITTEN : READ).exec(text) ?? [];
  const table =
    name
      ?.replace(/["`[\]]/g, '')
      .split('.')
      .at(-1) ?? '';
  // Of `INSERT INTO ${table}` and `format('INSERT INTO %I …')`, it is a mark or the word before.
  return /^[\p{L}_#][\p{L}\p{N}_$#]*$/u.test(table) && !/^(?:into|from|table)$/i.test(table) ? table : null;
}

/** What SQL does to the transaction of its connection. A text with writes may do one thing to it, before or behind all of them, `BEGIN; UPDATE …`; any other is just a write. */
export function transactionControl(sql: string | null): 'open' | 'commit' | 'rollback' | null {
  const statements = plain(sql ?? '')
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

/** Whether SQL changes rows before it does anything to its transaction. */
export function writesFirst(sql: string): boolean {
  return changesRows(
    plain(sql)
      .split(';')
      .find((each) => changesRows(each) || controlBy(each) !== null) ?? '',
  );
}

function controlBy(statement: string): 'open' | 'commit' | 'rollback' | null {
  return changesRows(statement)
    ? null
    : OPENS.test(statement)
      ? 'open'
      : COMMITS.test(statement)
        ? 'commit'
        : ROLLS_BACK.test(statement)
          ? 'rollback'
          : null;
}
