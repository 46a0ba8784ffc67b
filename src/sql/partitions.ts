import type { CreateOptions } from './create.js';
import { qualified, qualifiedFor, quote } from './identifiers.js';

// A partition for each day, so that old rows go as a whole. The days are made ahead by a procedure that somebody has to call once a day: pg_cron,
// an event of MySQL, a cron job. Where nobody does, rows go to the last partition, and the next call puts them where they belong.

/** Days that are made ahead. */
const ahead = 7;

/** Name of the procedure that makes and drops the partitions of a table. */
export const rotationOf = (table: string): string => `rotate_${table}`;

/** What CREATE TABLE ends with. */
export function partitionClause({ dialect = 'postgresql' }: CreateOptions): string {
  return dialect === 'postgresql'
    ? ' PARTITION BY RANGE ("occurred_at")'
    : ' PARTITION BY RANGE COLUMNS (occurred_at) (PARTITION p_later VALUES LESS THAN (MAXVALUE))';
}

/** Statements that make the first partitions, after the table and its index. `storage`: as WITH has it. */
export function partitionStatements(options: CreateOptions, storage: string): string[] {
  const { schema, name, dialect = 'postgresql', partitions } = options;
  if (dialect !== 'postgresql')
    return [mysqlRotation(options), `CALL ${qualifiedFor(dialect, schema, rotationOf(name))}(14)`];
  const table = qualified(schema, name);
  if (partitions === 'pg_partman') {
    // It copies the storage parameters of the template to each partition.
    return [
      `CREATE TABLE ${qualified(schema, `${name}_template`)} (LIKE ${table})${storage}`,
      `SELECT partman.create_parent(p_parent_table => ${textOf(schema, name)}, p_control => 'occurred_at', p_interval => '1 day', p_template_table => ${textOf(schema, `${name}_template`)})`,
    ];
  }
  return [
    `CREATE TABLE ${qualified(schema, `${name}_default`)} PARTITION OF ${table} DEFAULT${storage}`,
    postgresqlRotation(options, storage),
    `CALL ${qualified(schema, rotationOf(name))}()`,
  ];
}

/** Statements that take away what DROP TABLE leaves. */
export function dropRotation({ schema, name, dialect = 'postgresql', partitions }: CreateOptions): string[] {
  if (partitions === 'pg_partman')
    return [
      `DROP TABLE ${qualified(schema, `${name}_template`)}`,
      `DELETE FROM partman.part_config WHERE parent_table = ${textOf(schema, name)}`,
    ];
  return partitions == null ? [] : [`DROP PROCEDURE ${qualifiedFor(dialect, schema, rotationOf(name))}`];
}

/** A table as pg_partman takes it: a text, always with the schema. */
function textOf(schema: string | null, name: string): string {
  return schema === null ? `current_schema() || '.${name}'` : `'${schema}.${name}'`;
}

