// What stands in for SKIP LOCKED and window functions on MySQL 5.7: in the runtime for Node and for PHP, and in the tool.
import { randomUUID } from 'node:crypto';
import mysql from 'mysql2/promise';
import { DataSource, type EntityManager } from 'typeorm';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { replaceNote } from '../../packages/runtime/src/store/mysql/update-rows.js';
import { claimRows, markRowsSent } from '../../packages/runtime/src/store/mysql/relay-rows.js';
import { insertRows } from '../../packages/runtime/src/store/mysql/rows.js';
import { createStatements } from '../../src/sql/create.js';
import { defaultTables, specOf } from '../../src/sql/tables.js';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';
import { routesFor } from '../services/ops/operated.js';
import { service } from '../services/service.js';
import { php, Shop } from '../services/symfony/runtime/shop.js';
import { keepsApart, target, type Target } from '../services/target.js';
import { takeDeprecations } from '../symfony/deprecations.js';

const server = await service('mysql-5.7');
const openId = randomUUID();

/** Stores a row in a transaction that stays open until the test ends. */
async function produceSlowly({ url }: Target): Promise<void> {
  const producer = await mysql.createConnection(url);
  onTestFinished(() => producer.end());
  await producer.beginTransaction();
  await producer.query(
    `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, last_error)
    VALUES (UNHEX(REPLACE(?, '-', '')), 'Order', '1', 'order.placed', '{}', '2020-01-01', '2020-01-01', 'legacy publish: sent')`,
    [openId],
  );
}

describe.skipIf(!server.available)('MySQL 5.7', () => {
  let at: Target;
  let source: DataSource;
  const ids = Array.from({ length: 30 }, () => randomUUID());
  const inTransaction = <T>(work: (manager: EntityManager) => Promise<T>): Promise<T> =>
    source.transaction('READ COMMITTED', work);

  beforeEach(async () => {
    at = await target('mysql', server.url);
    for (const name of ['outbox', 'inbox'] as const)
      for (const statement of createStatements(specOf(defaultTables, name), { schema: null, name, dialect: 'mysql' }))
        await at.run(statement);
    source = await new DataSource({ type: 'mysql', url: at.url }).initialize();
    const row = { aggregateType: 'Order', aggregateId: '1', type: 'order.placed', payload: '{}' };
    const rows = ids.map((id) => ({ ...row, id, note: 'legacy publish: sent' }));
    await inTransaction((manager) => insertRows(manager, rows));
    return () => source.destroy();
  });

  it('gives each row to one of three relays, past a row that is not committed', async () => {
    await produceSlowly(at);
    const sent: string[] = [];
    const relay = async (): Promise<void> => {
      while (sent.length < ids.length)
        await inTransaction(async (manager) => {
          const limits = { from: new Date(0), batchSize: 4, isFirstTry: false, exceptTypes: [] };
          const claimed = (await claimRows(manager, limits)).map(({ id }) => id);
          sent.push(...claimed);
          await markRowsSent(manager, claimed, { note: null, lease: null });
        });
    };
    await Promise.all([relay(), relay(), relay()]);
    expect(sent).toEqual(ids.toSorted());
  });

  it('writes notes past a row that is not committed', async () => {
    await produceSlowly(at);
    await inTransaction((manager) => replaceNote(manager, [openId, ...ids.slice(0, 2)], 'legacy publish: sent', 'new'));
    expect(await at.query("SELECT 1 FROM outbox WHERE last_error = 'new'")).toHaveLength(2);
  });

  it('passes the check, keeps consumers apart, and says that the probe needs MySQL 8', async () => {
    expect(await at.problems()).toEqual([]);
    await keepsApart(at);
    const { stderr } = await outboxify(['check', '--db', at.url, '--probe', '--scratch'], { cwd: newProject() });
    expect(stderr).toContain('needs MySQL 8');
  });

  it('cuts over past a row that is not committed', async () => {
    await at.run('UPDATE outbox SET occurred_at = occurred_at - INTERVAL 1 HOUR');
    await produceSlowly(at);
    const { code, stderr } = await outboxify(['ops', 'cut-over', '--db', at.url, '--write'], { cwd: newProject() });
    expect(code, stderr).toBe(0);
    expect(await at.query("SELECT 1 FROM outbox WHERE status = 'sent'")).toHaveLength(ids.length);
  });
});

function newProject(): string {
  return temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { mysql: '2.18.1' } }),
    ...routesFor('order.placed'),
  });
}

describe.skipIf(!server.available || !php.available)('Symfony on MySQL 5.7', () => {
  let shop: Shop;
  const sent = (): unknown[] => shop.sent().map(({ orderId }) => orderId);
  beforeAll(async () => {
    shop = await Shop.create('mysql', { server: server.url, migrates: true, flags: { relay: ['--with', 'ordering'] } });
  });
  beforeEach(() => shop.reset());
  // DBAL 4 deprecates this server itself, and says so to whichever code first asks for the platform.
  afterEach(() => {
    expect(takeDeprecations().filter((line) => !line.startsWith('Support for MySQL < 8 is deprecated'))).toEqual([]);
  });

  it('passes app:outbox:test', async () => {
    expect(await shop.console(['app:outbox:test'])).toBe(
      'ok      commit\nok      duplicate\nok      relay\nok      rollback\n',
    );
  });

  it('relays past a row that is not committed', async () => {
    await shop.run('$this->store(new OrderPlaced(1));');
    await produceSlowly(shop.database);
    await shop.relay();
    expect(sent()).toEqual([1]);
  });

  it('holds an aggregate behind a failed row, and no other', async () => {
    await shop.run('$this->store(...array_map(fn ($id) => new OrderPlaced($id), [11, 12, 21, 22]));');
    await shop.database.run("UPDATE outbox SET status = 'failed' WHERE aggregate_id = '11'");
    await shop.database.run('UPDATE outbox SET aggregate_id = RIGHT(aggregate_id, 1)');
    await shop.relay({ OUTBOX_ORDER: 'aggregate' });
    expect(sent()).toEqual([12, 22]);
  });
});
