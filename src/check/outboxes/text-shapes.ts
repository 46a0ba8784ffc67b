import { lineIn, type Place } from '../../core/place.js';
import { sqlChanges } from '../../tables/builders/builder.js';
import type { Index } from '../../tables/changes.js';
import { prismaModels } from '../../tables/models/prisma.js';
import type { DeclaredTable } from './shapes.js';
import { snake, tableName } from './statement.js';

/** Only these statements are parsed: a dump is mostly data. */
const CREATE = /\bcreate\s+(?:unlogged\s+|temp(?:orary)?\s+)?table\b[^]*?(?=\)\s*;|\bcreate\s+table\b|$)/gi;

/** A name that the code puts together: `$table`. */
const COMPUTED = /(?<![\w"`$])\$[A-Za-z_][\w$]*/g;

/** `KEY by_name (name)`, which SQLite's dialect takes for a column. */
const MYSQL_INDEX = /^(?:key|index) (?:$|.*\(\D)/;

/** Tables that SQL creates. `line` is that of its first character. */
export function tablesInSql(sql: string, { file, line }: Place): readonly DeclaredTable[] {
  return [...sql.matchAll(CREATE)].flatMap(({ 0: statement, index }): DeclaredTable[] => {
    // The database is not known. SQLite's dialect takes every kind of quote.
    const [change] = sqlChanges(`${statement.replace(COMPUTED, '"$&"')})`, 'sqlite');
    if (change?.kind !== 'create-table' || change.made.columns.length === 0) return [];
    // The parser gives columns in lower case, and `eventId` is to be `event_id`.
    const spellings = new Map(statement.match(/\w*[a-z\d][A-Z]\w*/g)?.map((word) => [word.toLowerCase(), word]));
    const nameOf = (column: string): string => snake(spellings.get(column) ?? column);
    return [
      {
        name: tableName(change.table.name),
        title: snake(change.table.name),
        aliases: [],
        file,
        line: line + lineIn(sql, index) - 1,
        columns: change.made.columns
          .filter(({ name, type }) => !MYSQL_INDEX.test(`${name} ${type}`))
          .map(({ name }) => nameOf(name)),
        unique: uniqueKeys(change.made.indexes, nameOf),
        isClass: false,
      },
    ];
  });
}

/** Models of a Prisma schema, with the names that the code has for their fields. */
export function modelsInPrisma(text: string, file: string): readonly DeclaredTable[] {
  return prismaModels(file, text).map(({ table, model, line, properties, indexes }): DeclaredTable => {
    const fields = new Map([...properties].map(([field, column]) => [column.toLowerCase(), snake(field)]));
    return {
      name: tableName(table.name),
      title: model,
      aliases: [model],
      file,
      line,
      columns: [...fields.values()],
      unique: uniqueKeys(indexes, (column) => fields.get(column) ?? column),
      isClass: false,
    };
  });
}

function uniqueKeys(indexes: readonly Index[], nameOf: (column: string) => string): DeclaredTable['unique'] {
  return indexes
    .filter(({ isUnique }) => isUnique)
    .map(({ keys }) => keys.map(({ column, text }) => nameOf(column ?? text)));
}
