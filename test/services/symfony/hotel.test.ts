import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import amqp from 'amqplib';
import { afterAll, describe, expect, it } from 'vitest';
import { run } from '../../command-line.js';
import { query } from '../../query.js';
import { effectsIn, EVENTS_PER_ROUND, useEveryHandler } from '../../symfony/hotel.js';
import { runPhpunit } from '../../symfony/phpunit.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import type { Started } from '../example-app.js';
import { eventually } from '../relay/relay-kit.js';
import { freshDatabase, service } from '../service.js';

const [php, rabbitmq, database] = await Promise.all([service('php'), service('rabbitmq'), freshDatabase()]);

const commit = /^COMMIT/;
const markAsSent = /SET status = 'sent'/;
const subscribers = ['NotifyGuest', 'PlanHousekeeping', 'PostToLedger', 'TrackOccupancy'];

// The tests are the stages of one migration, in order.
describe.skipIf(!php.available || !rabbitmq.available || !database.available)('the Symfony hotel', () => {
  const exchange = `hotel_${database.name}`;
  const app = new SymfonyApp('hotel', php.url, {
    DATABASE_URL: database.url,
    MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${exchange}`,
    REVIEW_DELAY_MS: '300',
  });
  /** Every effect that has to exist by now, once. */
  const expected: string[] = [];
  let cutOverAt = '';
  /** PHPUnit's result before any change. Its versions count the expectations of a mock differently. */
  let originalSummary: string | undefined;

  afterAll(() =>
    withChannel((channel) => Promise.all([channel.deleteQueue(exchange), channel.deleteExchange(exchange)])),
  );

  async function withChannel<T>(work: (channel: amqp.Channel) => Promise<T>): Promise<T> {
    const connection = await amqp.connect(rabbitmq.url);
    return work(await connection.createChannel()).finally(() => connection.close());
  }

  async function column(statement: string): Promise<unknown[]> {
    return (await query(database.url, statement)).map((row) => Object.values(row as object)[0] as unknown);
  }

  async function deploy(): Promise<void> {
    await app.deploy();
    await Promise.all([app.console('doctrine:schema:validate'), app.console('lint:container')]);
    const summary = await runPhpunit(php.url, app.root);
    expect(summary).toMatch(/^OK \(3 tests, \d+ assertions\)$/);
    expect(summary).toBe((originalSummary ??= summary));
  }

  /** By default it leaves the rows to the relays, whose copies the tests count. */
  function startWorker(
    flags: readonly string[] = [],
    env: Record<string, string> = { OUTBOX_RECOVERY: 'off' },
  ): Started {
    return app.start([...flags, 'bin/console', 'messenger:consume', 'async', '--sleep=0.05'], env);
  }

  function startRelay(flags: readonly string[] = [], graceMs = '3600000'): Started {
    return app.start([...flags, 'bin/console', 'app:outbox:dispatch'], {
      OUTBOX_CUT_OVER_AT: cutOverAt,
      OUTBOX_RECOVERY_GRACE_MS: graceMs,
      OUTBOX_MONITORING_PORT: '0',
    });
  }

  async function handlersAt(stage: string): Promise<string[]> {
    const { handlers } = (await app.outboxify('status')) as { handlers: { name: string; stage: string }[] };
    return handlers.flatMap((each) => (each.stage === stage ? [each.name] : [])).sort();
  }

  async function rewrite(...args: string[]): Promise<void> {
    await app.outboxify(...args, '--write');
  }

  async function refusalsOf(...args: string[]): Promise<string[]> {
    const { exitCode, stdout } = await run(app.root, [...args, '--write'], database.url);
    expect(exitCode, stdout).toBe(1);
    const { reasons } = JSON.parse(stdout) as { reasons: { code: string }[] };
    return [...new Set(reasons.map(({ code }) => code))].sort();
  }

  function outboxOnlyGates(): Promise<string[]> {
    return refusalsOf('rewrite', 'GuestController.register', '--to', 'outbox-only', '--db', database.url);
  }

  async function duplicates(): Promise<number> {
    return Number(await column('SELECT sum(duplicates) FROM inbox'));
  }

  async function expectKilled({ ended, output }: Started): Promise<void> {
    expect(await Promise.race([ended, sleep(30_000, 'still running', { ref: false })]), output()).toBe('SIGKILL');
  }

  /** Registers a guest on a server that is killed, and returns the guest's id if the row was committed. */
  async function registerAndCrash(moment: 'before' | 'after'): Promise<unknown> {
    const name = `killed ${expected.length} ${moment}`;
    const server = await app.serve(app.killedAt(moment, commit));
    expect((await server.post('/guests', { name, email: 'ada@example.com' })).status).toBeNull();
    await expectKilled(server);
    return (await column(`SELECT id FROM guest WHERE name = '${name}'`))[0];
  }

  async function expectEffects(...processes: Started[]): Promise<void> {
    const look = async () => ({ logs: processes.map((each) => each.output()), effects: await effectsIn(database.url) });
    const { effects } = await eventually(look, (seen) => seen.effects.length >= expected.length, 30_000);
    expect(effects).toEqual(expected.toSorted());
  }

  /** Waits until every row is sent and the inbox has turned away every copy. Then each effect has to exist once. */
  async function settle(copies: number, ...processes: Started[]): Promise<void> {
    const look = async () => ({
      unsent: await column("SELECT id FROM outbox WHERE status <> 'sent'"),
      copies: await duplicates(),
      logs: processes.map((each) => each.output()),
    });
    await eventually(look, (seen) => seen.unsent.length === 0 && seen.copies >= copies, 30_000);
    await expectEffects(...processes);
    await Promise.all(processes.map((each) => each.stop('SIGTERM')));
    expect(await duplicates()).toBe(copies);
  }

  it('loses an event as it is', async () => {
    await deploy();
    expect(await registerAndCrash('after')).toBeDefined();
    expected.push(...(await useEveryHandler(app, await app.serve(), 100)));
    const worker = startWorker();
    await expectEffects(worker);
    await worker.stop('SIGTERM');
  });

  it('goes to dual-publish, where no kill loses or repeats an effect', async () => {
    await app.outboxify('init');
    const handlers = await handlersAt('legacy');
    expect(handlers).toHaveLength(12);
    await app.outboxify('check', '--update-baseline');
    expect(await refusalsOf('rewrite', 'GuestController.register', '--to', 'dual-publish')).toEqual(['no-outbox']);
    for (const table of ['outbox', 'inbox']) await app.outboxify('migration', table, '--write');
    await deploy();
    for (const handler of handlers) await rewrite('rewrite', handler, '--to', 'dual-publish');
    expect(await handlersAt('dual-publish')).toEqual(handlers);
    expect(await outboxOnlyGates()).toEqual(['gate-not-met', 'no-relay']);

    // Without an inbox or a further process, the worker delivers the event of a killed request, and repeats no other.
    await app.deploy();
    expected.push(...(await useEveryHandler(app, await app.serve(), 150)));
    expected.push(`guest ${String(await registerAndCrash('after'))} welcome`);
    const recovering = startWorker([], { OUTBOX_IDLE_MAX_MS: '50' });
    await eventually(
      () => effectsIn(database.url),
      ({ length }) => length >= expected.length - 1,
      30_000,
    );
    await query(
      database.url,
      "UPDATE outbox SET available_at = available_at - interval '1 minute' WHERE aggregate_type = 'guest'",
    );
    await expectEffects(recovering);
    await recovering.stop('SIGTERM');
    expect(await withChannel((channel) => channel.checkQueue(exchange))).toMatchObject({ messageCount: 0 });
    expect(await column("SELECT status FROM outbox WHERE last_error <> 'legacy publish: sent'")).toEqual(['sent']);
    await query(database.url, 'DELETE FROM outbox');

    for (const subscriber of subscribers) await rewrite('inbox', `${subscriber}.__invoke`);
    await app.outboxify('relay', '--repeat', '--write');
    const cutOver = await app.outboxify('ops', 'cut-over', '--db', database.url, '--write');
    cutOverAt = (cutOver as { instant: string }).instant;
    await deploy();

    // The old path still delivers everything by itself, also to a worker that dies before its acknowledgement.
    expected.push(...(await useEveryHandler(app, await app.serve(), 200)));
    await expectKilled(startWorker(app.killedAt('after', commit)));
    const worker = startWorker();
    await expectEffects(worker);
    await eventually(duplicates, (count) => count === 1);

    expect(await registerAndCrash('before')).toBeUndefined();
    expected.push(`guest ${String(await registerAndCrash('after'))} welcome`);
    await expectKilled(startRelay(app.killedAt('before', markAsSent)));
    const relay = startRelay([], '0');
    // Two relays have repeated each confirmed row. Only the second has recovered the killed request's event.
    await settle(1 + 2 * EVENTS_PER_ROUND, worker, relay);
  });

  it('goes to outbox-only, where no kill loses or repeats an effect', async () => {
    await app.outboxify('status', '--db', database.url, '--record');
    const handlers = await handlersAt('dual-publish');
    for (const handler of handlers) await rewrite('rewrite', handler, '--to', 'outbox-only', '--db', database.url);
    expect(await handlersAt('outbox-only')).toEqual(handlers);
    await deploy();

    const before = await duplicates();
    expected.push(...(await useEveryHandler(app, await app.serve(), 300)));
    expect(await registerAndCrash('before')).toBeUndefined();
    expected.push(`guest ${String(await registerAndCrash('after'))} welcome`);
    expect(await withChannel((channel) => channel.checkQueue(exchange))).toMatchObject({ messageCount: 0 });

    await expectKilled(startRelay(app.killedAt('before', markAsSent)));
    await expectKilled(startWorker(app.killedAt('before', commit)));
    await expectKilled(startWorker(app.killedAt('after', commit)));
    await settle(before + EVENTS_PER_ROUND + 2, startWorker(), startRelay());
    expect(await column('SELECT event_id FROM inbox ORDER BY 1')).toEqual(
      await column('SELECT id FROM outbox ORDER BY 1'),
    );
  });

  it('has stored each event under the entity that was written', async () => {
    const types = await column(
      "SELECT DISTINCT aggregate_type || ' ' || substring(message_type from '\\w+$') FROM outbox",
    );
    expect(types.sort()).toEqual([
      ...[
        'BookingCancelled',
        'BookingExpired',
        'BookingPlaced',
        'GuestCheckedIn',
        'GuestCheckedOut',
        'ReviewRequested',
      ].map((type) => `booking ${type}`),
      'guest GuestEmailChanged',
      'guest GuestRegistered',
      'invoice InvoiceIssued',
      'invoice PaymentReceived',
      'review ReviewSubmitted',
      'room RoomClosed',
    ]);
  });

  it('passes the check, and its plan has only steps for people left', async () => {
    await app.outboxify('check', '--update-baseline');
    expect(await app.outboxify('check', '--db', database.url)).toMatchObject({ problems: [] });
    await app.outboxify('plan');
    const plan = readFileSync(path.join(app.root, 'OUTBOX-MIGRATION.md'), 'utf8');
    expect(plan).toMatch(/^\| `[^`]+` \| 0 \| 0 \| 12 \|/m);
    expect(plan.match(/^- \[ \].*/gm)?.filter((line) => !line.includes('(by hand)'))).toEqual([]);
  });
});
