import type { Database } from './data-source.js';
import { readObject, toObject } from './json.js';
import type { Manifest } from './manifests.js';
import { isInFolder, joinPath } from './paths.js';
import { filesIn, type Workspace } from './workspace.js';

/** The Composer packages of each bus. */
export const phpBusPackages: Readonly<Record<string, readonly string[]>> = {
  'symfony-messenger': [
    'symfony/messenger',
    'symfony/amqp-messenger',
    'symfony/doctrine-messenger',
    'symfony/redis-messenger',
    'symfony/amazon-sqs-messenger',
    'symfony/beanstalkd-messenger',
  ],
  'php-amqplib': ['php-amqplib/php-amqplib', 'php-amqplib/rabbitmq-bundle'],
  enqueue: ['enqueue/enqueue', 'enqueue/enqueue-bundle'],
};

/** Every readable composer.json, the root's first: PHP's counterpart of package.json. */
export function findComposerManifests(workspace: Workspace): readonly Manifest[] {
  return workspace
    .files()
    .filter((file) => /(?:^|\/)composer\.json$/.test(file) && !/(?:^|\/)vendor\//.test(file))
    .map((file) => {
      const { name } = readObject(workspace, file);
      const root = joinPath(file, '..');
      return {
        root,
        name: typeof name === 'string' ? name : null,
        dependencies: composerPackages(workspace, root, ['require']),
      };
    })
    .sort((a, b) => Number(b.root === '.') - Number(a.root === '.'));
}

/** Names of the packages that the composer.json of a folder asks for. */
export function composerPackages(
  workspace: Workspace,
  root: string,
  fields: readonly ('require' | 'require-dev')[] = ['require', 'require-dev'],
): ReadonlySet<string> {
  const manifest = readObject(workspace, joinPath(root, 'composer.json'));
  return new Set(fields.flatMap((field) => Object.keys(toObject(manifest[field]))));
}

/** Major and minor version of a package: the installed one by composer.lock, else the last of the newest major that composer.json allows. Null: neither tells. */
export function composerVersion(
  workspace: Workspace,
  root: string,
  name: string,
): readonly [major: number, minor: number] | null {
  const { packages } = readObject(workspace, joinPath(root, 'composer.lock'));
  const locked = Array.isArray(packages)
    ? packages.map(toObject).find((entry) => entry['name'] === name)?.['version']
    : undefined;
  const [, major, minor] = /^v?(\d+)\.(\d+)/.exec(String(locked)) ?? [];
  if (major !== undefined) return [Number(major), Number(minor)];
  const majors = [
    ...String(toObject(readObject(workspace, joinPath(root, 'composer.json'))['require'])[name] ?? '').matchAll(
      /(?<![\d.])\d+/g,
    ),
  ].map(Number);
  return majors.length === 0 ? null : [Math.max(...majors), Infinity];
}

/** Folder of a namespace by `autoload.psr-4`, relative to the project; null: no prefix covers it. */
export function namespaceFolder(workspace: Workspace, root: string, namespace: string): string | null {
  const [nearest] = autoloaded(workspace, root)
    .filter(({ prefix }) => `${namespace}\\`.startsWith(prefix))
    .sort((a, b) => b.prefix.length - a.prefix.length);
  return nearest === undefined
    ? null
    : joinPath(nearest.folder, ...`${namespace}\\`.slice(nearest.prefix.length).split('\\'));
}

/** Namespace of the classes in a folder by `autoload.psr-4`; null: nothing is loaded from there. */
export function folderNamespace(workspace: Workspace, root: string, folder: string): string | null {
  const [nearest] = autoloaded(workspace, root)
    .filter((entry) => isInFolder(folder, entry.folder))
    .sort((a, b) => b.folder.length - a.folder.length);
  if (nearest === undefined) return null;
  const below = nearest.folder === '.' ? folder : folder.slice(nearest.folder.length + 1);
  return [nearest.prefix.replace(/\\$/, ''), ...below.split('/')]
    .filter((part) => part !== '' && part !== '.')
    .join('\\');
}

/** Returns the PSR-4 roots of a composer.json, relative to the project. */
export function autoloaded(
  workspace: Workspace,
  root: string,
  section: 'autoload' | 'autoload-dev' = 'autoload',
): readonly { readonly prefix: string; readonly folder: string }[] {
  const prefixes = toObject(toObject(readObject(workspace, joinPath(root, 'composer.json'))[section])['psr-4']);
  return Object.entries(prefixes).flatMap(([prefix, folders]) =>
    [folders]
      .flat()
      .filter((folder) => typeof folder === 'string')
      .map((folder) => ({ prefix, folder: joinPath(root, folder) })),
  );
}

/** The database of a PHP project, and whether MySQL is told from MariaDB. */
export interface ComposerDatabase {
  readonly database: Database;
  readonly isExact: boolean;
}

/** Lines of settings that say which database it is. */
const telling =
  /^\s*(?:export\s+)?(?:\w*(?:DATABASE|DB)\w*(?:URL|DRIVER)\s*=|['"]?(?:url|driver|server_version)['"]?\s*(?::|=>))/;

/** By the address in `.env`, or the driver in Doctrine's settings: Symfony keeps defaults in both. */
export function composerDatabase(workspace: Workspace, root: string): ComposerDatabase | null {
  const usual = [
    '.env',
    '.env.dist',
    '.env.example',
    'config/packages/doctrine.yaml',
    'config/packages/doctrine.php',
    'app/config/config.yml',
  ].map((file) => joinPath(root, file));
  // A kernel in a subfolder has its settings there.
  const below = filesIn(workspace, root).filter(
    (file) => /\/doctrine\.(?:ya?ml|php)$/.test(file) && !/(?:^|\/)(?:vendor|var|dev|tests?)\//i.test(file),
  );
  const environments = below.map((file) => file.replace(/(?<=^|\/)config\/.*/, '.env'));
  return (
    databaseIn(workspace, usual) ??
    databaseIn(workspace, [...usual, ...environments, ...below]) ??
    agreedDatabase(workspace, root)
  );
}

/** Where the defaults name none: the server on which the other environments agree. Tests and developers often use SQLite instead. */
function agreedDatabase(workspace: Workspace, root: string): ComposerDatabase | null {
  const found = ['prod', 'staging', 'dev', 'docker', 'test', 'sample', 'template', 'local.dist', 'local.example']
    .flatMap((name) => databaseIn(workspace, [joinPath(root, `.env.${name}`)]) ?? [])
    .filter(({ database }) => database !== 'sqlite');
  return new Set(found.map(({ database }) => database)).size === 1 ? (found[0] ?? null) : null;
}

function databaseIn(workspace: Workspace, files: readonly string[]): ComposerDatabase | null {
  const lines = files.flatMap((file) => (workspace.read(file) ?? '').split('\n')).filter((line) => telling.test(line));
  const [, scheme] =
    lines
      .map((line) => /['"=\s](?:pdo[-_])?(postgres|pgsql|mysql|mariadb|sqlite)\w*(?::\/\/|['",\s]*$)/.exec(line))
      .find((match) => match !== null) ?? [];
  if (scheme === undefined) return null;
  if (scheme === 'sqlite') return { database: 'sqlite', isExact: true };
  if (scheme !== 'mysql' && scheme !== 'mariadb') return { database: 'postgresql', isExact: true };
  const version = lines
    .map((line) => /\b(?:serverVersion=|server_version['"]?\s*(?::|=>)\s*['"]?)([\w.-]+)/.exec(line)?.[1])
    .find((each) => each !== undefined);
  // MySQL has no version 10; MariaDB has had no other since 2012.
  const isMariadb = scheme === 'mariadb' || /mariadb|^1\d\./i.test(version ?? '');
  return { database: isMariadb ? 'mariadb' : 'mysql', isExact: isMariadb || version !== undefined };
}
