import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { isStorageParameter, migrationToolIds, storageRanges, type StorageParameters } from '../core/config.js';
import { UsageError } from '../core/errors.js';
import type { ExitCode } from '../core/exit-code.js';
import { nearestNames } from '../core/nearest.js';
import { formats, type Format } from '../report/format.js';
import { processManagers } from '../core/process-managers.js';
import { leaderServers } from '../outbox-code/common/leaders.js';
import { version } from '../workspace/package.js';
import { commands as allCommands, type Commands } from './commands.js';
import { CommandLineError } from './errors.js';
import { commandHelp, programHelp } from './help.js';
import { opsActions } from './options.js';

const dataFormats: readonly Format[] = ['pretty', 'json'];
const problemFormats: readonly Format[] = [...dataFormats, 'sarif', 'github', 'gitlab'];
const commandsWithGates: readonly string[] = ['plan', 'status', 'rewrite', 'relay', 'ops'];

/** The command line: declares commands and flags, and calls one function for each. `done` gets the exit code. */
export function createProgram(done: (code: ExitCode) => void, commands: Commands = allCommands): Command {
  const program = common(new Command('outboxify'), dataFormats)
    .version(version(), '--version', 'print the version')
    .enablePositionalOptions()
    .showSuggestionAfterError()
    .helpCommand('help [command]', 'explain one command')
    .configureHelp({ formatHelp: () => programHelp() })
    .argument('[command]')
    .action(async (command: string | undefined, options) => {
      if (command !== undefined) throw unknownCommand(command, program);
      done(await commands.wizard(options));
    })
    .hook('preAction', (_, command) => inheritFlags(program, command));
  const run =
    <T extends object>(call: (options: T) => Promise<ExitCode>) =>
    async (options: T): Promise<void> =>
      done(await call(options));
  addReading(program, commands, run);
  addWriting(program, commands, run);
  addOperating(program, commands, run);
  for (const command of program.commands) if (writingCommands.includes(command.name())) addGitFlags(command);
  for (const command of [program, ...program.commands.filter((each) => commandsWithGates.includes(each.name()))])
    command.option(
      '--subscribers <file...>',
      "output of 'scan --format json' from other repositories, whose subscribers must be checked too",
    );
  for (const command of program.commands) command.configureHelp({ formatHelp: () => commandHelp(command) });
  for (const command of [program, ...program.commands]) {
    // Errors are thrown and printed in one place, with the exit code of a usage error.
    command
      .exitOverride((error) => {
        throw new CommandLineError(error, command.name());
      })
      .configureOutput({ writeErr: () => undefined, writeOut: (text) => void process.stdout.write(text) });
  }
  return program;
}

/** `outboxify --cwd shop scan` means the same as `outboxify scan --cwd shop`. */
function inheritFlags(program: Command, command: Command): void {
  if (command === program) return;
  for (const name of Object.keys(program.opts())) {
    const isGiven = program.getOptionValueSource(name) === 'cli' && command.getOptionValueSource(name) !== 'cli';
    if (isGiven) command.setOptionValueWithSource(name, program.getOptionValue(name), 'cli');
  }
}

function unknownCommand(given: string, program: Command): UsageError {
  const names = program.commands.map((command) => command.name());
  const [near] = nearestNames(given, names);
  return new UsageError(`'${given}' is no command of outboxify.`, {
    code: 'unknown-command',
    hint: `${near === undefined ? '' : `Did you mean '${near}'? `}Commands: ${names.join(', ')}.`,
  });
}

type Run = <T extends object>(call: (options: T) => Promise<ExitCode>) => (options: T) => Promise<void>;

