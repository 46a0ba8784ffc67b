import type { TablesConfig } from '../../core/config.js';
import type { Problem } from '../../core/problem.js';
import { readOnly, withConnection, type DatabaseConnection } from './connection.js';
import { schemaOf } from './driver-address.js';
import { introspect } from './introspect.js';
import { readDatabase } from './introspection/database.js';
import { isLive, type LiveDatabase, type LiveTable, type MissingTable } from '../../sql/live.js';
import { plainName, toProblem, type SchemaRule } from './rule.js';
import { databaseRules, preconditions, rulesOnTables, tableRules } from './rules.js';
import { columnsMissing, findOwnMissing } from './rules/columns-missing.js';
import { describeMissing, tableMissing } from './rules/table-missing.js';
import { defaultTables, withOwnNames, type TableRole } from '../../sql/tables.js';

/** What a check of a database says. */
export interface SchemaCheck {
  readonly problems: readonly Problem[];
  /** Ids of the rules that were looked at. */
  readonly checked: readonly string[];
}

const bothTables: readonly TableRole[] = ['outbox', 'inbox'];

/** Checks the tables of the database at this address. It needs no project: without `tables`, `outbox` and `inbox` as the connection resolves them. */
export async function checkUrl(
  url: string,
  tables: TablesConfig = defaultTables,
  roles: readonly TableRole[] = bothTables,
): Promise<SchemaCheck> {
  const named = { ...tables, schema: tables.schema ?? schemaOf(url) };
  const problems = await withConnection(url, (connection) => checkDatabase(connection, named, roles));
  return { problems, checked: [...rulesOnTables, ...databaseRules].map(({ id }) => id) };
}

/** Checks the tables as this connection resolves them. It reads catalogs only. `roles`: a service that only publishes has no inbox. */
export async function checkDatabase(
  connection: DatabaseConnection,
  tables: TablesConfig,
  roles: readonly TableRole[] = bothTables,
): Promise<Problem[]> {
  return readOnly(connection, async () => {
    const found: (LiveTable | MissingTable)[] = [];
    for (const role of roles) found.push(await introspect(connection, tables, role));
    const present = found.filter(isLive).map(({ role }) => role);
    const own = found
      .filter(isLive)
      .flatMap((table) =>
        findOwnMissing(table, tables).map((fault) =>
          toProblem(columnsMissing, { role: table.role, object: plainName(table) }, fault),
        ),
      );
    const problems = [
      ...found.flatMap(checkTable),
      ...own,
      ...(present.length === 0 ? [] : checkSurroundings(await readDatabase(connection), present)),
    ];
    return problems.map((problem) => ({ ...problem, fix: withOwnNames(problem.fix, tables) }));
  });
}

/** The rules on what surrounds the tables that are there. */
export function checkSurroundings(database: LiveDatabase, roles: readonly TableRole[]): Problem[] {
  return databaseRules
    .filter(({ role }) => roles.includes(role))
    .flatMap((rule) =>
      rule.find(database).map((fault) => toProblem(rule, { role: rule.role, object: fault.object }, fault)),
    );
}

/** The rules on one table as it was read. */
export function checkTable(table: LiveTable | MissingTable): Problem[] {
  if (!isLive(table))
    return [toProblem(tableMissing, { role: table.role, object: table.wanted }, describeMissing(table))];
  const first = preconditions.flatMap((rule) => apply(rule, table));
  return first.length > 0 ? first : tableRules.flatMap((rule) => apply(rule, table));
}

function apply(rule: SchemaRule, table: LiveTable): Problem[] {
  if (!rule.roles.includes(table.role)) return [];
  return rule
    .find(table)
    .map((fault) => toProblem(rule, { role: table.role, object: fault.index ?? plainName(table) }, fault));
}
