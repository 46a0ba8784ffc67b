import { lockingOf, isStatement, readHead } from '../../sql/statements.js';
import { snake, tableName, type Statement } from './statement.js';

/** A statement on one table. The caller adds its place in the source. */
export type SqlStatement = Omit<Statement, 'file' | 'line' | 'at'>;

const TAIL = String.raw`(?=\border\s+by\b|\bgroup\s+by\b|\blimit\b|\bfetch\s+(?:first|next)\b|\boffset\b|\bfor\s+(?:no\s+key\s+)?(?:update|share|key)\b|\breturning\b|\bon\s+(?:conflict|duplicate)\b|;|$)`;
const WHERE = new RegExp(String.raw`\bwhere\b([^]*?)${TAIL}`, 'i');
const ORDER = new RegExp(String.raw`\border\s+by\b([^]*?)${TAIL}`, 'i');
const LIMIT = /\blimit\b|\bfetch\s+(?:first|next)\b|\bselect\s+top\b/i;
/** A column and what it is compared with. */
const COMPARED =
  /((?:["`\w]+\.)*["`]?[a-z_]\w*["`]?)\s*(=|<>|!=|<=?|>=?|\bis\b|\bnot\s+in\b|\bin\b|\bbetween\b|\bnot\s+like\b|\blike\b)\s*(\(?\s*'[^']*'|[\w.]+)?/gi;
const NEGATED = /\bnot\s+((?:\w+\.)?[a-z_]\w*)\s*(?:\)|$|\band\b|\bor\b)/gi;
const BARE = /(?:^|\band\b|\()\s*((?:\w+\.)?[a-z_]\w*)\s*(?=\)|$|\band\b)/gi;
/** A computed part in the position of a value. */
const VALUES =
  /\bbetween\s+\S+\s+and\s+\$\w+|(?:[=<>,+-]|\b(?:like|interval|between|offset|limit)|\b(?:in|any|all|\w+)\s*\()\s*\$\w+/gi;
const SETS = /((?:["`\w]+\.)?["`]?[a-z_]\w*["`]?)\s*=\s*('[^']*'|[\w$.:]+)/gi;
const WORDS = new Set([
  'and',
  'or',
  'not',
  'where',
  'null',
  'true',
  'false',
  'select',
  'interval',
  'exists',
  'any',
  'all',
  'case',
  'when',
  'then',
  'else',
  'end',
]);

/** Returns every statement on a table in a text of SQL, including subqueries. */
export function readSql(text: string): readonly SqlStatement[] {
  if (!isStatement(text)) return [];
  const pieces = piecesOf(text.replace(/--[^\n]*|\/\*[^]*?\*\//g, ' '));
  const heads = pieces.flatMap((piece) => readHead(piece) ?? []);
  const written = new Set(
    heads.flatMap(({ verb, name }) => (verb === 'update' || verb === 'delete' ? tableName(name) : [])),
  );
  const statements = pieces.flatMap((piece) => readPiece(piece, written));
  const isPurge = (table: string): boolean =>
    statements.some(
      ({ verb, table: of, sql }) => verb === 'delete' && of === table && !/\breturning\b/i.test(sql ?? ''),
    );
  return statements
    .map((statement) => chosenBy(statement, statements))
    .filter(({ verb, table }) => verb !== 'select' || !isPurge(table));
}

/** `DELETE … WHERE id IN (SELECT id … WHERE … LIMIT …)`: the inner one says which rows. */
function chosenBy(statement: SqlStatement, all: readonly SqlStatement[]): SqlStatement {
  const inner = all.find(({ verb, table }) => verb === 'select' && table === statement.table);
  if (
    (statement.verb !== 'delete' && statement.verb !== 'update') ||
    inner === undefined ||
    !/\bin\s*\(…\)|\bany\s*\(…\)|=\s*\w+\.\w+/i.test(statement.sql ?? '')
  )
    return statement;
  const { where, compared, order, isLimited } = inner;
  return { ...statement, where, compared, order, isLimited, choosing: inner.sql };
}

/** Splits SQL at `;`, and takes out its subqueries, the innermost first. */
function piecesOf(sql: string): readonly string[] {
  const found: string[] = [];
  const open: string[] = [''];
  let isText = false;
  for (const character of sql) {
    if (character === "'") isText = !isText;
    if (character === '(' && !isText) {
      open.push('');
      continue;
    }
    if (character !== ')' || isText || open.length === 1) {
      open[open.length - 1] += character;
      continue;
    }
    const body = open.pop() ?? '';
    const isStatement = /^\s*(?:select|update|insert|delete|with)\b/i.test(body);
    if (isStatement) found.push(withoutHead(body));
    open[open.length - 1] += isStatement ? '(…)' : `(${body})`;
  }
  return [...found, ...withoutHead(open.join('(')).split(';')];
}

/** A statement without its `WITH …`. */
function withoutHead(text: string): string {
  return text.replace(/^\s*with\b[^]*?\)\s*(?=(?:select|update|insert|delete)\b)/i, '');
}

function readPiece(piece: string, written: ReadonlySet<string | null>): readonly SqlStatement[] {
  const head = readHead(piece);
  if (head === null) return [];
  const { verb, name, columns } = head;
  const condition = WHERE.exec(piece)?.[1] ?? null;
  const order = ORDER.exec(piece)?.[1];
  const endsOpen = /\$[a-z_]\w*\s*$/i.test(piece.replace(VALUES, ''));
  const compared = comparedIn(condition ?? '');
  const table = tableName(name);
  return [
    {
      verb,
      table,
      written: snake(name),
      sql: piece.trim(),
      compared,
      payload: null,
      where: hasUntold(condition) || endsOpen ? null : [...compared.keys()],
      order:
        order === undefined
          ? endsOpen
            ? null
            : []
          : order.split(',').map((part) => snake(part.trim().split(/\s+/)[0] ?? '')),
      isLimited: LIMIT.test(piece) ? true : endsOpen ? null : false,
      isClaim:
        /\bskip\s+locked\b/i.test(piece) ||
        lockingOf(piece) !== null ||
        (verb === 'select' && written.has(table)) ||
        (verb === 'update' && /\breturning\b|\boutput\b/i.test(piece))
          ? true
          : endsOpen
            ? null
            : false,
      isPartOfWrite: written.has(table),
      set: verb === 'insert' ? inserted(piece, columns) : verb === 'update' ? setIn(piece) : new Map(),
      isIdempotent:
        /\bon\s+conflict\b|\bon\s+duplicate\b|\binsert\s+(?:or\s+)?ignore\b|\bor\s+(?:ignore|replace)\b|\bwhere\s+not\s+exists\b/i.test(
          piece,
        ),
    },
  ];
}

/** Whether a part of the condition is not known, other than a value. */
function hasUntold(condition: string | null): boolean {
  return condition !== null && /\$[a-z_]/i.test(condition.replace(VALUES, ''));
}

/** Columns that a condition compares, with the literal. */
export function comparedIn(condition: string): Map<string, string | null> {
  const found = new Map<string, string | null>();
  const note = (name: string, value: string | null): void => {
    const column = snake(name);
    if (!WORDS.has(column) && !found.has(column)) found.set(column, value);
  };
  for (const [, name = '', operator = '', value = ''] of condition.matchAll(COMPARED))
    note(name, literal(value) ?? (operator.startsWith('>') ? '>' : null));
  for (const [, name = ''] of condition.matchAll(NEGATED)) note(name, 'false');
  for (const [, name = ''] of condition.matchAll(BARE)) note(name, 'true');
  return found;
}

function literal(value: string): string | null {
  const [, text] = /^\(?\s*'([^']*)'$/.exec(value) ?? [];
  return text ?? (/^(?:true|false|null|\d+)$/i.test(value) ? value.toLowerCase() : null);
}

function setIn(piece: string): Map<string, string | null> {
  const [, part = ''] = /\bset\b([^]*?)(?=\bwhere\b|\bfrom\b|\breturning\b|$)/i.exec(piece) ?? [];
  return new Map([...part.matchAll(SETS)].map(([, name = '', value = '']) => [snake(name), literal(value)]));
}

/** Columns of an INSERT, with the literals of its one row. */
function inserted(piece: string, columns: string): Map<string, string | null> {
  const names = columns
    .split(',')
    .map((name) => snake(name.trim()))
    .filter((name) => name !== '');
  const [, row = ''] = /\bvalues\s*\(([^]*)\)/i.exec(piece) ?? [];
  const values = row.split(/,(?![^(]*\))/).map((value) => literal(value.trim().replace(/::\w+$/, '')));
  return new Map(names.map((name, index) => [name, values.length === names.length ? (values[index] ?? null) : null]));
}
