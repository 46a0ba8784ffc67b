// The oldest versions that the generated code runs on. docs/stacks.md has them as a table.
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { formatVersion, isBefore, type Version } from '../../core/version-range.js';
import { findNodeVersions } from '../../workspace/node-version.js';
import { findRange } from '../../workspace/ranges.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import { findDependencyVersion, findVersion, type FoundVersion } from '../../workspace/versions.js';
import { whileUnchanged } from '../../workspace/while-unchanged.js';
import type { Workspace } from '../../workspace/workspace.js';
import { outboxLanguage } from '../common/language.js';

type Stack = Pick<ServiceConfig, 'root' | 'orm' | 'database'>;

interface Floor {
  readonly name: string;
  readonly oldest: Version;
  /** The data layers or databases for which it counts. Missing: all. */
  readonly usedBy?: readonly string[];
}

const floors: readonly Floor[] = [
  { name: 'pg', oldest: [7, 0], usedBy: ['postgresql'] },
  { name: 'mysql', oldest: [2, 0], usedBy: ['mysql', 'mariadb'] },
  { name: 'mariadb', oldest: [2, 0], usedBy: ['mysql2'] },
  { name: 'knex', oldest: [0, 20], usedBy: ['knex'] },
  { name: 'objection', oldest: [2, 0], usedBy: ['knex'] },
  { name: 'sequelize', oldest: [4, 0], usedBy: ['sequelize'] },
  { name: 'typeorm', oldest: [0, 2, 25], usedBy: ['typeorm'] },
  // A connection hands out its client since then.
  { name: 'mongoose', oldest: [5, 10], usedBy: ['mongoose'] },
  { name: 'mongodb', oldest: [3, 6], usedBy: ['mongodb'] },
  { name: 'bull', oldest: [3, 0] },
  { name: 'amqplib', oldest: [0, 5] },
  { name: 'aws-sdk', oldest: [2, 0] },
];

/** These run on Bluebird before the given version. */
const usersOfBluebird: Readonly<Record<string, Version>> = { sequelize: [6, 0], knex: [0, 21], bookshelf: [2, 0] };

export const findOldLibraries = whileUnchanged((workspace: Workspace, service: Stack): Reason[] => {
  const { root, database } = service;
  const applies = ({ usedBy }: Floor): boolean =>
    usedBy?.some((each) => each === dataLayerOf(service) || each === database) ?? true;
  const messages = floors
    .filter(applies)
    .flatMap(({ name, oldest }) => askForUpgrade(name, oldest, findDependencyVersion(workspace, root, name)));
  const oldestBluebird = findOldestBluebird(workspace, root);
  if (oldestBluebird !== null)
    messages.push(...askForUpgrade('bluebird', oldestBluebird, findVersion(workspace, root, 'bluebird')));
  return messages.map((message) => ({ code: 'database-unsupported', message }));
});

/** An ORM that runs on Bluebird needs its `asyncHooks`. For the service's own code, the runtime can make up for them. */
function findOldestBluebird(workspace: Workspace, root: string): Version | null {
  if (Object.entries(usersOfBluebird).some(([name, until]) => isOlder(workspace, root, name, until))) return [3, 7];
  return findRange(workspace, root, 'bluebird') === null ? null : [3, 0];
}

/** Whether a service depends on a package, and can only have it in a version before this one. */
export function isOlder(workspace: Workspace, root: string, name: string, version: Version): boolean {
  const found = findDependencyVersion(workspace, root, name);
  return found !== null && isBefore(found.highest, version);
}

function askForUpgrade(name: string, oldest: Version, found: FoundVersion | null): string[] {
  if (found === null || !isBefore(found.highest, oldest)) return [];
  const needed = `${name} ${formatVersion(oldest)} or later`;
  return [
    `The generated code needs ${needed}, and '${found.file}' has ${formatVersion(found.highest)}. Upgrade it first.`,
  ];
}

/** Returns the upgrades of Node and TypeScript that a service needs. */
export function findOldPlatform(workspace: Workspace, service: Stack & Pick<ServiceConfig, 'outbox'>): Reason[] {
  const { root } = service;
  const ofNode = findNodeVersions(workspace, root).flatMap((found) =>
    askForUpgrade('Node', findOldestNode(service, found.lowest), found),
  );
  const isTyped = outboxLanguage(workspace, service) === 'ts';
  const compiler = isTyped ? findDependencyVersion(workspace, root, 'typescript') : null;
  const messages = [...ofNode, ...askForUpgrade('typescript', [3, 8], compiler)];
  return messages.map((message) => ({ code: 'old-compiler', message }));
}

/** Warns if only `engines` names a Node, and allows one that is too old. */
export function findOpenNodeRange(workspace: Workspace, service: Stack): Reason[] {
  const [found, ...others] = findNodeVersions(workspace, service.root);
  if (found === undefined || others.length > 0 || !found.file.endsWith('package.json')) return [];
  const oldest = findOldestNode(service, found.lowest);
  if (!isBefore(found.lowest, oldest)) return [];
  const message = `'${found.file}' allows Node ${formatVersion(found.lowest)}, and the generated code needs ${formatVersion(oldest)} or later. Check which one the service runs on before you deploy.`;
  return [{ code: 'untried-version', message }];
}

/** Their queries start when they are awaited, and Node kept the async context for that only from 12.19 and 14.5 on. */
const lazyDataLayers: readonly unknown[] = ['knex', 'mikro-orm', 'mongoose', 'prisma', 'drizzle'];

function findOldestNode({ orm }: Stack, [major]: Version): Version {
  const isLazy = lazyDataLayers.includes(orm);
  if (major <= 12) return isLazy ? [12, 19] : [12, 17];
  return isLazy ? [14, 5] : [13, 10];
}
