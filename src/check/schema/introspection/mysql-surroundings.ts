import type { DatabaseConnection } from '../connection.js';
import type { LiveTrigger, Surroundings } from '../../../sql/live.js';

interface TableName {
  readonly schema: string;
  readonly name: string;
}

/** Reads what else has a say in the rows of a table of MySQL or MariaDB, as far as the user may see it. */
export async function readSurroundings(
  connection: DatabaseConnection,
  { schema, name }: TableName,
): Promise<Surroundings> {
  const triggers = await connection.query<{
    readonly name: string;
    readonly timing: string;
    readonly event: string;
    readonly body: string;
  }>(triggerSql, [schema, name]);
  const foreignKeys = await connection.query<{
    readonly name: string;
    readonly references: string;
    readonly onDelete: string;
  }>(foreignKeySql, [schema, name]);
  const keyed =
    foreignKeys.length === 0
      ? []
      : await connection.query<{ readonly key: string; readonly name: string }>(keyedColumnSql, [schema, name]);
  const checks =
    connection.isOldMysql === true
      ? []
      : await connection.query<Surroundings['checks'][number]>(checkSql(connection.dialect), [schema, name]);
  const parts = await connection.query<{ readonly method: string; readonly description: string | null }>(partitionSql, [
    schema,
    name,
  ]);
  return {
    partitions:
      parts[0] === undefined
        ? null
        : {
            by: /^LIST/i.test(parts[0].method) ? 'list' : 'other',
            bounds: parts.map(({ description }) => description ?? ''),
          },
    triggers: triggers.map(({ timing, event, ...trigger }) => ({
      ...trigger,
      timing: timing.toLowerCase() as LiveTrigger['timing'],
      events: [event.toLowerCase()],
    })),
    foreignKeys: foreignKeys.map((key) => ({
      ...key,
      columns: keyed.filter((column) => column.key === key.name).map((column) => column.name.toLowerCase()),
    })),
    checks: checks.map(({ expression, ...check }) => ({
      ...check,
      expression: expression.replaceAll('`', '').replace(/_\w+\\?'((?:[^'\\]|'')*)\\?'/g, "'$1'"),
    })),
    rewrites: [],
    heirs: [],
    hasRowSecurity: false,
    isVacuumed: true,
    onConflict: null,
  };
}

/** Columns that the partitions are made by; null: the table has none. */
export async function partitionColumns(
  connection: DatabaseConnection,
  { schema, name }: TableName,
): Promise<readonly string[] | null> {
  const [row] = await connection.query<{ readonly expression: string | null }>(
    'SELECT partition_expression AS expression FROM information_schema.partitions WHERE table_schema = ? AND table_name = ? AND partition_name IS NOT NULL LIMIT 1',
    [schema, name],
  );
  return row === undefined
    ? null
    : [...(row.expression ?? '').matchAll(/`(\w+)`/g)].map(([, column = '']) => column.toLowerCase());
}

const partitionSql = `
  SELECT partition_method AS method, partition_description AS description
  FROM information_schema.partitions WHERE table_schema = ? AND table_name = ? AND partition_name IS NOT NULL ORDER BY partition_ordinal_position`;

const triggerSql = `
  SELECT trigger_name AS name, action_timing AS timing, event_manipulation AS event, action_statement AS body
  FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ? ORDER BY action_order`;

/**
 * Each statement names its table: a join of the two would have the server open every table and view that it has, and MariaDB 10.11 was seen
 * to crash over that.
 */
const foreignKeySql = `
  SELECT constraint_name AS name, referenced_table_name AS \`references\`, delete_rule AS onDelete
  FROM information_schema.referential_constraints WHERE constraint_schema = ? AND table_name = ? ORDER BY constraint_name`;

const keyedColumnSql = `
  SELECT constraint_name AS \`key\`, column_name AS name
  FROM information_schema.key_column_usage WHERE table_schema = ? AND table_name = ? ORDER BY constraint_name, ordinal_position`;

/** Only MariaDB names the table there; both name it among the constraints. */
function checkSql(dialect: string): string {
  if (dialect === 'mariadb')
    return 'SELECT constraint_name AS name, check_clause AS expression FROM information_schema.check_constraints WHERE constraint_schema = ? AND table_name = ? ORDER BY constraint_name';
  return `
  SELECT c.constraint_name AS name, c.check_clause AS expression
  FROM information_schema.check_constraints c JOIN information_schema.table_constraints t ON t.constraint_schema = c.constraint_schema AND t.constraint_name = c.constraint_name
  WHERE t.table_schema = ? AND t.table_name = ? AND t.constraint_type = 'CHECK' AND t.enforced = 'YES' ORDER BY c.constraint_name`;
}
