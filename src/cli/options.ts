import type { StorageParameters } from '../core/config.js';
import type { Format } from '../report/format.js';
import type { ProcessManager } from '../core/process-managers.js';
import type { LeaderServer } from '../outbox-code/common/leaders.js';

/** What every command takes. */
export interface CommonOptions {
  /** Directory of the project; the current one when missing. */
  readonly cwd?: string;
  /** Configuration file instead of `outboxify.json`, relative to the project. */
  readonly config?: string;
  readonly format?: Format;
  /** Print results and errors only. */
  readonly quiet?: boolean;
  /** False with `--no-color`. */
  readonly color?: boolean;
  /** False with `--no-cache`: every file is parsed anew. */
  readonly cache?: boolean;
  /** Scan files of other repositories, relative to the project. Only the commands with a gate take it. */
  readonly subscribers?: readonly string[];
}

/** What every command that changes files takes. `commit`, `branch` and `pr` each imply writing. */
export interface GitOptions {
  readonly commit?: boolean;
  /** Name of a new branch; `true`: it is named automatically. */
  readonly branch?: string | true;
  readonly pr?: boolean;
  readonly allowDirty?: boolean;
}

export interface ScanOptions extends CommonOptions {
  /** Files and folders to report on, relative to the current directory; everything when empty. */
  readonly paths: readonly string[];
  /** Writes the report to this file instead of the terminal. */
  readonly output?: string;
}

export interface ProveOptions extends CommonOptions {
  /** All rewritten handlers if it is empty. */
  readonly handlers: readonly string[];
  /** A program and its arguments, or one line for the shell. */
  readonly command: readonly string[];
  /** A line for the shell that runs between the passes. */
  readonly reset?: string;
}

export interface CrashOptions extends CommonOptions {
  /** The script: a program and its arguments, or one line for the shell. */
  readonly command: readonly string[];
  /** A line for the shell for each process of the service. */
  readonly start?: readonly string[];
  /** A line for the shell that restores the data while the service is stopped. */
  readonly reset?: string;
  /** In seconds. */
  readonly wait?: number;
  readonly allowHost?: readonly string[];
  readonly thorough?: boolean;
}

export interface ExplainOptions extends CommonOptions {
  /** Id of a finding, name of a handler, or id of a rule or reason. */
  readonly subject: string;
}

export interface InitOptions extends CommonOptions, GitOptions {
  /** Replaces an existing `outboxify.json`. */
  readonly force?: boolean;
  /** These two have no effect. */
  readonly runtime?: 'copy' | 'package';
  readonly sharedRuntime?: string | false;
  /** Database of the services whose code does not show it. */
  readonly database?: MigrationOptions['database'];
}

export interface PlanOptions extends CommonOptions, GitOptions {
  /** Prints the plan and writes nothing. */
  readonly dryRun?: boolean;
  /** File of the plan, relative to the project. */
  readonly output?: string;
}

/** What the commands that change a project's files take. */
export interface WriteOptions extends CommonOptions, GitOptions {
  /** Writes; without it, a dry run. */
  readonly write?: boolean;
}

/** What the commands that change one handler or subscriber take. */
export interface ChangeOptions extends WriteOptions {
  readonly undo?: boolean;
  /** Every handler or subscriber that is due, each on its own branch. */
  readonly all?: boolean;
  /** With `all`: at most so many new branches. */
  readonly max?: number;
  /** With `all`: only this service. */
  readonly service?: string;
}

export interface RewriteOptions extends ChangeOptions {
  /** `Class.method`, a function's name, or the id of a finding. */
  readonly handler?: string;
  /** Stage to bring the handler to; missing only with `undo`. */
  readonly to?: 'dual-publish' | 'outbox-only';
  /** Why a gate that is not met is passed. */
  readonly force?: string;
  /** Connection string of the service's database, for the gate; else the environment variable that the configuration names. */
  readonly db?: string;
  /** Answers to the rewrite's questions, each as `id=value`. */
  readonly answer?: readonly string[];
  /** Ids of lists of risks. */
  readonly accept?: readonly string[];
  /** Message type, when the code does not name one. */
  readonly event?: string;
  /** Whether a Symfony handler's messages leave as classes of primitives. */
  readonly integrationEvent?: boolean;
  readonly aggregateType?: string;
  /** Expression for the aggregate's id in the handler. */
  readonly aggregateId?: string;
  /** Missing: the explicit form where it applies, else the captured one. */
  readonly form?: 'explicit' | 'captured';
}

export interface InboxOptions extends ChangeOptions {
  /** `Class.method`, or the name of the subscriber's function. */
  readonly subscriber?: string;
  readonly answer?: readonly string[];
  /** Ids of lists of risks. */
  readonly accept?: readonly string[];
  /** Why the subscriber needs no inbox. */
  readonly idempotent?: string;
  /** Records each message in the transaction of the work, instead of claiming it. */
  readonly transaction?: boolean;
}

export interface CiOptions extends WriteOptions {
  /** Where the repository is. */
  readonly provider?: 'github' | 'gitlab';
  /** Name of the secret or variable that holds a connection string. */
  readonly secret?: string;
  /** The test command for a job that runs `prove`. */
  readonly prove?: string;
}

export interface UpdateOptions extends WriteOptions {
  /** The one service whose code is updated; missing: each. */
  readonly service?: string;
  /** Joins the pool, and takes `enlist` out. */
  readonly join?: boolean;
  /** These two have no effect. */
  readonly moveRuntime?: boolean;
  readonly bundle?: boolean;
  /** Replaces edited files of the runtime. */
  readonly overwrite?: boolean;
}

