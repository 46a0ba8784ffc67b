import type { OrmId, ServiceConfig } from '../../core/config.js';
import { hasTemplate } from '../common/files.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

type Database = NonNullable<ServiceConfig['database']>;
type Stack = Pick<ServiceConfig, 'orm' | 'database'>;

/** Per ORM or driver, how `database.ts` hands its transaction on, and how a relay that stands by itself opens the database, where there is one. One that is missing has no code yet. */
const byOrm: Readonly<
  Partial<Record<OrmId, { readonly database: string; readonly open?: (database: Database) => string }>>
> = {
  typeorm: { database: 'database.ts', open: () => 'open-database.ts' },
  'mikro-orm': { database: 'database.mikro-orm.ts' },
  drizzle: { database: 'database.drizzle.ts' },
  prisma: { database: 'database.prisma.ts' },
  sequelize: { database: 'database.sequelize.ts', open: () => 'open-database.sequelize.ts' },
  kysely: {
    database: 'database.kysely.ts',
    open: (database) => (database === 'postgresql' ? 'open-database.kysely.ts' : 'open-database.kysely-mysql.ts'),
  },
  knex: { database: 'database.knex.ts', open: () => 'open-database.knex.ts' },
  pg: { database: 'database.pg.ts', open: () => 'open-database.pg.ts' },
  mysql2: { database: 'database.mysql2.ts', open: () => 'open-database.mysql2.ts' },
  mongoose: { database: 'database.mongoose.ts', open: () => 'open-database.mongoose.ts' },
  mongodb: { database: 'database.mongodb.ts', open: () => 'open-database.mongodb.ts' },
};

/** The variant of `rows.ts`, that of the outbox and that of the relay. */
const byDatabase: Readonly<Record<Database, string>> = {
  postgresql: 'rows.ts',
  mysql: 'rows.mysql.ts',
  mariadb: 'rows.mysql.ts',
  sqlite: 'rows.sqlite.ts',
  mongodb: 'rows.mongodb.ts',
};

/** Whether there is code for what the service reaches its database through. */
export function hasCodeFor({ orm }: Pick<ServiceConfig, 'orm'>): boolean {
  return orm !== null && byOrm[orm] !== undefined;
}

/** Whether the code of `withOutbox` exists for the service's ORM. */
export function hasScopeFor(stack: Stack): boolean {
  return hasCodeFor(stack) && hasTemplate(`outbox/${variantOf('driver.ts', stack)}`);
}

/** The driver that a relay by itself reaches the database through, where the ORM needs the application's settings to be opened. Null: it goes through the ORM. */
export function relayDriver({ orm, database }: Stack): 'pg' | 'mysql2' | null {
  const variants = orm === null ? undefined : byOrm[orm];
  return variants === undefined || variants.open !== undefined ? null : database === 'postgresql' ? 'pg' : 'mysql2';
}

/** Of a file that differs per ORM or database, the one for this service; the name itself for any other. */
export function variantOf(name: string, stack: Stack): string {
  const [orm, database] = [dataLayerOf(stack), stack.database];
  const variants = byOrm[orm ?? 'typeorm'];
  switch (name) {
    case 'rows.ts':
      return byDatabase[database ?? 'postgresql'];
    case 'recovery/rows.ts':
      return `recovery/${byDatabase[database ?? 'postgresql']}`;
    case 'note-rows.ts':
      return `note-${byDatabase[database ?? 'postgresql']}`;
    case 'claim-rows.ts':
      return database === 'sqlite' ? name : `claim-${byDatabase[database ?? 'postgresql']}`;
    case 'insert-guard.ts':
    case 'read-back.ts':
    case 'stored-events.ts':
      return database === 'sqlite' ? name : byDatabase[database ?? 'postgresql'].replace('rows', name.slice(0, -3));
    case 'listen.ts':
      return database === 'mongodb' ? 'listen.mongodb.ts' : name;
    case 'database.ts':
      return variants?.database ?? name;
    case 'driver.ts':
    case 'libraries.ts':
    case 'check/open.ts':
      return orm === null || orm === 'typeorm' ? name : name.replace(/ts$/, `${orm}.ts`);
    case 'check/tables.ts':
      return database === 'mongodb' ? 'check/tables.mongodb.ts' : name;
    case 'run.ts':
      return database === 'mongodb' ? 'run.mongodb.ts' : name;
    case 'join.ts':
      if (orm === null || orm === 'typeorm') return name;
      return hasTemplate(`outbox/join.${orm}.ts`) ? `join.${orm}.ts` : 'join.pool.ts';
    case 'pool/client.ts':
      return database === 'mysql' || database === 'mariadb' ? 'pool/client.mysql.ts' : name;
    case 'open-database.ts':
      return variants?.open?.(database ?? 'postgresql') ?? name;
    default:
      return name;
  }
}
