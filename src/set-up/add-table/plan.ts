import { posix } from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { Config, ServiceConfig } from '../../core/config.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { playedTable, type PlayedTable } from '../../check/history/table.js';
import { toNewChanges } from '../migrations/add-column.js';
import { createsTable } from '../migrations/existing.js';
import { noteGuess } from '../migrations/guess.js';
import { howToMigrate } from '../migrations/how-to-migrate.js';
import type { FoundTool, MigrationTool, ModelPlan, NewMigration, ToolProject } from '../migrations/tool.js';
import { createStatements, dropStatements, newTable, withoutDelivery, type NewTable } from '../../sql/create.js';
import { qualifiedFor, tableName } from '../../sql/identifiers.js';
import { isLive, type LiveTable, type MissingTable } from '../../sql/live.js';
import { rotationOf } from '../../sql/partitions.js';
import type { Dialect, TableRole } from '../../sql/tables.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeBeside, inTheWay, withNewNames, withoutTrace } from './code.js';
import { planCollection } from './collections.js';
import { withAdvice } from './command.js';
import { hasDeliveryColumn, mayLackColumn, planDeliveryColumn, refusedUpgrade } from './delivery.js';
import { refusedOptions } from './refusals.js';
import { chooseStack } from './stack.js';
import { planUpgrade } from './upgrade.js';
import type { Exported } from '../../outbox-code/node/entry.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';

export interface MigrationRequest {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly service: ServiceConfig;
  readonly role: TableRole;
  /** Words for the name of the migration; null: `create <table>`. */
  readonly name: string | null;
  /** Milliseconds. */
  readonly now: number;
  /** Migration tool that the user names. */
  readonly tool: string | null;
  /** Database that the user names. */
  readonly database: Dialect | null;
  /** The table as a database has it; null: none was asked. */
  readonly live: LiveTable | MissingTable | null;
  /** Whether the index of a table that is in use may not lock it. */
  readonly isConcurrent: boolean;
  /** Whether an older outbox gets the column `delivery`. */
  readonly isUpgrade?: boolean;
  /** Whether the functions of the explicit form are wanted. */
  readonly isManual?: boolean;
}

export interface MigrationPlan {
  /** Why nothing may be written; empty: the changes may be made. */
  readonly refusals: readonly Reason[];
  readonly changes: readonly Change[];
  /** The code beside the table as it would be written, be it there or not. */
  readonly code: readonly NewFile[];
  /** What the code and the table are written for. */
  readonly database: ServiceConfig['database'];
  /** What is left to do by hand. */
  readonly followUps: readonly Reason[];
  /** An instruction without its capital and full stop: `run the migration with …`. */
  readonly howToMigrate: string;
  /** The entry's export of the function that gets the pool, if this plan adds one. */
  readonly poolExport?: Exported;
  /** Whether the entry is to start recovery. */
  readonly startsRecovery?: boolean;
  /** The team's files that get a call of `joinPool`. */
  readonly joinedIn?: readonly string[];
  /** Whether the project has the table already. */
  readonly isThere: boolean;
  /** Whether the plan has a migration that changes that table. */
  readonly altersTable?: boolean;
}

/**
 * The migration in the project's tool, what that has to know beside it, and the code of the step. A migration that creates the table
 * already is left alone; of the code beside it, what is missing is written.
 */
