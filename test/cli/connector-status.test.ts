import { expect, onTestFinished, test } from 'vitest';
import { kafkaProject } from '../cdc/project.js';
import { outboxify } from './in-process.js';
import { connectWithTables } from '../services/generated-tables.js';
import { freshDatabase } from '../services/service.js';
import { readText } from '../files.js';

const database = await freshDatabase();

test.skipIf(!database.available)('status --record notes that a connector was never set up', async () => {
  const connection = await connectWithTables(database.url);
  onTestFinished(() => connection.destroy());
  const cwd = kafkaProject('orders', 'pg');
  await outboxify(['relay', '--cdc', 'debezium', '--write'], { cwd });
  const { stdout } = await outboxify(['status', '--record', '--db', database.url, '--format', 'json'], { cwd });
  expect(JSON.parse(stdout).services[0].connector).toEqual({
    types: ['orders.placed', 'orders.cancelled'],
    delivers: false,
  });
  expect(readText(cwd, '.outboxify/evidence.json')).toContain("There is no publication 'orders_outbox'");
});
