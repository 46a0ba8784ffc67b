import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { describe, expect, it } from 'vitest';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';

async function setUp(cwd: string, ...flags: string[]): Promise<Record<string, string>> {
  const { stdout } = await outboxify(['migration', 'outbox', ...flags, '--write', '--format', 'json'], { cwd });
  const { reasons } = JSON.parse(stdout) as { reasons: { code: string; message: string }[] };
  return Object.fromEntries(reasons.map(({ code, message }) => [code, message]));
}

const onMysql = (files: Record<string, string>): string =>
  temporaryProject({
    'package.json': JSON.stringify({ name: 'tolls', dependencies: { mysql: '2.17.1', bull: '3.22.0' } }),
    'src/db.js': "module.exports = require('mysql').createPool(process.env.DATABASE_URL);\n",
    ...files,
  });
const compose = (image: string): Record<string, string> => ({
  'docker-compose.yml': `services:\n  db:\n    image: ${image}\n`,
});

it('registers a pool of the driver mysql, and imports no mysql2', async () => {
  const cwd = onMysql({});
  await setUp(cwd, '--tool', 'sql');
  expect((await outboxify(['relay', '--force', 'no handler', '--write'], { cwd })).code).toBe(0);
  const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
  expect(read('src/db.js')).toContain('registerDatabase(');
  expect(globSync('src/**/*.js', { cwd }).filter((file) => /require\('mysql2/.test(read(file)))).toEqual([]);
});

describe('a declared MySQL', () => {
  it.each([
    [compose('mysql:5.7.33'), ['old-mysql']],
    [compose('mysql:5'), ['old-mysql']],
    [{ '.env': 'DATABASE_URL=mysql://db/tolls?serverVersion=5.7\n' }, ['old-mysql']],
    [compose('mysql:5.6'), ['unsupported-database']],
    [{ ...compose('mysql:8.0'), '.env': 'DATABASE_URL=mysql://db/tolls?serverVersion=5.6\n' }, []],
    [{ '.env': 'DATABASE_URL=mysql://db/tolls?serverVersion=5.5.5-10.6.4-MariaDB\n' }, []],
  ])('in %j gives %j', async (files, expected) => {
    const reasons = await setUp(onMysql(files), '--tool', 'sql');
    expect(Object.keys(reasons).filter((code) => /mysql|database/.test(code))).toEqual(expected);
  });
});

it('names PHP 8 and Symfony 5.4 before it asks for Messenger', async () => {
  const require = {
    php: '^7.3',
    'doctrine/doctrine-migrations-bundle': '^3.2',
    'doctrine/orm': '^2.14',
    'symfony/framework-bundle': '4.4.*',
  };
  const cwd = temporaryProject({
    'composer.json': JSON.stringify({ require, autoload: { 'psr-4': { 'App\\': 'src/' } } }),
    'src/Kernel.php': '<?php\n',
    'config/packages/doctrine.yaml':
      "doctrine: { orm: { mappings: { App: { type: annotation, dir: '%kernel.project_dir%/src/Entity', prefix: App\\Entity } } } }\n",
  });
  const message = (await setUp(cwd, '--database', 'postgresql'))['table-only'];
  expect(message).toMatch(/PHP 8\.0.*framework-bundle 5\.4/);
  expect(message).not.toContain('Messenger');
});
