import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Problem } from '../../core/problem.js';
import { indexInTransaction, indexNotSure, migrationNotRead } from '../code-rules.js';
import { createStatements } from '../../sql/create.js';
import type { SchemaRule } from '../schema/rule.js';
import { rulesOnTables } from '../schema/rules.js';
import { indexLeftOver } from '../schema/rules/index-left-over.js';
import { indexName, keyName, tableSpecs, withOwnNames, type Dialect } from '../../sql/tables.js';
import type { Workspace } from '../../workspace/workspace.js';
import { builderFor } from '../../tables/builders/registry.js';
import { follow, type Migration, type Outcome } from './follow.js';
import { historiesOf, maker, type History } from './histories.js';
import { inOrder } from './order.js';
import { readScript } from '../../tables/read-script.js';
import { broughtAlong, filesFor, loadScript, scriptOf, type MigrationFile } from '../../tables/sources.js';
import { readSql } from '../../tables/sql/read.js';
import { isInTransaction, TRANSACTIONS_OFF } from './transactions.js';

/** What the text of migrations tells. That an index failed to build, and was left behind, only a server knows. */
export const historyRules: readonly Pick<SchemaRule, 'id'>[] = [
  ...rulesOnTables.filter((rule) => rule.id !== indexLeftOver.id),
  migrationNotRead,
  indexNotSure,
  indexInTransaction,
];

/** Names that a migration may know a table by: more come to light as the others are played. */
export const ROUNDS = 5;

/**
 * Plays the migrations of a project, as text, and checks the tables that they add up to, for each of its databases. A problem is told at
 * the statement that brought it in for good. Nothing is told of a table that no migration makes. Null: none makes one.
 */
export function historyProblems(
  workspace: Workspace,
  tables: TablesConfig,
  services: readonly ServiceConfig[] = [],
): readonly Problem[] | null {
  const outcomes = historiesOf(workspace, tables, services).map((history) => playHistory(workspace, history, tables));
  return outcomes.every(({ roles }) => roles.size === 0)
    ? null
    : outcomes
        .flatMap(({ problems }) => problems)
        .map((problem) => ({ ...problem, fix: withOwnNames(problem.fix, tables) }));
}

/** Plays the migrations of one database; more than once, where they know a table by names that come to light on the way. */
export function playHistory(workspace: Workspace, history: History, tables: TablesConfig): Outcome {
  const { files, dialect } = history;
  const readMigrations = migrationReader(workspace, history);
  const names = new Set([tables.outbox, tables.inbox]);
  const made = madeElsewhere(files, tables, dialect);
  for (let round = 1; ; round += 1) {
    const outcome = follow([...made, ...readMigrations(names)], tables, dialect);
    const known = names.size;
    for (const name of outcome.names) names.add(name);
    if (names.size === known || round === ROUNDS) return outcome;
  }
}

/** Returns a function that lists, in order, the migrations that mention one of the names. Each file is parsed once. */
export function migrationReader(
  workspace: Workspace,
  { files, dialect }: History,
): (names: ReadonlySet<string>) => readonly Migration[] {
  const read = new Map<MigrationFile, Migration>();
  // Files that a migration reads run where it does, and not by themselves.
  const run = new Set<string>();
  const ordered = inOrder(files, workspace).map((each) => ({ ...each, whole: broughtAlong(workspace, each) }));
  return (names) => {
    // An index is dropped by its name alone, and a table may have had another one.
    const named = new RegExp(
      String.raw`(?<![a-z\d])(?:${[...names].map(RegExp.escape).join('|')})(?![a-z\d])|\bdrop_?\s*schema`,
      'i',
    );
    return ordered
      .filter(
        (each) =>
          named.test(each.text) ||
          each.whole.some(({ text }) => READS.test(text) || (named.test(text) && CHANGES.test(text))),
      )
      .map((each) => read.get(each) ?? remember(read, each, readMigration(workspace, each, { dialect, run })))
      .filter(({ file }) => !run.has(file));
  };
}