function addReading(program: Command, commands: Commands, run: Run): void {
  common(program.command('scan').argument('[paths...]', 'files and folders to report on'), formats)
    .option('--output <file>', 'write the report to a file')
    .action((paths, options) => run(commands.scan)({ ...options, paths }));
  common(program.command('explain').argument('<subject>', 'id of a finding, name of a handler, file:line, or a rule'), [
    ...dataFormats,
    'markdown',
  ]).action((subject, options) => run(commands.explain)({ ...options, subject }));
  common(program.command('plan'), dataFormats)
    .option('--dry-run', 'print the plan and write nothing')
    .option('--output <file>', 'file of the plan (default: OUTBOX-MIGRATION.md)')
    .action(run(commands.plan));
  common(database(program.command('status')), dataFormats)
    .option(
      '--connect <url>',
      'address of Kafka Connect, which --record needs to check a Debezium connector on MySQL or MariaDB',
    )
    .option(
      '--record',
      "save the database's figures in .outboxify/evidence.json; a rewrite to outbox-only accepts them for a week",
    )
    .action(run(commands.status));
  common(program.command('check'), problemFormats)
    .option(
      '--db [url]',
      "check the tables of this database in place of migrations and models; without a URL, the one in the environment, .env or the ORM's settings",
    )
    .option('--service <name>', 'in a monorepo, the service whose database to use')
    .option('--base <ref>', 'use the baseline of this git revision, so that a branch cannot accept its own dual write')
    .option('--update-baseline', 'accept the current findings, so that only new ones fail the check')
    .option(
      '--probe',
      "with --db: run the relay's and inbox's statements on a scratch database, with a backlog, a second relay and duplicates; the database is left as it was",
    )
    .option('--scratch', 'let --probe run even if the tables have rows')
    .action(run(commands.check));
  common(program.command('prove').argument('[words...]', "handlers, then '--' and the command"), problemFormats)
    .option('--reset <command>', 'shell command that restores the data between the passes')
    .action((words: readonly string[], options) => {
      // A subcommand's arguments no longer show where the '--' stood.
      const command = program.args.includes('--') ? program.args.slice(program.args.indexOf('--') + 1) : [];
      return run(commands.prove)({ ...options, handlers: words.slice(0, words.length - command.length), command });
    });
  common(program.command('crash').argument('[script...]', "after '--', the command that uses the service"), dataFormats)
    .option('--start <command>', 'shell command that runs a process of the service; repeatable', appendValue)
    .option('--reset <command>', 'shell command that restores the data, while the service is stopped')
    .option(
      '--wait <seconds>',
      'how long a message may take (default: 60 if something has stored it, else 15)',
      toCount,
    )
    .option('--allow-host <host>', 'a host on another machine that may be used; repeatable', appendValue)
    .option('--thorough', 'also kill behind the earlier commits that hold an id of a message')
    .action((command: readonly string[], options) => run(commands.crash)({ ...options, command }));
}

/** A flag for a copy of the runtime. Scripts may still pass it, and its command says what became of it. */
function retired(flags: string): Option {
  return new Option(flags).hideHelp();
}

