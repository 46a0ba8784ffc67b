import type { TablesConfig } from '../../core/config.js';
import type { DatabaseConnection } from './connection.js';
import { readMysql } from './introspection/mysql.js';
import { readPostgresql } from './introspection/postgresql.js';
import { readSqlite } from './introspection/sqlite.js';
import type { LiveTable, MissingTable } from '../../sql/live.js';
import type { TableRole } from '../../sql/tables.js';

/** Reads a table as the database has it. Names resolve as they do for the relay. */
export async function introspect(
  connection: DatabaseConnection,
  tables: TablesConfig,
  role: TableRole,
): Promise<LiveTable | MissingTable> {
  switch (connection.dialect) {
    case 'postgresql':
      return readPostgresql(connection, tables, role);
    case 'mysql':
    case 'mariadb':
      return readMysql(connection, tables, role);
    case 'sqlite':
      return readSqlite(connection, tables, role);
  }
}
