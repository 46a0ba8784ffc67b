import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CrashEvent } from '../../../src/crash/events.js';
import { installedBin } from '../../pack/installed.js';
import { temporaryProject } from '../../project.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { freePort } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { isHere, target } from '../target.js';

const [php, rabbitmq] = await Promise.all([service('php'), service('rabbitmq')]);
const isAvailable = php.available && rabbitmq.available && isHere.postgresql && isHere.mariadb;

type Variables = Readonly<Record<string, string>>;

/** The hotel, with vouchers that have UUIDs, an outbox by hand and a `doctrine://` transport. */
function createHotel(env: Variables): SymfonyApp {
  const app = new SymfonyApp('hotel', php.url, env);
  cpSync('fixtures/crash/hotel', app.root, { recursive: true });
  // PHP's web server does not pass the environment on to Symfony.
  const lines = Object.entries({ APP_ENV: 'prod', APP_SECRET: 'test', REVIEW_DELAY_MS: '0', ...env });
  writeFileSync(path.join(app.root, '.env'), lines.map(([name, value]) => `${name}="${value}"\n`).join(''));
  return app;
}

async function createServers(dialect: 'postgresql' | 'mariadb'): Promise<Variables> {
  return {
    DATABASE_URL: (await target(dialect)).url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/crash_${randomBytes(4).toString('hex')}`,
  };
}

/** Runs PHP with the observer until it ends. */
async function observe(app: SymfonyApp, args: readonly string[], env: Variables = {}) {
  const folder = temporaryProject({ plan: JSON.stringify({ hosts: [], kill: null }), events: '' });
  const observer = ['-d', `auto_prepend_file=${path.resolve('packages/preload/crash/php/observe.php')}`];
  const started = app.start([...observer, ...args], { ...env, OUTBOXIFY_CRASH: folder, OUTBOXIFY_CRASH_PROCESS: '1' });
  const signal = await started.ended;
  const lines = readFileSync(path.join(folder, 'events'), 'utf8').split('\n').filter(Boolean);
  return { signal, output: started.output(), events: lines.map((line) => JSON.parse(line) as CrashEvent) };
}

describe.skipIf(!isAvailable)("the crash test's observer of PHP", () => {
  it.each(['postgresql', 'mariadb'] as const)('reports only what %s has committed', async (dialect) => {
    const { events, output } = await observe(createHotel(await createServers(dialect)), ['statements.php']);
    const commits = events.flatMap((event) => (event.type === 'commit' ? [event.writes] : []));
    const insert = (colour: string, id: number) => [{ verb: 'INSERT', parameters: [colour], rows: [{ id }] }];
    const deleted = [{ id: 50, colour: 'own id' }];
    expect(commits, output).toMatchObject([
      insert('autocommit', 1),
      insert('outer', 3),
      ...(dialect === 'mariadb' ? [insert('before an error', 5)] : []),
      [{ table: 'towel', parameters: ['own id', 50] }],
      [{ verb: 'DELETE', rows: deleted }],
    ]);
    expect(output).toBe(JSON.stringify(deleted));
  });

  it.each([
    ['DATABASE_URL', 'postgresql://hotel@Database.invalid/hotel', ['doctrine:schema:update', '--force']],
    ['MESSENGER_TRANSPORT_DSN', 'amqp://guest:guest@broker.invalid/%2f/hotel', ['messenger:consume', 'async']],
  ])('stops before it connects to another machine in %s', async (name, url, command) => {
    // A container in debug mode loads the classes of its services by itself.
    const app = createHotel({ ...(await createServers('postgresql')), APP_DEBUG: '1', [name]: url });
    await app.console('cache:warmup');
    const { events, signal } = await observe(app, ['bin/console', ...command]);
    expect(events.at(-1)).toMatchObject({ type: 'remote', host: new URL(url).hostname.toLowerCase() });
    expect(signal).toBe('SIGKILL');
  });
});

/** Returns the exit code of `outboxify crash`, and its verdict for each message. */
async function crash(app: SymfonyApp, env: Variables, waitSeconds: number, routes: readonly string[]) {
  const address = `127.0.0.1:${await freePort()}`;
  const commands = [
    `-S ${address} -t public`,
    'bin/console messenger:consume async database --sleep=0.1',
    'bin/console app:relay',
  ];
  const starts = commands.flatMap((command) => ['--start', `'${php.url}' ${command}`]);
  const flags = [...starts, '--wait', String(waitSeconds), '--format', 'json'];
  const args = [installedBin(), 'crash', ...flags, '--', 'node', 'requests.mjs', address, ...routes];
  const options = { cwd: app.root, env: { ...process.env, ...env } };
  const [exitCode, stdout, stderr] = await new Promise<[unknown, string, string]>((resolve) =>
    execFile(process.execPath, args, options, (error, ...output) => resolve([error?.code ?? 0, ...output])),
  );
  const { messages = [] } = JSON.parse(stdout || '{}') as { messages?: Record<string, string>[] };
  const verdicts = Object.fromEntries(messages.map(({ unit, message, verdict }) => [`${unit} ${message}`, verdict]));
  return { outcome: { exitCode, verdicts }, output: stdout + stderr };
}

describe.skipIf(!isAvailable).concurrent('outboxify crash on Symfony', () => {
  it('finds the losses and the phantom of the original, on PostgreSQL', async () => {
    const env = await createServers('postgresql');
    const app = createHotel(env);
    await app.console('doctrine:schema:update', '--force', '--complete');
    const { outcome, output } = await crash(app, env, 8, ['/guests', '/guests/{guest}/email', '/vouchers', '/orders']);
    expect(outcome, output).toEqual({
      exitCode: 1,
      verdicts: {
        'POST /guests async/GuestRegistered': 'lost',
        'POST /guests/*/email async/GuestEmailChanged': 'phantom',
        'POST /vouchers async/VoucherIssued': 'lost',
        // It commits with its write, and its job runs again after a kill.
        'POST /orders database/VoucherOrdered': 'recovered',
        'job VoucherOrdered async/VoucherIssued': 'doubled',
      },
    });
  });

  it('finds that our patch and an outbox by hand lose nothing, on MariaDB', async () => {
    const env = await createServers('mariadb');
    const app = createHotel(env);
    // The hotel's own migration is written for PostgreSQL.
    rmSync(path.join(app.root, 'migrations/Version20240304091500.php'));
    await app.console('doctrine:schema:update', '--force', '--complete');
    await app.outboxify('init');
    await app.outboxify('migration', 'outbox', '--database', 'mariadb', '--write');
    await app.outboxify('rewrite', 'GuestController.register', '--to', 'dual-publish', '--form', 'captured', '--write');
    await app.outboxify('rewrite', 'VoucherController.issue', '--to', 'dual-publish', '--write');
    await app.deploy();
    const { outcome, output } = await crash(app, env, 15, ['/guests', '/vouchers', '/gifts']);
    // Each is recovered after a kill behind its commit, and sent again after one behind its publish.
    expect(outcome, output).toEqual({
      exitCode: 0,
      verdicts: {
        'POST /guests async/GuestRegistered': 'doubled',
        'POST /vouchers async/VoucherIssued': 'doubled',
        'POST /gifts async/VoucherGifted': 'doubled',
      },
    });
  });
});
