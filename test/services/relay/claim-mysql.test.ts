import { setTimeout as sleep } from 'node:timers/promises';
import { DataSource } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { createStatements } from '../../../src/sql/create.js';
import { defaultTables, specOf } from '../../../src/sql/tables.js';
import { claimRows, holdAtMost } from '../../../packages/runtime/src/store/mysql/relay-rows.js';
import { insertRows } from '../../../packages/runtime/src/store/mysql/rows.js';
import { isHere, target } from '../target.js';

describe.each((['mysql', 'mariadb'] as const).filter((dialect) => isHere[dialect]))(
  'relays on a long backlog, on %s',
  (dialect) => {
    it('lock just the rows that they take: a second one gets others, and a producer does not wait', async () => {
      const at = await target(dialect);
      for (const statement of createStatements(specOf(defaultTables, 'outbox'), {
        schema: null,
        name: 'outbox',
        dialect,
      }))
        await at.run(statement);
      const row = (number: number): string =>
        `(UNHEX(LPAD(HEX(${number}), 32, '0')), 'Order', ${number}, 'order.placed', '{}', NOW(6) - INTERVAL ${10_000 - number} SECOND, NOW(6))`;
      await at.run(
        `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at) VALUES ${Array.from({ length: 5_000 }, (_, index) => row(index + 1)).join(', ')}`,
      );
      await at.run("UPDATE outbox SET last_error = 'legacy publish: sent' WHERE aggregate_id = '1'");
      await at.run('ANALYZE TABLE outbox');
      const dataSource = await new DataSource({ type: dialect, url: at.url }).initialize();
      const claim = (work: (ids: readonly string[]) => Promise<unknown>): Promise<unknown> =>
        dataSource.transaction('READ COMMITTED', async (manager) =>
          work(
            (await claimRows(manager, { from: new Date(0), batchSize: 100, isFirstTry: false, exceptTypes: [] })).map(
              ({ id }) => id,
            ),
          ),
        );
      try {
        const [first] = await dataSource.transaction((manager) =>
          claimRows(manager, { from: new Date(0), batchSize: 1, isFirstTry: false, exceptTypes: [] }),
        );
        expect(first).toEqual({
          bytes: 2,
          id: '00000000-0000-0000-0000-000000000001',
          type: 'order.placed',
          aggregateId: '1',
          payload: '{}',
          storedDelivery: null,
          attempts: 0,
          lastError: 'legacy publish: sent',
          occurredAt: expect.any(Number) as number,
        });
        await claim(async (first) => {
          await claim(async (second) => {
            expect([first.length, second.length, new Set([...first, ...second]).size]).toEqual([100, 100, 200]);
            await at.run(
              "SET SESSION innodb_lock_wait_timeout = 1; INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload) VALUES (UNHEX(REPEAT('f', 32)), 'Order', 1, 'order.placed', '{\"id\":1}')",
            );
          });
        });
      } finally {
        await dataSource.destroy();
      }
    });

    it('find what a service has just stored, whatever the time zone of its session', async () => {
      const at = await target(dialect);
      for (const statement of createStatements(specOf(defaultTables, 'outbox'), {
        schema: null,
        name: 'outbox',
        dialect,
      }))
        await at.run(statement);
      const dataSource = await new DataSource({
        type: dialect,
        url: at.url,
        extra: { connectionLimit: 1 },
      }).initialize();
      const cutOver = new Date(Date.now() - 1_000);
      const storeAndClaim = async (zone: string, id: string): Promise<readonly number[]> => {
        await dataSource.query(`SET time_zone = '${zone}'`);
        await dataSource.transaction((manager) =>
          insertRows(manager, [{ id, aggregateType: 'Order', aggregateId: '1', type: 'order.placed', payload: '{}' }]),
        );
        await dataSource.query("SET time_zone = '+02:00'");
        const rows = await dataSource.transaction((manager) =>
          claimRows(manager, { from: cutOver, batchSize: 10, isFirstTry: false, exceptTypes: [] }),
        );
        return rows.map(({ occurredAt }) => Math.round(Math.abs(Number(occurredAt) - Date.now()) / 60_000));
      };
      try {
        expect(await storeAndClaim('-05:00', '018f2b6a-0000-7000-8000-000000000001')).toEqual([0]);
        expect(await storeAndClaim('+05:00', '018f2b6a-0000-7000-8000-000000000002')).toEqual([0, 0]);
      } finally {
        await dataSource.destroy();
      }
    });

    it('leave the connection as it was, also when their work fails', async () => {
      const dataSource = await new DataSource({
        type: dialect,
        url: (await target(dialect)).url,
        extra: { connectionLimit: 1 },
      }).initialize();
      const patience = async (): Promise<unknown> =>
        dataSource.query("SELECT IF(@@SESSION.wait_timeout = @@GLOBAL.wait_timeout, 'usual', 'changed') AS patience");
      try {
        await expect(
          dataSource.transaction((manager) => holdAtMost(manager, 1_000, () => Promise.reject(new Error('broken')))),
        ).rejects.toThrow('broken');
        expect(await patience()).toEqual([{ patience: 'usual' }]);
      } finally {
        await dataSource.destroy();
      }
    });

    it('lose their rows when they stand still for too long', async () => {
      const at = await target(dialect);
      for (const statement of createStatements(specOf(defaultTables, 'outbox'), {
        schema: null,
        name: 'outbox',
        dialect,
      }))
        await at.run(statement);
      await at.run(
        "INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, available_at) VALUES (UNHEX(REPEAT('a', 32)), 'Order', 1, 'order.placed', '{\"id\":1}', NOW(6))",
      );
      const dataSource = await new DataSource({ type: dialect, url: at.url }).initialize();
      const claim = (work: () => Promise<unknown>): Promise<number> =>
        dataSource.transaction('READ COMMITTED', (manager) =>
          holdAtMost(manager, 1_000, async () => {
            const rows = await claimRows(manager, {
              from: new Date(0),
              batchSize: 10,
              isFirstTry: false,
              exceptTypes: [],
            });
            await work();
            return rows.length;
          }),
        );
      try {
        const stuck = claim(() => sleep(3_000)).catch(() => 'ended by the server');
        await sleep(2_500);
        expect(await claim(() => Promise.resolve())).toBe(1);
        expect(await stuck).toBe('ended by the server');
      } finally {
        await dataSource.destroy();
      }
    });
  },
);
