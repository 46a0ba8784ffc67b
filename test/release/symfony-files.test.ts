import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { ScanResult } from '../../src/index.js';
import { outboxify } from '../cli/in-process.js';
import { run, runOk } from '../command-line.js';
import {
  copyProject,
  eighthSymfonyRelease,
  eleventhSymfonyRelease,
  fifthSymfonyRelease,
  fourthSymfonyRelease,
  ninthSymfonyRelease,
  tenthSymfonyRelease,
  readCutOver,
  readOriginals,
  seventhSymfonyRelease,
  sixthSymfonyRelease,
  symfonyRelease as release,
  thirdSymfonyRelease,
} from './fixture.js';
import { editFile, readText } from '../files.js';

const move = ['update', '--move-runtime', '--write'];

describe.each([
  ['0.2.0', 'as it is', release],
  ['0.2.0', 'with its runtime moved', release],
  ['0.3.0', 'as it is', thirdSymfonyRelease],
  ['0.4.0', 'as it is', fourthSymfonyRelease],
  ['0.5.0', 'as it is', fifthSymfonyRelease],
  ['0.6.0', 'as it is', sixthSymfonyRelease],
  ['0.7.0', 'as it is', seventhSymfonyRelease],
  ['0.8.0', 'as it is', eighthSymfonyRelease],
  ['0.9.0', 'as it is', ninthSymfonyRelease],
  ['0.10.0', 'as it is', tenthSymfonyRelease],
  ['0.11.0', 'as it is', eleventhSymfonyRelease],
])('the Symfony project of %s, %s,', (_, state, release) => {
  async function open(): Promise<string> {
    const project = copyProject({ release });
    if (state !== 'as it is') await runOk(project, move);
    return project;
  }

  it('has the same stages, baseline, cut-over and plan', async () => {
    const project = await open();
    const { findings } = JSON.parse((await run(project, ['scan'])).stdout) as ScanResult;
    expect(findings.map(({ handler, stage }) => `${handler.name} ${stage}`).sort()).toEqual([
      'GuestController.changeEmail legacy',
      'GuestController.register dual-publish',
      'RoomService.close dual-publish',
    ]);
    const isOutdated = state === 'as it is';
    expect(await runOk(project, ['check'])).toMatchObject({
      problems: isOutdated ? [{ rule: 'runtime-outdated', severity: 'warning' }] : [],
    });
    expect(await runOk(project, ['status'])).toMatchObject({
      services: [{ relay: true, cutOver: readCutOver(project) || null }],
    });
    await runOk(project, ['plan']);
    expect(readText(project, 'OUTBOX-MIGRATION.md')).toMatch(/^- \[x\] .*RoomService\.close --to dual-publish/m);
  });

  it('gets its original files back from the undo records', async () => {
    const project = await open();
    for (const handler of ['GuestController.register', 'RoomService.close'])
      await runOk(project, ['rewrite', handler, '--undo', '--write']);
    for (const subscriber of ['NotifyGuest', 'PlanHousekeeping'])
      await runOk(project, ['inbox', `${subscriber}.__invoke`, '--undo', '--write']);
    for (const [file, original] of readOriginals(release)) expect(readText(project, file), file).toBe(original);
  });
});

