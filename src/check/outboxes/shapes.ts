// Gives what src/tables reads the names that the project's code uses, so that its statements can be matched with their tables.
import { lineIn, type Place } from '../../core/place.js';
import type { FileFacts } from '../../ir/facts.js';
import { sqlChanges } from '../../tables/builders/builder.js';
import type { Change, Index } from '../../tables/changes.js';
import { builderSteps } from '../../tables/definitions.js';
import type { Declared } from '../../tables/models/declared.js';
import { prismaModels } from '../../tables/models/prisma.js';
import { declaredIn } from '../../tables/models/read.js';
import type { Workspace } from '../../workspace/workspace.js';
import { collectionsIn } from './collections.js';
import { snake, tableName } from './statement.js';

/** A table as an entity, a model, a schema or a migration declares it. */
export interface DeclaredTable {
  readonly name: string;
  /** What people call it: the class, the model, or the table. */
  readonly title: string;
  /** Names that code may have for it besides. */
  readonly aliases: readonly string[];
  readonly file: string;
  readonly line: number;
  readonly columns: readonly string[];
  /** Columns of each unique key, the primary one included. */
  readonly unique: readonly (readonly string[])[];
  /** A class that an ORM maps: what it gives are its objects. */
  readonly isClass: boolean;
}

/** Only these statements are parsed: a dump is mostly data. */
const CREATE = /\bcreate\s+(?:unlogged\s+|temp(?:orary)?\s+)?table\b[^]*?(?=\)\s*;|\bcreate\s+table\b|$)/gi;

/** A name that the code puts together: `$table`. */
const COMPUTED = /(?<![\w"`$])\$[A-Za-z_][\w$]*/g;

/** `KEY by_name (name)`, which SQLite's dialect takes for a column. */
const MYSQL_INDEX = /^(?:key|index) (?:$|.*\(\D)/;

/** Tables that SQL creates. `line` is that of its first character. */
export function tablesInSql(sql: string, { file, line }: Place): readonly DeclaredTable[] {
  return [...sql.matchAll(CREATE)].flatMap(({ 0: statement, index }) => {
    // The database is not known. SQLite's dialect takes every kind of quote.
    const changes = sqlChanges(`${statement.replace(COMPUTED, '"$&"')})`, 'sqlite');
    return createdBy(changes.slice(0, 1), statement, { file, line: line + lineIn(sql, index) - 1 });
  });
}

export function modelsInPrisma(text: string, file: string): readonly DeclaredTable[] {
  return prismaModels(file, text).map(fromModel);
}

/** Tables that a script declares: its entities, models and schemas, and what its calls of a migration tool create. */
export function tablesIn(workspace: Workspace, facts: FileFacts): readonly DeclaredTable[] {
  const { file } = facts;
  const text = workspace.read(file) ?? '';
  if (file.endsWith('.php')) return [];
  const collections = collectionsIn(facts).map(({ name, model, schema, fields, unique, ...rest }) => ({
    ...rest,
    file,
    name: tableName(name),
    title: rest.isClass ? model : name,
    aliases: [model, ...(schema === undefined ? [] : [schema])],
    columns: fields.map(snake),
    unique: unique.map((key) => key.map(snake)),
  }));
  const models = [...declaredIn(workspace, file, text, facts).map(fromModel), ...collections];
  const steps = text.includes('createTable') ? builderSteps(workspace, { facts, text }, 'postgresql') : [];
  const variables = models.length === 0 ? [] : listCallResults(facts, text);
  const variableAt = (line: number): readonly string[] =>
    variables.filter(({ from, to }) => from <= line && line <= to).map(({ name }) => name);
  return [
    ...models.map((model) => ({ ...model, aliases: [...model.aliases, ...variableAt(model.line)] })),
    ...steps.flatMap(({ line, changes }) => createdBy(changes, text, { file, line })),
  ];
}

/** Returns the name and the lines of each variable like `export const orders = pgTable(…)`. */
function listCallResults({ top }: FileFacts, text: string): readonly { name: string; from: number; to: number }[] {
  return top.flatMap((step) => {
    if (step.kind !== 'declare' || step.binding.kind !== 'name' || step.value?.kind !== 'call') return [];
    return { name: step.binding.name, from: lineIn(text, step.value.start), to: lineIn(text, step.value.end) };
  });
}

/** Returns the table that one statement or call creates. A builder such as Knex's adds the columns and keys one by one. */
function createdBy([change, ...later]: readonly Change[], source: string, place: Place): DeclaredTable[] {
  if (change?.kind !== 'create-table') return [];
  const added = later.filter((each) => each.kind === 'add-column');
  const columns = [...change.made.columns, ...added.map(({ column }) => column)];
  const indexes = [
    ...change.made.indexes,
    ...added.flatMap((each) => each.indexes),
    ...later.flatMap((each) => (each.kind === 'add-index' ? [each.index] : [])),
  ];
  if (columns.length === 0) return [];
  // The parser gives columns in lower case, and `eventId` is to be `event_id`.
  const spellings = new Map(source.match(/\w*[a-z\d][A-Z]\w*/g)?.map((word) => [word.toLowerCase(), word]));
  const nameOf = (column: string): string => snake(spellings.get(column) ?? column);
  return [
    {
      ...place,
      name: tableName(change.table.name),
      title: snake(change.table.name),
      aliases: [],
      columns: columns.filter(({ name, type }) => !MYSQL_INDEX.test(`${name} ${type}`)).map(({ name }) => nameOf(name)),
      unique: uniqueKeys(indexes, nameOf),
      isClass: false,
    },
  ];
}

/** The code names a model's properties, and not its columns. */
function fromModel({ table, model, file, line, properties, indexes, isClass = false }: Declared): DeclaredTable {
  const fields = new Map([...properties].map(([field, column]) => [column.toLowerCase(), snake(field)]));
  return {
    name: tableName(table.name),
    title: model ?? table.name,
    aliases: [model ?? table.name],
    file,
    line,
    columns: [...fields.values()],
    unique: uniqueKeys(indexes, (column) => fields.get(column) ?? column),
    isClass,
  };
}

function uniqueKeys(indexes: readonly Index[], nameOf: (column: string) => string): DeclaredTable['unique'] {
  return indexes
    .filter(({ isUnique }) => isUnique)
    .map(({ keys }) => keys.map(({ column, text }) => nameOf(column ?? text)));
}
