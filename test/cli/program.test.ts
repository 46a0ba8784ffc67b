import { describe, expect, test } from 'vitest';
import type { Commands } from '../../src/cli/commands.js';
import { createProgram } from '../../src/cli/program.js';
import { exitCode } from '../../src/core/exit-code.js';

interface Call {
  readonly command: string;
  readonly options: object;
}

/** Parses a command line with every command replaced by a recorder. */
async function parse(...args: readonly string[]): Promise<Call> {
  const calls: Call[] = [];
  const record = (command: string) => async (options: object) => {
    calls.push({ command, options });
    return exitCode.findings;
  };
  const names = [
    'scan',
    'explain',
    'init',
    'plan',
    'migration',
    'rewrite',
    'prove',
    'crash',
    'inbox',
    'relay',
    'update',
    'status',
    'check',
    'ci',
    'ops',
    'wizard',
  ] as const;
  const commands = Object.fromEntries(names.map((name) => [name, record(name)])) as unknown as Commands;
  let code: number | null = null;
  await createProgram((answer) => {
    code = answer;
  }, commands).parseAsync(['node', 'outboxify', ...args]);
  expect(code).toBe(exitCode.findings);
  const [call, second] = calls;
  if (!call || second) throw new Error(`${calls.length} commands ran`);
  return call;
}

const usual = { format: 'pretty', color: true, cache: true };
const gitFlags = '--commit --branch --pr --allow-dirty';
const gitOptions = { commit: true, branch: true, pr: true, allowDirty: true };

