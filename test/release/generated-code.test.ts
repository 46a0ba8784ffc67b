import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { freshDatabase } from '../services/service.js';
import { runOk } from '../command-line.js';
import { describeGeneratedExports } from './generated-exports.js';
import { firstRelease, restoreDatabase, userEdit } from './fixture.js';
import { query } from '../query.js';
import { startService, type ParcelPacked, type RunningService } from './running-service.js';
import { updateProject, type UpdatedProject } from './updated-project.js';

const database = await freshDatabase();

let project: UpdatedProject;

beforeAll(async () => {
  project = await updateProject(firstRelease);
});

describe('the generated code of 0.1.0 after update --write', () => {
  it('compiles with the handlers that 0.1.0 rewrote', () => {
    expect(project.errors).toEqual([]);
  });

  it("keeps the user's edit and routes", () => {
    expect(project.mergedFile).toContain(userEdit.line);
    const { routes } = createRequire(import.meta.url)(path.join(project.folder, 'dist/outbox/routes.js'));
    expect(routes).toEqual({ 'parcel.packed': { transport: 'nest', client: 'EVENTS', pattern: 'parcel.packed' } });
  });

  it('is up to date, and no file is unknown to update', async () => {
    expect(await runOk(project.folder, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it('has nothing that needs the column delivery, also after migration outbox', async () => {
    expect(await runOk(project.folder, ['migration', 'outbox', '--write'])).toMatchObject({ outcome: 'nothing-to-do' });
    expect(existsSync(path.join(project.folder, 'src/outbox/scope.ts'))).toBe(false);
  });

  describeGeneratedExports(firstRelease, () => project.folder);
});

describe.skipIf(!database.available)('the updated code on the tables of 0.1.0', () => {
  let service: RunningService;
  const readOutbox = (): Promise<{ aggregate_id: string; status: string; payload: ParcelPacked }[]> =>
    query(database.url, 'SELECT * FROM outbox ORDER BY occurred_at');

  beforeEach(async () => {
    await restoreDatabase(database.url);
    service = await startService(project.folder, database.url);
  });

  afterEach(() => service.close());

  it('relays the old pending rows and a new one, and leaves the other rows alone', async () => {
    await service.pack('new', 'Ada');
    await expect.poll(() => service.emitted.length).toBe(1);
    const [legacyPublish] = service.emitted.splice(0);
    const before = await readOutbox();
    const pending = before.filter(({ status }) => status === 'pending');
    expect(pending.map((row) => row.aggregate_id)).toEqual(['pending-1', 'pending-2', 'new']);
    expect(pending.at(-1)?.payload).toEqual(legacyPublish?.data);

    await service.relayUntil(async () => {
      expect((await readOutbox()).map(({ status }) => status).slice(3)).toEqual(['sent', 'sent', 'sent']);
    });
    expect(service.emitted).toEqual(pending.map(({ payload }) => ({ pattern: 'parcel.packed', data: payload })));
    expect((await readOutbox()).slice(0, 3)).toEqual(before.slice(0, 3));
  });

  it('turns away the old event ids and takes a new one once', async () => {
    const newEvent = { eventId: '01a2aed8-0000-7000-8000-000000000001', parcelId: 'new' };
    const oldEvents = (await readOutbox()).map(({ payload }) => payload);
    for (const event of [...oldEvents, newEvent, newEvent]) await service.onParcelPacked(event);
    expect(await query(database.url, 'SELECT parcel_id FROM labels ORDER BY id')).toEqual(
      [...oldEvents, newEvent].map(({ parcelId }) => ({ parcel_id: parcelId })),
    );
  });
});
