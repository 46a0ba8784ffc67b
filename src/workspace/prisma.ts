import type { ServiceConfig } from '../core/config.js';
import { namedDatabase } from './compose.js';
import { databaseTypes, type Database } from './data-source.js';
import { findManifests } from './manifests.js';
import { isInFolder, isOfTests, joinPath } from './paths.js';
import { narrowSchemas } from './prisma-choice.js';
import { filesIn, type Workspace } from './workspace.js';

/** What a schema of Prisma says of its datasource, without comments; null: it has none. */
export function datasourceIn(text: string): string | null {
  return /^\s*datasource\s+\w+\s*\{([^}]*)\}/m.exec(text)?.[1]?.replace(/\/\/[^\n]*/g, '') ?? null;
}

/** As the datasource names it: `postgresql`. */
export function providerIn(datasource: string): string | null {
  return /\bprovider\s*=\s*"([^"]+)"/.exec(datasource)?.[1] ?? null;
}

/** The database of a service's schema: Prisma brings its own driver, so that the packages don't tell. Null: there is none, or nothing tells which of several. */
export function prismaDatabase(workspace: Workspace, root: string): Database | null {
  const databasesOf = (schemas: readonly string[]): readonly (Database | null)[] => [
    ...new Set(
      schemas.map((file) => databaseTypes[providerIn(datasourceIn(workspace.read(file) ?? '') ?? '') ?? ''] ?? null),
    ),
  ];
  const schemas = datasourcesFor(workspace, root);
  const all = databasesOf(schemas);
  if (all.length < 2) return all[0] ?? null;
  const named = namedDatabase(workspace, root);
  const likely = databasesOf(narrowSchemas(workspace, root, schemas));
  if (likely.length === 1) return likely[0] ?? null;
  return likely.includes(named) ? named : null;
}

export const PRISMA_ON_MONGODB =
  "The service reaches MongoDB through Prisma. 'scan' and 'check' work, but an outbox on MongoDB needs Mongoose or the MongoDB driver.";

const MONGODB_SETTING = /\btype\s*:\s*['"]mongodb['"]|['"]@mikro-orm\/mongodb['"]/;

/** Whether an ORM is connected to MongoDB: Prisma by each of its schemas, another one by a setting in the code. */
export function isOnMongodb(workspace: Workspace, { root, orm }: Pick<ServiceConfig, 'root' | 'orm'>): boolean {
  if (orm !== 'prisma') return hasSetting(workspace, root, MONGODB_SETTING);
  const providers = datasourcesFor(workspace, root).map((file) =>
    providerIn(datasourceIn(workspace.read(file) ?? '') ?? ''),
  );
  return providers.length > 0 && providers.every((provider) => provider === 'mongodb');
}

/** Whether a script or a Prisma schema of a service, tests aside, has a setting. */
export function hasSetting(workspace: Workspace, root: string, setting: RegExp): boolean {
  return filesIn(workspace, root).some(
    (file) => /\.(?:[cm]?[jt]s|prisma)$/.test(file) && !isOfTests(file) && setting.test(workspace.read(file) ?? ''),
  );
}

export function hasPrismaSchema(workspace: Workspace, root: string): boolean {
  return datasourcesFor(workspace, root).length > 0;
}

/** Returns the files with a datasource: the service's own, else those of the packages that it depends on, else those in the nearest folder above it or its `prisma/`. */
function datasourcesFor(workspace: Workspace, root: string): readonly string[] {
  const schemas = filesIn(workspace, '.').filter((file) => file.endsWith('.prisma'));
  const among = (isNear: (file: string) => boolean): readonly string[] =>
    schemas.filter((file) => isNear(file) && datasourceIn(workspace.read(file) ?? '') !== null);
  // A service may hold other schemas as data.
  let found = among((file) => isInFolder(file, joinPath(root, 'prisma')) || generatesInto(workspace, file, root));
  if (found.length === 0) found = among((file) => isInFolder(file, root));
  if (found.length === 0) {
    const libraries = librariesOf(workspace, root);
    found = among((file) => !isOfTests(file) && libraries.some((library) => isInFolder(file, library)));
  }
  for (let folder = root; found.length === 0 && folder !== '.' && !folder.startsWith('..');) {
    const above = joinPath(folder, '..');
    found = among((file) => joinPath(file, '..') === above || isInFolder(file, joinPath(above, 'prisma')));
    folder = above;
  }
  return found;
}

/** Whether a schema outside a folder has its client generated into that folder. */
export function generatesInto(workspace: Workspace, schema: string, root: string): boolean {
  const outputs = isInFolder(schema, root)
    ? []
    : (workspace.read(schema) ?? '').matchAll(/^\s*output\s*=\s*"([^"]+)"/gm);
  return [...outputs].some(([, output = '']) => isInFolder(joinPath(schema, '..', output), root));
}

/** Returns the folders of the project's packages that a service depends on, directly or through others. */
export function librariesOf(workspace: Workspace, root: string): readonly string[] {
  const manifests = findManifests(workspace);
  // The loop also visits the packages that it adds.
  const reached = new Set(manifests.filter((manifest) => manifest.root === root));
  for (const { dependencies } of reached)
    for (const other of manifests) if (other.root !== '.' && dependencies.has(other.name ?? '')) reached.add(other);
  return [...reached].map((manifest) => manifest.root);
}

/** Whether `prisma generate` wrote a file. Older versions add no header, but copy their runtime next to the client. */
export function isPrismaClientFile(workspace: Workspace, file: string): boolean {
  const hasMark = /This is code generated by Prisma|^const PrismaClient = getPrismaClient\(/m.test(
    workspace.read(file) ?? '',
  );
  return hasMark || workspace.read(joinPath(file, '../runtime/index-browser.js')) !== null;
}