function addWriting(program: Command, commands: Commands, run: Run): void {
  common(program.command('init'), dataFormats)
    .option('--force', 'detect the services again and overwrite outboxify.json, keeping its other settings')
    .addOption(databaseOption())
    .addOption(retired('--runtime <kind>').choices(['copy', 'package']))
    .addOption(retired('--shared-runtime <folder>'))
    .addOption(retired('--no-shared-runtime'))
    .action(run(commands.init));
  addMigration(program, commands, run);
  common(program.command('ci'), dataFormats)
    .option('--write', 'write the file; without it, print the patch')
    .addOption(
      new Option('--provider <provider>', 'CI system; by default the one that the project has files for').choices([
        'github',
        'gitlab',
      ]),
    )
    .option(
      '--secret <name>',
      "name of the CI secret that has a connection string; the job then checks that database's tables in place of migrations and models",
    )
    .option(
      '--prove <command>',
      "add a job that runs 'prove' with this test command, which has to start its own database and broker",
    )
    .action(run(commands.ci));
  change(program.command('rewrite').argument('[handler]', 'Class.method, file:line, or the id of a finding'))
    .addOption(
      new Option(
        '--to <step>',
        'dual-publish stores the event and still publishes it; later, outbox-only only stores it',
      ).choices(['dual-publish', 'outbox-only']),
    )
    .option('--force <why>', 'override a precondition that is not met, giving the reason')
    .option('--db <url>', 'database in which to check that stored events are sent, before a rewrite to outbox-only')
    .option('--answer <id=value>', 'answer a question of the rewrite; repeatable', appendValue)
    .option('--accept <id>', 'accept a list of risks, by the id that is printed below it; repeatable', appendValue)
    .option('--event <name>', 'message type to store the event under; by default it is taken from the code')
    .addOption(
      new Option(
        '--form <form>',
        "'explicit' stores the event in a plain transaction, 'captured' wraps the existing code in a scope; by default the first where it fits and is no worse",
      ).choices(['explicit', 'captured']),
    )
    .option(
      '--integration-event',
      'Symfony: store and send a generated class of primitive values instead of the original message',
    )
    .option(
      '--aggregate-type <name>',
      "explicit form: type of the event's aggregate, such as Order; by default the event's type",
    )
    .option(
      '--aggregate-id <expression>',
      "explicit form: expression for the aggregate's id, such as order.id; by default the message's key or id",
    )
    .action((handler, options) => run(commands.rewrite)({ ...options, handler }));
  change(program.command('inbox').argument('[subscriber]', 'Class.method, Class.method#job, or file:line'))
    .option('--answer <id=value>', 'answer a question of the rewrite; repeatable', appendValue)
    .option('--accept <id>', 'accept a list of risks, by the id that is printed below it; repeatable', appendValue)
    .option(
      '--idempotent <reason>',
      'add no inbox, only a comment that says why duplicates are harmless; the gates accept it',
    )
    .addOption(
      new Option(
        '--transaction',
        'run all of the work in one transaction with the inbox record; by default, only work that just queries and publishes, and needs no new hooks, gets that',
      ).conflicts('idempotent'),
    )
    .action((subscriber, options) => run(commands.inbox)({ ...options, subscriber }));
  common(program.command('relay'), dataFormats)
    .option('--write', 'write the files; without it, print the patch')
    .option('--service <name>', 'in a monorepo, the service to generate this for')
    .addOption(
      new Option(
        '--inside',
        'run the relay inside the service, as part of its recovery, instead of as a separate process',
      ).conflicts(['module', 'transport', 'leader', 'deploy', 'with', 'cdc', 'rows', 'switch']),
    )
    .addOption(
      new Option(
        '--repeat [event...]',
        'try the relay with a second copy of these events, or of all at dual-publish; their subscribers need an inbox',
      ).conflicts(['cdc', 'rows', 'switch']),
    )
    .option('--no-repeat', 'stop sending second copies')
    .option('--module <file#class>', 'root module of the Nest application, if it is not detected')
    .option('--transport <name...>', 'Node: add publishers that no route needs yet, such as kafkajs')
    .addOption(
      new Option('--leader <server>', 'add leader election through this server; etcd is for Node only').choices(
        leaderServers,
      ),
    )
    .addOption(
      new Option(
        '--deploy <manager>',
        'write deployment files for this process manager; by default the one that the repository uses',
      ).choices(processManagers),
    )
    .option(
      '--with <parts...>',
      'add optional parts: ordering, leader, wake-up, low-priority, module, monitoring',
      toNames,
    )
    .option('--force <why>', 'override a precondition that is not met, giving the reason')
    .addOption(
      new Option('--cdc <tool>', "instead of the relay, write a connector that reads the database's log").choices([
        'debezium',
      ]),
    )
    .addOption(
      new Option(
        '--rows <fate>',
        'with --cdc: keep stored rows (the default), or on PostgreSQL delete them with a trigger',
      ).choices(['keep', 'delete']),
    )
    .addOption(
      new Option(
        '--switch <to>',
        'check whether the polling relay or the connector can take over from the other',
      ).choices(['polling', 'cdc']),
    )
    .option('--db <url>', 'connection string, for --switch')
    .option('--connect <url>', 'address of Kafka Connect, for --switch on MySQL and MariaDB')
    .action(run(commands.relay));
  common(program.command('update'), dataFormats)
    .option('--write', 'write the files; without it, print the patch')
    .option('--service <name>', 'update only this service')
    .option(
      '--join',
      "also join the connection pool, so that every query in a scope uses its transaction, and remove the calls of 'enlist'",
    )
    .addOption(retired('--move-runtime'))
    .addOption(retired('--bundle'))
    .option('--overwrite', 'replace files of the runtime even if they were edited')
    .action(run(commands.update));
}