describe('a command line and the options it becomes', () => {
  const table: readonly (readonly [line: string, command: string, options: object])[] = [
    ['', 'wizard', usual],
    ['--cwd shop --quiet', 'wizard', { ...usual, cwd: 'shop', quiet: true }],
    [
      'prove place --reset seed -- npm test -- --format tap',
      'prove',
      { ...usual, handlers: ['place'], reset: 'seed', command: ['npm', 'test', '--', '--format', 'tap'] },
    ],
    [
      'crash --start app --start worker --reset seed --wait 5 --allow-host db --thorough -- curl -f --format x',
      'crash',
      {
        ...usual,
        start: ['app', 'worker'],
        reset: 'seed',
        wait: 5,
        allowHost: ['db'],
        thorough: true,
        command: ['curl', '-f', '--format', 'x'],
      },
    ],
    ['scan', 'scan', { ...usual, paths: [] }],
    ['scan src lib/a.ts', 'scan', { ...usual, paths: ['src', 'lib/a.ts'] }],
    [
      'scan --format sarif --output x.sarif --no-color --no-cache',
      'scan',
      { format: 'sarif', output: 'x.sarif', color: false, cache: false, paths: [] },
    ],
    ['scan --cwd shop --config conf/o.json', 'scan', { ...usual, cwd: 'shop', config: 'conf/o.json', paths: [] }],
    ['--cwd shop scan', 'scan', { ...usual, cwd: 'shop', paths: [] }],
    ['--cwd shop --format json scan --cwd other', 'scan', { ...usual, format: 'json', cwd: 'other', paths: [] }],
    ['explain OrderService.place', 'explain', { ...usual, subject: 'OrderService.place' }],
    ['init', 'init', usual],
    ['migration inbox --manual', 'migration', { ...usual, table: 'inbox', manual: true }],
    ['update --move-runtime --overwrite', 'update', { ...usual, moveRuntime: true, overwrite: true }],
    ['update --bundle', 'update', { ...usual, bundle: true }],
    ['init --force --format json', 'init', { ...usual, format: 'json', force: true }],
    ['init --database mariadb', 'init', { ...usual, database: 'mariadb' }],
    ['plan', 'plan', usual],
    ['--subscribers a.json', 'wizard', { ...usual, subscribers: ['a.json'] }],
    ['plan --subscribers a.json b.json', 'plan', { ...usual, subscribers: ['a.json', 'b.json'] }],
    ['status --subscribers a.json', 'status', { ...usual, subscribers: ['a.json'] }],
    ['relay --subscribers a.json', 'relay', { ...usual, subscribers: ['a.json'] }],
    ['rewrite A.b --subscribers a.json', 'rewrite', { ...usual, handler: 'A.b', subscribers: ['a.json'] }],
    [
      'ops cut-over --subscribers a.json --force why',
      'ops',
      { ...usual, action: 'cut-over', ids: [], subscribers: ['a.json'], force: 'why' },
    ],
    ['plan --dry-run --output PLAN.md', 'plan', { ...usual, dryRun: true, output: 'PLAN.md' }],
    ['migration outbox', 'migration', { ...usual, table: 'outbox' }],
    [
      'migration outbox --tool knex --database mariadb',
      'migration',
      { ...usual, table: 'outbox', tool: 'knex', database: 'mariadb' },
    ],
    [
      'migration outbox --table events --schema app --key events_pk --index events_waiting',
      'migration',
      { ...usual, table: 'outbox', tableName: 'events', schema: 'app', key: 'events_pk', index: 'events_waiting' },
    ],
    [
      'migration outbox --columns debezium --partial-index --partitions procedure --traceparent --storage fillfactor=80,autovacuum_vacuum_scale_factor=0.1',
      'migration',
      {
        ...usual,
        table: 'outbox',
        columns: 'debezium',
        partialIndex: true,
        partitions: 'procedure',
        traceparent: true,
        storage: { fillfactor: 80, autovacuum_vacuum_scale_factor: 0.1 },
      },
    ],
    ['migration outbox --form explicit', 'migration', { ...usual, table: 'outbox', form: 'explicit' }],
    ['migration outbox --upgrade', 'migration', { ...usual, table: 'outbox', upgrade: true }],
    ['migration outbox --no-tests', 'migration', { ...usual, table: 'outbox', tests: false }],
    [
      'migration outbox --pool src/db.ts#db.pool',
      'migration',
      { ...usual, table: 'outbox', pool: 'src/db.ts#db.pool' },
    ],
    [
      'migration outbox --concurrently --db postgres://localhost/shop',
      'migration',
      { ...usual, table: 'outbox', concurrently: true, db: 'postgres://localhost/shop' },
    ],
    [
      'migration inbox --write --name AddInbox --two-columns --service mail',
      'migration',
      { ...usual, table: 'inbox', write: true, name: 'AddInbox', twoColumns: true, service: 'mail' },
    ],
    [
      'rewrite OrderService.place --to dual-publish',
      'rewrite',
      { ...usual, handler: 'OrderService.place', to: 'dual-publish' },
    ],
    [
      'rewrite a --to outbox-only --write --commit --branch b --pr --force because --allow-dirty',
      'rewrite',
      {
        ...usual,
        handler: 'a',
        to: 'outbox-only',
        write: true,
        commit: true,
        branch: 'b',
        pr: true,
        force: 'because',
        allowDirty: true,
      },
    ],
    [
      'rewrite a --to dual-publish --form captured',
      'rewrite',
      { ...usual, handler: 'a', to: 'dual-publish', form: 'captured' },
    ],
    [
      'rewrite a --to dual-publish --integration-event',
      'rewrite',
      { ...usual, handler: 'a', to: 'dual-publish', integrationEvent: true },
    ],
    [
      'rewrite a --to outbox-only --db postgres://x --aggregate-id order.id',
      'rewrite',
      { ...usual, handler: 'a', to: 'outbox-only', db: 'postgres://x', aggregateId: 'order.id' },
    ],
    [
      'rewrite a --to dual-publish --answer b=yes --answer c=no --accept d',
      'rewrite',
      { ...usual, handler: 'a', to: 'dual-publish', answer: ['b=yes', 'c=no'], accept: ['d'] },
    ],
    ...['init', 'plan', 'ci', 'relay', 'update', 'status', 'check'].map(
      (name) => [`${name} ${gitFlags}`, name, { ...usual, ...gitOptions }] as const,
    ),
    [`migration inbox ${gitFlags}`, 'migration', { ...usual, ...gitOptions, table: 'inbox' }],
    [`ops cut-over ${gitFlags}`, 'ops', { ...usual, ...gitOptions, action: 'cut-over', ids: [] }],
    ['rewrite --branch b a', 'rewrite', { ...usual, handler: 'a', branch: 'b' }],
    ['rewrite --all --max 2 --service a', 'rewrite', { ...usual, all: true, max: 2, service: 'a' }],
    ['inbox --all --max 2 --service a', 'inbox', { ...usual, all: true, max: 2, service: 'a' }],
    ['rewrite a --undo', 'rewrite', { ...usual, handler: 'a', undo: true }],
    [
      'rewrite a --to dual-publish --event order.placed --aggregate-type Order',
      'rewrite',
      { ...usual, handler: 'a', to: 'dual-publish', event: 'order.placed', aggregateType: 'Order' },
    ],
    [
      'inbox Mail.onPlaced --write --commit',
      'inbox',
      { ...usual, subscriber: 'Mail.onPlaced', write: true, commit: true },
    ],
    [
      'inbox Mail.onPlaced --branch b --pr --allow-dirty',
      'inbox',
      { ...usual, subscriber: 'Mail.onPlaced', branch: 'b', pr: true, allowDirty: true },
    ],
    [
      'inbox a --answer b=yes --accept d --idempotent harmless',
      'inbox',
      { ...usual, subscriber: 'a', answer: ['b=yes'], accept: ['d'], idempotent: 'harmless' },
    ],
    ['inbox a --transaction', 'inbox', { ...usual, subscriber: 'a', transaction: true }],
    ['status --connect http://127.0.0.1:8083', 'status', { ...usual, connect: 'http://127.0.0.1:8083' }],
    ['inbox Mail.onPlaced --undo', 'inbox', { ...usual, subscriber: 'Mail.onPlaced', undo: true }],
    ['relay --service orders --write', 'relay', { ...usual, service: 'orders', write: true }],
    ['relay --transport kafkajs sqs', 'relay', { ...usual, transport: ['kafkajs', 'sqs'] }],
    ['relay --deploy systemd --with a,b c', 'relay', { ...usual, deploy: 'systemd', with: ['a', 'b', 'c'] }],
    ['relay --repeat', 'relay', { ...usual, repeat: true }],
    ['relay --repeat a b#c', 'relay', { ...usual, repeat: ['a', 'b#c'] }],
    ['relay --no-repeat', 'relay', { ...usual, repeat: false }],
    ['relay --inside', 'relay', { ...usual, inside: true }],
    ['migration outbox --with monitoring', 'migration', { ...usual, table: 'outbox', with: 'monitoring' }],
    ['relay --leader etcd', 'relay', { ...usual, leader: 'etcd' }],
    [
      'relay --module src/app.module.ts#AppModule --force tested',
      'relay',
      { ...usual, module: 'src/app.module.ts#AppModule', force: 'tested' },
    ],
    ['relay --cdc debezium --rows delete', 'relay', { ...usual, cdc: 'debezium', rows: 'delete' }],
    ['relay --switch polling --db postgres://h/d', 'relay', { ...usual, switch: 'polling', db: 'postgres://h/d' }],
    ['relay --switch cdc --connect http://h:8083', 'relay', { ...usual, switch: 'cdc', connect: 'http://h:8083' }],
    ['init --shared-runtime libs/outbox', 'init', { ...usual, sharedRuntime: 'libs/outbox' }],
    ['init --no-shared-runtime', 'init', { ...usual, sharedRuntime: false }],
    ['init --runtime package', 'init', { ...usual, runtime: 'package' }],
    ['update --join', 'update', { ...usual, join: true }],
    ['update --service orders --write', 'update', { ...usual, write: true, service: 'orders' }],
    ['ci --prove ./e2e.sh', 'ci', { ...usual, prove: './e2e.sh' }],
    [
      'ci --write --provider gitlab --secret DATABASE_URL',
      'ci',
      { ...usual, write: true, provider: 'gitlab', secret: 'DATABASE_URL' },
    ],
    ['status --db postgres://x', 'status', { ...usual, db: 'postgres://x' }],
    ['status --record --service mail', 'status', { ...usual, record: true, service: 'mail' }],
    [
      'check --db postgres://x --service a --base main --format github',
      'check',
      { ...usual, db: 'postgres://x', service: 'a', base: 'main', format: 'github' },
    ],
    ['check --db mysql://x --probe --scratch', 'check', { ...usual, db: 'mysql://x', probe: true, scratch: true }],
    ['check --db --service a', 'check', { ...usual, db: true, service: 'a' }],
    ['check --update-baseline', 'check', { ...usual, updateBaseline: true }],
    ['ops lag --service orders', 'ops', { ...usual, action: 'lag', ids: [], service: 'orders' }],
    [
      'ops failed --limit 5 --type order.placed',
      'ops',
      { ...usual, action: 'failed', ids: [], limit: 5, type: 'order.placed' },
    ],
    ['ops show a --format json', 'ops', { ...usual, action: 'show', ids: ['a'], format: 'json' }],
    ['ops retry a b --write', 'ops', { ...usual, action: 'retry', ids: ['a', 'b'], write: true }],
    ['ops retry --all', 'ops', { ...usual, action: 'retry', ids: [], all: true }],
    ['ops retry a --to-recovery', 'ops', { ...usual, action: 'retry', ids: ['a'], toRecovery: true }],
    [
      'ops parity --inbox-db mysql://a sqlite:b --days 3',
      'ops',
      { ...usual, action: 'parity', ids: [], inboxDb: ['mysql://a', 'sqlite:b'], days: 3 },
    ],
    [
      'ops purge --days 7 --batch 100 --table inbox',
      'ops',
      { ...usual, action: 'purge', ids: [], days: 7, batch: 100, table: 'inbox' },
    ],
    [
      'ops purge --message-days 3 --retry-days 2',
      'ops',
      { ...usual, action: 'purge', ids: [], messageDays: 3, retryDays: 2 },
    ],
    ['ops cut-over --unnoted close', 'ops', { ...usual, action: 'cut-over', ids: [], unnoted: 'close' }],
    [
      'ops cut-over --before 2026-03-01T12:00:00Z --db x',
      'ops',
      { ...usual, action: 'cut-over', ids: [], before: '2026-03-01T12:00:00Z', db: 'x' },
    ],
  ];

  test.each(table)('outboxify %s', async (line, command, options) => {
    expect(await parse(...line.split(' ').filter(Boolean))).toEqual({ command, options });
  });

  test('every flag of every command is in the table', () => {
    const lines = table.map(([line]) => line);
    const untested = createProgram(() => undefined).commands.flatMap((command) =>
      command.options
        .filter(
          ({ long }) => !['--cwd', '--config', '--format', '--quiet', '--no-color', '--no-cache'].includes(long ?? ''),
        )
        .filter(
          ({ long }) => !lines.some((line) => line.includes(command.name()) && line.split(' ').includes(long ?? '')),
        )
        .map(({ long }) => `${command.name()} ${long}`),
    );
    expect(untested).toEqual([]);
  });
});

