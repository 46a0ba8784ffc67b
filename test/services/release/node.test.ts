import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { run, runOk } from '../../command-line.js';
import {
  copyProject,
  evidenceFile,
  restoreDatabase,
  secondRelease as release,
  userEdit,
} from '../../release/fixture.js';
import { query } from '../../query.js';
import { readText } from '../../files.js';
import { describeGeneratedExports } from '../../release/generated-exports.js';
import { describeJsonOutput } from '../../release/json-output.js';
import { startService, type RunningService } from '../../release/running-service.js';
import { compile, linkPackages } from '../../compile.js';
import { updateProject, type UpdatedProject } from '../../release/updated-project.js';
import { isLong, repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();

interface Row {
  readonly message_type: string;
  readonly status: string;
  readonly last_error: string | null;
  readonly payload: { readonly eventId: string; readonly parcelId: string };
}

const readOutbox = (): Promise<Row[]> => query(database.url, 'SELECT * FROM outbox ORDER BY occurred_at');
const readPending = async (): Promise<Row[]> => (await readOutbox()).filter(({ status }) => status === 'pending');
const assertNonePending = async (): Promise<void> => expect(await readPending()).toEqual([]);

async function readLabels(): Promise<string[]> {
  const rows = await query<{ parcel_id: string }>(database.url, 'SELECT parcel_id FROM labels ORDER BY id');
  return rows.map((row) => row.parcel_id);
}

async function start(folder: string, dump?: string): Promise<RunningService> {
  await restoreDatabase(database.url, release, dump);
  const service = await startService(folder, database.url);
  onTestFinished(() => service.close());
  return service;
}

function acceptReturn(service: RunningService, id: string): Promise<void> {
  return service
    .create<{ accept(id: string): Promise<void> }>('returns/returns.service#ReturnsService', 'Parcel')
    .accept(id);
}

// The first release has the same layout, and the latest has all of these fields.
if (isLong()) describeJsonOutput(release, database);

describe.skipIf(!database.available)('the project of 0.2.0 without update', { timeout: 240_000 }, () => {
  // runtime.test.ts has this for the latest release.
  it.runIf(isLong())('takes a further rewrite and inbox, which compile and run', async () => {
    const folder = copyProject({ release });
    await runOk(folder, ['rewrite', 'ParcelsService.ship', '--to', 'dual-publish', '--form', 'captured', '--write']);
    await runOk(folder, ['inbox', 'TrackingController.onParcelShipped', '--write']);
    linkPackages(folder);
    expect(compile(folder)).toEqual([]);

    const service = await start(folder);
    await service
      .create<{ ship(id: string): Promise<void> }>('parcels/parcels.service#ParcelsService', 'Parcel')
      .ship('sent');
    // The new route reaches the relay's whitelist with `update`. Until then, its row waits.
    await service.relayUntil(async () =>
      expect(await readPending()).toMatchObject([{ message_type: 'parcel.shipped' }]),
    );
    const shipped = service.emitted.filter(({ pattern }) => pattern === 'parcel.shipped');
    expect(shipped).toHaveLength(1);
    const tracking = service.create<{ onParcelShipped(event: object): Promise<void> }>(
      'labels/tracking.controller#TrackingController',
      'Label',
    );
    Object.assign(tracking, { dataSource: service.dataSource });
    for (const { data } of [...shipped, ...shipped]) await tracking.onParcelShipped(data);
    expect((await readLabels()).filter((label) => label.startsWith('tracking'))).toEqual(['tracking of sent']);
  });

  it('asks for update before its first bus file, which then compiles', async () => {
    skipRerun();
    const folder = copyProject({ release });
    const jobs = `import { Queue } from 'bullmq';
import type { Repository } from 'typeorm';
import type { Parcel } from './parcels/parcel.entity';
const queue = new Queue('returns');
export async function takeBack(parcels: Repository<Parcel>, id: string): Promise<void> {
  await parcels.delete(id);
  await queue.add('returned', { id });
}
`;
    writeFileSync(path.join(folder, 'src/returns.ts'), jobs);
    const args = ['rewrite', 'takeBack', '--to', 'dual-publish', '--answer', 'database:parcels:parcels=yes', '--write'];
    for (const older of ['message', 'event-id']) {
      expect((await run(folder, args)).stdout).toContain('outboxify update --write');
      rmSync(path.join(folder, `src/outbox/buses/${older}.ts`));
    }
    expect((await run(folder, args)).stdout).toContain('outboxify update --write');
    expect(readFileSync(path.join(folder, 'src/returns.ts'), 'utf8')).toBe(jobs);
    await runOk(folder, ['update', '--write']);
    await runOk(folder, args);
    linkPackages(folder);
    expect(compile(folder)).toEqual([]);
  });
});

describe.skipIf(!database.available)('the project of 0.2.0 after update --write', () => {
  let project: UpdatedProject;

  beforeAll(async () => {
    project = await updateProject(release);
  });

  it("compiles, keeps the user's edit, and needs no second update", async () => {
    expect(project.errors).toEqual([]);
    expect(project.mergedFile).toContain(userEdit.line);
    expect(await runOk(project.folder, ['update', '--write'])).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: [{ code: 'pool-not-joined' }],
    });
  });

  describeGeneratedExports(release, () => project.folder);

  it('stores and sends through capture and captureCall, and notes the send of capture', async () => {
    const service = await start(project.folder);
    const old = (await readOutbox()).length;
    await service.pack('new', 'Ada');
    await acceptReturn(service, 'new');
    await expect
      .poll(async () => (await readOutbox()).slice(old), { timeout: 20_000 })
      .toMatchObject([
        { message_type: 'parcel.packed', last_error: 'legacy publish: sent' },
        // The note needs `noteSend` inside the block, and `update` does not edit handlers.
        { message_type: 'parcel.returned', last_error: null },
      ]);
    expect(service.emitted.map(({ pattern }) => pattern)).toEqual(['parcel.packed', 'parcel.returned']);
  });

  it('relays the old pending rows, whose copies the inbox drops, and leaves the other rows alone', async () => {
    const service = await start(project.folder);
    const [before, pending, labels] = [await readOutbox(), await readPending(), await readLabels()];
    expect(pending).toHaveLength(3);
    await service.relayUntil(assertNonePending);
    expect(service.emitted).toHaveLength(3);
    expect(service.emitted).toEqual(
      expect.arrayContaining(pending.map((row) => ({ pattern: row.message_type, data: row.payload }))),
    );
    expect((await readOutbox()).slice(0, 3)).toEqual(before.slice(0, 3));

    await service.pack('new', 'Ada');
    await expect.poll(() => service.emitted.length).toBe(4);
    const packed = service.emitted.filter(({ pattern }) => pattern === 'parcel.packed');
    for (const { data } of [...packed, ...packed]) await service.onParcelPacked(data);
    expect(await readLabels()).toEqual([...labels, 'new']);
  });

  // These come last, because they replace the project's evidence.
  it.each([
    ['close', []],
    ['deliver', ['before-cut-over']],
  ])('leaves an old row pending at the cut-over until --unnoted %s', async (choice, delivered) => {
    const service = await start(project.folder, 'database-before-cut-over.sql');
    rmSync(path.join(project.folder, evidenceFile), { force: true });
    await run(project.folder, ['ops', 'cut-over', '--write'], database.url);
    expect(await readPending()).toHaveLength(1);
    await runOk(project.folder, ['ops', 'cut-over', '--unnoted', choice, '--write'], database.url);
    // A newer row shows when the relay has had its turn.
    await service.pack('new', 'Ada');
    await service.relayUntil(assertNonePending);
    expect(service.emitted.map(({ data }) => data.parcelId).filter((id) => id !== 'new')).toEqual(delivered);
  });
});