it.each([
  ['0.3.0', 'Outbox', thirdSymfonyRelease],
  ['0.8.0', 'Inbox', eighthSymfonyRelease],
])('updates the Symfony runtime of %s when migration adds %s, which needs a newer one', async (_, name, release) => {
  const project = copyProject({ release });
  rmSync(path.join(project, `src/Outbox/Runtime/${name}.php`));
  await runOk(project, ['migration', name.toLowerCase(), '--write']);
  expect(await runOk(project, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
});

it.each([
  ['a scope of 0.10.0 with afterFlush', tenthSymfonyRelease, 'scope(afterFlush: true)'],
  ['the explicit form of 0.11.0', eleventhSymfonyRelease, 'store($roomClosed, alsoSends: true)'],
])('keeps %s through an update, and takes it back', async (_, release, call) => {
  const project = copyProject({ release, isRewritten: true });
  const file = 'src/Service/Renovation.php';
  await runOk(project, ['update', '--write']);
  expect(readText(project, file)).toContain(call);
  expect(await runOk(project, ['check'])).toMatchObject({ problems: [] });
  await runOk(project, ['rewrite', 'Renovation.begin', '--undo', '--write']);
  expect(readText(project, file)).toBe(readText(release.folder, `originals/${file}`));
});

describe('the explicit form of 0.11.0', () => {
  const listUnsafe = async (project: string, ...args: string[]): Promise<string[]> => {
    const { problems, reasons } = JSON.parse((await run(project, args)).stdout);
    return (problems ?? reasons)
      .filter(({ rule, code }) => (rule ?? code) === 'unsafe-scope')
      .map(({ message }) => message);
  };

  it('fails the check on MariaDB until it has been updated and redone', async () => {
    const project = copyProject({ release: eleventhSymfonyRelease, isRewritten: true });
    editFile(project, 'outboxify.json', (text) => text.replace('"postgresql"', '"mariadb"'));
    editFile(project, 'config/packages/doctrine.yaml', (text) =>
      text.replace('dbal:', '$&\n        use_savepoints: true'),
    );

    expect(await listUnsafe(project, 'check')).toContainEqual(expect.stringMatching(/Renovation.begin.*deadlock/));
    const named = await listUnsafe(project, 'update', '--write');
    expect(named).toContainEqual(expect.stringMatching(/Renovation.begin.*snapshot isolation/));
    expect(await listUnsafe(project, 'check')).toEqual(named.map(() => expect.stringContaining('snapshot isolation')));
    for (const name of named.map((message) => message.split("'")[1])) {
      await runOk(project, ['rewrite', name, '--undo', '--write']);
      await runOk(project, ['rewrite', name, '--to', 'dual-publish', '--write']);
    }
    expect(await listUnsafe(project, 'check')).toEqual([]);
  });

  it('is named for a redo if an entity can reject itself, and passes the check after that', async () => {
    const project = copyProject({ release: eleventhSymfonyRelease, isRewritten: true });
    const hook = '#[ORM\\PrePersist]\npublic function validate(): void { throw new \\DomainException(); }\n}\n';
    editFile(project, 'src/Entity/Room.php', (text) => text.replace(/}\s*$/, hook));
    const isNamed = expect.stringMatching(/Renovation.begin.*closes the entity manager/);

    expect(await listUnsafe(project, 'update', '--write')).toContainEqual(isNamed);
    expect(await listUnsafe(project, 'check')).toContainEqual(isNamed);
    await runOk(project, ['rewrite', 'Renovation.begin', '--undo', '--write']);
    await runOk(project, ['rewrite', 'Renovation.begin', '--to', 'dual-publish', '--write']);
    expect(await listUnsafe(project, 'check')).not.toContainEqual(isNamed);
  });
});

it('gives the inboxes of 0.8.0 their fingerprints by an update, which starts no purge', async () => {
  const project = copyProject({ release: eighthSymfonyRelease });
  const settings = readText(project, 'src/Outbox/RecoverySettings.php');
  await runOk(project, ['update', '--write']);
  expect(existsSync(path.join(project, 'src/Outbox/Runtime/Messenger/Fingerprints.php'))).toBe(true);
  expect(readText(project, 'src/Outbox/RecoverySettings.php')).toBe(settings);
});

describe('the move of a Symfony runtime', () => {
  it('is only offered by update, takes the settings along, and leaves nothing to update', async () => {
    const project = copyProject({ release });
    expect((await outboxify(['update', '--write'], { cwd: project })).stderr).toContain('--move-runtime');
    expect(existsSync(path.join(project, 'src/Outbox/Runtime'))).toBe(false);
    editFile(project, 'src/Outbox/EventId.php', (text) => text.replace("= 'eventId'", '= null'));
    editFile(project, 'src/Outbox/Messenger/EventIdSubscriber.php', (text) => text.replace('= []', "= ['async']"));
    await runOk(project, move);
    expect(readText(project, 'src/Outbox/OutboxSettings.php')).toMatch(/= null;[^]*= \['async'\];/);
    expect(await runOk(project, move)).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it('overwrites an edit only when told to', async () => {
    const project = copyProject({ release });
    editFile(project, 'src/Outbox/Relay/Relay.php', (text) => `${text}// ours\n`);
    expect(await run(project, move)).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('runtime-edited') });
    expect(existsSync(path.join(project, 'src/Outbox/Runtime'))).toBe(false);
    await runOk(project, [...move, '--overwrite']);
  });

  it('follows each way to name a class, but not into another application', async () => {
    const project = copyProject({ release });
    const files = {
      'src/Group.php': [
        '<?php\nuse App\\Outbox\\{EventIdStamp, Inbox as Once};',
        '<?php\nuse App\\Outbox\\EventIdStamp;\nuse App\\Outbox\\Runtime\\Inbox as Once;',
      ],
      'src/Relative.php': [
        '<?php namespace App; Outbox\\EventId::of($a);',
        '<?php namespace App; \\App\\Outbox\\Runtime\\EventId::of($a);',
      ],
      'src/Outbox/Own.php': [
        '<?php namespace App\\Outbox; $a->Inbox instanceof Inbox;',
        '<?php namespace App\\Outbox; $a->Inbox instanceof \\App\\Outbox\\Runtime\\Inbox;',
      ],
      'config/own.yaml': ['a: "@App\\\\Outbox\\\\Outbox"', 'a: "@App\\\\Outbox\\\\Runtime\\\\Outbox"'],
      'other/composer.json': [readText(project, 'composer.json')],
      'other/src/Other.php': ['<?php use App\\Outbox\\Outbox;'],
    };
    mkdirSync(path.join(project, 'other/src'), { recursive: true });
    for (const [file, [before = '']] of Object.entries(files)) writeFileSync(path.join(project, file), before);
    await runOk(project, move);
    for (const [file, texts] of Object.entries(files)) expect(readText(project, file)).toBe(texts.at(-1));
  });
});
