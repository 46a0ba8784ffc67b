import { randomBytes } from 'crypto';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { inTransaction, run, type Transaction } from './store/shared/database.js';
import { integrationEvent } from './message/integration-event.js';
import { store } from './manual/store.js';
import { openDatabase } from './dispatch/relay/open-database.js';

/** A database that the migrations were run on, and that no relay works on. */
const url = process.env['OUTBOX_TEST_DATABASE_URL'] ?? '';
if (url === '') console.warn('SKIPPED: the test of the outbox needs OUTBOX_TEST_DATABASE_URL.');

const outbox = '"outbox"';
const aggregateId = randomUUID();

async function place(transaction: Transaction): Promise<void> {
  await store(transaction, integrationEvent({ isTest: true }), {
    type: 'test.placed',
    aggregateType: 'Test',
    aggregateId,
  });
}

const describeWithDatabase = url === '' ? describe.skip : describe;

describeWithDatabase('the outbox', () => {
  let opened: Awaited<ReturnType<typeof openDatabase>>;
  const own = (statement: string) =>
    inTransaction(opened.database, (transaction) =>
      run<object>(transaction, `${statement} FROM ${outbox} WHERE aggregate_id = '${aggregateId}'`),
    );

  beforeAll(async () => {
    opened = await openDatabase(url);
  });
  afterEach(() => own('DELETE').then((): undefined => undefined));
  afterAll(() => opened.close().then((): undefined => undefined));

  it('has one row for an event whose transaction commits', async () => {
    await inTransaction(opened.database, place);
    expect((await own('SELECT id')).rows).toHaveLength(1);
  });

  it('has none when the transaction rolls back', async () => {
    const failing = inTransaction(opened.database, async (transaction) => {
      await place(transaction);
      throw new Error('no stock');
    });
    await expect(failing).rejects.toThrow('no stock');
    expect((await own('SELECT id')).rows).toHaveLength(0);
  });
});

function randomUUID(): string {
  const hex = randomBytes(16).toString('hex');
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12})$/, '$1-$2-4$3-8$4-$5');
}
