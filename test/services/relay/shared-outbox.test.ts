import { randomUUID } from 'node:crypto';
import { afterAll, describe, expect, test } from 'vitest';
import { prepareLeadership, takeLead } from '../../../packages/runtime/src/store/relay-rows.js';
import { outboxify } from '../../cli/in-process.js';
import { orderProject } from '../../cli/project.js';
import { temporaryProject } from '../../project.js';
import { connectWithTables } from '../generated-tables.js';
import { createTestRelay, eventually, fakePublisher, statusCounts, storeEvents } from './relay-kit.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();

describe.skipIf(!database.available)('two services that share an outbox table', () => {
  let connection;
  afterAll(() => connection?.destroy());

  test('each get their cut-over, and neither gives up what only the relay delivers for the other', async () => {
    const filesOf = (name: string) =>
      Object.entries(orderProject).map(([file, text]) => [
        `${name}/${file}`,
        text.replace('"orders"', `"${name}"`).replace('order.placed', `${name}.placed`),
      ]);
    const cwd = temporaryProject({
      'package.json': '{}',
      ...Object.fromEntries([...filesOf('shop'), ...filesOf('till')]),
    });
    const run = async (line: string) => {
      const result = await outboxify(line.split(' '), { cwd, env: { DATABASE_URL: database.url } });
      expect(result, line).toMatchObject({ code: 0 });
      return result.stdout;
    };
    connection = await connectWithTables(database.url);
    for (const name of ['shop', 'till']) {
      await run(`migration outbox --service ${name} --form captured --write`);
      await run(`rewrite ${name}/src/order.service.ts#OrderService.place --to dual-publish --write`);
    }
    await run('rewrite till/src/order.service.ts#OrderService.place --to outbox-only --force test --write');
    await connection.query(`INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at)
      SELECT gen_random_uuid(), 'Order', '1', type, '{"id":1}', now() - age::interval
      FROM (VALUES ('shop.placed', '2 hours'), ('till.placed', '3 hours'), ('other.placed', '4 hours')) AS stored (type, age)`);

    for (const name of ['till', 'shop', 'till']) await run(`ops cut-over --service ${name} --unnoted close --write`);

    expect(await connection.query('SELECT message_type, status FROM outbox ORDER BY 1')).toEqual([
      { message_type: 'other.placed', status: 'pending' },
      { message_type: 'shop.placed', status: 'sent' },
      { message_type: 'till.placed', status: 'pending' },
    ]);
    expect((await run('status')).match(/cut-over +\d{4}-/g)).toHaveLength(2);
    expect(await run('status --service shop')).toContain('0 pending, 0 failed, 1 sent (1 by the cut-over)');
    expect(await run('status --service till')).toContain('1 pending, the oldest for 3 h, 0 failed, 0 sent');
  });

  test.each(['none', 'aggregate'] as const)(
    "a relay with order '%s' claims and counts only its own types",
    async (order) => {
      await connection.query('DELETE FROM outbox');
      await storeEvents(connection, 1, 'till.placed');
      await connection.query("UPDATE outbox SET status = 'failed', aggregate_type = 'Sale'");
      await storeEvents(connection, 2, 'shop.placed');
      await storeEvents(connection, 3, 'till.placed');
      const others = () =>
        connection.query("SELECT xmin::text, xmax::text FROM outbox WHERE message_type = 'till.placed'");
      const before = await others();
      const routes = { 'shop.placed': { transport: 'nest', client: 'BUS', pattern: 'shop.placed' } } as const;
      const { relay, metrics } = createTestRelay(connection, [fakePublisher(async () => undefined)], routes, { order });
      void relay.start();
      await eventually(
        () => metrics.text(),
        (text) => /^outbox_samples_total 1/m.test(text),
      ).finally(() => relay.stop());

      expect(await statusCounts(connection)).toEqual({ sent: 2, pending: 3, failed: 1 });
      expect(await others(), 'they were not even locked').toEqual(before);
      expect(metrics.text()).toMatch(/^outbox_pending_count 0$[^]*^outbox_failed_count 0$/m);
    },
  );

  test('each elect a leader', async () => {
    const [shop, till] = [randomUUID(), randomUUID()];
    const leads = (name: string, id: string) =>
      connection.transaction(async (manager) => {
        await prepareLeadership(manager, id);
        return takeLead(manager, name, 60_000, id);
      });
    expect([await leads('a', shop), await leads('b', till), await leads('c', shop)]).toEqual([true, true, false]);
  });
});