export interface MigrationOptions extends WriteOptions {
  readonly table: 'outbox' | 'inbox';
  /** Migration tool to write for. */
  readonly tool?: string;
  /** Database to write for. */
  readonly database?: 'postgresql' | 'mysql' | 'mariadb' | 'sqlite';
  /** The form of the service's rewrites. */
  readonly form?: 'explicit' | 'captured';
  /** Where the service gets its pool. */
  readonly pool?: string;
  /** Name of the migration. */
  readonly name?: string;
  /** Names of the table, its schema, its index and its primary key. */
  readonly tableName?: string;
  readonly schema?: string;
  readonly index?: string;
  readonly key?: string;
  /** `debezium`: the columns that Debezium's outbox event router looks for by itself. */
  readonly columns?: 'usual' | 'debezium';
  /** The index over `status` and `occurred_at` alone, without `available_at` behind them. */
  readonly twoColumns?: boolean;
  /** The index without rows that were sent. */
  readonly partialIndex?: boolean;
  /** What makes a partition for each day. */
  readonly partitions?: 'procedure' | 'pg_partman';
  /** A column for the trace context. */
  readonly traceparent?: boolean;
  /** Storage parameters of PostgreSQL. */
  readonly storage?: StorageParameters;
  /** Adds the column `delivery` to an older outbox, with the code that uses it. */
  readonly upgrade?: boolean;
  /** Also writes the functions of the explicit form. */
  readonly manual?: boolean;
  /** Makes the index of a table that is in use without a lock on it. */
  readonly concurrently?: boolean;
  /** Writes the alert rules of recovery, and nothing else. */
  readonly with?: 'monitoring';
  /** False: without a test of the code. */
  readonly tests?: boolean;
  /** Connection string of a database that has the table already: it is compared, and what it lacks is added. */
  readonly db?: string;
  /** Service to write for, where the project has several. */
  readonly service?: string;
}

export interface RelayOptions extends WriteOptions {
  readonly service?: string;
  /** The relay runs in the service's recovery, in place of a process of its own. */
  readonly inside?: boolean;
  /** The events to send a second time. True: all that are at dual-publish. False: none any more. */
  readonly repeat?: boolean | readonly string[];
  /** Root module of the application, `<file>#<class>`, where it is not found by itself. */
  readonly module?: string;
  /** How the relay reaches its brokers, besides what the routes tell. */
  readonly transport?: readonly string[];
  /** Server by which relays can agree on which of them leads. */
  readonly leader?: LeaderServer;
  /** Process manager to write units for; missing: the one that the repository uses. */
  readonly deploy?: ProcessManager;
  /** Optional parts to add. */
  readonly with?: readonly string[];
  /** Why a gate that is not met is passed. */
  readonly force?: string;
  /** Writes the connector of a change data capture tool in place of the relay. */
  readonly cdc?: 'debezium';
  /** What becomes of a stored row once the database's log has it. */
  readonly rows?: 'keep' | 'delete';
  /** Asks whether relay (`polling`) or connector (`cdc`) may take over from the other. */
  readonly switch?: 'polling' | 'cdc';
  /** Connection string, for `switch`; else the environment variable that the configuration names. */
  readonly db?: string;
  /** Address of Kafka Connect, for `switch` on MySQL and MariaDB. */
  readonly connect?: string;
}

export interface DatabaseOptions extends CommonOptions {
  /** Connection string; else the environment variable that the configuration names. */
  readonly db?: string;
  readonly service?: string;
}

export interface StatusOptions extends DatabaseOptions, GitOptions {
  /** Address of Kafka Connect. */
  readonly connect?: string;
  /** Keeps the figures of the database as evidence. */
  readonly record?: boolean;
}

export interface CheckOptions extends Omit<DatabaseOptions, 'db'>, GitOptions {
  /** Connection string; `true`: what the project's own settings say. */
  readonly db?: string | true;
  /** Git revision whose baseline counts. */
  readonly base?: string;
  readonly updateBaseline?: boolean;
  /** Also try the statements of relay and inbox on the database. */
  readonly probe?: boolean;
  /** Nobody needs what is in the tables. */
  readonly scratch?: boolean;
}

export const opsActions = ['lag', 'failed', 'show', 'retry', 'purge', 'cut-over', 'parity'] as const;

export type OpsAction = (typeof opsActions)[number];

export interface OpsOptions extends DatabaseOptions, GitOptions {
  /** Why the gate of the cut-over is overridden. */
  readonly force?: string;
  readonly action: OpsAction;
  /** Ids of messages, for `show` and `retry`. */
  readonly ids: readonly string[];
  /** For `retry`: recovery sends the messages, also those that wait for a relay. */
  readonly toRecovery?: boolean;
  /** Every failed message, for `retry`. */
  readonly all?: boolean;
  /** Message type to keep to. */
  readonly type?: string;
  /** Instant of the cut-over, ISO 8601. */
  readonly before?: string;
  /** What the cut-over does with rows that have no note of their legacy send. */
  readonly unnoted?: 'close' | 'deliver';
  /** Age in days from which rows are purged; for `parity`, how far to look back. */
  readonly days?: number;
  /** Days that the broker can keep a message: how long the inbox must know it, together with `retryDays`. */
  readonly messageDays?: number;
  /** Longest time in days over which a message is repeated. */
  readonly retryDays?: number;
  /** Rows in one transaction. */
  readonly batch?: number;
  /** At most so many rows are listed, or looked at. */
  readonly limit?: number;
  /** Databases of subscribers, for `parity`; else those of the services whose environment variable is set. */
  readonly inboxDb?: readonly string[];
  /** `outbox` or `inbox`, for `purge`. */
  readonly table?: 'outbox' | 'inbox';
  /** Changes rows; without it, what would change is counted. */
  readonly write?: boolean;
}

export type WizardOptions = CommonOptions;