/** A new day is filled and attached, not made in its place: that would lock the whole table. */
function postgresqlRotation({ schema, name }: CreateOptions, storage: string): string {
  const table = qualified(schema, name);
  const rest = qualified(schema, `${name}_default`);
  const inSchema = schema === null ? '%I' : `${quote(schema)}.%I`;
  return `CREATE PROCEDURE ${qualified(schema, rotationOf(name))}(keep_days integer DEFAULT 14)
  LANGUAGE plpgsql SET search_path FROM CURRENT SET lock_timeout = '10s' SET timezone = 'UTC' AS $$
  DECLARE
    day date;
    part text;
    is_waiting boolean;
  BEGIN
    FOR day IN SELECT current_date + ahead FROM generate_series(0, ${ahead}) AS ahead LOOP
      part := format('${inSchema}', '${name}_p' || to_char(day, 'YYYYMMDD'));
      CONTINUE WHEN to_regclass(part) IS NOT NULL;
      EXECUTE format('CREATE TABLE %s (LIKE ${table} INCLUDING DEFAULTS)${storage}', part);
      EXECUTE format('WITH moved AS (DELETE FROM ${rest} WHERE occurred_at >= %L AND occurred_at < %L RETURNING *) INSERT INTO %s SELECT * FROM moved', day, day + 1, part);
      EXECUTE format('ALTER TABLE ${table} ATTACH PARTITION %s FOR VALUES FROM (%L) TO (%L)', part, day::timestamptz, (day + 1)::timestamptz);
    END LOOP;
    FOR part IN SELECT inhrelid::regclass FROM pg_inherits JOIN pg_class ON pg_class.oid = inhrelid
      WHERE inhparent = '${table}'::regclass AND relname ~ '_p[0-9]{8}$' AND right(relname, 8) < to_char(current_date - keep_days, 'YYYYMMDD') LOOP
      EXECUTE format('SELECT EXISTS (SELECT FROM %s WHERE status <> ''sent'')', part) INTO is_waiting;
      IF NOT is_waiting THEN EXECUTE format('DROP TABLE %s', part); END IF;
    END LOOP;
  END $$`;
}

function mysqlRotation({ schema, name, dialect = 'mysql' }: CreateOptions): string {
  const table = qualifiedFor(dialect, schema, name);
  const run = (text: string): string => `SET @rotation = ${text};
      PREPARE rotation FROM @rotation;
      EXECUTE rotation;
      DEALLOCATE PREPARE rotation;`;
  const partitions = `information_schema.partitions WHERE table_schema = DATABASE() AND table_name = '${name}'`;
  return `CREATE PROCEDURE ${qualifiedFor(dialect, schema, rotationOf(name))}(keep_days int)
  BEGIN
    DECLARE day date DEFAULT CURRENT_DATE;
    DECLARE part varbinary(64);
    WHILE day <= CURRENT_DATE + INTERVAL ${ahead} DAY DO
      SET part = CONCAT('p', DATE_FORMAT(day, '%Y%m%d'));
      IF NOT EXISTS (SELECT 1 FROM ${partitions} AND partition_name = part) THEN
      ${run(`CONCAT('ALTER TABLE ${table} REORGANIZE PARTITION p_later INTO (PARTITION ', part, ' VALUES LESS THAN (''', day + INTERVAL 1 DAY, '''), PARTITION p_later VALUES LESS THAN (MAXVALUE))')`)}
      END IF;
      SET day = day + INTERVAL 1 DAY;
    END WHILE;
    SET part = 'p';
    WHILE part IS NOT NULL DO
      SELECT MIN(partition_name) INTO part FROM ${partitions}
        AND partition_name REGEXP '^p[0-9]{8}$' AND partition_name > part AND partition_name < CONCAT('p', DATE_FORMAT(CURRENT_DATE - INTERVAL keep_days DAY, '%Y%m%d'));
      IF part IS NOT NULL THEN
      ${run(`CONCAT('SELECT EXISTS (SELECT 1 FROM ${table} PARTITION (', part, ') WHERE status <> ''sent'') INTO @is_waiting')`)}
      IF NOT @is_waiting THEN
      ${run(`CONCAT('ALTER TABLE ${table} DROP PARTITION ', part)`)}
      END IF;
      END IF;
    END WHILE;
  END`;
}

/** Of partitions by hash, the remainders that none takes, where all have one modulus. */
export function remainders(bounds: readonly string[]): {
  readonly modulus: number;
  readonly missing: readonly number[];
} {
  const parts = bounds.map((bound) => /modulus (\d+), remainder (\d+)/.exec(bound)?.slice(1).map(Number) ?? []);
  const modulus = parts[0]?.[0] ?? 0;
  const missing = parts.every(([each]) => each === modulus)
    ? Array.from({ length: modulus }, (_, index) => index).filter(
        (index) => !parts.some(([, remainder]) => remainder === index),
      )
    : [];
  return { modulus, missing };
}