export function planMigration(request: MigrationRequest): MigrationPlan {
  const {
    workspace,
    config: { tables },
    service,
    role,
  } = request;
  if (service.database === 'mongodb') return planCollection(request);
  tableName(tables, role);
  const stack = chooseStack(request);
  if ('code' in stack) return refused(request.isUpgrade === true ? stack : withAdvice(stack, request));
  const { project, tool, found, dialect } = stack;

  const inMigrations = migratedTable(request, found, dialect);
  const present: PlayedTable =
    request.live !== null && isLive(request.live) ? { kind: 'known', table: request.live } : inMigrations;
  const isUpgrade = request.isUpgrade === true;
  const hasCode = role === 'outbox' && hasTableCode(workspace, service, role);
  const needsColumn = isUpgrade || (role === 'outbox' && hasCodeFor(service) && !hasCode);
  const notUpgradable = needsColumn ? refusedUpgrade(request, present) : [];
  if (notUpgradable.length > 0) return refused(...notUpgradable);
  // Code without a migration: the table is made in another way, such as `db push`.
  const isMade = present.kind !== 'gone' || (isUpgrade && hasCode);
  const hasColumn = [present, inMigrations].some((table) => hasDeliveryColumn(table, tables[role], found.files));
  const isWithoutColumn = role === 'outbox' && hasCodeFor(service) && isMade && !hasColumn;

  const code = codeBeside(request, dialect);
  const files = 'code' in code ? [] : toNewChanges(code);
  const beside = { code: 'code' in code ? [] : code, database: dialect };
  const isNew = ({ file, before }: Change): boolean => before !== null || workspace.read(file) === null;
  const table = newTable(tables, role, dialect);
  // Nothing is altered unasked in a table that is not known. Code without a migration has a table with the column.
  const lacksColumn = isWithoutColumn && (isUpgrade ? present.kind !== 'gone' : present.kind === 'known' && !hasCode);
  const addColumn = (earlier: readonly Change[]): ModelPlan =>
    lacksColumn ? planDeliveryColumn(request, { table, tool, found: withFiles(found, earlier), project }) : noModel;
  if (isMade && present.kind !== 'known') {
    const column = addColumn([]);
    return {
      refusals: column.refusals,
      changes: [...column.changes, ...files.filter(isNew)],
      followUps: [
        ...(present.kind === 'unknown' ? [notCompared(tables[role], present.why)] : []),
        ...(isWithoutColumn && !isUpgrade && !hasCode ? [mayLackColumn(request)] : []),
        ...column.followUps,
        ...('code' in code && platformOf(service) === 'symfony' ? [code] : []),
      ],
      howToMigrate: howToMigrate(tool, project),
      isThere: true,
      altersTable: column.changes.length > 0,
      ...beside,
    };
  }
  const live = present.kind === 'known' ? present.table : null;

  // A table that exists gets the column `delivery` by a migration of its own.
  const creation = migrationOf(request, live === null ? table : withoutDelivery(table));
  const impossible = refusedOptions(creation.table, tool, { ...request, live });
  if (impossible.length > 0) return refused(...impossible);
  const upgrade =
    live === null ? null : planUpgrade(request, { live, table: creation.table, tool, files: found.files });
  if (upgrade !== null && upgrade.refusals.length > 0) return refused(...upgrade.refusals);
  const written = writeAll(tool, upgrade?.migrations ?? [creation], found, project);
  const model = upgrade === null ? (tool.model?.(creation, found, project) ?? noModel) : addColumn(written);
  const changes = [
    ...written,
    ...model.changes,
    ...(upgrade === null ? files.map((file) => withNewNames(request, file)) : files),
  ];
  return {
    // Beside a table that is there, the code may have come further.
    refusals: [
      ...(upgrade === null ? changes : written)
        .filter((change) => platformOf(service) === 'node' || !files.includes(change)) // see checkSymfonyCode
        .flatMap((change) => inTheWay(request, change)),
      ...model.refusals,
    ],
    changes: changes.filter(isNew),
    followUps: [
      ...(upgrade?.followUps ?? []),
      ...model.followUps,
      ...unlisted(workspace, found, written),
      ...(written.length > 0 ? noteGuess(stack, project, service.root) : []),
      ...(upgrade === null ? rotation(creation.table) : []),
      ...('code' in code ? [code] : []),
      ...withoutTrace(request, files),
    ],
    howToMigrate: howToMigrate(tool, project),
    isThere: live !== null,
    altersTable: live !== null && written.length + model.changes.length > 0,
    ...beside,
  };
}

