import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import amqp from 'amqplib';
import { expect, onTestFinished, test } from 'vitest';
import { run, runOk } from '../command-line.js';
import type { Context, Demo, ServiceName, UrlOf } from '../services/cli/shop-demo.js';
import { clearShop, eventsOfRound, readEffects, sendTraffic, type Sql } from './shop-traffic.js';

const services: readonly ServiceName[] = ['orders', 'payments', 'notifications'];

/** All handlers of the shop that save and publish. */
const handlers = [
  'OrdersService.place',
  'OrderEventsController.onOrderPlaced',
  'PaymentEventsController.onPaymentCaptured',
  'CancelOrderHandler.execute',
  'ShipOrderHandler.execute',
  'ReturnsService.register',
  'StockService.reserve',
  'StockService.release',
  'CouponsService.redeem',
  'PricesService.change',
  'CustomersService.register',
  'FulfilmentService.dispatchPickup',
  'RefundsService.refundOrder',
  'DeclinesService.record',
  'PreferencesService.optOut',
];
const subscribers = [
  'OrderEventsController.onOrderPlaced',
  'CancellationEventsController.onOrderCancelled',
  'PaymentEventsController.onPaymentCaptured',
  'PaymentEventsController.onPaymentDeclined',
  'OrderMailsController.onOrderPlaced',
  'OrderMailsController.onOrderPaid',
  'OrderMailsController.onOrderShipped',
  'RefundMailsController.onPaymentRefunded',
];
/** The recorded answers, by the id of the question. Any other question fails the test. */
const answers: readonly (readonly [RegExp, string])[] = [
  [/^database:/, 'yes'],
  // This handler awaits its publish before its only write.
  [/^order:.*:PricesService\.change$/, 'commit-first'],
];

const effectsOfRound = {
  orders: ['cancelled', 'declined', 'returned'],
  payments: ['captured', 'declined', 'refunded'],
  refunds: [1000],
  revenue: [1000],
  mails: [
    'order-confirmation',
    'order-confirmation',
    'parcel-on-its-way',
    'payment-receipt',
    'payment-receipt',
    'refund-notice',
  ],
};

