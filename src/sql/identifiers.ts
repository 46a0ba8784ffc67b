import type { TablesConfig } from '../core/config.js';
import { ConfigError } from '../core/errors.js';
import { isMysql, type Dialect, type TableRole } from './tables.js';

/** Longest name that PostgreSQL keeps whole (NAMEDATALEN - 1); it cuts longer ones silently. */
const maximumLength = 63;

/** Refuses a configured name that is not a plain identifier. `what` says what it names. */
export function assertIdentifier(name: string, what: string): void {
  if (name.length <= maximumLength && /^[A-Za-z_][A-Za-z0-9_$]*$/.test(name)) return;
  throw new ConfigError(
    `'${name}' can't be the name of ${what}: letters, digits, '_' and '$' are allowed, at most ${maximumLength}.`,
    {
      code: 'bad-table-name',
      hint: "Change 'tables' in outboxify.json.",
    },
  );
}

/** Quotes any name for PostgreSQL, also one that was read from the database. */
export function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** Words of the tables of ours: with one of them, a name is no keyword of MySQL. */
const NO_KEYWORD =
  /^[a-z_]*(?:outbox|inbox|event|aggregate|message|occurred|available|sent|processed|duplicate|consumer|payload|attempts|last_error)[a-z_]*$|^(?:id|status|type)$/;

/** A name as a careful hand writes it for a database: MySQL's backticks are left out where no name needs them. */
export function quoteFor(dialect: Dialect, name: string): string {
  if (isMysql(dialect) && NO_KEYWORD.test(name)) return name;
  return isMysql(dialect) ? `\`${name.replaceAll('`', '``')}\`` : quote(name);
}

/** A table as that database names it. An empty schema is none. */
export function qualifiedFor(dialect: Dialect, schema: string | null, name: string): string {
  return schema === null || schema === ''
    ? quoteFor(dialect, name)
    : `${quoteFor(dialect, schema)}.${quoteFor(dialect, name)}`;
}

/** Quotes a text literal for PostgreSQL. */
export function literal(text: string): string {
  return text.includes('\\')
    ? `E'${text.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`
    : `'${text.replaceAll("'", "''")}'`;
}

/** `"schema"."name"`, or just the name where no schema is given. */
export function qualified(schema: string | null, name: string): string {
  return schema === null ? quote(name) : `${quote(schema)}.${quote(name)}`;
}

/** The configured name of a table, validated and quoted: what SQL of ours may contain. */
export function tableName(tables: TablesConfig, role: TableRole): string {
  assertIdentifier(tables[role], `the ${role} table`);
  if (tables.schema !== null) assertIdentifier(tables.schema, 'the schema');
  return qualified(tables.schema, tables[role]);
}

/** The same for people: without quotes. */
export function displayName(tables: TablesConfig, role: TableRole): string {
  return tables.schema === null ? tables[role] : `${tables.schema}.${tables[role]}`;
}
