import type { Command, Option } from 'commander';
import { invocation } from '../core/invocation.js';
import { wrap } from '../core/wrap.js';

/** `outboxify --help`: written by hand, by what people look for. */
export function programHelp(): string {
  return `outboxify: finds handlers that save and then publish, and has them store their events in an outbox table.

Usage: outboxify [command] [flags]        without a command, on a terminal: the wizard

The first day (a change prints its patch, until you add --write, --commit, --branch or --pr)
  scan [paths...]               1. find the handlers that can lose an event or announce one that never happened
  init                          2. set up: detect ORM, bus, database and migrations; write outboxify.json
  migration outbox              and add the table, in your own migration tool, and its code
  rewrite <handler> --to dual-publish   3. have a handler store its event and still publish it; --all previews all
  crash --start <command> -- <script>   4. check: kill the service behind each commit, and see whether its events arrive
  prove [handlers] -- <command> or run your tests without and with the outbox, and compare
  check                         and fail, in CI, on a new dual write, a regression, or a faulty table or index

Any time
  explain <finding|handler|id>  the path that proves a finding, or what a question, refusal or rule means
  status                        where each handler stands, and what the database says
  plan                          write OUTBOX-MIGRATION.md, a checklist per handler and event
  ci                            write the GitHub workflow or GitLab job that runs the check
  ops lag|failed|show|retry|purge   inspect and maintain the tables
  update                        update the generated code, and keep your edits

Later, if you need them
  inbox <subscriber>            make one subscriber ignore duplicates; 'migration' adds its table too
  relay                         generate a sender for handlers that only store their events (--to outbox-only)

Flags of every command
  --cwd <dir>                   directory of the project (default: the current one)
  --config <file>               configuration file (default: outboxify.json)
  --format <format>             pretty, json; scan, check and prove also sarif, github, gitlab; scan markdown, html
  --quiet                       results and errors only
  --no-color                    no colour
  --no-cache                    parse and analyse every file again
  --version, --help             'outboxify <command> --help' explains one command

Exit codes: 0 clean or done, 1 findings or a refused step, 2 usage or tool error, 130 cancelled.

Examples
  $ ${invocation} scan
  $ ${invocation} init
  $ ${invocation} migration outbox --write
  $ ${invocation} rewrite OrderService.place --to dual-publish --write
  $ ${invocation} prove -- npm test
`;
}

interface CommandText {
  readonly usage: string;
  readonly about: string;
  readonly examples: readonly string[];
}

