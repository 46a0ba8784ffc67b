import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { isStorageParameter, migrationToolIds, storageRanges, type StorageParameters } from '../core/config.js';
import { UsageError } from '../core/errors.js';
import type { ExitCode } from '../core/exit-code.js';
import { nearestNames } from '../core/nearest.js';
import { formats, type Format } from '../report/format.js';
import { processManagers } from '../core/process-managers.js';
import { leaderServers } from '../generate/code/leaders.js';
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
    command.option('--subscribers <file...>', "'scan --format json' files of repositories with more subscribers");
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
  common(
    program.command('explain').argument('<subject>', 'id of a finding, name of a handler, file:line, or a rule'),
    dataFormats,
  ).action((subject, options) => run(commands.explain)({ ...options, subject }));
  common(program.command('plan'), dataFormats)
    .option('--dry-run', 'print the plan and write nothing')
    .option('--output <file>', 'file of the plan (default: OUTBOX-MIGRATION.md)')
    .action(run(commands.plan));
  common(database(program.command('status')), dataFormats)
    .option('--connect <url>', 'address of Kafka Connect, for --record with a connector on MySQL or MariaDB')
    .option('--record', 'keep what the database says as evidence')
    .action(run(commands.status));
  common(program.command('check'), problemFormats)
    .option(
      '--db [url]',
      "check the tables as well; without a connection string, those that the project's own settings name",
    )
    .option('--service <name>', 'service whose database is meant')
    .option('--base <ref>', 'git revision whose baseline counts')
    .option('--update-baseline', 'accept the findings of today')
    .option('--probe', 'try the statements of relay and inbox on a scratch database; it is left as it was')
    .option('--scratch', 'probe although the tables have rows')
    .action(run(commands.check));
  common(program.command('prove').argument('[words...]', "handlers, then '--' and the command"), problemFormats)
    .option('--reset <command>', 'shell command that restores the data between the passes')
    .action((words: readonly string[], options) => {
      // A subcommand's arguments no longer show where the '--' stood.
      const command = program.args.includes('--') ? program.args.slice(program.args.indexOf('--') + 1) : [];
      return run(commands.prove)({ ...options, handlers: words.slice(0, words.length - command.length), command });
    });
}

function addWriting(program: Command, commands: Commands, run: Run): void {
  common(program.command('init'), dataFormats)
    .option('--force', 'replace an existing outboxify.json')
    .addOption(databaseOption())
    .addOption(
      new Option('--runtime <kind>', 'copy the run time, or depend on it')
        .choices(['copy', 'package'])
        .conflicts('sharedRuntime'),
    )
    .option('--shared-runtime <folder>', 'put the run time of similar services into this new package or folder')
    .option('--no-shared-runtime', 'give each service a run time of its own')
    .action(run(commands.init));
  addMigration(program, commands, run);
  common(program.command('ci'), dataFormats)
    .option('--write', 'write the file; without it, print the patch')
    .addOption(new Option('--provider <provider>', 'where the repository is').choices(['github', 'gitlab']))
    .option('--secret <name>', 'name of the secret with the connection string, to check the tables as well')
    .option('--prove <command>', "add a job that runs 'prove' with this test command")
    .action(run(commands.ci));
  change(program.command('rewrite').argument('[handler]', 'Class.method, file:line, or the id of a finding'))
    .addOption(new Option('--to <stage>', 'stage to bring the handler to').choices(['dual-publish', 'outbox-only']))
    .option('--force <why>', 'pass a gate that is not met, and say why')
    .option('--db <url>', 'connection string, for the gate of outbox-only')
    .option('--answer <id=value>', 'answer a question of the rewrite; repeatable', appendValue)
    .option('--accept <id>', 'accept the list of risks with this id; repeatable', appendValue)
    .option('--event <name>', 'message type')
    .addOption(new Option('--form <form>', 'form of a dual-publish rewrite').choices(['explicit', 'captured']))
    .option('--integration-event', 'Symfony: relay a generated class of primitives')
    .option('--aggregate-type <name>', 'aggregate type')
    .option('--aggregate-id <expression>', 'expression for the id of the aggregate')
    .action((handler, options) => run(commands.rewrite)({ ...options, handler }));
  change(program.command('inbox').argument('[subscriber]', 'Class.method, or file:line'))
    .option('--answer <id=value>', 'answer a question of the rewrite; repeatable', appendValue)
    .option('--accept <id>', 'accept the list of risks with this id; repeatable', appendValue)
    .option('--idempotent <reason>', 'mark the subscriber as one that needs no inbox, and say why')
    .action((subscriber, options) => run(commands.inbox)({ ...options, subscriber }));
  common(program.command('relay'), dataFormats)
    .option('--write', 'write the files; without it, print the patch')
    .option('--service <name>', 'service to write for')
    .option('--module <file#class>', "the application's root module")
    .option('--transport <name...>', 'clients of brokers that it is to have, besides those of the routes')
    .addOption(
      new Option('--leader <server>', 'where relays can agree on which one works, besides the outbox').choices(
        leaderServers,
      ),
    )
    .addOption(new Option('--deploy <manager>', 'process manager to write units for').choices(processManagers))
    .option('--with <parts...>', 'optional parts to add, such as ordering or monitoring', toNames)
    .option('--force <why>', 'pass a gate that is not met, and say why')
    .addOption(
      new Option('--cdc <tool>', "a connector that reads the database's log, in place of the relay").choices([
        'debezium',
      ]),
    )
    .addOption(new Option('--rows <fate>', 'with --cdc: what becomes of stored rows').choices(['keep', 'delete']))
    .addOption(
      new Option('--switch <to>', 'ask whether relay or connector may take over from the other').choices([
        'polling',
        'cdc',
      ]),
    )
    .option('--db <url>', 'connection string, for --switch')
    .option('--connect <url>', 'address of Kafka Connect, for --switch on MySQL and MariaDB')
    .action(run(commands.relay));
  common(program.command('update'), dataFormats)
    .option('--write', 'write the files; without it, print the patch')
    .option('--service <name>', 'the one service whose code is updated')
    .option('--join', 'also join the connection pool, and take the calls of enlist out')
    .option('--move-runtime', "move the run time of an earlier release apart from the team's files")
    .option('--overwrite', 'replace files of the run time even if they were edited')
    .action(run(commands.update));
}

