// An application that follows the manual of 0.12.0 is set up by that release, loses a message in a crash, and is updated.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { readText } from '../../files.js';
import { query } from '../../query.js';
import { copyApplication } from '../../release/fixture.js';
import { freshDatabase, service } from '../../services/service.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { buildRelease, current } from './released.js';

const [php, rabbitmq, database] = await Promise.all([service('php'), service('rabbitmq'), freshDatabase()]);
const released = await buildRelease();

/** Closes a room in a process that is killed after its commit. */
async function crash(app, room) {
  const server = await app.serve(app.killedAt('after', /^COMMIT/));
  expect(await server.post(`/rooms/${room}/closure`, { reason: 'leak' })).toMatchObject({ status: null });
}

describe.skipIf(!php.available || !rabbitmq.available || !database.available)('a Symfony application of 0.12.0', () => {
  it.each([
    ['a copy', 'init --database postgresql --runtime copy'],
    ['the bundle', 'init --database postgresql --runtime package'],
  ])('with %s recovers its messages after the update', async (name, init) => {
    await query(database.url, 'DROP SCHEMA public CASCADE; CREATE SCHEMA public');
    const app = new SymfonyApp(copyApplication('hotel'), php.url, {
      DATABASE_URL: database.url,
      MESSENGER_TRANSPORT_DSN: `${rabbitmq.url.replace(/\/$/, '')}/%2f/${database.name}_${name.length}`,
      OUTBOX_RECOVERY_GRACE_MS: '0',
    });
    const original = readText(app.root, 'src/Service/RoomService.php');
    for (const command of [
      init,
      'migration outbox --write',
      'migration inbox --write',
      'rewrite RoomService.close --to dual-publish --write',
      'inbox PlanHousekeeping.__invoke --write',
      'check --update-baseline',
    ])
      await released(app.root, command);
    expect(existsSync(path.join(app.root, 'src/Outbox/Runtime'))).toBe(name === 'a copy');
    await app.deploy();
    await crash(app, 1);

    await current(app.root, 'update --write');
    await app.deploy();
    await app.console('lint:container');
    await current(app.root, 'check');

    expect(existsSync(path.join(app.root, 'src/Outbox/Runtime'))).toBe(false);
    expect(await current(app.root, 'update')).toContain('The generated code is up to date.');
    await crash(app, 2);
    await app.console('messenger:consume', 'async', '--limit=2', '--time-limit=120', '--sleep=0.05');
    const tasks = await query(database.url, 'SELECT room_number AS room FROM housekeeping_task ORDER BY 1');
    expect(tasks).toEqual([{ room: 1 }, { room: 2 }]);
    await current(app.root, 'rewrite RoomService.close --undo --write');
    expect(readText(app.root, 'src/Service/RoomService.php')).toBe(original);
  });
});
