import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { editFile } from '../files.js';
import { temporaryProject } from '../project.js';
import { findInstalledPackages, phpString } from './vendor.js';

/** Runs Composer without a network, and returns what it printed. */
export function composer(root: string, ...args: string[]): string {
  const env = {
    ...process.env,
    COMPOSER_HOME: temporaryProject({}),
    // Composer counts a clone as network even if it is of a local folder.
    COMPOSER_DISABLE_NETWORK: args[0] === 'require' ? '0' : '1',
    COMPOSER_ALLOW_SUPERUSER: '1',
    COMPOSER_NO_AUDIT: '1',
  };
  const { status, stdout, stderr } = spawnSync('composer', [...args, '--no-interaction'], {
    cwd: root,
    env,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
  return stdout + stderr;
}

/** Gives an application a real composer.lock and autoloader. Empty packages stand for the libraries that this PHP has. */
export function manageWithComposer(root: string, php: string): void {
  const installed = findInstalledPackages(php);
  const packages = [...installed, { ...installed.at(-1), name: 'symfony/console' }];
  writeFileSync(
    path.join(root, 'libraries.php'),
    `<?php (require ${phpString(path.resolve('test/symfony/packages/autoload.php'))})(__DIR__);`,
  );
  editFile(root, 'composer.json', (text) => {
    const { require, repositories = [], autoload, name, license, description } = JSON.parse(text);
    const { 'outboxify/symfony-bundle': bundle, ...libraries } = require;
    const others = Object.keys(libraries).filter(
      (each) => each.includes('/') && packages.every((known) => known.name !== each),
    );
    const all = [
      ...packages,
      ...others.map((each) => ({
        name: each,
        version: each.startsWith('symfony/') ? installed.at(-1)?.version : '3.2.0',
      })),
    ];
    const manifest = {
      name,
      description,
      license,
      require: {
        ...Object.fromEntries(all.map((each) => [each.name, `^${each.version}`])),
        'outboxify/symfony-bundle': bundle,
      },
      repositories: [
        ...repositories,
        { type: 'package', package: all.map((each) => ({ ...each, type: 'metapackage' })) },
        { 'packagist.org': false },
      ],
      autoload: { ...autoload, files: ['libraries.php'] },
      // PHP encodes these in its own way for the lock's hash.
      extra: { author: 'Zoë 🛎', none: {} },
      config: { platform: { php: '8.2.0' } },
    };
    return `${JSON.stringify(manifest, null, 4)}\n`;
  });
  rmSync(path.join(root, 'composer.lock'));
  composer(root, 'update');
}
