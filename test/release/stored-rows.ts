import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import type { Service } from '../services/service.js';
import { runOk } from '../command-line.js';
import { copyProject, evidenceFile, hasIdsInHeaders, readCutOver, restoreDatabase, type Release } from './fixture.js';
import { query } from '../query.js';
import { readJson, readText } from '../files.js';

interface StoredRows {
  /** The error of the one failed row. */
  readonly lastError: string;
  /** The parcel of each pending row. */
  readonly pending: readonly string[];
}

const inbox = { consumers: [{ consumer: 'parcels.LabelsController.onParcelPacked', messages: 5, duplicates: 1 }] };

/** Declares the tests that open the rows which a release stored for the Node project. */
export function describeStoredRows(release: Release, database: Service, { lastError, pending }: StoredRows): void {
  describe.skipIf(!database.available)(`the tables and rows of ${release.version}`, () => {
    const hasCutOver = readCutOver(path.join((release.base ?? release).folder, 'project')) !== '';
    const figures = {
      outbox: {
        pending: { count: pending.length },
        sent: { count: 2 },
        failed: { count: 1 },
        cutOver: { count: hasCutOver ? 1 : 0 },
      },
      inbox,
    };
    const failedId =
      /VALUES \('([^']+)'.*, 'failed', 2, /.exec(readText((release.base ?? release).folder, 'database.sql'))?.[1] ?? '';
    let project: string;
    const run = (...args: string[]): Promise<unknown> => runOk(project, args, database.url);

    beforeEach(async () => {
      project = copyProject({ release });
      await restoreDatabase(database.url, release);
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
      const failed = { id: failedId, type: 'parcel.packed', attempts: 2, lastError };
      const idInBody = hasIdsInHeaders(release) ? {} : { eventId: failedId };
      expect(await run('ops', 'lag')).toMatchObject(figures);
      expect(await run('ops', 'failed')).toMatchObject({ messages: [failed] });
      expect(await run('ops', 'show', failedId)).toMatchObject({
        outbox: { ...failed, payload: { ...idInBody, parcelId: 'failed', recipient: 'Zoë "Z" Müller' } },
      });
    });

    it('are changed by ops retry and by no second cut-over', async () => {
      expect(await run('ops', 'retry', failedId, '--write')).toMatchObject({ rows: 1 });
      if (hasCutOver) expect(await run('ops', 'cut-over', '--write')).toMatchObject({ rows: 0 });
      expect(
        await query(
          database.url,
          "SELECT payload->>'parcelId' AS id FROM outbox WHERE status = 'pending' ORDER BY outbox.id",
        ),
      ).toEqual(['failed', ...pending].map((id) => ({ id })));
    });
  });
}
