import { execFileSync, execSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import amqp from 'amqplib';
import { globSync } from 'tinyglobby';
import { describe, expect, inject, it, onTestFinished } from 'vitest';
import type { ChangeOutcome } from '../../../src/core/outcome.js';
import { planSymfonyRecovery } from '../../../src/outbox-code/symfony/recovery.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { run } from '../../command-line.js';
import {
  copyProject,
  eighthSymfonyRelease,
  evidenceFile,
  fifthSymfonyRelease,
  fourthSymfonyRelease,
  ninthSymfonyRelease,
  tenthSymfonyRelease,
  eleventhSymfonyRelease,
  readCutOver,
  restoreDatabase,
  seventhSymfonyRelease,
  sixthSymfonyRelease,
  symfonyRelease,
  symfonyReleases,
  thirdSymfonyRelease,
} from '../../release/fixture.js';
import { editFile } from '../../files.js';
import { query } from '../../query.js';
import { repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { eventually } from '../relay/relay-kit.js';
import { freshDatabase, service } from '../service.js';
import { composer, manageWithComposer } from '../../symfony/composer.js';

const [php, rabbitmq, database] = await Promise.all([service('php'), service('rabbitmq'), freshDatabase()]);
/** Up to 0.6.0, the runtime misses the confirms of a current Messenger, so without `update` it runs on the Symfony of its time. */
const oldPhp = await service('symfony-5.4');
const exchange = `release_${database.name}`;

async function countRows(condition: string): Promise<number> {
  return (await query(database.url, `SELECT 1 FROM outbox WHERE ${condition}`)).length;
}

async function readEffects(): Promise<string[]> {
  const rows = await query<{ effect: string }>(
    database.url,
    `SELECT 'guest ' || guest_id || ' ' || template AS effect FROM notification
     UNION ALL SELECT 'room ' || room_number FROM housekeeping_task`,
  );
  return rows.map(({ effect }) => effect).sort();
}

async function openApp(
  release = symfonyRelease,
  { dump = 'database.sql', isRewritten = false, phpPath = php.url } = {},
): Promise<SymfonyApp> {
  await restoreDatabase(database.url, release, dump);
  onTestFinished(() =>
    withChannel((channel) => Promise.all([channel.deleteQueue(exchange), channel.deleteExchange(exchange)])).then(
      () => undefined,
    ),
  );
  return new SymfonyApp(copyProject({ release, isRewritten }), phpPath, {
    // Released code raises deprecations that today's does not.
    OUTBOXIFY_TEST_DEPRECATIONS: '',
    DATABASE_URL: database.url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${exchange}`,
    // The backlog of 0.6.0 and the rows of 0.8.0 name the servers that they were stored for.
    OUTBOX_SAME_SERVERS: [42337, 42047, 45123].map((port) => `127.0.0.1:${port}=${new URL(rabbitmq.url).host}`).join(),
  });
}

async function withChannel<Result>(use: (channel: amqp.Channel) => Promise<Result>): Promise<Result> {
  const connection = await amqp.connect(rabbitmq.url);
  try {
    return await use(await connection.createChannel());
  } finally {
    await connection.close();
  }
}

/** Relays every pending row, lets a worker empty the queue, and returns how many messages it took. */
async function deliver(app: SymfonyApp): Promise<number> {
  const relay = app.start(['bin/console', 'app:outbox:dispatch'], { OUTBOX_CUT_OVER_AT: readCutOver(app.root) });
  await eventually(
    () => countRows("status = 'pending'"),
    (count) => count === 0,
  );
  await relay.stop('SIGTERM');
  const { messageCount } = await withChannel((channel) => channel.checkQueue(exchange));
  await app.console('messenger:consume', 'async', `--limit=${messageCount}`, '--sleep=0.05');
  return messageCount;
}

/** The effects of the two pending rows that the legacy publish missed. It has delivered the other three. */
const missed = ['guest 4 welcome', 'room 4'];

const lacksServices = !php.available || !oldPhp.available || !rabbitmq.available || !database.available;

describe
  .skipIf(lacksServices)
  .each([
    ...repetitions(
      symfonyRelease,
      thirdSymfonyRelease,
      fourthSymfonyRelease,
      fifthSymfonyRelease,
      sixthSymfonyRelease,
      seventhSymfonyRelease,
      eighthSymfonyRelease,
      ninthSymfonyRelease,
      tenthSymfonyRelease,
    ),
    ...withoutRerun(eleventhSymfonyRelease),
  ])('the Symfony project of $version', (release) => {
  /** From 0.8.0 on, a relay repeats only the messages on its list, which a further rewrite does not join. */
  const hasRepeatList = (release.base ?? release) === eighthSymfonyRelease;

  it('takes a further rewrite in one transaction and an inbox without update, and runs', async () => {
    const app = await openApp(release, { phpPath: oldPhp.url });
    await app.outboxify('check', '--db', database.url);
    await app.outboxify(
      'rewrite',
      'GuestController.changeEmail',
      '--to',
      'dual-publish',
      '--answer',
      'gap:src/Controller/GuestController.php:GuestController.changeEmail=close',
      '--write',
    );
    await app.outboxify('inbox', 'WarnOfEmailChange.__invoke', '--write');
    await app.deploy();
    const before = await readEffects();
    await (await app.serve()).post('/guests/1/email', { email: 'zoe@example.org' });
    expect(await deliver(app)).toBe(5 + (hasRepeatList ? 1 : 2));
    expect(await readEffects()).toEqual(
      [...before, ...missed, 'guest 1 confirm_email', 'guest 1 email_changed'].sort(),
    );
  });

  it('runs after update: old and new handlers note their sends, and each old and new event has its effect once', async () => {
    const app = await openApp(release);
    await app.outboxify('update', '--write');
    await app.outboxify('rewrite', 'GuestController.changeEmail', '--to', 'dual-publish', '--write');
    await app.deploy();
    const before = await readEffects();
    const countNoted = (): Promise<number> => countRows("last_error = 'legacy publish: sent'");
    const countToRepeat = hasRepeatList
      ? (): Promise<number> => countRows("last_error = 'legacy publish: sent; to be repeated'")
      : countNoted;
    const noted = await countToRepeat();
    const server = await app.serve();
    await server.post('/guests', { name: 'Ada', email: 'ada@example.com' });
    await server.post('/rooms/5/closure', { reason: 'painting' });
    await eventually(countToRepeat, (count) => count === noted + 2);
    expect(await deliver(app)).toBe(5 + 2 * 2);
    expect(await readEffects()).toEqual([...before, ...missed, 'guest 5 welcome', 'room 5'].sort());
    const left = await countNoted();
    await server.post('/guests/1/email', { email: 'zoe@example.org' });
    await eventually(countNoted, (count) => count === left + 1);
  });
});

it.skipIf(lacksServices).each(repetitions(...symfonyReleases))(
  'the Symfony project of $version with every form of rewrite runs after update',
  async (release) => {
    const app = await openApp(release, { isRewritten: true });
    await app.outboxify('update', '--write');
    await app.deploy();
    const before = await readEffects();
    const server = await app.serve();
    await server.post('/guests', { name: 'Ada', email: 'ada@example.com' });
    await server.post('/rooms/5/closure', { reason: 'painting' });
    await deliver(app);
    expect(await readEffects()).toEqual([...before, ...missed, 'guest 5 welcome', 'room 5'].sort());
  },
);

it.skipIf(lacksServices)('a worker sends the backlog of the Symfony project of 0.6.0 after update', async () => {
  skipRerun();
  const app = await openApp(sixthSymfonyRelease, { dump: 'database-backlog.sql' });
  await app.outboxify('update', '--write');
  editFile(app.root, 'src/Outbox/RecoverySettings.php', (text) => text.replace("MODE = 'relay'", "MODE = 'recover'"));
  await app.deploy();
  expect(await countRows("last_error LIKE '%; waits for %'")).toBe(2);
  await app.console('messenger:consume', 'async', '--limit=2', '--time-limit=120', '--sleep=0.05');
  expect(await readEffects()).toEqual(['guest 1 welcome', 'room 1']);
  expect(await countRows("status = 'sent' AND last_error = 'recovered'")).toBe(2);
});

describe.skipIf(lacksServices)('a deployment in place, over a warm production cache', () => {
  async function openDeployed(release: typeof symfonyRelease) {
    const app = await openApp(release);
    manageWithComposer(app.root, php.url);
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], { cwd: app.root });
    const commit = () => [git('add', '--all'), git('commit', '--quiet', '--message', 'step')];
    let messages: string[] = [];
    /** Returns the shell commands of the messages, which it has run first. */
    const install = async (given: readonly string[]): Promise<string[]> => {
      const steps = given.flatMap((message) => message.match(/(?<=')rm [^']+/g) ?? []);
      for (const step of steps) execSync(step, { cwd: app.root });
      composer(app.root, 'install');
      // Symfony skips most of its work for a container that was compiled in the same second.
      await setTimeout(1000);
      const leftover = path.join(app.root, 'var/cache/prod/leftover');
      if (existsSync(path.dirname(leftover))) writeFileSync(leftover, '');
      await app.console('cache:clear');
      expect(existsSync(leftover)).toBe(false);
      return steps;
    };
    git('init', '--quiet');
    await app.deploy();
    commit();
    return {
      app,
      async update(...flags: string[]): Promise<string[]> {
        const { reasons } = (await app.outboxify('update', ...flags, '--write')) as ChangeOutcome;
        commit();
        messages = reasons.map(({ message }) => message);
        return install(messages);
      },
      async rollBack(): Promise<void> {
        git('revert', '--no-edit', 'HEAD');
        await install(messages.filter((message) => message.includes('rollback')));
      },
      async register(name: string): Promise<void> {
        const server = await app.serve();
        expect((await server.post('/guests', { name, email: `${name}@example.com` })).status).toBe(201);
      },
    };
  }

  it('loses no row or queued message in the move of 0.8.0 to the bundle, or its rollback', async () => {
    const { app, update, rollBack, register } = await openDeployed(eighthSymfonyRelease);
    const before = await readEffects();
    await register('ada');

    expect(await update('--bundle')).toHaveLength(inject('symfony') === '8.1' ? 1 : 0);
    await app.outboxify('check', '--db', database.url);
    expect(await deliver(app)).toBe(5 + 2);
    expect(await readEffects()).toEqual([...before, ...missed, 'guest 5 welcome'].sort());
    await register('bea');

    await rollBack();
    expect(await deliver(app)).toBe(2);
    expect(await readEffects()).toEqual([...before, ...missed, 'guest 5 welcome', 'guest 6 welcome'].sort());
  });

  it.each([
    { kind: 'copy', release: eighthSymfonyRelease, runtime: 'src/Outbox/Runtime', steps: 1 },
    { kind: 'bundle', release: ninthSymfonyRelease, runtime: 'vendor/outboxify/symfony-bundle/src', steps: 0 },
  ])('updates a $kind, rolls it back, and would survive other constructors', async ({ release, runtime, steps }) => {
    const { app, update, rollBack, register } = await openDeployed(release);
    expect(await update()).toHaveLength(steps);
    await register('ada');

    // The next release: no service of the runtime can be built as today's container does it.
    const classes = globSync('*/*.php', { cwd: path.join(app.root, runtime), absolute: true });
    const sources = classes.map((file) => [file, readFileSync(file, 'utf8')]);
    for (const [file, source] of sources)
      writeFileSync(file, source.replace(/function __construct\(/, '$&\\Psr\\Log\\NullLogger $added, '));
    await app.console('cache:clear', '--no-warmup');
    for (const [file, source] of sources) writeFileSync(file, source);

    await app.console('app:outbox:test');
    await rollBack();
    await register('bea');
    expect(await deliver(app)).toBe(5 + 2 * 2);
  });
});

describe.skipIf(lacksServices)('the flat Symfony project of 0.2.0', () => {
  it('reads its old rows and queued messages after the move of its runtime', async () => {
    skipRerun();
    const app = await openApp();
    await app.deploy();
    const before = await readEffects();
    await (await app.serve()).post('/guests', { name: 'Ada', email: 'ada@example.com' });
    await app.outboxify('update', '--move-runtime', '--write');
    await app.deploy();
    await app.console('app:outbox:test');
    await (await app.serve()).post('/rooms/5/closure', { reason: 'painting' });
    expect(await deliver(app)).toBe(5 + 2 * 2);
    expect(await readEffects()).toEqual([...before, ...missed, 'guest 5 welcome', 'room 5'].sort());
  });

  it('gets recovery unless it has a relay, and then a worker sends an unconfirmed row', async () => {
    skipRerun();
    const app = await openApp();
    await app.outboxify('update', '--write');
    const plan = async () => {
      const workspace = openWorkspace(app.root, { exclude: [] });
      const [hotel] = resolveServices(workspace, defaultConfig);
      return hotel && (await planSymfonyRecovery({ workspace, config: defaultConfig }, hotel)).changes;
    };
    expect(await plan()).toEqual([]);
    rmSync(path.join(app.root, 'src/Outbox/Relay/Relay.php'));
    for (const { file, after } of (await plan()) ?? []) writeFileSync(path.join(app.root, file), after ?? '');
    await app.deploy();
    const before = await readEffects();
    await query(
      database.url,
      `UPDATE outbox SET last_error = 'legacy publish: not confirmed', available_at = now() - interval '15 hours'
       WHERE id IN (SELECT id FROM outbox ORDER BY id DESC LIMIT 2)`,
    );
    await app.console('messenger:consume', 'async', '--limit=2', '--time-limit=60', '--sleep=0.05');
    expect(await readEffects()).toEqual([...before, ...missed].sort());
    expect([await countRows("last_error = 'recovered'"), await countRows("status = 'pending'")]).toEqual([2, 3]);
  });

  it('keeps its old rows pending at the cut-over, and the updated relay sends them after --unnoted deliver', async () => {
    skipRerun();
    const app = await openApp(symfonyRelease, { dump: 'database-before-cut-over.sql' });
    rmSync(path.join(app.root, evidenceFile));
    await app.outboxify('update', '--write');
    await run(app.root, ['ops', 'cut-over', '--db', database.url, '--write']);
    expect(await countRows("status = 'pending'")).toBe(2);
    await app.outboxify('ops', 'cut-over', '--db', database.url, '--unnoted', 'deliver', '--write');
    const before = await readEffects();
    expect(await deliver(app)).toBe(2);
    expect(await readEffects()).toEqual(before);
  });
});