function addMigration(program: Command, commands: Commands, run: Run): void {
  common(
    program.command('migration').addArgument(new Argument('<role>', 'outbox or inbox').choices(['outbox', 'inbox'])),
    dataFormats,
  )
    .option('--write', 'write the files; without it, print the patch')
    .option('--name <name>', 'name of the migration')
    .addOption(new Option('--tool <tool>', 'migration tool, where several are used').choices([...migrationToolIds]))
    .addOption(databaseOption())
    .option('--service <name>', 'service to write for')
    .option('--table <name>', 'name of the table')
    .option('--schema <name>', 'schema of the tables')
    .option('--key <name>', 'name of the primary key')
    .option('--index <name>', 'name of the index')
    .addOption(
      new Option('--columns <names>', "names of the columns: ours, or those of Debezium's event router").choices([
        'usual',
        'debezium',
      ]),
    )
    .option('--two-columns', 'index over status and time alone')
    .option('--partial-index', 'index without what was sent (PostgreSQL)')
    .addOption(
      new Option(
        '--partitions <by>',
        'a partition for each day, made by a procedure of the migration or by pg_partman',
      ).choices(['procedure', 'pg_partman']),
    )
    .option('--traceparent', 'a column for the trace in which an event was stored; the relay sends it on')
    .option(
      '--storage <parameters>',
      'storage parameters of PostgreSQL, such as fillfactor=80,autovacuum_vacuum_threshold=500',
      toStorage,
    )
    .addOption(
      new Option('--form <form>', 'form of the rewrites; explicit leaves the pool unjoined').choices([
        'explicit',
        'captured',
      ]),
    )
    .option('--manual', 'also write store or isFirstDelivery, for code that you change by hand')
    .option('--upgrade', "add the column 'delivery' and the code of withOutbox to an older outbox")
    .option('--no-tests', 'without the test that runs on a database of yours')
    .option('--concurrently', 'make the index of a table that is in use without a lock on it (PostgreSQL)')
    .option('--db <url>', 'connection string of a database that has the table: what it lacks is added')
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
    .option('--all', 'every failed message, for retry')
    .option('--type <message-type>', 'only messages of this type')
    .option('--before <instant>', 'instant of the cut-over, ISO 8601', toInstant)
    .addOption(
      new Option('--unnoted <choice>', 'what the cut-over does with rows that have no note of their send').choices([
        'close',
        'deliver',
      ]),
    )
    .option('--force <why>', 'override the gate of the cut-over, and record the reason')
    .option('--days <n>', 'age from which rows are purged, or days to look back for parity', toCount)
    .option('--inbox-db <url...>', 'databases of subscribers, for parity')
    .option('--message-days <n>', 'days that the broker keeps a message, for the inbox', toCount)
    .option('--retry-days <n>', 'days over which a message is repeated, for the inbox', toCount)
    .option('--batch <n>', 'rows in one transaction', toCount)
    .option('--limit <n>', 'list, or look at, so many rows at most', toCount)
    .addOption(new Option('--table <table>', 'table to purge').choices(['outbox', 'inbox']))
    .option('--write', 'change rows; without it, count them')
    .action((name, ids, options) => run(commands.ops)({ ...options, action: name, ids }));
}

function common(command: Command, accepted: readonly Format[]): Command {
  return command
    .option('--cwd <dir>', 'directory of the project')
    .option('--config <file>', 'configuration file (default: outboxify.json)')
    .addOption(new Option('--format <format>', 'output format').choices(accepted).default('pretty'))
    .option('--quiet', 'print results and errors only')
    .option('--no-color', 'no colour')
    .option('--no-cache', 'parse every file anew');
}

function database(command: Command): Command {
  return command
    .option('--db <url>', 'connection string')
    .option('--service <name>', 'service whose database is meant');
}

function change(command: Command): Command {
  return common(command, dataFormats)
    .option('--write', 'write the files; without it, print the patch')
    .option('--all', 'one branch for each that is due; without --branch or --pr, a preview')
    .option('--max <n>', 'with --all: make at most this many branches', toCount)
    .option('--service <name>', 'with --all: only this service')
    .option('--undo', 'restore the files as they were before the rewrite');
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
  return new Option('--database <database>', 'database, where the drivers do not tell').choices(databases);
}

function addGitFlags(command: Command): void {
  command
    .option('--commit', 'write the files and commit them')
    .option('--branch [name]', 'commit on a new branch (default name: outboxify/…)')
    .option('--pr', 'commit on a branch, push it and open a pull request')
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