/** A migrator that is given a list does not find a new file by itself. */
function unlisted(
  workspace: Pick<Workspace, 'read'>,
  { directory, files }: FoundTool,
  written: readonly Change[],
): readonly Reason[] {
  const index = ['index.ts', 'index.js']
    .map((name) => posix.join(directory, name))
    .find((list) => files.some(({ file }) => workspace.read(list)?.includes(`./${posix.parse(file).name}`)));
  return index === undefined
    ? []
    : written.map(({ file }) => ({
        code: 'migration-not-listed',
        message: `'${index}' lists the migrations. Add '${posix.basename(file)}' there.`,
      }));
}

const noModel: ModelPlan = { refusals: [], changes: [], followUps: [] };

/** The tool's migrations with new ones, so that the next is ordered after them. */
function withFiles(found: FoundTool, added: readonly Change[]): FoundTool {
  return { ...found, files: [...found.files, ...added.map(({ file, after }) => ({ file, text: after ?? '' }))] };
}

/** The table as the project's migrations leave it. */
function migratedTable(
  { workspace, config, role }: MigrationRequest,
  { files }: FoundTool,
  dialect: Dialect,
): PlayedTable {
  const maker = files.find((source) => createsTable(source, config.tables[role]));
  return maker === undefined
    ? { kind: 'gone' }
    : playedTable(workspace, { tables: config.tables, role, dialect, services: config.services, maker: maker.file });
}

/** Partitions that are made by a procedure need somebody to call it. */
function rotation({ options: { dialect, schema, name, partitions } }: NewTable): Reason[] {
  if (partitions !== 'procedure') return [];
  const call = `CALL ${qualifiedFor(dialect, schema, rotationOf(name))}(${dialect === 'postgresql' ? '' : '14'})`;
  return [
    {
      code: 'schedule-rotation',
      message: `Have '${call}' run once a day, by ${dialect === 'postgresql' ? 'pg_cron' : 'an event of the database'} or a cron job: it makes the partitions of the next days and drops old ones in which nothing waits.`,
    },
  ];
}

function notCompared(name: string, why: string): Reason {
  return {
    code: 'table-not-compared',
    message: `A migration makes '${name}' already. What it is like is not known: ${why}. With '--db <url>', it is compared as a database has it.`,
  };
}

/** The files of several migrations: each comes after the one before. */
function writeAll(
  tool: MigrationTool,
  migrations: readonly NewMigration[],
  found: FoundTool,
  project: ToolProject,
): readonly Change[] {
  const written: Change[] = [];
  for (const migration of migrations)
    written.push(...toNewChanges(tool.write(migration, withFiles(found, written), project)));
  return written;
}

function refused(...refusals: readonly Reason[]): MigrationPlan {
  return { refusals, changes: [], followUps: [], howToMigrate: '', isThere: false, code: [], database: null };
}

/** Why a table is as it is, and what its end means. */
const notes: Readonly<Record<TableRole, NewMigration['notes']>> = {
  outbox: {
    up: 'The index finds unsent rows.',
    down: 'Events that were not published yet are lost with the table.',
  },
  inbox: {
    up: 'The primary key decides which of two deliveries does the work.',
    down: 'Messages that are delivered again are processed again.',
  },
};

const vacuumed = 'The index finds unsent rows. They are short-lived: vacuum often.';

function migrationOf({ config: { tables }, role, name, now }: MigrationRequest, table: NewTable): NewMigration {
  const { dialect } = table.options;
  const { up, down } = notes[role];
  return {
    title: name ?? `create ${tables[role]}`,
    now,
    up: createStatements(table.spec, table.options),
    down: dropStatements(table.options),
    notes: { up: role === 'outbox' && dialect === 'postgresql' ? vacuumed : up, down },
    table,
    isTransactional: true,
  };
}
