import { afterAll, describe, expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { orderProject } from '../cli/project.js';
import { temporaryProject } from '../project.js';
import { connectWithTables } from '../services/generated-tables.js';
import { freshDatabase } from '../services/service.js';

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
      await run(`migration outbox --service ${name} --write`);
      await run(`rewrite ${name}/src/order.service.ts#OrderService.place --to dual-publish --write`);
    }
    await run('rewrite till/src/order.service.ts#OrderService.place --to outbox-only --force test --write');
    await connection.query(`INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at)
      SELECT gen_random_uuid(), 'Order', '1', type, '{}', now() - age::interval
      FROM (VALUES ('shop.placed', '2 hours'), ('till.placed', '1 hour')) AS stored (type, age)`);

    for (const name of ['shop', 'till', 'till']) await run(`ops cut-over --service ${name} --write`);

    expect(await connection.query('SELECT message_type, status FROM outbox ORDER BY 1')).toEqual([
      { message_type: 'shop.placed', status: 'sent' },
      { message_type: 'till.placed', status: 'pending' },
    ]);
    expect((await run('status')).match(/cut-over +\d{4}-/g)).toHaveLength(2);
  });
});
