import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { freshDatabase } from '../services/service.js';
import { run, runOk } from '../command-line.js';
import {
  copyProject,
  evidenceFile,
  fourthRelease,
  fourthSymfonyRelease,
  restoreDatabase,
  type Release,
} from './fixture.js';
import { editFile, readText } from '../files.js';
import { query } from '../query.js';
import { compile, linkPackages } from '../compile.js';

const database = await freshDatabase();

/** Returns the project of a release as it was before its cut-over and its relay. */
function copyBeforeRelay(release: Release, outbox: string, ofRelay: RegExp): string {
  const project = copyProject({ release });
  editFile(project, `${outbox}/.generated.json`, (text) => {
    const record = JSON.parse(text) as { files: Record<string, unknown> };
    for (const name of Object.keys(record.files).filter((each) => ofRelay.test(each))) {
      rmSync(path.join(project, outbox, name), { force: true });
      delete record.files[name];
    }
    return JSON.stringify({ ...record, module: null });
  });
  rmSync(path.join(project, evidenceFile));
  return project;
}

/** Starts the compiled service with a client that prints what it gets, and runs recovery once. */
const RECOVER_ONCE = `
require('reflect-metadata');
const { ClientProxy } = require('@nestjs/microservices');
const { recoverOnce } = require('./dist/outbox');
class Printing extends ClientProxy {
  async connect() {}
  async dispatchEvent({ pattern, data }) { console.log(pattern, data.parcelId); }
}
require('./dist/data-source').dataSourceOptions.url = process.env.DATABASE_URL;
(async () => {
  const { AppModule } = require('./dist/app.module');
  const app = await require('@nestjs/core').NestFactory.createApplicationContext(AppModule, { logger: false });
  for (const service of [require('./dist/parcels/parcels.service').ParcelsService, require('./dist/returns/returns.service').ReturnsService])
    app.get(service).client = new Printing();
  await recoverOnce();
  await app.close();
})();
`;

