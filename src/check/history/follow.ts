import type { TablesConfig } from '../../core/config.js';
import type { Problem } from '../../core/problem.js';
import { indexInTransaction, indexNotSure, migrationNotRead } from '../code-rules.js';
import { checkTable } from '../schema/check.js';
import { tableMissing } from '../schema/rules/table-missing.js';
import { specFor, type Dialect, type TableRole } from '../../sql/tables.js';
import type { Change, MigrationStep } from '../../tables/changes.js';
import { newModel, toLive, type Model, type ModelTable } from './model.js';
import { find, play } from './play.js';
import type { PlayedTable } from './table.js';

export interface Migration {
  readonly file: string;
  readonly steps: readonly MigrationStep[];
  /** Whether its tool runs it in a transaction, as far as is known. */
  readonly isInTransaction?: boolean;
}

/** A problem, and the statement since which it has been there. */
type Since = Map<string, Problem>;

export interface Outcome {
  readonly problems: readonly Problem[];
  /** Roles of which the migrations make a table that is ours. */
  readonly roles: ReadonlySet<TableRole>;
  /** Names of their indexes, and of tables that had a part in them: other migrations may name just these. */
  readonly names: readonly string[];
  /** The tables as the last migration leaves them. */
  readonly left: Readonly<Record<TableRole, PlayedTable>>;
}

const ROLES: readonly TableRole[] = ['outbox', 'inbox'];

/**
 * Plays migrations in their order, and checks the tables that they add up to. A problem is told at the statement that brought it in for
 * good: what a later one mends is none, and what a later migration keeps stays where it began.
 */
export function follow(migrations: readonly Migration[], tables: TablesConfig, dialect: Dialect): Outcome {
  const model = newModel(
    dialect,
    tables.schema,
    migrations.some(({ file }) => /(?:^|\/)Version\w*\.php$/.test(file)),
  );
  const roles = new Set<TableRole>();
  const names = new Set<string>();
  const refused: Problem[] = [];
  let settled: Since = new Map();
  for (const { file, steps, isInTransaction = false } of migrations) {
    let current: Since = new Map(settled);
    let before = stateOf(model, tables);
    for (const { changes, line } of steps) {
      const concurrent = isInTransaction ? concerned(model, changes, tables) : null;
      for (const change of changes) play(model, change);
      if (concurrent !== null && roles.has(concurrent))
        refused.push({ ...inTransaction(concurrent, tables[concurrent]), file, line });
      const after = stateOf(model, tables);
      if (ROLES.every((role) => after[role] === before[role])) continue;
      before = after;
      for (const index of ROLES.flatMap((role) => after[role]?.indexes ?? [])) names.add(index.name);
      current = sinceWhen(problemsOf(model, { tables, roles, file, line }), current, settled);
    }
    settled = current;
    model.path = null;
    model.cleared.clear();
  }
  const left = stateOf(model, tables);
  return {
    problems: [...settled.values(), ...refused],
    roles,
    names: [...names, ...model.wanted],
    left: {
      outbox: leftOf(model, left.outbox, { role: 'outbox', roles }),
      inbox: leftOf(model, left.inbox, { role: 'inbox', roles }),
    },
  };
}

function leftOf(
  model: Model,
  table: ModelTable | null,
  { role, roles }: { readonly role: TableRole; readonly roles: ReadonlySet<TableRole> },
): PlayedTable {
  if (table === null)
    return roles.has(role) ? { kind: 'gone' } : { kind: 'unknown', why: 'it is made in a way that is not followed' };
  return table.unknown === null
    ? { kind: 'known', table: toLive(model, table, role) }
    : { kind: 'unknown', why: table.unknown };
}

/** Played tables are replaced, never changed: the same object is the same table. */
function stateOf(model: Model, tables: TablesConfig): Readonly<Record<TableRole, ModelTable | null>> {
  return {
    outbox: find(model, { schema: tables.schema, name: tables.outbox }),
    inbox: find(model, { schema: tables.schema, name: tables.inbox }),
  };
}

