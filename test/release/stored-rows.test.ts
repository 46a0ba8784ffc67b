import { beforeEach, describe, expect, it } from 'vitest';
import { freshDatabase } from '../services/service.js';
import { runOk } from './command-line.js';
import { copyProject, evidenceFile, query, readJson, restoreDatabase } from './fixture.js';

const database = await freshDatabase();

const failedId = '01a2aed7-0bf7-7213-9276-7a531ea179e5';
const figures = {
  outbox: { pending: { count: 2 }, sent: { count: 2 }, failed: { count: 1 }, cutOver: { count: 1 } },
  inbox: { consumers: [{ consumer: 'parcels.LabelsController.onParcelPacked', messages: 5, duplicates: 1 }] },
};

describe.skipIf(!database.available)('the tables and rows of 0.1.0', () => {
  let project: string;
  const run = (...args: string[]): Promise<unknown> => runOk(project, args, database.url);

  beforeEach(async () => {
    project = copyProject();
    await restoreDatabase(database.url);
  });

  it('pass check --db', async () => {
    expect(await run('check', '--db', database.url)).toMatchObject({
      problems: expect.not.arrayContaining([expect.objectContaining({ severity: 'error' })]),
      checked: expect.arrayContaining(['outbox-index', 'inbox-unique']),
    });
  });

  it('are counted by status, which adds to the old evidence', async () => {
    const readRecords = (): unknown[] => readJson<{ records: unknown[] }>(project, evidenceFile).records;
    const before = readRecords();
    expect(await run('status', '--record')).toMatchObject({ services: [{ figures }] });
    expect(readRecords().slice(0, before.length)).toMatchObject(before);
    expect(readRecords().length).toBeGreaterThan(before.length);
  });

  it('are read by ops', async () => {
    const failed = { id: failedId, type: 'parcel.packed', attempts: 2, lastError: 'The broker refused the message.' };
    expect(await run('ops', 'lag')).toMatchObject(figures);
    expect(await run('ops', 'failed')).toMatchObject({ messages: [failed] });
    expect(await run('ops', 'show', failedId)).toMatchObject({
      outbox: { ...failed, payload: { eventId: failedId, parcelId: 'failed', recipient: 'Zoë "Z" Müller' } },
    });
  });

  it('are changed by ops retry and by no second cut-over', async () => {
    expect(await run('ops', 'retry', failedId, '--write')).toMatchObject({ rows: 1 });
    expect(await run('ops', 'cut-over', '--write')).toMatchObject({ rows: 0 });
    expect(await query(database.url, "SELECT aggregate_id FROM outbox WHERE status = 'pending' ORDER BY id")).toEqual(
      ['failed', 'pending-1', 'pending-2'].map((id) => ({ aggregate_id: id })),
    );
  });
});
