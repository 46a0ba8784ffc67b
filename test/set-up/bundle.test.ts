import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { planFixerExclusions } from '../../src/set-up/bundle/formatter.js';
import { planImages } from '../../src/set-up/bundle/images.js';
import { readBundleOptions, withBundleOptions } from '../../src/outbox-code/common/bundle-config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { outboxify } from '../cli/in-process.js';
import { readTree } from '../codemods/harness.js';
import { temporaryProject } from '../project.js';
import { editFile, readText } from '../files.js';
import { storedProjects } from '../release/fixture.js';
import { copyReleased } from './released.js';

const configFile = 'config/packages/outbox.yaml';

async function run(cwd: string, ...args: string[]) {
  const { stdout, stderr } = await outboxify([...args, '--format', 'json'], { cwd });
  return JSON.parse(stdout || JSON.stringify(stderr));
}

function copyHotel() {
  const root = temporaryProject({});
  cpSync('fixtures/apps/hotel', root, { recursive: true });
  return root;
}

describe('a new set-up', () => {
  it('has at most 12 files beside the bundle, and an undo leaves it as it was', async () => {
    const root = copyHotel();
    const before = readTree(root);
    await run(root, 'init');
    for (const table of ['outbox', 'inbox']) await run(root, 'migration', table, '--write');
    const setUp = readTree(root);
    const changed = [...setUp].filter(
      ([file, text]) => before.get(file) !== text && !file.startsWith('outboxify-bundle/'),
    );
    expect(changed.length).toBeLessThanOrEqual(12);
    expect(await run(root, 'rewrite', 'RoomService.close', '--to', 'dual-publish', '--write')).toMatchObject({
      outcome: 'written',
    });
    await run(root, 'rewrite', 'RoomService.close', '--undo', '--write');
    expect([...setUp].filter(([file, text]) => readText(root, file) !== text)).toEqual([]);
  });

  it("exempts the bundle from the front end's formatter as one folder", async () => {
    const root = copyHotel();
    writeFileSync(path.join(root, 'biome.json'), '{}');
    await run(root, 'migration', 'outbox', '--write');
    expect(readText(root, 'biome.json').match(/outboxify-bundle[^"]*/g)).toEqual(['outboxify-bundle/**']);
  });

  it('exempts the bundle from PHP CS Fixer, and commits the next step although Symfony has rewritten its reference', async () => {
    const root = copyHotel();
    const git = (...args: string[]) => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
    const fixer = "<?php\r\n$finder = (new Finder())\r\n    ->in(__DIR__) // all\r\n    ->exclude('var');\r\n";
    writeFileSync(path.join(root, '.php-cs-fixer.dist.php'), fixer);
    writeFileSync(path.join(root, 'config/reference.php'), '<?php\n');
    for (const command of [
      'init --quiet --initial-branch main',
      'config user.name test',
      'config user.email test@example.com',
      'add .',
      'commit -m a',
    ])
      git(...command.split(' '));
    expect(await run(root, 'migration', 'outbox', '--commit')).toMatchObject({ outcome: 'written' });
    expect(readText(root, '.php-cs-fixer.dist.php')).toBe(
      fixer.replace('(__DIR__)', "$&\r\n    ->exclude('outboxify-bundle')"),
    );

    const scan = await run(root, 'scan');
    writeFileSync(
      path.join(root, 'config/reference.php'),
      `<?php namespace Symfony\\Component\\DependencyInjection\\Loader\\Configurator;
/** @psalm-type ConfigType = array{framework?: array{messenger?: array}, outboxify?: array{stamp_class: string}} */
final class App { public static function config(array $config): array { return AppReference::config($config); } }`,
    );
    expect((await run(root, 'scan')).findings).toEqual(scan.findings);
    expect(await run(root, 'rewrite', 'RoomService.close', '--to', 'dual-publish', '--commit')).toMatchObject({
      outcome: 'written',
    });
    expect(git('rev-list', '--count', 'HEAD').trim()).toBe('3');
    expect(git('status', '--porcelain')).toBe(' M config/reference.php\n');
  });

  it.each([
    ["->in([__DIR__.'/src', 'tests'])", 'api', false],
    ["->in(__DIR__ . '/src')", '.', false],
    ['; // ->in(__DIR__)', '.', false],
    ["->in([__DIR__.'/api', 'tests'])", 'api', true],
    ["->in('./')", '.', true],
    ['->in(getcwd())', '.', true],
  ])("edits PHP CS Fixer's finder%s only if it may reach the bundle in %s", (call, root, isEdited) => {
    const workspace = memoryWorkspace({ '.php-cs-fixer.php': `<?php Finder::create()${call};` });
    expect(planFixerExclusions(workspace, { root })).toHaveLength(isEdited ? 1 : 0);
  });

  it('turns the relay on also where production overrides the mode, and warns of a mode that it cannot read', async () => {
    const root = copyHotel();
    await run(root, 'migration', 'outbox', '--write');
    const override = 'config/services_prod.yaml';
    writeFileSync(path.join(root, override), "outboxify: { mode: '%mode%' }");
    editFile(root, configFile, (text) => `${text}when@prod:\n    outboxify: { mode: recover }\n`);
    expect((await run(root, 'check')).problems).toContainEqual(expect.objectContaining({ rule: 'runtime-edited' }));
    await run(root, 'relay', '--force', 'no handler yet', '--write');
    const [main, production] = [configFile, override].map((file) => parse(readText(root, file)));
    expect([main, main['when@prod'], production].map(({ outboxify }) => outboxify.mode)).toEqual([
      'relay',
      'relay',
      'relay',
    ]);
  });

  it('keeps edited options in an update, and reports an edited bundle or another table', async () => {
    const root = copyHotel();
    await run(root, 'migration', 'outbox', '--write');
    editFile(root, configFile, (text) => text.replace("'outbox'", 'events'));
    expect(await run(root, 'update', '--write')).toMatchObject({ outcome: 'nothing-to-do' });
    editFile(root, 'outboxify-bundle/src/EventId.php', (text) => text.replace('1000', '999'));
    const { problems } = await run(root, 'check');
    expect(problems.filter(({ rule }) => rule === 'runtime-edited').map(({ file }) => file)).toEqual([
      configFile,
      'outboxify-bundle/src/EventId.php',
    ]);
  });

  it('asks for the bundle to be listed by hand if no list of bundles is found', async () => {
    const root = copyHotel();
    rmSync(path.join(root, 'config/bundles.php'));
    editFile(root, 'src/Kernel.php', (text) => text.replace(/^\s+use MicroKernelTrait;/m, ''));
    expect((await run(root, 'migration', 'outbox', '--write')).reasons).toContainEqual({
      code: 'wire-by-hand',
      message: expect.stringContaining('The list of bundles'),
    });
  });

  it.each([
    ['api/Dockerfile', 'COPY --link composer.* symfony.* ./', 'COPY --link outboxify-bundle outboxify-bundle'],
    [
      'Dockerfile',
      'COPY ["api/composer.json", "/app/composer.json"]',
      'COPY api/outboxify-bundle /app/outboxify-bundle',
    ],
    [
      'api/docker/php.Dockerfile',
      'RUN --mount=type=bind,source=composer.json,target=composer.json composer install',
      'RUN --mount=type=bind,source=outboxify-bundle,target=outboxify-bundle \\',
    ],
    ['other/Dockerfile', 'COPY composer.json ./', undefined],
    ['api/Dockerfile', 'COPY --from=composer /usr/bin/composer /usr/bin/', undefined],
  ])('brings the bundle into %s before "%s"', (file, line, added) => {
    const root = temporaryProject({
      'api/composer.json': '{}',
      'other/composer.json': '{}',
      [file]: `FROM php\r\n${line}\r\n`,
    });
    const [change] = planImages(openWorkspace(root, { exclude: [] }), { root: 'api' });
    expect(change?.after?.split('\r\n')[1]).toBe(added);
  });
});

it.each([
  ['outbox.yaml', '\uFEFFoutboxify:\r\n  repeat:\r\n    - A\r\n    - B\r\n  mode: ~ # kept\r\n  stamp_class: S'],
  ['outbox.yaml', 'outboxify: { stamp_class: S } # kept'],
  ['outbox.yaml', 'outboxify:\n  mode:\n  stamp_class: S # kept\nwhen@prod:\n  outboxify: { repeat: [A] }\n'],
  [
    'outbox.php',
    "<?php $c->extension('outboxify', [\n  // 'mode' => 'x', kept\n  'repeat' => [\n\\A::class,\n],\n  \"stamp_class\" => \\S::class\n]);",
  ],
])('reads back each option that it sets in %s: %j', (file, text) => {
  for (const mode of ['relay', null, "it's \\"])
    for (const repeat of [[], ['App\\One', 'Two'], null]) {
      const edited = withBundleOptions(file, text, { mode, repeat });
      const workspace = memoryWorkspace({ 'composer.json': '{}', [file]: edited });
      expect(readBundleOptions(workspace, { root: '.' })).toEqual({ mode, repeat, stamp_class: 'S' });
      expect(edited).toContain('kept');
    }
});

it('warns of a transport without confirms only if the team has turned them off', async () => {
  const root = copyReleased('0.9.0', 'hotel');
  await run(root, 'update', '--write');
  const setTimeout = (option: string) =>
    editFile(root, 'config/packages/messenger.yaml', (text) => text.replace(/\w+_timeout: .*/, option));
  const countWarnings = async () =>
    Promise.all(
      ['status', 'check'].map(
        async (command) =>
          (await outboxify([command], { cwd: root })).stdout.split("'async' has no publisher").length - 1,
      ),
    );
  expect(await countWarnings()).toEqual([0, 0]);
  setTimeout('read_timeout: 5');
  expect(await countWarnings()).toEqual([0, 0]);
  setTimeout('confirm_timeout: ~');
  expect(await countWarnings()).toEqual([1, 1]);
});

describe('the move of a copy to the bundle', () => {
  const copies = storedProjects.filter(({ name, version }) => name === 'hotel' && /^0\.[3-8]\./.test(version));

  it.each(copies)('keeps the stages and the undo of the project of $version', async ({ version }) => {
    const root = copyReleased(version, 'hotel');
    const { handlers } = JSON.parse(readText(root, '.outboxify/baseline.json'));
    const { outcome, reasons } = await run(root, 'update', '--write');
    expect(outcome, JSON.stringify(reasons)).toBe('written');
    const listStages = (list) => new Set(list.map(({ id, stage }) => `${id} ${stage}`));
    expect(listStages((await run(root, 'scan')).findings)).toEqual(listStages(handlers));
    expect(await run(root, 'rewrite', 'RoomService.close', '--undo', '--write')).toMatchObject({ outcome: 'written' });
    expect(
      [...readTree(path.join(root, 'src'))].filter(([, text]) => /App\\Outbox\\(?:Runtime|\w+Interface)/.test(text)),
    ).toEqual([]);
  });

  it("keeps the team's settings, and what a missing one meant", async () => {
    const root = copyReleased('0.8.0', 'hotel');
    editFile(root, 'src/Outbox/OutboxSettings.php', (text) =>
      text.replace("'eventId'", 'NULL').replace('[]', '[\n"old", // until; May\n]'),
    );
    editFile(root, 'src/Outbox/RecoverySettings.php', (text) =>
      text.replace('14', '3').replace(/public const REPEAT[^;]*;/, ''),
    );
    await run(root, 'update', '--write');
    const options = parse(readText(root, configFile)).outboxify;
    expect(options).toMatchObject({
      event_id_property: null,
      skipped_transports: ['old'],
      keep_sent_days: 3,
      mode: 'relay',
      repeat: null,
    });
    expect(options).not.toHaveProperty('keep_inbox_days');
  });

  it.each([
    ['src/Outbox/RecoverySettings.php', '14', '2 * 7'],
    ['src/Outbox/Runtime/EventId.php', /$/, 'const LIMIT = 999;'],
    [configFile, /$/, '    own.service: ~\n'],
    ['src/Kernel.php', /$/, 'const TABLE = \\App\\Outbox\\StorageSettings::OUTBOX_TABLE;'],
  ])('writes nothing if it would lose or break an edit of %s', async (file, old, replacement) => {
    const root = copyReleased('0.8.0', 'hotel');
    editFile(root, file, (text) => text.replace(old, replacement));
    expect(await run(root, 'update', '--write')).toMatchObject({
      outcome: 'refused',
      reasons: [{ message: expect.stringContaining(file) }],
    });
  });
});

it("leaves it to the bundle to wait for a caller's transaction in a hook", async () => {
  const root = copyReleased('0.8.0', 'hotel');
  writeFileSync(
    path.join(root, 'src/Greeter.php'),
    String.raw`<?php
namespace App;

#[\Doctrine\Bundle\DoctrineBundle\Attribute\AsDoctrineListener(event: 'prePersist')]
class Greeter
{
    public function __construct(private \Symfony\Component\Messenger\MessageBusInterface $eventBus) {}

    public function prePersist(\Doctrine\ORM\Event\PrePersistEventArgs $event): void
    {
        $this->eventBus->dispatch(new Message\GuestRegistered(1));
    }
}`,
  );
  await run(root, 'update', '--write');
  const preview = await run(root, 'rewrite', 'Greeter.prePersist', '--to', 'dual-publish');
  expect(JSON.stringify(preview)).toContain("scope(flush: 'next')");
});
