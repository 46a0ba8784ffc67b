import type { GuessId } from './guess.js';
import type { HeuristicId } from './heuristic.js';

/** `outboxify.json`: data only, written by `init`. Every field may be missing; what is missing is detected. */
export interface Config {
  readonly schemaVersion: 1;
  /** Globs that scan passes over, besides tests, build output and what git ignores. */
  readonly exclude: readonly string[];
  /** The project's own publish wrappers. */
  readonly publishers: readonly WrapperConfig[];
  /** The project's own write wrappers. */
  readonly writers: readonly WrapperConfig[];
  /** `scan --format json` files of other repositories, whose subscribers the gates check too. */
  readonly subscribers?: readonly string[];
  /** Rules by name that must not hide findings in this project. */
  readonly disabledHeuristics?: readonly (HeuristicId | GuessId)[];
  readonly tables: TablesConfig;
  readonly services: readonly ServiceConfig[];
  /** Answers to the questions of `rewrite`, by question id. */
  readonly answers?: Readonly<Record<string, string>>;
}

export interface WrapperConfig {
  /** Module specifier as imported, or a file of the project relative to its root, without extension. */
  readonly module: string;
  /** Exported function, class, interface or object. */
  readonly export: string;
  /** Method, when the export is no function. */
  readonly method?: string;
  readonly transport?: 'broker' | 'in-process' | 'same-database';
}

export interface TablesConfig extends TableDesign {
  readonly outbox: string;
  readonly inbox: string;
  /** Database schema; null: wherever the connection resolves the names. */
  readonly schema: string | null;
}

/** How a project's tables differ from the usual ones. What is missing is as usual. */
export interface TableDesign {
  /** Names of the primary keys and of the outbox's index, where they are not made of the table's. */
  readonly outboxKey?: string;
  readonly outboxIndex?: string;
  readonly inboxKey?: string;
  /** `debezium`: the outbox has the columns that Debezium's outbox event router looks for by itself. */
  readonly columns?: 'usual' | 'debezium';
  /** The index of the outbox over status and time alone, without `available_at` behind them. */
  readonly twoColumns?: boolean;
  /** The index of the outbox leaves out what was sent. PostgreSQL. */
  readonly partialIndex?: boolean;
  /** The outbox has a partition for each day, made by a procedure of the migration or by pg_partman. */
  readonly partitions?: 'procedure' | 'pg_partman' | null;
  /** The outbox keeps the trace context of what stored the event (`traceparent`), and the relay sends it on. */
  readonly traceparent?: boolean;
  /** Storage parameters of PostgreSQL, besides the usual ones or in their place. */
  readonly storage?: { readonly outbox?: StorageParameters; readonly inbox?: StorageParameters };
}

/** `fillfactor` and those of autovacuum, by their names. */
export type StorageParameters = Readonly<Record<string, number>>;

/** The storage parameters of PostgreSQL that a queue has a use for, with the least and the greatest value of each. */
export const storageRanges: Readonly<Record<string, readonly [least: number, greatest: number]>> = {
  fillfactor: [10, 100],
  autovacuum_vacuum_threshold: [0, 2_147_483_647],
  autovacuum_vacuum_scale_factor: [0, 100],
  autovacuum_vacuum_insert_threshold: [-1, 2_147_483_647],
  autovacuum_vacuum_insert_scale_factor: [0, 100],
  autovacuum_vacuum_cost_delay: [0, 100],
  autovacuum_vacuum_cost_limit: [1, 10_000],
  autovacuum_analyze_threshold: [0, 2_147_483_647],
  autovacuum_analyze_scale_factor: [0, 100],
};

/** Whether PostgreSQL takes this value for a storage parameter. */
export function isStorageParameter(name: string, value: unknown): value is number {
  const [least, greatest] = (Object.hasOwn(storageRanges, name) ? storageRanges[name] : undefined) ?? [1, 0];
  return (
    typeof value === 'number' &&
    value >= least &&
    value <= greatest &&
    (Number.isInteger(value) || /scale_factor|cost_delay/.test(name))
  );
}

/** The migration tools that are written for, by the names that users give them. */
export const migrationToolIds = [
  'typeorm',
  'prisma',
  'doctrine',
  'knex',
  'sequelize',
  'kysely',
  'mikro-orm',
  'drizzle',
  'node-pg-migrate',
  'db-migrate',
  'dbmate',
  'goose',
  'flyway',
  'sql-pairs',
  'sql',
] as const;

export type MigrationToolId = (typeof migrationToolIds)[number];

/** What code reaches the database through, by the names that the configuration has; ORMs before the drivers that they stand on. */
export const ormIds = [
  'typeorm',
  'mikro-orm',
  'prisma',
  'sequelize',
  'drizzle',
  'kysely',
  'knex',
  'pg',
  'mysql2',
  'mongoose',
  'mongodb',
  'doctrine',
] as const;

export type OrmId = (typeof ormIds)[number];

/** One deployable: it has its own database and publishes or subscribes. */
export interface ServiceConfig {
  readonly name: string;
  /** Relative to the project root; `.` for a project of one service. */
  readonly root: string;
  readonly orm: OrmId | null;
  readonly buses: readonly string[];
  readonly database: 'postgresql' | 'mysql' | 'mariadb' | 'sqlite' | 'mongodb' | null;
  readonly migrations: { readonly tool: MigrationToolId | null; readonly directory: string } | null;
  /** Directory of the generated outbox code, relative to the project root. */
  readonly outbox: string;
  /** Name of the environment variable that holds the connection string; never the string itself. */
  readonly databaseUrlEnv: string;
  /** Where set-up finds the pool or client, such as `src/db.ts#database.getPool()`. Missing: it looks for that itself. */
  readonly pool?: string;
  /** The form of the service's rewrites. Missing: the explicit one where it fits and is no worse, else the captured one. */
  readonly form?: 'explicit' | 'captured';
  /** @internal The PSR-4 roots of its composer.json that lie outside `root`. */
  readonly [OUTER_FOLDERS]?: readonly string[];
}

/** A symbol, so that what composer.json says is never copied into outboxify.json. */
export const OUTER_FOLDERS = Symbol('outer folders');

/** Matches a service's `pool`: a file, `#`, and a name with properties and calls without arguments. */
export const POOL_PLACE = /^[^#]+#[A-Za-z_$][\w$]*(?:\.[A-Za-z_$][\w$]*|\(\))*$/;