describe.skipIf(!database.available)('recovery for the Node project of 0.4.0', { timeout: 240_000 }, () => {
  let project: string;
  const readRows = async (): Promise<string[]> =>
    (
      await query<{ row: string }>(
        database.url,
        "SELECT concat_ws(' | ', payload->>'parcelId', status, last_error) AS row FROM outbox ORDER BY id",
      )
    ).map(({ row }) => row);

  beforeAll(async () => {
    project = copyBeforeRelay(fourthRelease, 'src/outbox', /(?:^|\/)(?:relay|deploy)\//);
    await restoreDatabase(database.url, fourthRelease);
    await query(
      database.url,
      `DELETE FROM outbox WHERE status = 'sent';
      UPDATE outbox SET last_error = 'legacy publish: not confirmed; too large' WHERE status = 'failed';
      UPDATE outbox SET last_error = NULL WHERE payload->>'parcelId' = 'pending-2';
      UPDATE outbox SET last_error = 'legacy publish: not confirmed' WHERE message_type = 'parcel.returned'`,
    );
  });

  it('has nothing to do beside a relay', async () => {
    expect(await runOk(copyProject({ release: fourthRelease }), ['recovery'])).toMatchObject({
      outcome: 'nothing-to-do',
    });
  });

  it('needs the update, which adds none by itself', async () => {
    expect(JSON.parse((await run(project, ['recovery'])).stdout)).toMatchObject({ reasons: [{ code: 'older-code' }] });
    await runOk(project, ['update', '--write']);
    expect(readText(project, 'src/outbox/index.ts')).toContain("export { setLogger } from './runtime/logger");
    expect((await run(project, ['recovery', '--with', 'monitoring'])).exitCode).toBe(1);
    expect(await runOk(project, ['status'])).toMatchObject({
      services: [{ relay: false, recovery: null }],
      next: expect.arrayContaining([expect.objectContaining({ step: 'recovery' })]),
    });
    const inside = await run(project, ['relay', '--inside']);
    expect(JSON.parse(inside.stdout)).toMatchObject({ outcome: 'refused', reasons: [{ code: 'no-recovery' }] });
  });

  it('counts the old rows, and then treats them by their notes', async () => {
    expect(await runOk(project, ['recovery', '--write'], database.url)).toMatchObject({
      outcome: 'written',
      oldRows: { send: 1, close: 1, leave: 1 },
      reasons: expect.arrayContaining([
        expect.objectContaining({ message: expect.stringMatching(/alert when.*outbox_pending_seconds/) }),
      ]),
    });
    expect(await runOk(project, ['recovery', '--with', 'monitoring', '--write'])).toMatchObject({
      files: [{ path: 'deploy/outbox-recovery.alerts.yaml' }],
    });
    expect(await runOk(project, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
    await runOk(project, ['ops', 'retry', '--all', '--write'], database.url);
    linkPackages(project);
    expect(compile(project)).toEqual([]);
    writeFileSync(path.join(project, 'once.js'), RECOVER_ONCE);
    await query(database.url, "UPDATE outbox SET available_at = now() - interval '1 minute'");
    // The rows are as old as the release.
    const env = { ...process.env, DATABASE_URL: database.url, OUTBOX_RECOVERY_MAX_AGE_HOURS: '1000000' };
    const sent = execFileSync(process.execPath, ['once.js'], { cwd: project, env, encoding: 'utf8', stdio: 'pipe' });
    for (const name of ['once.js', 'node_modules', 'dist']) rmSync(path.join(project, name), { recursive: true });
    expect(sent.trim().split('\n')).toEqual(['parcel.packed failed', 'parcel.returned sent']);
    expect(await readRows()).toEqual([
      'failed | sent | recovered',
      'pending-1 | sent | legacy publish: sent',
      'pending-2 | pending',
      'sent | sent | recovered',
    ]);
    expect(await runOk(project, ['status'], database.url)).toMatchObject({
      services: [{ figures: { outbox: { recovered: { count: 2 }, lastSentAt: null } } }],
    });
  });

  it('keeps the note of an unconfirmed row through the cut-over that its old rows need', async () => {
    await query(
      database.url,
      "UPDATE outbox SET status = 'pending', last_error = 'legacy publish: not confirmed; too large' WHERE payload->>'parcelId' = 'failed'",
    );
    expect(await runOk(project, ['relay', '--inside', '--write'])).toMatchObject({
      files: [{ path: 'src/outbox/recovery.ts' }],
    });
    expect(await runOk(project, ['status'], database.url)).toMatchObject({
      services: [{ relay: true, recovery: { needsCutOver: true }, figures: { outbox: { missed: { count: 1 } } } }],
    });
    const cutOver = await runOk(project, ['ops', 'cut-over', '--unnoted', 'close', '--write'], database.url);
    expect(cutOver).toMatchObject({ rows: 1, handedOver: 1 });
    expect(await readRows()).toContain('failed | pending | legacy publish: not confirmed; too large');
  });
});

it('adds recovery to the Symfony project of 0.4.0, whose relay then still needs the cut-over', async () => {
  const ofRelay = /Relay|deploy\/|Command\/(?:Dispatch|RetryFailed|Purge)Command/;
  const project = copyBeforeRelay(fourthSymfonyRelease, 'src/Outbox', ofRelay);
  await runOk(project, ['update', '--write']);
  // The project's .env names a database of its own.
  editFile(project, '.env', (text) => text.replace(/^DATABASE_URL=.*/m, ''));
  expect(await runOk(project, ['recovery', '--write'])).toMatchObject({ outcome: 'written', oldRows: null });
  expect(await runOk(project, ['update', '--write'])).toMatchObject({ outcome: 'nothing-to-do' });
  await runOk(project, ['relay', '--inside', '--write']);
  expect(readText(project, 'src/Outbox/RecoverySettings.php')).toContain("MODE = 'relay'");
  expect(await runOk(project, ['status'])).toMatchObject({
    services: [{ relay: true, recovery: { relay: 'inside', needsCutOver: true } }],
  });
}, 120_000);
