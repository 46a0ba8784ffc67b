import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Problem } from '../../core/problem.js';
import type { OutboxQuery } from '../outboxes/queries.js';
import { isState, snake, tableName } from '../outboxes/statement.js';
import { outboxIndex } from '../schema/rules/outbox-index.js';
import { isMysql, type Dialect } from '../../sql/tables.js';
import type { Workspace } from '../../workspace/workspace.js';
import { migrationReader, ROUNDS } from './check.js';
import { isOurs, type Migration } from './follow.js';
import { historiesOf, type History } from './histories.js';
import { newModel, type ModelIndex, type ModelTable } from './model.js';
import { play } from './play.js';

/** The migration statement after which no index serves the relay as well as `index` did. */
interface Loss {
  readonly file: string;
  readonly line: number;
  readonly index: ModelIndex;
}

interface Replay {
  readonly table: ModelTable | null;
  readonly loss: Loss | null;
  /** Names by which other migrations may refer to the table or its indexes. */
  readonly names: readonly string[];
}

/** How much an index helps the relay: not at all, with the order only, or by finding the pending rows. */
const RANK = { none: 0, order: 1, pending: 2 } as const;

/** Reports each hand-written outbox whose migrations create an index for the relay and later lose it. */
export function lostIndexProblems(
  workspace: Workspace,
  queries: readonly OutboxQuery[],
  { tables, services }: { readonly tables: TablesConfig; readonly services: readonly ServiceConfig[] },
): readonly Problem[] {
  const all = queries.length === 0 ? [] : historiesOf(workspace, tables, services).flatMap(({ files }) => files);
  const words = new Set(all.flatMap(({ text }) => text.match(/\w*(?:outbox|event|message|publication)\w*/gi) ?? []));
  return queries.flatMap((query) => {
    const spellings = [...words].filter((word) => tableName(word) === query.table);
    const histories = spellings.flatMap((outbox) => historiesOf(workspace, { ...tables, outbox }, services));
    // The spelling that creates the table splits the folders into the most histories.
    const smallest = histories.filter(
      (history, position) =>
        !histories.some(
          (other, otherPosition) =>
            other.files.every(({ file }) => history.files.some((own) => own.file === file)) &&
            (other.files.length < history.files.length || otherPosition < position),
        ),
    );
    return smallest.flatMap((history) => {
      const { table, loss } = replayHistory(workspace, history, { query, spellings });
      if (table === null || loss === null || table.unknown !== null) return [];
      const isCheckedAsOurs = table.name.name.toLowerCase() === tables.outbox.toLowerCase() && isOurs(table, 'outbox');
      return isCheckedAsOurs ? [] : [toProblem(table, loss, history.dialect)];
    });
  });
}

function replayHistory(
  workspace: Workspace,
  history: History,
  { query, spellings }: { readonly query: OutboxQuery; readonly spellings: readonly string[] },
): Replay {
  const readMigrations = migrationReader(workspace, history);
  const names = new Set(spellings);
  for (let round = 1; ; round += 1) {
    const result = replay(readMigrations(names), history.dialect, query);
    const known = names.size;
    for (const name of result.names) names.add(name);
    if (names.size === known || round === ROUNDS) return result;
  }
}

function replay(migrations: readonly Migration[], dialect: Dialect, query: OutboxQuery): Replay {
  const model = newModel(dialect, null);
  const names = new Set<string>();
  let table: ModelTable | null = null;
  let best: { readonly index: ModelIndex; readonly rank: number } | null = null;
  let loss: Loss | null = null;
  for (const { file, steps } of migrations) {
    for (const { changes, line } of steps) {
      for (const change of changes) play(model, change);
      table = [...model.tables.values()].find(({ name }) => tableName(name.name) === query.table) ?? null;
      for (const { name } of table?.indexes ?? []) names.add(name);
      const current = table === null ? undefined : findBestIndex(table, query);
      if (current !== undefined && current.rank >= (best?.rank ?? RANK.order)) [best, loss] = [current, null];
      else if (best !== null) loss ??= { file, line, index: best.index };
    }
    model.path = null;
    model.cleared.clear();
  }
  return { table, loss, names: [...names, ...model.wanted] };
}

function findBestIndex(table: ModelTable, query: OutboxQuery): { index: ModelIndex; rank: number } | undefined {
  const columns = table.columns.map(({ name }) => name);
  const named = columns.filter((column) => query.filter.map(fold).includes(fold(column)));
  // An ORM may map the property in the relay's query to a column of another name.
  const filter = (named.length > 0 || query.isUnfiltered ? named : columns.filter(isStateColumn)).map(fold);
  const rankOf = ({ keys, predicate, isValid, isVisible, isPrimary }: ModelIndex): number => {
    const first = fold(keys[0]?.column ?? '');
    if (!isValid || !isVisible || (predicate !== null && excludesPending(predicate))) return RANK.none;
    if ([first, ...(predicate?.match(/\w+/g) ?? []).map(fold)].some((column) => filter.includes(column)))
      return RANK.pending;
    return query.order !== null && first === fold(query.order) && (!isPrimary || filter.length === 0)
      ? RANK.order
      : RANK.none;
  };
  return table.indexes.map((index) => ({ index, rank: rankOf(index) })).sort((a, b) => b.rank - a.rank)[0];
}

/** The history keeps column names in lower case, so `sentAt` and `sent_at` are compared as `sentat`. */
function fold(column: string): string {
  return column.toLowerCase().replaceAll('_', '');
}

function isStateColumn(column: string): boolean {
  return (
    isState(snake(column)) ||
    isState(
      fold(column)
        .replace(/^is/, 'is_')
        .replace(/(?:at|on|date|time)$/, '_$&'),
    )
  );
}

/** Returns whether a partial index holds only finished rows, as one for the clean-up does. */
function excludesPending(predicate: string): boolean {
  const finished = /(\w+)["`)\s]*(?:is\s+not\s+null|=\s*(?:true|'(?:sent|published|processed|done|failed|dead)'))/gi;
  return !/\bor\b/i.test(predicate) && [...predicate.matchAll(finished)].some(([, name = '']) => isStateColumn(name));
}

function toProblem(table: ModelTable, { file, line, index }: Loss, dialect: Dialect): Problem {
  const mark = isMysql(dialect) ? '`' : '"';
  const quote = (name: string): string => `${mark}${name}${mark}`;
  const isColumn = (word: string): boolean => table.columns.some(({ name }) => fold(name) === fold(word));
  const quoteColumns = (sql: string): string =>
    sql.replace(/'[^']*'|"[^"]*"|`[^`]*`|\w+/g, (word) => (isColumn(word) ? quote(word) : word));
  const keys = index.keys.map(({ text }) => quoteColumns(text)).join(', ');
  const target = [table.name.schema, table.name.name].flatMap((name) => (name === null ? [] : quote(name))).join('.');
  const predicate = index.predicate === null ? '' : ` WHERE ${quoteColumns(index.predicate)}`;
  return {
    rule: outboxIndex.id,
    severity: outboxIndex.severity,
    subject: 'outbox',
    object: table.name.name,
    file,
    line,
    message: `'${table.name.name}' loses the index '${index.name}' here, and no other index serves the relay's query. Without it every poll reads and sorts the backlog or the whole table.`,
    fix: `CREATE INDEX ${quote(index.name)} ON ${target} (${keys})${predicate};`,
  };
}