/** Takes a copy of the shop from legacy to outbox-only by the tool's commands, and runs it at each stage. */
export function testWalk(demo: Demo, brokerUrl: string, urlOf: UrlOf): void {
  const sql: Sql = (service, text, values) => demo.query(urlOf(service), text, values);

  test('the handlers get there, and then no kill loses or repeats an effect', { timeout: 1_200_000 }, async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'outboxify-shop-'));
    const app = demo.copyApp(directory);
    const shop = demo.createShop({ app, urlOf, brokerUrl });
    const counts = new Map<string, number>();
    // The commands run in this process and would make a connection miss its heartbeats, so each deployment has its own.
    let counter: { close(): Promise<void> } | undefined;
    const outboxOf = (name: string): string => demo.outboxOf(app, name);
    const context: Context = { shop, urlOf, outboxOf, broker: { counts }, cutOverAt: {}, isOutboxOnly: true };
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.error(shop.outputOf().replace(/^.* LOG .*\n/gm, ''));
      await shop.stopAll();
      await counter?.close();
      rmSync(directory, { recursive: true, force: true });
    });
    const outboxify = (...args: string[]): Promise<unknown> => runOk(app, args);
    const change = (...args: string[]): Promise<void> => runWithAnswers(app, [...args, '--write']);
    // Without the packages a rewrite skips its type check, which takes most of its time. Each deployment compiles.
    const move = (from: string, to: string): void =>
      [directory, app].forEach((folder) => renameSync(path.join(folder, from), path.join(folder, to)));
    const stop = async (): Promise<void> => {
      await shop.stopAll();
      await counter?.close();
      counter = undefined;
      move('node_modules', '.packages');
    };
    const deploy = async (hasRelays: boolean): Promise<void> => {
      move('.packages', 'node_modules');
      await demo.compile(app);
      counter = await countEvents(brokerUrl, counts);
      if (!hasRelays) await demo.migrate(app, urlOf);
      await Promise.all([
        shop.startAll(),
        ...(hasRelays ? services.map((each) => demo.startRelay(context, each)) : []),
      ]);
    };
    const storedEvents = async (): Promise<Record<string, unknown>[]> =>
      (await Promise.all(services.map((each) => sql(each, 'SELECT message_type, status FROM outbox')))).flat();
    let rounds = 0;
    /** Each event is stored once, reaches the broker so many times, and has its effects once. */
    const expectRound = async (copies: number): Promise<void> => {
      await clearShop(sql);
      counts.clear();
      await sendTraffic(shop, sql);
      const expected = Object.entries(eventsOfRound).map(([type, count]) => [type, count * copies] as const);
      await expect.poll(() => counts, { timeout: 30_000 }).toEqual(new Map(expected));
      await expect.poll(() => readEffects(sql), { timeout: 30_000 }).toEqual(effectsOfRound);
      rounds += 1;
      expect(await storedEvents()).toHaveLength(
        rounds * Object.values(eventsOfRound).reduce((sum, each) => sum + each),
      );
    };

    await stop();
    await outboxify('init');
    for (const table of ['outbox', 'inbox'])
      for (const service of services) await outboxify('migration', table, '--service', service, '--write');
    for (const handler of handlers) await change('rewrite', handler, '--to', 'dual-publish');
    await deploy(false);
    await expectRound(1);

    await stop();
    for (const subscriber of subscribers) await change('inbox', subscriber);
    for (const service of services) {
      // Only this test subscribes to some of the events.
      await outboxify('relay', '--repeat', '--force', 'counted', '--service', service, '--write');
      const output = await outboxify('ops', 'cut-over', '--service', service, '--db', urlOf(service), '--write');
      context.cutOverAt[service] = (output as { instant: string }).instant;
    }
    await deploy(true);
    await expectRound(2);
    const untried = async (): Promise<unknown[]> =>
      (await Promise.all(services.map((each) => sql(each, 'SELECT consumer FROM inbox WHERE duplicates <> 1')))).flat();
    await expect.poll(untried, { timeout: 30_000 }).toEqual([]);
    expect(await readEffects(sql)).toEqual(effectsOfRound);

    await stop();
    for (const service of services)
      await run(app, ['status', '--service', service, '--db', urlOf(service), '--record']);
    for (const handler of handlers) await change('rewrite', handler, '--to', 'outbox-only');
    const { findings } = JSON.parse((await run(app, ['scan'])).stdout) as { findings: { handler: { name: string } }[] };
    expect.soft(findings.map(({ handler }) => handler.name)).toEqual([]);
    await deploy(true);
    await expectRound(1);

    await clearShop(sql);
    const orders = await demo.crash(context);
    expect(orders.map(({ name }) => name)).toEqual(['dora', 'emil', 'fred', 'gina', 'hugo']);
    expect(await demo.judge(context, orders)).toEqual([]);
  });
}

async function runWithAnswers(app: string, args: readonly string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await run(app, args);
  if (exitCode === 0) return;
  const failed = (): never => expect.unreachable(`'${args.join(' ')}' exited with ${exitCode}: ${stdout}${stderr}`);
  const { questions = [] } = (stdout === '' ? failed() : JSON.parse(stdout)) as { questions?: { id: string }[] };
  if (questions.length === 0) failed();
  const answerTo = (id: string): string => answers.find(([pattern]) => pattern.test(id))?.[1] ?? failed();
  await runOk(app, [...args, ...questions.flatMap(({ id }) => ['--answer', `${id}=${answerTo(id)}`])]);
}

/** Counts the shop's events by type. This queue also takes those that no service subscribes to. */
async function countEvents(brokerUrl: string, counts: Map<string, number>): Promise<{ close(): Promise<void> }> {
  const connection = await amqp.connect(brokerUrl);
  const channel = await connection.createChannel();
  await channel.assertExchange('shop', 'topic');
  const { queue } = await channel.assertQueue('', { exclusive: true });
  await channel.bindQueue(queue, 'shop', '#');
  const count = (message: amqp.ConsumeMessage | null): void => {
    const type = message?.fields.routingKey ?? '';
    counts.set(type, (counts.get(type) ?? 0) + 1);
  };
  await channel.consume(queue, count, { noAck: true });
  return connection;
}
