import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { runAll } from '../../editing/project.js';
import { temporaryProject } from '../../project.js';
import { eventually, leadId } from './relay-kit.js';
import { postgres, target } from '../target.js';

const routes = "const routes = { placed: { transport: 'custom', settings: {} } };\nmodule.exports = { routes };\n";
const publishers =
  "exports.createPublishers = () => [{ brokerOf: () => 'own', async publish() {}, async close() {} }];\n";

it.skipIf(!postgres.available)('stops for a missing part, and works after the commands that it names', async () => {
  const at = await target('postgresql');
  const { spec, options } = newTable(defaultTables, 'outbox');
  for (const statement of createStatements(spec, options)) await at.run(statement);
  for (const [aggregate, status] of [
    ['a', 'failed'],
    ['a', 'pending'],
    ['b', 'pending'],
  ])
    await at.run(`INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, status, available_at)
      VALUES ('${randomUUID()}', 'order', '${aggregate}', 'placed', '{"id":1}', '${status}', now())`);
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'example-service', dependencies: { pg: '^8' } }),
    'src/app.js': "require('pg');\n",
  });
  await runAll(cwd, 'migration outbox --tool sql-pairs --write', 'relay --transport http --write');
  symlinkSync(path.resolve('node_modules'), path.join(cwd, 'node_modules'), 'junction');
  const env = {
    DATABASE_URL: at.url,
    OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
    OUTBOX_MONITORING_PORT: '0',
    OUTBOX_ORDER: 'aggregate',
    OUTBOX_LEADER: 'on',
    OUTBOX_LISTEN_URL: at.url,
    OUTBOX_LOW_PRIORITY_TYPES: 'placed',
    OUTBOX_LOW_PRIORITY_LAG_MS: '1',
    OUTBOX_LOW_PRIORITY_RATE: '0',
  };
  const start = () => spawn(process.execPath, ['src/outbox/relay/main.js'], { cwd, env });

  const log = (await start().stdout.toArray()).join('');
  const parts = log.match(/(?<='outboxify relay --with )\S+/g) ?? [];
  expect(parts).toEqual(['ordering', 'leader', 'wake-up', 'low-priority']);
  writeFileSync(path.join(cwd, 'src/outbox/routes.js'), routes);
  await runAll(cwd, ...[parts.slice(0, 2), parts.slice(2)].map((some) => `relay --with ${some.join()} --write`));
  expect(await runAll(cwd, 'update')).toContain('up to date');

  writeFileSync(path.join(cwd, 'src/outbox/relay/publishers.js'), publishers);
  const relay = start();
  onTestFinished(() => void relay.kill('SIGKILL'));
  const found = (sql: string) =>
    eventually(
      () => at.query(sql),
      (rows) => rows.length > 0,
    );
  expect(await found('SELECT aggregate_id, last_error FROM outbox WHERE sent_at IS NOT NULL')).toEqual([
    { aggregate_id: 'b', last_error: 'dropped: low priority' },
  ]);
  expect(await found("SELECT id FROM outbox WHERE message_type = 'relay.leads'")).toEqual([{ id: leadId }]);
  expect(
    await found("SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND query = 'LISTEN outbox'"),
  ).toHaveLength(1);
  relay.kill();
  expect(await once(relay, 'exit')).toEqual([0, null]);
});
