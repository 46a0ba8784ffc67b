import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { Queue } from 'bullmq';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { forgetRuntimes } from '../../new-process.js';
import { runOk } from '../../command-line.js';
import {
  copyProject,
  eighthRelease,
  fifthRelease,
  firstRelease,
  fourthRelease,
  hasIdsInHeaders,
  ninthRelease,
  tenthRelease,
  eleventhRelease,
  readCutOver,
  restoreDatabase,
  secondRelease,
  seventhRelease,
  sharedRelease,
  sixthRelease,
  thirdRelease,
  type Release,
} from '../../release/fixture.js';
import { query } from '../../query.js';
import { describeGeneratedExports } from '../../release/generated-exports.js';
import { describeJsonOutput } from '../../release/json-output.js';
import { startService, type RunningService } from '../../release/running-service.js';
import { compile, linkPackages } from '../../compile.js';
import { updateProject, type UpdatedProject } from '../../release/updated-project.js';
import { repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { freePort } from '../relay/relay-kit.js';
import { freshDatabase, ownBroker, service } from '../service.js';

const [database, redis] = await Promise.all([freshDatabase(), service('redis')]);

const readPending = (): Promise<{ message_type: string; payload: object; last_error: string | null }[]> =>
  query(database.url, "SELECT * FROM outbox WHERE status = 'pending' ORDER BY occurred_at");

async function start(release: Release, folder: string): Promise<RunningService> {
  await restoreDatabase(database.url, release);
  // Otherwise this project's runtime would take the joined pool of an earlier one for its own.
  forgetRuntimes();
  const running = await startService(folder, database.url, hasIdsInHeaders(release));
  onTestFinished(() => running.close());
  return running;
}

const releases = [
  ...repetitions(
    thirdRelease,
    fourthRelease,
    fifthRelease,
    sixthRelease,
    seventhRelease,
    eighthRelease,
    ninthRelease,
    tenthRelease,
  ),
  ...withoutRerun(eleventhRelease),
];

for (const release of releases) describeJsonOutput(release, database);

describe.skipIf(!database.available).each(releases)(
  'the project of $version without update',
  { timeout: 240_000 },
  (release) => {
    it('takes a further rewrite and inbox, which compile, and stores the new event', async () => {
      const folder = copyProject({ release });
      await runOk(folder, ['rewrite', 'ParcelsService.ship', '--to', 'dual-publish', '--write']);
      await runOk(folder, ['inbox', 'TrackingController.onParcelShipped', '--write']);
      linkPackages(folder);
      expect(compile(folder)).toEqual([]);
      const running = await start(release, folder);
      await running
        .create<{ ship(id: string): Promise<void> }>('parcels/parcels.service#ParcelsService', 'Parcel')
        .ship('sent');
      // Since 0.8.0, the row may be marked as sent by now.
      const newest = await query(database.url, 'SELECT message_type FROM outbox ORDER BY occurred_at DESC LIMIT 1');
      expect(newest).toEqual([{ message_type: 'parcel.shipped' }]);
    });
  },
);

describe.skipIf(!database.available).each(releases)('the project of $version after update --write', (release) => {
  let project: UpdatedProject;

  beforeAll(async () => {
    project = await updateProject(release);
  });

  it('compiles, passes check, and needs no second update', async () => {
    expect(project.errors).toEqual([]);
    expect(await runOk(project.folder, ['check'])).toMatchObject({ problems: [] });
    expect(await runOk(project.folder, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  describeGeneratedExports(release, () => project.folder);

  it('relays the old pending rows and a new one, and the inbox takes only the new one', async () => {
    const running = await start(release, project.folder);
    await running.pack('new', 'Ada');
    await expect.poll(() => running.emitted.length).toBe(1);
    // This relay has no grace period. A note that came during its lease would make it send the row again.
    const readNote = async () => (await readPending()).at(-1)?.last_error;
    await expect.poll(readNote, { timeout: 20_000 }).not.toBe('legacy publish: not confirmed');
    const pending = await readPending();
    expect(pending).toHaveLength(4);
    await running.relayUntil(async () => expect(await readPending()).toEqual([]));
    expect(new Set(running.emitted.slice(1))).toEqual(
      new Set(pending.map((row) => ({ pattern: row.message_type, data: row.payload }))),
    );
    for (const { pattern, data } of running.emitted)
      if (pattern === 'parcel.packed') await running.onParcelPacked(data);
    expect(await query(database.url, 'SELECT parcel_id FROM labels ORDER BY id OFFSET 5')).toEqual([
      { parcel_id: 'new' },
    ]);
  });
});

it
  .skipIf(!database.available)
  .each([
    ...repetitions(
      firstRelease,
      secondRelease,
      thirdRelease,
      fifthRelease,
      sixthRelease,
      seventhRelease,
      eighthRelease,
    ),
    ...withoutRerun(fourthRelease),
  ])(
  'the project of $version with every form of rewrite compiles after update, and its events arrive once',
  async (release) => {
    const folder = copyProject({ release, isRewritten: true });
    await runOk(folder, ['update', '--write']);
    linkPackages(folder);
    expect(compile(folder)).toEqual([]);
    const running = await start(release, folder);
    await query(database.url, 'TRUNCATE outbox, labels');
    await running.pack('new', 'Ada');
    await running
      .create<{ ship(id: string): Promise<void> }>('parcels/parcels.service#ParcelsService', 'Parcel')
      .ship('new');
    expect((await readPending()).map((row) => row.message_type)).toEqual(['parcel.packed', 'parcel.shipped']);
    await running.relayUntil(async () => expect(await readPending()).toEqual([]));
    const packed = running.emitted.filter(({ pattern }) => pattern === 'parcel.packed');
    expect(packed).toHaveLength(1);
    for (const { data } of [...packed, ...packed]) await running.onParcelPacked(data);
    expect(await query(database.url, 'SELECT parcel_id FROM labels')).toEqual([{ parcel_id: 'new' }]);
  },
);

describe.skipIf(!database.available || !redis.available)('the shared runtime of 0.3.0', () => {
  it('is updated for both services, and the relay then delivers the old rows and a new one', async () => {
    skipRerun();
    const root = copyProject({ release: sharedRelease });
    await runOk(root, ['check']);
    await runOk(root, ['update', '--write']);
    expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
    linkPackages(root);
    mkdirSync(path.join(root, 'services/node_modules'));
    symlinkSync(path.join(root, 'packages'), path.join(root, 'services/node_modules/@shop'), 'junction');
    await restoreDatabase(database.url, sharedRelease);
    const broker = await ownBroker('redis');
    const queue = new Queue('orders', { connection: { url: broker.url } });
    onTestFinished(() => queue.close().then(() => broker.remove()));
    const env = {
      DATABASE_URL: database.url,
      REDIS_URL: broker.url,
      OUTBOX_CUT_OVER_AT: readCutOver(root),
      OUTBOX_MONITORING_PORT: String(await freePort()),
      // The old rows name the server that they were stored for.
      OUTBOX_SAME_SERVERS: `127.0.0.1:46391=${new URL(broker.url).host}`,
    };
    const inService = (name: string) => ({ cwd: path.join(root, 'services', name), env });
    const add = (name: string, id: number): unknown =>
      execFileSync(
        process.execPath,
        ['-e', `require('./src/add').${name}(${id}).then(() => process.exit())`],
        inService(name),
      );

    add('orders', 4);
    await queue.drain();
    const relay = spawn(process.execPath, ['src/outbox/relay/main.js'], inService('orders'));
    await expect
      .poll(readPending, { timeout: 30_000 })
      .toEqual([])
      .finally(() => relay.kill('SIGKILL'));
    expect((await queue.getWaiting()).map(({ data }) => data.id).sort()).toEqual([2, 3, 4]);
    add('bills', 5);
    expect(await readPending()).toMatchObject([{ payload: { id: 5 } }]);
  });
});