function addMigration(program: Command, commands: Commands, run: Run): void {
  common(
    program
      .command('migration')
      .addArgument(
        new Argument('<role>', 'outbox (stores events) or inbox (lets subscribers skip duplicates)').choices([
          'outbox',
          'inbox',
        ]),
      ),
    dataFormats,
  )
    .option('--write', 'write the files; without it, print the patch')
    .option('--name <name>', 'name of the migration')
    .addOption(
      new Option('--with <part>', 'Node: after the set-up, write the alert rules of recovery').choices(['monitoring']),
    )
    .addOption(
      new Option(
        '--tool <tool>',
        "migration tool, if the project has several or none; 'sql' writes a plain SQL file",
      ).choices([...migrationToolIds]),
    )
    .addOption(databaseOption())
    .option('--pool <place>', "where the service gets its pool, if that is not found: 'src/db.ts#database.getPool()'")
    .option('--service <name>', 'in a monorepo, the service to generate this for')
    .option('--table <name>', 'name of the table (default: outbox or inbox)')
    .option('--schema <name>', 'database schema of both tables')
    .option('--key <name>', 'name of the primary key')
    .option('--index <name>', 'name of the outbox index that finds unsent events')
    .addOption(
      new Option(
        '--columns <names>',
        "column names; 'debezium' uses aggregatetype, aggregateid and type, as its outbox event router expects",
      ).choices(['usual', 'debezium']),
    )
    .option('--two-columns', 'index only status and occurred_at, without available_at')
    .option(
      '--partial-index',
      "PostgreSQL: leave sent rows out of the index; it stays small, but 'ops purge' and 'status' scan the table for them",
    )
    .addOption(
      new Option(
        '--partitions <by>',
        "partition the outbox by day: through the procedure 'rotate_outbox', which you call daily, or through pg_partman 5 in the schema 'partman'",
      ).choices(['procedure', 'pg_partman']),
    )
    .option(
      '--traceparent',
      'add a W3C Trace Context column, which is filled if the service has OpenTelemetry, and is sent with the event',
    )
    .option(
      '--storage <parameters>',
      'storage parameters of PostgreSQL, such as fillfactor=80,autovacuum_vacuum_threshold=500',
      toStorage,
    )
    .addOption(
      new Option(
        '--form <form>',
        "form of this service's rewrites; 'explicit' leaves the connection pool as it is",
      ).choices(['explicit', 'captured']),
    )
    .option('--manual', "Node: also generate 'store' or 'isFirstDelivery', for code that you change by hand")
    .option('--upgrade', "add the column 'delivery' to an outbox that lacks it")
    .addOption(retired('--no-tests'))
    .option('--concurrently', 'PostgreSQL: build the index of an existing table without blocking writes')
    .option('--db <url>', 'database that already has the table; the migration adds only what it lacks')
    .action((role, { table: tableName, tests, ...options }) =>
      run(commands.migration)({
        ...options,
        ...(tableName === undefined ? {} : { tableName }),
        ...(tests === false ? { tests } : {}),
        table: role,
      }),
    );
}

function addOperating(program: Command, commands: Commands, run: Run): void {
  const action = new Argument('<action>', 'what to do').choices([...opsActions]);
  common(
    database(program.command('ops').addArgument(action).argument('[ids...]', 'ids of messages, for show and retry')),
    dataFormats,
  )
    .option('--all', 'retry: every failed message')
    .option('--to-recovery', 'retry: have recovery send them, and also pending messages that wait for a relay')
    .option('--type <message-type>', 'only messages of this type')
    .option(
      '--before <instant>',
      'cut-over: handle the rows stored before this time, such as 2026-03-01T12:00:00Z (default: the recorded cut-over, or now)',
      toInstant,
    )
    .addOption(
      new Option(
        '--unnoted <choice>',
        'cut-over: for rows that do not show whether they were sent, count them as sent, which can lose an event, or have the relay send them',
      ).choices(['close', 'deliver']),
    )
    .option('--force <why>', 'override the gate of the cut-over, and record the reason')
    .option(
      '--days <n>',
      'purge: days to keep rows (outbox: 7 to 30, default 14); parity: days to look back (default: 7)',
      toCount,
    )
    .option('--inbox-db <url...>', "parity: connection strings of the subscribers' databases")
    .option(
      '--message-days <n>',
      'purge, required for the inbox: days that the broker keeps a message, dead-letter queues included',
      toCount,
    )
    .option(
      '--retry-days <n>',
      'purge, required for the inbox: longest period in days over which a message is retried',
      toCount,
    )
    .option('--batch <n>', 'rows to change in each transaction (default: 1000, at most 10000)', toCount)
    .option(
      '--limit <n>',
      "most rows that 'failed' lists (default: 50) or 'parity' compares (default: 100000)",
      toCount,
    )
    .addOption(new Option('--table <table>', 'purge: the table, by default the outbox').choices(['outbox', 'inbox']))
    .option('--write', 'change rows; without it, count them')
    .action((name, ids, options) => run(commands.ops)({ ...options, action: name, ids }));
}

