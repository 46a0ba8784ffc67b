import { parse } from 'yaml';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { runRelay } from '../../src/cli/relay/index.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { kafkaProject, writeConnector } from './project.js';

interface Connector {
  readonly name: string;
  readonly config: Readonly<Record<string, string>>;
}

describe('relay --cdc debezium', () => {
  afterEach(() => vi.restoreAllMocks());

  it('writes the same connector for Kafka Connect and for Strimzi, without a secret', async () => {
    const read = await writeConnector(kafkaProject('orders', 'pg'));
    const {
      name,
      config: { 'connector.class': type, 'tasks.max': tasks, ...config },
    } = JSON.parse(read('json')) as Connector;
    expect(parse(read('strimzi.yaml'))).toMatchObject({
      kind: 'KafkaConnector',
      metadata: { name },
      spec: { class: type, tasksMax: Number(tasks), config },
    });
    for (const setting of ['hostname', 'port', 'dbname', 'user', 'password'])
      expect(config[`database.${setting}`]).toMatch(/^\$\{env:ORDERS_OUTBOX_DB_[A-Z]+\}$/);
  });

  it('ends lines as the project does, and knows its files again', async () => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'orders', dependencies: { typeorm: '*', pg: '*', kafkajs: '*' } }),
      'src/outbox/routes.ts':
        "export const routes = {\r\n  'order.placed': { transport: 'kafka', topic: 'orders' },\r\n};\r\n",
    });
    const read = await writeConnector(cwd);
    for (const name of ['json', 'strimzi.yaml', 'sql', 'alerts.yaml'])
      expect(read(name).replaceAll('\r\n', '')).not.toContain('\n');
    await writeConnector(cwd);
  });

  it('names table and columns as the project does', async () => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'orders', dependencies: { typeorm: '*', pg: '*', kafkajs: '*' } }),
      'outboxify.json': JSON.stringify({
        schemaVersion: 1,
        tables: { outbox: 'events', schema: 'sales', columns: 'debezium', partitions: 'procedure' },
      }),
      'src/outbox/routes.ts':
        "export const routes = { 'order.placed': { transport: 'nest', client: 'KAFKA', pattern: 'order.placed' } };\n",
    });
    const read = await writeConnector(cwd);
    const { config } = JSON.parse(read('json')) as Connector;
    expect(config).toMatchObject({
      'table.include.list': String.raw`sales\.events`,
      'transforms.outbox.table.field.event.key': 'aggregateid',
      'transforms.outbox.route.by.field': 'type',
      transforms: 'outbox',
    });
    expect(read('sql')).toContain(
      `FOR TABLE "sales"."events" WITH (publish = 'insert', publish_via_partition_root = true)`,
    );
  });

  it.each([{}, { columns: 'debezium' }])(
    'sends the trace context as the relay does, where the table has it: %o',
    async (columns) => {
      const placement = async (tables: object): Promise<string | undefined> => {
        const cwd = temporaryProject({
          'package.json': JSON.stringify({ name: 'orders', dependencies: { typeorm: '*', pg: '*', kafkajs: '*' } }),
          'outboxify.json': JSON.stringify({ schemaVersion: 1, tables }),
          'src/outbox/routes.ts':
            "export const routes = { 'order.placed': { transport: 'kafka', topic: 'orders' } };\n",
        });
        return (JSON.parse((await writeConnector(cwd))('json')) as Connector).config[
          'transforms.outbox.table.fields.additional.placement'
        ];
      };
      const without = await placement(columns);
      expect(without).toMatch(/^id:header:eventId,\w+:header:eventType$/);
      expect(await placement({ ...columns, traceparent: true })).toBe(
        `${without ?? ''},traceparent:header:traceparent`,
      );
    },
  );

  it('is written for a service that there is no relay for', async () => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'orders', dependencies: { 'drizzle-orm': '*', pg: '*', kafkajs: '*' } }),
      'src/outbox/routes.ts':
        "export const routes = { 'order.placed': { transport: 'nest', client: 'KAFKA', pattern: 'order.placed' } };\n",
    });
    expect((JSON.parse((await writeConnector(cwd))('json')) as Connector).name).toBe('orders-outbox');
  });

  it('refuses events that subscribers do not get from Kafka, or not as a connector sends them, and names them', async () => {
    const cwd = temporaryProject({
      'package.json': JSON.stringify({ name: 'orders', dependencies: { typeorm: '*', pg: '*', kafkajs: '*' } }),
      'src/outbox/routes.ts':
        "export const routes = { 'order.placed': { transport: 'amqp', exchange: '', routingKey: 'order.placed' }, 'order.paid': { transport: 'nest', client: 'KAFKA', pattern: 'order.paid' }, 'order.sent': { transport: 'kafka', topic: 'orders', key: { field: 'buyer' } }, 'order.lost': { transport: 'kafka', topic: 'lost orders' } };\n",
    });
    const output = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    expect(await runRelay({ cwd, cdc: 'debezium', write: true, format: 'json' })).toBe(1);
    expect(JSON.parse(output.mock.calls.join(''))).toMatchObject({
      outcome: 'refused',
      reasons: [
        { code: 'topic-name', message: expect.stringContaining("'lost orders'") as string },
        { code: 'route-not-kafka', message: expect.stringContaining("'order.placed'") as string },
        { code: 'route-special', message: expect.stringContaining("'order.sent' has 'key'") as string },
      ],
    });
  });

  it('asks for a slot that survives a failover, and warns where nothing else has the events', async () => {
    const cwd = kafkaProject('orders', 'pg');
    const { stdout } = await outboxify(['relay', '--cdc', 'debezium', '--rows', 'delete', '--format', 'json'], { cwd });
    expect(JSON.parse(stdout).warnings).toContainEqual(expect.objectContaining({ code: 'rows-deleted' }));
    expect(JSON.parse((await writeConnector(cwd))('json')).config['slot.failover']).toBe('true');
  });

  it('says where a trigger can not delete', async () => {
    await expect(writeConnector(kafkaProject('orders', 'mysql2'), { rows: 'delete' })).rejects.toMatchObject({
      code: 'rows-not-deletable',
    });
  });
});