/** A problem that the last migration left stays where it was; one of this migration is where it came to be what it is. */
function sinceWhen(found: readonly Problem[], current: Since, settled: Since): Since {
  const since: Since = new Map();
  for (const problem of found) {
    let key = `${problem.subject} ${problem.rule}`;
    while (since.has(key)) key += '+';
    const known = settled.get(key) ?? current.get(key);
    since.set(
      key,
      known !== undefined && (settled.has(key) || known.message === problem.message)
        ? { ...problem, file: known.file, line: known.line }
        : problem,
    );
  }
  return since;
}

interface Place {
  readonly tables: TablesConfig;
  readonly roles: Set<TableRole>;
  readonly file: string;
  readonly line: number;
}

function problemsOf(model: Model, { tables, roles, file, line }: Place): readonly Problem[] {
  return ROLES.flatMap((role): readonly Problem[] => {
    const table = stateOf(model, tables)[role];
    if (table !== null && isOurs(table, role)) roles.add(role);
    if (!roles.has(role)) return [];
    if (table === null) return [{ ...gone(role, tables[role]), file, line }];
    if (table.unknown !== null) return [{ ...notKnown(role, tables[role], table.unknown), file, line }];
    const problems = checkTable(toLive(model, table, role));
    return [
      ...(table.kind === 'view' ? problems.filter(({ rule }) => rule !== 'columns-missing') : problems),
      ...notSure(table, role),
    ].map((problem) => ({ ...problem, file, line }));
  });
}

/** The role of the table whose index is made or dropped CONCURRENTLY. */
function concerned(model: Model, changes: readonly Change[], tables: TablesConfig): TableRole | null {
  const state = stateOf(model, tables);
  return (
    ROLES.find((role) =>
      changes.some((change) => {
        const table = state[role];
        if (table === null || !('isConcurrent' in change) || change.isConcurrent !== true) return false;
        return change.kind === 'add-index'
          ? find(model, change.table) === table
          : table.indexes.some(({ name }) => name.toLowerCase() === change.index.name?.toLowerCase());
      }),
    ) ?? null
  );
}

/** A hand-made outbox may have the name as well, with columns of its own: the rules are not for it. */
export function isOurs(
  { columns }: { readonly columns: readonly { readonly name: string }[] },
  role: TableRole,
): boolean {
  const wanted = specFor(role, columns).columns;
  return wanted.filter(({ name }) => columns.some((column) => column.name === name)).length * 4 >= wanted.length * 3;
}

function gone(role: TableRole, name: string): Problem {
  return {
    rule: tableMissing.id,
    severity: tableMissing.severity,
    subject: role,
    object: name,
    file: '',
    line: 0,
    message: `'${name}' is dropped or gets another name here, and no later migration makes it again: ${role === 'outbox' ? 'no event can be stored' : 'no duplicate can be recognised'}.`,
    fix: `outboxify migration ${role} --write`,
  };
}

function notKnown(role: TableRole, name: string, why: string): Problem {
  return {
    rule: migrationNotRead.id,
    severity: migrationNotRead.severity,
    subject: role,
    object: name,
    file: '',
    line: 0,
    message: `What this migration makes of '${name}' is not known: ${why}. The check says nothing about the table.`,
    fix: 'outboxify check --db <url>',
  };
}

function notSure({ indexes }: ModelTable, role: TableRole): Problem[] {
  return indexes
    .filter(({ isDoubtful }) => isDoubtful)
    .map(({ name }) => ({
      rule: indexNotSure.id,
      severity: indexNotSure.severity,
      subject: role,
      object: name,
      file: '',
      line: 0,
      message: `CREATE INDEX CONCURRENTLY IF NOT EXISTS accepts an INVALID '${name}', which an interrupted attempt leaves: the migration then succeeds, and no query uses the index.`,
      fix: `DROP INDEX CONCURRENTLY IF EXISTS "${name}";`,
    }));
}

function inTransaction(role: TableRole, name: string): Problem {
  return {
    rule: indexInTransaction.id,
    severity: indexInTransaction.severity,
    subject: role,
    object: name,
    file: '',
    line: 0,
    message: `The migration tool runs this in a transaction, where PostgreSQL refuses CONCURRENTLY: the migration fails, and the index of '${name}' stays as it was.`,
    fix: 'Turn the transaction of this migration off, and leave nothing else in it.',
  };
}