export const commandTexts: Readonly<Record<string, CommandText>> = {
  scan: {
    usage: 'scan [paths...] [flags]',
    about:
      'Reports handlers that write to the database and publish without a transaction that covers both.\nRuns none of your code and needs no installed dependencies. Exits with 1 if there are findings, and lists any file that it cannot read.',
    examples: [
      'scan',
      'scan services/orders',
      'scan --format html --output report.html',
      'scan --format sarif --output scan.sarif',
    ],
  },
  explain: {
    usage: 'explain <finding|handler|subscriber|rule> [flags]',
    about:
      'Shows the code path of a finding, what can go wrong there, and what the rewrite would do or why it is refused.\nIt also explains a question, refusal, rule or heuristic by its id.',
    examples: [
      'explain OrderService.place',
      'explain src/order.service.ts:12',
      'explain 7f3a2c',
      'explain lost-event',
      'explain guesses',
    ],
  },
  init: {
    usage: 'init [flags]',
    about: 'Detects services, ORM, buses, database and migrations, and writes outboxify.json.',
    examples: ['init', 'init --force', 'init --database postgresql'],
  },
  plan: {
    usage: 'plan [flags]',
    about:
      'Writes OUTBOX-MIGRATION.md: an overview, then a checklist with the most important handler first.\nRun it again to update the file; your notes and ticks are kept.',
    examples: ['plan', 'plan --dry-run', 'plan --subscribers billing-scan.json'],
  },
  migration: {
    usage: 'migration outbox|inbox [flags]',
    about:
      "Writes the table's migration for the project's own tool, and the code that uses the table. In Node, it also passes your database client to registerDatabase, which hooks no query.\nIf the table exists, the migration adds only what is missing. Without --write, it only prints the patch.",
    examples: ['migration outbox', 'migration inbox --service payments --write'],
  },
  rewrite: {
    usage: 'rewrite <handler> --to dual-publish|outbox-only [flags]\n       outboxify rewrite --all [flags]',
    about:
      'Rewrites one handler, verifies the result, and prints the patch; --write writes it.\nIt may ask a question first (--answer). A rewrite that cannot be verified is refused, with the reason.\nName the handler as Class.method, file#Class.method or file:line, or by the id of a finding.',
    examples: [
      'rewrite OrderService.place --to dual-publish',
      'rewrite OrderService.place --to outbox-only --commit',
      'rewrite OrderService.place --undo --write',
      'rewrite --all --max 5 --pr',
    ],
  },
  crash: {
    usage: 'crash --start <command> [flags] -- <script>',
    about:
      'Starts your service and runs a script that uses it. Then it kills the service behind each commit that a message announces,\nstarts it again, and reports whether the message arrives. It needs no set-up, and works with any outbox or none. Use test servers.',
    examples: [
      "crash --start 'node dist/main.js' -- node requests.js",
      "crash --start 'node dist/app.js' --start 'node dist/worker.js' --reset ./reset-db.sh -- node requests.js",
      "crash --start 'php -S 127.0.0.1:8000 -t public' --start 'bin/console messenger:consume async' -- ./requests.sh",
    ],
  },
  prove: {
    usage: 'prove [handlers...] [flags] -- <command>',
    about:
      'Runs your tests, or a script that makes requests, without and with the outbox, and compares what each rewritten handler did.\nA third run drops the sends after each commit, as a crash would. The command uses its own database and broker.',
    examples: [
      'prove -- npm run test:e2e',
      'prove OrderService.place --reset "npm run db:reset" -- node requests.js',
      'prove -- vendor/bin/phpunit',
    ],
  },
  inbox: {
    usage: 'inbox <subscriber> [flags]\n       outboxify inbox --all [flags]',
    about:
      'Makes one subscriber skip the copies of an event. It claims each event before its work. If the work only queries and publishes, and needs no new hooks for that, it records the event in the same transaction instead.\nName the subscriber by its function, its queue or topic, or file:line.',
    examples: [
      'inbox PaymentsController.onOrderPlaced',
      'inbox PaymentsController.onOrderPlaced --write',
      'inbox --all --service payments --branch',
    ],
  },
  relay: {
    usage: 'relay [flags]',
    about:
      'Writes the relay that publishes stored events. It prints the steps that remain before it starts.\nA new relay sends a second copy of an event only with --repeat, or if recovery does not cover the event.\nRun it again after you add routes; it keeps the files that you have edited.',
    examples: [
      'relay --service orders',
      'relay --service orders --write',
      'relay --inside --write',
      'relay --repeat order.placed --write',
      'relay --transport kafkajs --write',
      'relay --deploy kubernetes --with ordering,monitoring --write',
      'relay --cdc debezium --write',
    ],
  },
  update: {
    usage: 'update [flags]',
    about:
      'Brings the runtime to this version, and replaces a copy of it with the package or the bundle. Merges your own generated files with the templates of this version. Without --write, it only prints the patch.\nWhere you and the template changed the same lines, the file gets conflict markers as in git, and the exit code is 1.',
    examples: ['update', 'update --service orders --write'],
  },
  status: {
    usage: 'status [flags]',
    about:
      'Shows where each handler stands and what it waits for, and live figures if the database can be reached. Only --record writes a file.',
    examples: ['status', 'status --db "$DATABASE_URL"'],
  },
  check: {
    usage: 'check [flags]',
    about:
      'Fails on a new dual write, a handler that no longer stores its event, an unreadable file, or a faulty outbox or inbox table. Only --update-baseline writes a file.',
    examples: [
      'check',
      'check --db',
      'check --db "$DATABASE_URL"',
      'check --db "$SCRATCH_URL" --probe',
      'check --update-baseline',
    ],
  },
  ci: {
    usage: 'ci [flags]',
    about:
      'Writes the GitHub workflow or GitLab job that runs the check for every pull or merge request, in the style of your existing CI files.\nWithout --write, it only prints the patch. It changes no other file.',
    examples: ['ci', 'ci --provider gitlab --write', 'ci --secret DATABASE_URL --write'],
  },
  ops: {
    usage: 'ops lag|failed|show|retry|purge|cut-over|parity [ids...] [flags]',
    about:
      "Inspects and maintains the outbox and inbox tables. Rows change only with --write.\n'lag' shows the backlog, the median lag, the table's growth and the duplicates that inboxes dropped. 'failed' lists failed messages, 'show' prints messages by id, and 'retry' makes failed ones pending again. 'purge' deletes old rows. 'cut-over' marks rows as sent if they were already published directly; run it before the relay first starts. 'parity' compares stored events with what the inboxes received.",
    examples: [
      'ops lag',
      'ops show 01890a5d-ac96-774b-bcce-b302099a8057',
      'ops retry --all --write',
      'ops purge --days 14 --write',
      'ops cut-over --before 2026-03-01T12:00:00Z --write',
    ],
  },
};

