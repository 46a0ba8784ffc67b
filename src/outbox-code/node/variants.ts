import { platformOf } from '../../adapters/orms.js';
import type { OrmId, ServiceConfig } from '../../core/config.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

type Stack = Pick<ServiceConfig, 'orm' | 'database'>;

/** These need the application's settings, so a relay of its own cannot open them. */
const NEEDS_APPLICATION: readonly unknown[] = ['mikro-orm', 'drizzle', 'prisma'] satisfies OrmId[];

/** Whether the runtime's package has a data layer for what the service reaches its database through. */
export function hasCodeFor({ orm }: Pick<ServiceConfig, 'orm'>): boolean {
  return orm !== null && platformOf({ orm }) === 'node';
}

/** The driver that a relay by itself reaches the database through, where the ORM needs the application's settings to be opened. Null: it goes through the ORM. */
export function relayDriver({ orm, database }: Stack): 'pg' | 'mysql2' | null {
  if (!NEEDS_APPLICATION.includes(orm)) return null;
  return database === 'postgresql' ? 'pg' : 'mysql2';
}

/** Returns the variant of the runtime's `relay/open-database` that a relay of its own starts from. */
export function openDatabaseTemplate(stack: Stack, mysqlDriver = 'mysql2'): string {
  const library = relayDriver(stack) ?? dataLayerOf(stack) ?? 'typeorm';
  if (library === 'typeorm') return 'outbox/relay/open-database.ts';
  const suffix = library === 'kysely' && stack.database !== 'postgresql' ? '-mysql' : '';
  return `outbox/relay/open-database.${library === 'mysql2' ? mysqlDriver : library}${suffix}.ts`;
}