describe('a command line that is refused', () => {
  test.each([
    ['scna', 'unknown-command'],
    ['scan --nope', 'commander.unknownOption'],
    ['scan --format xml', 'commander.invalidArgument'],
    ['plan --format sarif', 'commander.invalidArgument'],
    ['explain', 'commander.missingArgument'],
    ['rewrite a --to done', 'commander.invalidArgument'],
    ['rewrite a b --to dual-publish', 'commander.excessArguments'],
    ['migration orders', 'commander.invalidArgument'],
    ['migration outbox --storage fillfactor=5', 'commander.invalidArgument'],
    ['migration', 'commander.missingArgument'],
    ['ops', 'commander.missingArgument'],
    ['ops destroy', 'commander.invalidArgument'],
    ['ops purge --days 0', 'commander.invalidArgument'],
    ['ops purge --days 1.5', 'commander.invalidArgument'],
    ['ops failed --limit ten', 'commander.invalidArgument'],
    ['ops cut-over --before yesterday', 'commander.invalidArgument'],
    ['ops cut-over --before 2026-03-01T12:00:00', 'commander.invalidArgument'],
    ['ops cut-over --before 2026-13-01T12:00:00Z', 'commander.invalidArgument'],
  ])('outboxify %s', async (line, code) => {
    await expect(parse(...line.split(' '))).rejects.toMatchObject({ code });
  });
});
