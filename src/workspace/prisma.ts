import { databaseTypes, type Database } from './data-source.js';
import { filesIn, type Workspace } from './workspace.js';

/** What a schema of Prisma says of its datasource, without comments; null: it has none. */
export function datasourceIn(text: string): string | null {
  return /^\s*datasource\s+\w+\s*\{([^}]*)\}/m.exec(text)?.[1]?.replace(/\/\/[^\n]*/g, '') ?? null;
}

/** As the datasource names it: `postgresql`. */
export function providerIn(datasource: string): string | null {
  return /\bprovider\s*=\s*"([^"]+)"/.exec(datasource)?.[1] ?? null;
}

/** The database of a service's schema: Prisma brings its own driver, so that the packages don't tell. Null: there is none, or several differ. */
export function prismaDatabase(workspace: Workspace, root: string): Database | null {
  const datasources = filesIn(workspace, root)
    .filter((file) => file.endsWith('.prisma'))
    .flatMap((file) => datasourceIn(workspace.read(file) ?? '') ?? []);
  const [provider, other] = new Set(datasources.map(providerIn));
  return other === undefined ? (databaseTypes[provider ?? ''] ?? null) : null;
}
