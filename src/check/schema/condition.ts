/** A value of SQL; undefined: it is not known. Of a time, just that it is there. */
export type SqlValue = string | number | boolean | Date | null | undefined;

/** Columns that are not named have a value that is not known. */
export type Row = Readonly<Record<string, SqlValue>>;

const casts = /::(?:character varying|double precision|timestamp with(?:out)? time zone|[\w".]+)(?:\(\d+\))?(?:\[\])?/g;
const token = /\s*('(?:[^']|'')*'|\d+(?:\.\d+)?\b|["`]?[a-z_]\w*["`]?|<>|!=|<=|>=|[<>=(),[\]])/iy;

/** What a condition is for a row: true, false or NULL as in SQL; undefined where it has something that is not read here. */
export function evaluate(expression: string, row: Row): SqlValue {
  const tokens = tokensOf(expression.replace(casts, ''));
  if (tokens === null) return undefined;
  const reader = { tokens, row, position: 0 };
  const value = either(reader);
  return reader.position === tokens.length ? value : undefined;
}

function tokensOf(text: string): string[] | null {
  const tokens: string[] = [];
  const pattern = new RegExp(token);
  while (pattern.lastIndex < text.trimEnd().length) {
    const found = pattern.exec(text)?.[1];
    if (found === undefined) return null;
    tokens.push(found.startsWith("'") ? found : found.replace(/["`]/g, '').toLowerCase());
  }
  return tokens;
}

/** Where reading has come to. Each function reads and computes at once; what it can't read is left over. */
interface Reader {
  readonly tokens: readonly string[];
  readonly row: Row;
  position: number;
}

function takes(reader: Reader, word: string): boolean {
  const isNext = reader.tokens[reader.position] === word;
  if (isNext) reader.position += 1;
  return isNext;
}

function either(reader: Reader): SqlValue {
  let value = both(reader);
  while (takes(reader, 'or')) value = join(value, both(reader), true);
  return value;
}

function both(reader: Reader): SqlValue {
  let value = negated(reader);
  while (takes(reader, 'and')) value = join(value, negated(reader), false);
  return value;
}

function negated(reader: Reader): SqlValue {
  return takes(reader, 'not') ? not(negated(reader)) : comparison(reader);
}

function comparison(reader: Reader): SqlValue {
  let value = operand(reader);
  for (;;) {
    const sign = reader.tokens[reader.position] ?? '';
    if (takes(reader, 'is')) {
      const isNegated = takes(reader, 'not');
      if (!takes(reader, 'null')) return giveUp(reader);
      const isNull = value === undefined ? undefined : value === null;
      value = isNegated ? not(isNull) : isNull;
    } else if (takes(reader, 'in')) value = anyOf(value, list(reader));
    else if (sign === 'not' && reader.tokens[reader.position + 1] === 'in') {
      reader.position += 2;
      value = not(anyOf(value, list(reader)));
    } else if (/^[<>=!]/.test(sign)) {
      reader.position += 1;
      if (sign === '=' && takes(reader, 'any')) value = anyOf(value, list(reader));
      else if (sign === '<>' && takes(reader, 'all')) value = not(anyOf(value, list(reader)));
      else value = compare(value, sign, operand(reader));
    } else return value;
  }
}

function operand(reader: Reader): SqlValue {
  const word = reader.tokens[reader.position] ?? '';
  reader.position += 1;
  if (word === '(') {
    const value = either(reader);
    return takes(reader, ')') ? value : giveUp(reader);
  }
  if (word.startsWith("'")) return word.slice(1, -1).replaceAll("''", "'");
  if (/^\d/.test(word)) return Number(word);
  if (word === 'null') return null;
  if (word === 'true' || word === 'false') return word === 'true';
  return /^\w+$/.test(word) && reader.tokens[reader.position] !== '(' ? reader.row[word] : giveUp(reader);
}

/** `('a', 'b')`, `(ARRAY['a', 'b'])` and `('{a,b}')`, in any number of parentheses. */
function list(reader: Reader): readonly SqlValue[] {
  const values: SqlValue[] = [];
  let depth = 0;
  do {
    const word = reader.tokens[reader.position] ?? '';
    if (word === '(' || word === '[') depth += 1;
    else if (word === ')' || word === ']') depth -= 1;
    else if (word !== ',' && word !== 'array') {
      const value = operand(reader);
      values.push(...(typeof value === 'string' && value.startsWith('{') ? value.slice(1, -1).split(',') : [value]));
      continue;
    }
    reader.position += 1;
  } while (depth > 0 && reader.position < reader.tokens.length);
  return values;
}

/** Never at the end again. */
function giveUp(reader: Reader): undefined {
  reader.position = reader.tokens.length + 1;
}

/** OR where `decisive` is true, AND where it is false. */
function join(left: SqlValue, right: SqlValue, decisive: boolean): SqlValue {
  if (left === decisive || right === decisive) return decisive;
  if ([left, right].some((value) => value !== null && typeof value !== 'boolean')) return undefined;
  return left === null || right === null ? null : !decisive;
}

function not(value: SqlValue): SqlValue {
  return typeof value === 'boolean' ? !value : value === null ? null : undefined;
}

function anyOf(value: SqlValue, values: readonly SqlValue[]): SqlValue {
  return values.reduce<SqlValue>((found, each) => join(found, compare(value, '=', each), true), false);
}

function compare(left: SqlValue, sign: string, right: SqlValue): SqlValue {
  if (left === null || right === null) return null;
  if (
    left === undefined ||
    left instanceof Date ||
    right === undefined ||
    right instanceof Date ||
    typeof left !== typeof right
  )
    return undefined;
  if (sign === '=') return left === right;
  if (sign === '<>' || sign === '!=') return left !== right;
  // How texts are sorted is the collation's business.
  if (typeof left !== 'number' || typeof right !== 'number') return undefined;
  if (sign === '<') return left < right;
  if (sign === '<=') return left <= right;
  return sign === '>' ? left > right : left >= right;
}
