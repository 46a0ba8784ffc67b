import { composerPackages, composerVersion, folderNamespace } from '../../workspace/composer.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import { joinPath } from '../../workspace/paths.js';
import { applicationFiles } from '../../workspace/php-sources.js';
import type { Workspace } from '../../workspace/workspace.js';
import { isInBundle, readClass, type Placed } from './php-layout.js';
import { bundleNamespace } from '../../workspace/bundle.js';

const identifier = /^[\p{L}_][\p{L}\p{N}_]*$/u;

/** Returns the namespace of the generated code by PSR-4, such as `App\Outbox`; null if Composer would not load it. */
export function outboxNamespace(workspace: Workspace, { root, outbox }: Placed): string | null {
  const namespace = folderNamespace(workspace, root, outbox);
  return namespace?.split('\\').every((part) => identifier.test(part)) === true ? namespace : null;
}

/** Returns the fully qualified name of a generated class, such as `Routing/Route`. */
export function generatedClassName(workspace: Workspace, service: Placed, name: string): string {
  if (isInBundle(name)) return [bundleNamespace, ...name.split('/')].join('\\');
  return [outboxNamespace(workspace, service) ?? 'App\\Outbox', ...name.split('/')].join('\\');
}

/** Whether the service has the generated class `Outbox` or `Inbox`, and not one of its own by that name. */
export function hasSymfonyCode(
  workspace: Pick<Workspace, 'read' | 'files'>,
  service: Placed,
  role: 'outbox' | 'inbox',
): boolean {
  const [file, method] = role === 'outbox' ? ['Outbox.php', 'dualPublish'] : ['Inbox.php', 'handleOnce'];
  return readClass(workspace, service, file)?.includes(`function ${method}(`) === true;
}

/** Whether Doctrine maps a class called `Event`, so that a message's `eventId` may refer to one. */
export function hasEventEntity(workspace: Workspace, { root }: Placed): boolean {
  return applicationFiles(workspace, root).some(
    (file) =>
      /(?:^|[/.])Event\.(?:orm|dcm)\.xml$/.test(file) ||
      (/(?:^|\/)Event\.php$/.test(file) && /[[,@]\s*(?:ORM\\)?Entity\b/.test(workspace.read(file) ?? '')),
  );
}

/** Returns why the generated PHP would not run in this service, as the end of a sentence; null if it would. */
export function findSymfonyObstacle(workspace: Workspace, service: Placed): string | null {
  const { root, outbox } = service;
  const has = (name: string): boolean =>
    composerPackages(workspace, root, ['require']).has(name) || composerVersion(workspace, root, name) !== null;
  const hasMessenger =
    ['symfony/messenger', 'symfony/symfony'].some(has) ||
    [...composerPackages(workspace, root, ['require'])].some((name) => /^symfony\/[\w-]+-messenger$/.test(name));
  const old = oldest.filter(([name, major, minor]) => {
    const [found = Infinity, foundMinor = Infinity] = composerVersion(workspace, root, name) ?? [];
    return found < major || (found === major && foundMinor < minor);
  });
  const needed = old.map(([name, major, minor]) => `${name} ${major}.${minor} or later`);
  if (isBeforePhp8(workspace, root)) needed.unshift('PHP 8.0 or later, which composer.json does not allow');
  if (needed.length > 0) return `it needs ${needed.join(', and ')}`;
  if (!hasMessenger) return "it needs Symfony Messenger. Run 'composer require symfony/messenger', then this again";
  if (outboxNamespace(workspace, service) === null)
    return `no 'autoload.psr-4' entry of composer.json covers '${outbox}'. Name a folder that one covers as 'outbox' of the service in outboxify.json`;
  return null;
}

const oldest = [
  ['symfony/messenger', 5, 4],
  ['symfony/framework-bundle', 5, 4],
  ['symfony/symfony', 5, 4],
  ['doctrine/orm', 2, 10],
  ['doctrine/dbal', 2, 13],
] as const;

function isBeforePhp8(workspace: Workspace, root: string): boolean {
  const manifest = toObject(parseLooseJson(workspace.read(joinPath(root, 'composer.json')) ?? ''));
  const constraint = toObject(toObject(manifest['config'])['platform'])['php'] ?? toObject(manifest['require'])['php'];
  if (typeof constraint !== 'string') return false;
  return constraint.split(/\|\|?/).every((range) => /^\s*[~^]?[57]\b|<\s*(?:7\b|8(?:\.0)*(?![.\d]))/.test(range));
}
