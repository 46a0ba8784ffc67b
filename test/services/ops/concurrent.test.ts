import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { beforeEach, describe, expect, it } from 'vitest';
import { withConnection, type DatabaseConnection } from '../../../src/check/schema/connection.js';
import { purgeInbox, purgeOutbox } from '../../../src/ops/purge.js';
import { requireTable } from '../../../src/ops/table.js';
import { defaultTables, type TableRole } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { isLong } from '../../repetitions.js';
import { createTables, operatedDatabases, receive, statuses, store, type Operated } from './operated.js';
import { installedBin } from '../../pack/installed.js';

const databases = (await operatedDatabases()).filter(({ dialect }) => isLong() || dialect !== 'mariadb');
const day = 86_400;

/** A purge with something that happens in the middle of each batch: the rows are locked, and not yet deleted. */
async function purge(
  { url }: Operated,
  role: TableRole,
  meanwhile: () => Promise<unknown>,
  batch = 2,
): Promise<number> {
  return withConnection(
    url,
    async (connection) => {
      const watched: DatabaseConnection = {
        ...connection,
        execute: async (sql, bindings) => {
          if (sql.startsWith('DELETE')) await meanwhile();
          return connection.execute(sql, bindings);
        },
      };
      const table = await requireTable(watched, defaultTables, role);
      return (await (role === 'outbox' ? purgeOutbox : purgeInbox)(table, 14, { batch })).rows;
    },
    { isWriting: true },
  );
}

describe.each(databases)('a purge on $dialect', (database) => {
  beforeEach(async ({ skip }) => {
    skip(!database.available);
    await createTables(database);
  });

  it.skipIf(database.dialect === 'sqlite')(
    'keeps no producer, relay or subscriber waiting',
    { timeout: 20_000 },
    async () => {
      await store(database, { status: 'sent', age: 20 * day, count: 5 });
      const [failed = ''] = await store(database, { status: 'failed', age: 20 * day });
      const work = async (): Promise<void> => {
        const [id = ''] = await store(database, { status: 'pending', age: 0 });
        await database.rows(
          "SELECT id FROM outbox WHERE status = 'pending' ORDER BY occurred_at LIMIT 10 FOR UPDATE SKIP LOCKED",
        );
        await database.rows(
          `UPDATE outbox SET status = 'sent', sent_at = ${database.ago(0)} WHERE id = ${database.id(id)}`,
        );
        await database.rows(`UPDATE outbox SET attempts = attempts + 1 WHERE id = ${database.id(failed)}`);
      };
      expect(await purge(database, 'outbox', work)).toBe(5);
      expect(await statuses(database)).toEqual({ sent: 3, failed: 1 });

      const ids = Array.from({ length: 5 }, () => randomUUID());
      await receive(database, { ids, consumer: 'billing', age: 20 * day });
      await receive(database, { ids, consumer: 'archive', age: day });
      expect(
        await purge(database, 'inbox', async () => {
          await receive(database, { ids: [randomUUID()], consumer: 'billing', age: 0 });
          await database.rows(
            `UPDATE inbox SET duplicates = duplicates + 1 WHERE event_id = ${database.id(ids[0] ?? '')} AND consumer = 'archive'`,
          );
        }),
      ).toBe(5);
    },
  );

  it('that is broken off in a batch has done whole batches, and can be run again', async () => {
    await store(database, { status: 'sent', age: 20 * day, count: 5 });
    let batches = 0;
    const breakOff = async (): Promise<void> => {
      batches += 1;
      if (batches === 2) throw new Error('the connection is gone');
    };
    await expect(purge(database, 'outbox', breakOff)).rejects.toThrow('the connection is gone');
    expect(await statuses(database)).toEqual({ sent: 3 });
    expect(await purge(database, 'outbox', async () => undefined)).toBe(3);
  });

  // SQLite has one lock for all, and PostgreSQL stands for the servers.
  it.runIf(isLong() || database.dialect !== 'mysql')(
    'stops between two batches on Ctrl-C, and says what it has done',
    async () => {
      const count = 4000;
      for (let stored = 0; stored < count; stored += 1000)
        await store(database, { status: 'sent', age: 20 * day, count: 1000 });
      const args = ['ops', 'purge', '--batch', '1', '--write', '--format', 'json', '--db', database.url];
      const child = spawn(process.execPath, [installedBin(), ...args], {
        cwd: temporaryProject({ 'package.json': '{}' }),
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      let output = '';
      child.stdout.setEncoding('utf8').on('data', (text: string) => {
        output += text;
      });
      const ended = once(child, 'close');
      // A producer goes on meanwhile, also where there is one lock for all.
      while (child.exitCode === null && (await statuses(database))['sent'] === count)
        await store(database, { status: 'pending', age: 0 });
      child.kill('SIGINT');
      expect(await ended).toEqual([130, null]);
      const { sent = 0 } = await statuses(database);
      expect(JSON.parse(output)).toEqual({
        action: 'purge',
        outcome: 'interrupted',
        table: 'outbox',
        days: 14,
        rows: count - sent,
        isCapped: false,
        partitions: [],
      });
      expect(sent).toBeGreaterThan(0);
      expect(await purge(database, 'outbox', async () => undefined, 1000)).toBe(sent);
    },
  );
});