function common(command: Command, accepted: readonly Format[]): Command {
  return command
    .option('--cwd <dir>', 'directory of the project (default: the current one)')
    .option('--config <file>', 'configuration file (default: outboxify.json)')
    .addOption(new Option('--format <format>', 'output format').choices(accepted).default('pretty'))
    .option('--quiet', 'print results and errors only')
    .option('--no-color', 'no colour')
    .option('--no-cache', 'parse and analyse every file again');
}

function database(command: Command): Command {
  return command
    .option('--db <url>', "connection string (default: the one in the environment, .env or the ORM's settings)")
    .option('--service <name>', 'in a monorepo, the service whose database to use');
}

function change(command: Command): Command {
  return common(command, dataFormats)
    .option('--write', 'write the files; without it, print the patch')
    .option(
      '--all',
      'list every change that is ready; --write makes them all, --branch or --pr a branch for each, and --branch <name> one for all',
    )
    .option('--max <n>', 'with --all: make at most this many changes', toCount)
    .option('--service <name>', 'with --all: only this service')
    .option('--undo', 'revert the rewrite, using its record in .outboxify/undo');
}

const writingCommands = [
  'init',
  'plan',
  'check',
  'ci',
  'migration',
  'relay',
  'update',
  'status',
  'ops',
  'rewrite',
  'inbox',
];

function databaseOption(): Option {
  const databases = ['postgresql', 'mysql', 'mariadb', 'sqlite'];
  return new Option('--database <database>', 'kind of database, if it cannot be detected').choices(databases);
}

function addGitFlags(command: Command): void {
  command
    .option('--commit', 'write the files and commit them')
    .option('--branch [name]', 'commit on a new branch (default name: outboxify/…)')
    .option('--pr', 'commit on a branch, push it, and open a pull request with gh or glab')
    .option('--allow-dirty', 'commit even if other files have uncommitted changes');
}

function toNames(value: string, earlier: readonly string[] = []): readonly string[] {
  return [
    ...earlier,
    ...value
      .split(',')
      .map((name) => name.trim())
      .filter(Boolean),
  ];
}

function toCount(value: string): number {
  const count = Number(value);
  if (!Number.isSafeInteger(count) || count < 1) throw new InvalidArgumentError('Expected a whole number from 1.');
  return count;
}

function toStorage(value: string): StorageParameters {
  return Object.fromEntries(
    value.split(',').map((part) => {
      const [, name = '', number = ''] = /^\s*(\w+)\s*=\s*(-?[\d.]+)\s*$/.exec(part) ?? [];
      if (isStorageParameter(name, Number(number || Number.NaN))) return [name, Number(number)];
      throw new InvalidArgumentError(
        `Expected ${Object.entries(storageRanges)
          .map(([known, [least, greatest]]) => `${known}=${least}…${greatest}`)
          .join(', ')}.`,
      );
    }),
  );
}

function toInstant(value: string): string {
  const isComplete = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}(?::\d{2}(?:\.\d+)?)?(?:Z|[+-]\d{2}:\d{2})$/.test(value);
  if (!isComplete || Number.isNaN(Date.parse(value)))
    throw new InvalidArgumentError("Expected an instant with its offset, such as '2026-03-01T12:00:00Z'.");
  return value;
}

function appendValue(value: string, earlier: readonly string[] = []): string[] {
  return [...earlier, value];
}
