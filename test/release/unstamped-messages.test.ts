import { describe, expect, it } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { runOk } from '../command-line.js';
import { copyProject, symfonyRelease as release } from './fixture.js';
import { editFile } from '../files.js';

const controller = 'src/Controller/GuestController.php';

async function readMissingIds(project: string): Promise<string[]> {
  const { missingIds = [] } = (await runOk(project, ['status'])) as { missingIds?: Record<string, string>[] };
  return missingIds.map(({ destination, subscriber, cause }) => `${destination} ${subscriber} ${cause}`).sort();
}

const bothWith = (cause: string): string[] =>
  ['NotifyGuest', 'WarnOfEmailChange'].map((name) => `GuestEmailChanged ${name}.__invoke ${cause}`);

describe('a Symfony message that no rewritten handler stores', () => {
  it('is named by status until update, and again if its transport is skipped', async () => {
    const project = copyProject({ release });
    expect(await readMissingIds(project)).toEqual(bothWith('not-updated'));
    await runOk(project, ['update', '--write']);
    expect(await readMissingIds(project)).toEqual([]);

    const skip = (transport: string): void =>
      editFile(project, 'src/Outbox/Messenger/EventIdSubscriber.php', (text) =>
        text.replace(/SKIPPED_TRANSPORTS = .*/, `SKIPPED_TRANSPORTS = ['${transport}']; // not 'async'`),
      );
    skip('billing');
    expect(await readMissingIds(project)).toEqual([]);
    skip('async');
    expect(await readMissingIds(project)).toEqual(bothWith('skipped-transport'));
  });

  it('is named by inbox, also if its publisher writes nothing', async () => {
    const project = copyProject({ release });
    editFile(project, controller, (text) =>
      text.replace(/(function changeEmail.*\n.*\n)[^]*?(.*dispatch.*\n).*flush.*\n/, '$1$2'),
    );
    const { stdout, stderr } = await outboxify(['inbox', 'WarnOfEmailChange.__invoke', '--write'], { cwd: project });
    expect(stdout + stderr).toMatch(
      /'GuestEmailChanged' \(src\/Controller\/GuestController.php:\d+\) reaches 'WarnOfEmailChange.__invoke' without an event id.*outboxify update/,
    );
  });

  it('is not named if it has an id of its own', async () => {
    const project = copyProject({ release });
    editFile(project, 'src/Message/GuestEmailChanged.php', (text) =>
      text.replace('$guestId)', '$guestId, public string $eventId)'),
    );
    expect(await readMissingIds(project)).toEqual([]);
  });
});
