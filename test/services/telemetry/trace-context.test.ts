import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { ClientRMQ } from '@nestjs/microservices';
import { context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import amqp from 'amqplib';
import { afterAll, describe, expect, it } from 'vitest';
import { checkUrl } from '../../../src/check/schema/check.js';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import type { IntegrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import type { AmqpPublisher } from '../../../packages/runtime/src/brokers/amqp/publisher.js';
import { RelayMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import type { OpenDatabase } from '../../../packages/runtime/src/orms/shared/open-database.js';
import type { OutboxMessage, Publisher } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import type { Relay, RelayParts } from '../../../packages/runtime/src/dispatch/relay/relay.js';
import type { Route } from '../../../packages/runtime/src/message/route-types.js';
import type { OutboxEntry } from '../../../packages/runtime/src/manual/store.js';
import { eventually, quickOptions } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { mariadb, postgres, target } from '../target.js';
import { createFolder, writeRuntime } from '../../drivers/runtime.js';
import { forgetRuntimes } from '../../new-process.js';

const rabbitmq = await service('rabbitmq');
const tables = { ...defaultTables, traceparent: true };
const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
provider.register();
const tracer = trace.getTracer('test');
const ends: (() => unknown)[] = [() => provider.shutdown()];
afterAll(async () => {
  for (const end of ends.reverse()) await end();
});

/** The runtime of a service that has OpenTelemetry. */
function generate(dialect: 'postgresql' | 'mariadb') {
  const folder = createFolder();
  ends.push(() => rmSync(folder, { recursive: true, force: true }));
  const stack = { orm: dialect === 'postgresql' ? 'pg' : 'mysql2', database: dialect } as const;
  writeRuntime(folder, stack, { tracing: 'opentelemetry' }, tables);
  forgetRuntimes();
  const require = createRequire(path.join(folder, 'package.json'));
  return {
    ...(require('./database') as {
      inTransaction(database: unknown, work: (transaction: never) => Promise<void>): Promise<void>;
      run(database: unknown, statement: string): Promise<{ readonly rows: readonly object[] }>;
    }),
    ...(require('./integration-event') as { integrationEvent(fields: object): IntegrationEvent }),
    ...(require('./store') as {
      store(transaction: never, event: IntegrationEvent, entry: OutboxEntry): Promise<void>;
    }),
    ...(require('./relay/open-database') as { openDatabase(url: string): Promise<OpenDatabase<never>> }),
    ...(require('./relay/nest-publisher') as { NestPublisher: new (find: () => unknown) => Publisher }),
    ...(require('./relay/relay') as { Relay: new (parts: RelayParts) => Relay }),
    ...(require('./relay/amqp-publisher') as { AmqpPublisher: new (url: string) => AmqpPublisher }),
  };
}

/** As the instrumentation of a client does: a span of its own, whose context goes into the headers. */
function instrumented(publisher: Publisher): Publisher {
  const publish = async (route: Route, message: OutboxMessage): Promise<void> => {
    if (route.transport !== 'amqp') throw new Error('another transport');
    const headers = { ...route.options?.headers };
    const span = tracer.startSpan('publish');
    propagation.inject(trace.setSpan(context.active(), span), headers);
    span.end();
    await publisher.publish({ ...route, options: { headers } }, message);
  };
  return {
    brokerOf: (route) => publisher.brokerOf(route),
    publish,
    reset: (broker) => publisher.reset(broker),
    close: () => publisher.close(),
  };
}

describe.each(['postgresql', 'mariadb'] as const)('an outbox with the trace context, on %s', (dialect) => {
  it.skipIf(!rabbitmq.available || !(dialect === 'postgresql' ? postgres : mariadb).available)(
    'hands the trace of the request on to the consumer',
    async () => {
      const [at, code, queue] = [await target(dialect), generate(dialect), `placed-${randomUUID()}`];
      const { spec, options } = newTable(tables, 'outbox', dialect);
      for (const statement of createStatements(spec, options)) await at.run(statement);
      const opened = await code.openDatabase(at.url);
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createChannel();
      await channel.assertQueue(queue, { exclusive: true });
      const relay = new code.Relay({
        database: opened.database,
        publishers: [instrumented(new code.AmqpPublisher(rabbitmq.url))],
        routes: { 'order.placed': { transport: 'amqp', queue } },
        metrics: new RelayMetrics(),
        options: quickOptions(),
        log: () => undefined,
      });

      await tracer.startActiveSpan('POST /orders', async (request) => {
        await code.inTransaction(opened.database, (transaction) =>
          code.store(transaction, code.integrationEvent({}), {
            type: 'order.placed',
            aggregateType: 'Order',
            aggregateId: 1,
          }),
        );
        request.end();
      });
      const running = relay.start();
      const message = await eventually(
        () => channel.get(queue, { noAck: true }),
        (got) => got !== false,
      );
      tracer
        .startSpan(
          'placed process',
          {},
          propagation.extract(ROOT_CONTEXT, message === false ? {} : message.properties.headers),
        )
        .end();

      const [request, consumer] = ['POST /orders', 'placed process'].map((name) =>
        exporter.getFinishedSpans().find((span) => span.name === name),
      );
      expect(consumer?.parentSpanContext).toMatchObject({
        traceId: request?.spanContext().traceId,
        spanId: request?.spanContext().spanId,
      });

      await code.inTransaction(opened.database, (transaction) =>
        code.store(transaction, code.integrationEvent({}), {
          type: 'order.placed',
          aggregateType: 'Order',
          aggregateId: 2,
        }),
      );
      const untraced = await eventually(
        () => channel.get(queue, { noAck: true }),
        (got) => got !== false,
      );
      expect(untraced === false || untraced.properties.headers).toEqual({ eventId: expect.any(String) as string });
      expect((await code.run(opened.database, "SELECT traceparent FROM outbox WHERE aggregate_id = '2'")).rows).toEqual(
        [{ traceparent: '' }],
      );
      await relay.stop();
      await running;
      exporter.reset();
      await Promise.all([opened.close(), connection.close()]);
    },
  );
});

it.skipIf(!rabbitmq.available)('sends the trace context through a Nest client', async () => {
  const queue = `placed-${randomUUID()}`;
  const client = new ClientRMQ({ urls: [rabbitmq.url], queue, queueOptions: { expires: 60_000 } });
  const connection = await amqp.connect(rabbitmq.url);
  ends.push(() => Promise.all([client.close(), connection.close()]));
  const publisher = new (generate('postgresql').NestPublisher)(() => client);
  const route = { transport: 'nest', client: 'ORDERS', pattern: 'placed' } as const;
  const message = { id: randomUUID(), type: 'placed', aggregateId: '1', payload: '{}', traceparent: '00-a-b-01' };
  publisher.brokerOf(route);
  await publisher.publish(route, message);
  expect(await (await connection.createChannel()).get(queue)).toMatchObject({
    properties: { headers: { eventId: message.id, traceparent: '00-a-b-01' } },
  });
});

describe('the check', () => {
  it.skipIf(!postgres.available)('names the column where the configuration asks for it', async () => {
    const at = await target('postgresql');
    const { spec, options } = newTable(defaultTables, 'outbox');
    for (const statement of createStatements(spec, options)) await at.run(statement);
    expect((await checkUrl(at.url, defaultTables, ['outbox'])).problems).toEqual([]);
    const [problem, ...others] = (await checkUrl(at.url, tables, ['outbox'])).problems;
    expect(problem).toMatchObject({
      rule: 'columns-missing',
      message: expect.stringContaining("no column 'traceparent'") as string,
    });
    expect(others).toEqual([]);
    await at.run(problem?.fix ?? '');
    expect((await checkUrl(at.url, tables, ['outbox'])).problems).toEqual([]);
  });
});
