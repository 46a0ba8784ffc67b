import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { relayGate } from '../../src/cli/relay/gate.js';
import type { Subscriber } from '../../src/core/finding.js';
import type { ChangeOutcome } from '../../src/core/outcome.js';
import { readRouteFiles, toRouteEntry } from '../../src/outbox-code/node/captured-routes.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { temporaryProject } from '../project.js';
import { run, runOk } from '../command-line.js';
import { editFile, readText } from '../files.js';

const whitelist = 'src/outbox/relay/captured-routes.ts';

function routeText(name: string, type: string, transport: string, destination = 'orders'): string {
  return `export const ${name} = { type: '${type}', transport: '${transport}', destinations: ['${destination}'] };\n`;
}

function write(root: string, file: string, text: string): void {
  mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  writeFileSync(path.join(root, file), text);
}

/** A service with an outbox and one route file. */
async function project(): Promise<string> {
  const root = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '^3', pg: '^8', kafkajs: '^2' } }),
    'src/main.ts': 'export {};\n',
  });
  await runOk(root, ['migration', 'outbox', '--manual', '--write']);
  write(root, 'src/outbox/routes/order-placed.ts', routeText('orderPlaced', 'order.placed', 'kafka'));
  return root;
}

describe('the files in routes/', () => {
  it('choose the publishers, and relay and update keep the whitelist current', async () => {
    const root = await project();
    await runOk(root, ['relay', '--write']);
    expect(readText(root, 'src/outbox/relay/publishers.ts')).toContain('new KafkajsPublisher');

    write(root, 'src/outbox/routes/mail/order-placed.ts', routeText('orderPlaced', 'mail.order', 'bullmq'));
    expect(await runOk(root, ['update', '--write'])).toMatchObject({ reasons: [{ code: 'publisher-missing' }] });
    expect(readText(root, whitelist)).toContain(
      "import { orderPlaced as orderPlaced2 } from '../routes/order-placed';",
    );
    await runOk(root, ['relay', '--write']);
    expect(readText(root, 'src/outbox/relay/publishers.ts')).toContain('new BullmqPublisher');

    // As after the merge of two branches: the file is not what the record has.
    editFile(root, whitelist, (text) => `${text}// merged\n`);
    rmSync(path.join(root, 'src/outbox/routes/mail'), { recursive: true });
    await runOk(root, ['relay', '--write']);
    expect(readText(root, whitelist)).not.toMatch(/mail|merged/);
    expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it("are reported by check while the relay's whitelist lacks them", async () => {
    const root = await project();
    await runOk(root, ['relay', '--write']);
    write(root, 'src/outbox/routes/order-paid.ts', routeText('orderPaid', 'order.paid', 'kafka'));
    write(
      root,
      'src/main.ts',
      `import { Kafka } from 'kafkajs';
import knex from 'knex';
import { kafkaBus } from '@outboxify/runtime/buses/kafkajs';
import { capture } from '@outboxify/runtime/capture';
import { enlist } from '@outboxify/runtime/enlist';
import { orderPaid } from './outbox/routes/order-paid';
import { withOutbox } from '@outboxify/runtime/scope';

const db = knex({ client: 'pg' });
const producer = new Kafka({ brokers: [] }).producer();

export async function pay(id: string): Promise<void> {
  await withOutbox({ stage: 'dual-publish', events: [orderPaid] }, async () => {
    await enlist(db)('orders').where({ id }).update({ status: 'paid' });
    await capture(kafkaBus, producer).send({ topic: 'orders', messages: [{ value: id }] });
  });
}
`,
    );
    const missing = async (): Promise<unknown[]> =>
      JSON.parse((await run(root, ['check'])).stdout).problems.filter(
        ({ rule }: { rule: string }) => rule === 'missing-route',
      );
    expect(await missing()).toMatchObject([
      {
        severity: 'error',
        message: expect.stringContaining("'src/outbox/routes/order-paid.ts' is not in the relay's whitelist"),
      },
    ]);
    await runOk(root, ['relay', '--write']);
    expect(await missing()).toEqual([]);
  });

  it("are refused for Debezium's connector unless they go to Kafka", async () => {
    const root = await project();
    write(root, 'src/outbox/routes/mail.ts', routeText('mail', 'mail', 'amqp'));
    const { exitCode, stdout } = await run(root, ['relay', '--cdc', 'debezium', '--write']);
    expect(exitCode).toBe(1);
    expect((JSON.parse(stdout) as ChangeOutcome).reasons).toEqual([
      { code: 'route-not-kafka', message: expect.stringContaining("'mail'") },
    ]);
  });

  it.each([
    ['kafka', 'orders', 'kafkajs', 'orders', true],
    ['kafka', 'orders', 'kafkajs', 'payments', false],
    ['kafka', 'orders.*', 'kafkajs', 'orders.eu.placed', true],
    ['kafka', 'orders.*', 'kafkajs', 'payments.eu', false],
    ['kafka', '*', 'kafkajs', 'payments', true],
    ['amqp', 'events', 'amqplib', 'billing-queue', true],
  ])(
    'to %s %s wait for the inbox of a subscriber by %s to %s: %s',
    (...[transport, allowed, bus, destination, waits]) => {
      const workspace = memoryWorkspace({ 'outbox/routes/a.js': routeText('a', 'order.placed', transport, allowed) });
      const routes = readRouteFiles(workspace, { outbox: 'outbox' }).map(toRouteEntry);
      const subscriber = {
        name: 'onEvent',
        file: 'a.ts',
        line: 1,
        span: { start: 0, end: 1 },
        inbox: false,
        bus,
        destination,
      } as Subscriber;
      expect(relayGate(routes, [subscriber]).map(({ code }) => code)).toEqual(
        waits ? ['subscriber-without-inbox'] : [],
      );
    },
  );
});