describe
  .skipIf(!database.available)
  .each([...repetitions('--join'), ...withoutRerun('--join --move-runtime --overwrite')])(
  'the project of 0.2.0 after update %s',
  (flags) => {
    let project: UpdatedProject;

    beforeAll(async () => {
      project = await updateProject(release, ...flags.split(' '));
    });

    it('compiles without enlist, passes check, and needs no second update', async () => {
      expect(project.errors).toEqual([]);
      for (const file of ['parcels/parcels.service', 'returns/returns.service', 'labels/label-printer'])
        expect(readText(project.folder, `src/${file}.ts`)).not.toContain('enlist');
      expect(await runOk(project.folder, ['check'])).toMatchObject({ problems: [] });
      expect(await runOk(project.folder, ['update', '--write'])).toMatchObject({
        outcome: 'nothing-to-do',
        reasons: [],
      });
    });

    it('commits a write with its event, or neither', async () => {
      const service = await start(project.folder);
      await service.pack('new', 'Ada');
      await query(database.url, "ALTER TABLE outbox ADD CHECK (message_type <> 'parcel.returned') NOT VALID");
      await expect(acceptReturn(service, 'new')).rejects.toThrow('violates check constraint');
      const stored = "SELECT p.status FROM parcels p JOIN outbox o ON o.payload->>'parcelId' = p.id WHERE p.id = 'new'";
      expect(await query(database.url, stored)).toEqual([{ status: 'packed' }]);
      expect(service.emitted.map(({ pattern }) => pattern)).toEqual(['parcel.packed']);
    });

    it('relays the old pending rows, whose copies the inbox drops', async () => {
      const service = await start(project.folder);
      const labels = await readLabels();
      await service.relayUntil(assertNonePending);
      await service.pack('new', 'Ada');
      await expect.poll(() => service.emitted.length).toBe(4);
      const packed = service.emitted.filter(({ pattern }) => pattern === 'parcel.packed');
      await Promise.all([...packed, ...packed].map(({ data }) => service.onParcelPacked(data)));
      expect(await readLabels()).toEqual([...labels, 'new']);
    });
  },
);