const commonFlags = 'cwd config quiet no-color no-cache';
const gitFlags = 'commit branch pr allow-dirty';

/** The flags that a first migration does not need, by command. */
const advancedFlags: Readonly<Record<string, string>> = {
  migration:
    'table schema key index columns two-columns partial-index partitions traceparent storage form manual upgrade concurrently db',
  rewrite: 'force event form integration-event aggregate-type aggregate-id',
  relay: 'module transport leader force cdc rows switch db connect',
  update: 'join',
  status: 'connect',
  check: 'probe scratch',
  ops: 'to-recovery unnoted force batch',
};

/** Sorts the flags of a command into the sections of its help. */
export function flagGroups(
  command: Command,
): Readonly<Record<'usual' | 'git' | 'common' | 'advanced', readonly Option[]>> {
  const named = (names = ''): readonly Option[] =>
    command.options.filter((option) => names.split(' ').includes(option.name()));
  const groups = { git: named(gitFlags), common: named(commonFlags), advanced: named(advancedFlags[command.name()]) };
  const placed = [...Object.values(groups).flat(), ...named('format')];
  return {
    ...groups,
    usual: [...command.options.filter((option) => !option.hidden && !placed.includes(option)), ...named('format')],
  };
}

export function describeFlag({ description, argChoices }: Option): string {
  return argChoices ? `${description} (${argChoices.join(', ')})` : description;
}

/** `outboxify <command> --help`: the text by hand, the flags from their declarations. */
export function commandHelp(command: Command): string {
  const text = commandTexts[command.name()];
  if (!text) throw new Error(`no help for the command ${command.name()}`);
  const width = Math.max(...command.options.map(({ flags }) => flags.length));
  const line = (option: Option): string =>
    `  ${option.flags.padEnd(width)}  ${wrapFrom(describeFlag(option), width + 4)}`;
  const section = (title: string, lines: readonly string[]): readonly string[] =>
    lines.length === 0 ? [] : [[title, ...lines].join('\n')];
  const { usual, git, common, advanced } = flagGroups(command);
  const parts = [
    `Usage: outboxify ${text.usage}`,
    wrapFrom(text.about, 0),
    ...section('Flags', [...usual, ...git].map(line)),
    ...section(
      'Examples',
      text.examples.map((example) => `  $ ${invocation} ${example}`),
    ),
    ...section('Flags of every command', common.map(line)),
    ...section('Advanced', advanced.map(line)),
  ];
  return `${parts.join('\n\n')}\n`;
}

/** Breaks a text that starts in column `indent` into lines that end by column 110. */
function wrapFrom(text: string, indent: number): string {
  return text
    .split('\n')
    .flatMap((line) => wrap(line, 110 - indent))
    .join(`\n${' '.repeat(indent)}`);
}
