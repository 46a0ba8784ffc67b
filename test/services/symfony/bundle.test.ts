import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryProject } from '../../project.js';
import { editFile, readText } from '../../files.js';
import { query } from '../../query.js';
import { composer, manageWithComposer } from '../../symfony/composer.js';
import { SymfonyApp } from '../../symfony/symfony-app.js';
import { freshDatabase, service } from '../service.js';

const [php, first, second] = await Promise.all([service('php'), freshDatabase(), freshDatabase()]);
const configFile = 'config/packages/outbox.yaml';

function openHotel(url: string) {
  const app = new SymfonyApp('hotel', php.url, { DATABASE_URL: url, MESSENGER_TRANSPORT_DSN: 'in-memory://' });
  manageWithComposer(app.root, php.url);
  return app;
}

const listChecks = async (app: SymfonyApp) => (await app.console('app:outbox:test')).match(/(?<=^ok +)\w+/gm);

describe.skipIf(!php.available || !first.available)('the bundle', () => {
  it('is a valid package, in its folder and at the root of the repository', () => {
    for (const folder of ['.', 'packages/runtime-php']) composer(folder, 'validate', '--strict');
    expect(readText('.', 'composer.json').replace('packages/runtime-php/', '')).toBe(
      readText('packages/runtime-php', 'composer.json'),
    );
  });

  it('installs from the lock that set-up wrote, with only what a Dockerfile has copied by then', async () => {
    const app = openHotel(first.url);
    writeFileSync(
      path.join(app.root, 'Dockerfile'),
      'FROM php\nCOPY composer.json composer.lock ./\nRUN composer install\nCOPY . .\n',
    );
    await app.outboxify('migration', 'outbox', '--write');
    composer(app.root, 'validate', '--strict');
    const layer = temporaryProject({});
    for (const [, words] of readText(app.root, 'Dockerfile')
      .split('RUN')[0]
      .matchAll(/^COPY (.*)/gm)) {
      const [target, ...sources] = words.split(' ').reverse();
      for (const source of sources)
        cpSync(path.join(app.root, source), path.join(layer, target, target.endsWith('/') ? source : ''), {
          recursive: true,
        });
    }
    composer(layer, 'install');
    cpSync(path.join(layer, 'vendor'), path.join(app.root, 'vendor'), { recursive: true });
    await app.deploy();
    expect(await listChecks(app)).toEqual(['commit', 'relay', 'rollback']);
    await app.console('app:outbox:check');

    await app.outboxify('migration', 'inbox', '--write');
    await app.deploy();
    expect(await listChecks(app)).toEqual(['commit', 'duplicate', 'relay', 'rollback']);
    await app.console('lint:container');
    const reference = await app.console('config:dump-reference', 'outboxify');
    expect(reference.match(/# .*\n {4}\w+:/g)?.length).toBe(reference.match(/^ {4}\w+:/gm)?.length ?? 0);

    composer(app.root, 'update');
    expect(await app.outboxify('update', '--write')).toMatchObject({ outcome: 'nothing-to-do' });

    // A copy of the runtime found a cipher without an alias.
    const methods = ['encrypt', 'decrypt'].map(
      (name) => `function ${name}(string $text): string { return str_rot13($text); }`,
    );
    writeFileSync(
      path.join(app.root, 'src/Cipher.php'),
      `<?php namespace App; class Cipher implements \\Outboxify\\Bundle\\Storage\\PayloadCipher { ${methods.join(' ')} }`,
    );
    await app.outboxify('rewrite', 'GuestController.register', '--to', 'dual-publish', '--write');
    await app.deploy();
    await (await app.serve()).post('/guests', { name: 'Ada', email: 'ada@example.com' });
    expect(
      await query(
        first.url,
        "SELECT 1 FROM outbox WHERE payload::text LIKE '%encrypted%' AND payload::text NOT LIKE '%guestId%'",
      ),
    ).toHaveLength(1);

    const valid = readText(app.root, configFile);
    for (const [name, value] of [
      ['mode', 'rely'],
      ['outbox_table', "'a; b'"],
      ['stamp_class', 'App\\Kernel'],
    ]) {
      editFile(app.root, configFile, () => valid.replace(new RegExp(`(?<=${name}: ).*`), value));
      await expect(app.deploy()).rejects.toThrow(`outboxify.${name}`);
    }
  });

  it('installs from a git URL, and runs an inbox alone', async () => {
    const repository = temporaryProject({});
    for (const name of ['composer.json', 'packages/runtime-php'])
      cpSync(name, path.join(repository, name), { recursive: true });
    for (const command of [
      'init -q -b main',
      'add .',
      '-c user.name=test -c user.email=test@example.com commit -qm bundle',
    ])
      execFileSync('git', command.split(' '), { cwd: repository });
    const app = openHotel(second.url);
    composer(app.root, 'config', 'repositories.outboxify', 'git', repository);
    composer(app.root, 'require', 'outboxify/symfony-bundle:dev-main');
    await app.outboxify('migration', 'inbox', '--write');
    expect(existsSync(path.join(app.root, 'outboxify-bundle'))).toBe(false);
    await app.outboxify('inbox', 'PostToLedger.__invoke', '--write');
    await app.deploy();
    expect(await listChecks(app)).toEqual(['duplicate']);
    expect(await app.console('list', 'app')).not.toContain('app:outbox:dispatch');
  });
});
