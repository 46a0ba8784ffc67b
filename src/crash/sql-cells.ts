// Reads the values of a statement, each with the column that it is for.
import type { Write } from './events.js';

export interface Cell {
  /** Empty if the statement does not tell. */
  readonly column: string;
  readonly value: unknown;
}

const escapedString = String.raw`'(?<escaped>(?:[^'\\]+|\\[^]|'')*)'?`;
const others = String.raw`--.*|/\*[^]*?\*/|::\w+|\$(?<position>\d+)|(?<next>\?)|:(?<key>[a-z]\w*)|(?<number>\d+(?:\.\d+)?)\b|(?<name>"[^"]*"|\x60[^\x60]*\x60|\w+)|(?<mark>[(),;])`;
const mysqlToken = new RegExp(`${escapedString}|${others}`, 'gi');
const standardToken = new RegExp(`E${escapedString}|'(?<plain>(?:[^']+|'')*)'?|${others}`, 'gi');

/** The words that can stand between a column and its value. */
const operator = /^(?:in|any|is|not|like|cast|array|uuid_to_bin|unhex)$/i;
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', 0: '\0', Z: '\x1a' };

export function readSqlCells({ sql = '', parameters, isMysql }: Write): readonly Cell[] {
  const given = Object(parameters) as Readonly<Record<string, unknown>>;
  const positional = Object.values(given);
  const cells: Cell[] = [];
  const columns = createColumnTracker();
  let used = 0;
  for (const { groups = {} } of sql.matchAll(isMysql === true ? mysqlToken : standardToken)) {
    const { escaped, plain, position, next, key, number, name, mark } = groups;
    const add = (value: unknown): unknown => cells.push({ column: columns.current(), value });
    if (escaped !== undefined) add(escaped.replace(/''|\\([^])/g, (_, char = "'") => escapes[char] ?? char));
    else if (plain !== undefined) add(plain.replaceAll("''", "'"));
    else if (number !== undefined) add(number);
    else if (position !== undefined) add(positional[Number(position) - 1]);
    else if (next !== undefined) add(positional[used++]);
    else if (key !== undefined) add(given[key]);
    else columns.pass(name ?? mark ?? '');
  }
  return cells;
}

/** In the rows of an INSERT, a value's position tells its column. Elsewhere, the last name before it does. */
function createColumnTracker(): { pass(token: string): void; current(): string } {
  let lastName = '';
  let listed: string[] = [];
  let depth = 0;
  /** The depth of `VALUES`, while its rows last. */
  let rowsDepth: number | null = null;
  let index = 0;
  const passName = (token: string): void => {
    if (/^values$/i.test(token)) rowsDepth ??= depth;
    else if (rowsDepth === depth) rowsDepth = null;
    if (operator.test(token) || rowsDepth !== null) return;
    lastName = token.replace(/["`]/g, '');
    listed.push(lastName);
  };
  return {
    pass(token) {
      if (token === '(') {
        if (rowsDepth === null) listed = [];
        if (rowsDepth === depth) index = 0;
        depth += 1;
      } else if (token === ')') depth -= 1;
      else if (token === ',') index += Number(rowsDepth === depth - 1);
      else if (token !== '') passName(token);
      if (rowsDepth !== null && depth < rowsDepth) rowsDepth = null;
    },
    current: () => (rowsDepth === null ? lastName : (listed[index] ?? '')),
  };
}