/** What a helper must have to be of interest: entities and handlers name the tables as well. */
const CHANGES =
  /\b(?:create|alter|drop|rename)\s+(?:\w+\s+)?(?:table|index|trigger|policy|constraint|column|schema)\b|\b(?:create|alter|drop|rename|remove|change|add)(?:Index|Indices|Column|Constraint|Table|Unique|Primary|Foreign)|\.schema\b/i;

/** Where a file is read, its name may be put together. */
const READS = /\breadFile(?:Sync)?\s*\(|\bfile_get_contents\s*\(/;

/** A table that no migration makes any more, but whose index or key is called as ours are, was made as `migration` makes it: before a squash, or in a dump. */
function madeElsewhere(files: readonly MigrationFile[], tables: TablesConfig, dialect: Dialect): readonly Migration[] {
  return (['outbox', 'inbox'] as const)
    .filter((role) => {
      const own = [indexName(tableSpecs[role], tables[role]), keyName(tableSpecs[role], tables[role])].filter(
        (name) => name !== null,
      );
      return (
        files.some(({ text }) => own.some((name) => text.includes(name))) &&
        !files.some(({ text }) => maker(tables[role]).test(text))
      );
    })
    .map((role) => ({
      file: '',
      steps: readSql(
        createStatements(tableSpecs[role], { schema: null, name: tables[role], dialect }).join(';\n'),
        1,
        dialect,
      ),
    }));
}

function remember(read: Map<MigrationFile, Migration>, file: MigrationFile, migration: Migration): Migration {
  read.set(file, migration);
  return migration;
}

const UP_MARK = /^--\s*(?:migrate:up|\+\w+ Up|Up Migration|rambler up|@up\b)/im;
const DOWN_MARK = /^--\s*(?:migrate:down|\+\w+ Down|Down Migration|rambler down|@down\b|\/\/\s*@undo)/im;

/** The way up; what is left out keeps its lines. */
function wayUp(text: string): string {
  const up = UP_MARK.exec(text)?.index ?? 0;
  const down = DOWN_MARK.exec(text)?.index ?? text.length;
  return text.slice(0, up).replace(/[^\n]/g, ' ') + text.slice(up, down > up ? down : text.length);
}

/** A migration, with the files that it brings along. */
interface Whole extends MigrationFile {
  readonly whole: readonly MigrationFile[];
}

interface Reading {
  readonly dialect: Dialect;
  /** Files that scripts have run. */
  readonly run: Set<string>;
}

function readMigration(workspace: Workspace, migration: Whole, reading: Reading): Migration {
  const { file, text } = migration;
  const { dialect } = reading;
  const steps = file.endsWith('.sql') ? readSql(wayUp(text), 1, dialect) : readCode(workspace, migration, reading);
  const isConcurrent =
    dialect === 'postgresql' &&
    steps.some(({ changes }) => changes.some((change) => 'isConcurrent' in change && change.isConcurrent === true));
  return { file, steps, isInTransaction: isConcurrent && isInTransaction(file, text) && !isTurnedOff(workspace) };
}

function readCode(workspace: Workspace, { file, text, whole }: Whole, { dialect, run }: Reading): Migration['steps'] {
  const builder = builderFor(text, whole.map((each) => each.text).join('\n'));
  return readScript(scriptOf(file, text), {
    dialect,
    builder,
    files: filesFor(workspace, run),
    load: (from, specifier) => loadScript(workspace, from, specifier, (script) => script),
  });
}

/** Whether the project tells its migration tool to open no transactions. */
function isTurnedOff(workspace: Workspace): boolean {
  return workspace
    .files()
    .some(
      (file) =>
        /(?:^|\/)(?:package\.json|knexfile\.\w+|ormconfig\.\w+|[^/]*(?:config|data-?source|database|migrat)[^/]*\.(?:[cm]?[jt]s|json|ya?ml))$/i.test(
          file,
        ) && TRANSACTIONS_OFF.test(workspace.read(file) ?? ''),
    );
}
