import type { OrmId } from '../core/config.js';
import { bookshelf } from './bookshelf/facts.js';
import { doctrine } from './doctrine/facts.js';
import { drizzle } from './drizzle/facts.js';
import { knex } from './knex/facts.js';
import { kysely } from './kysely/facts.js';
import { mikroOrm } from './mikro-orm/facts.js';
import { mongodb } from './mongodb/facts.js';
import { mongoose } from './mongoose/facts.js';
import { mysql2 } from './mysql/facts.js';
import type { OrmFacts, OrmProjectFacts } from './orm-facts.js';
import { pg } from './pg/facts.js';
import { pgPromise } from './pg-promise/facts.js';
import { prisma } from './prisma/facts.js';
import { sequelize } from './sequelize/facts.js';
import { typeorm } from './typeorm/facts.js';

/** The values of a service's `orm`. */
export const orms: Readonly<Record<OrmId, OrmProjectFacts>> = {
  typeorm,
  'mikro-orm': mikroOrm,
  prisma,
  sequelize,
  drizzle,
  kysely,
  knex,
  pg,
  mysql2,
  mongoose,
  mongodb,
  doctrine,
};

/** The libraries whose queries the rewrite reads. One that runs on another has that one's id, and follows it. */
export const ormRewriters: readonly OrmFacts[] = [
  typeorm,
  prisma,
  sequelize,
  knex,
  bookshelf,
  drizzle,
  kysely,
  mikroOrm,
  mongoose,
  mongodb,
  pg,
  pgPromise,
  mysql2,
];

/** Returns the facts of a service's ORM, or of the one that a finding names. They are empty for any other name. */
export function factsOf(orm: string | null | undefined): Partial<OrmFacts> {
  return orm != null && Object.hasOwn(orms, orm) ? orms[orm as OrmId] : {};
}

export function findOrmRewriter(module: string): OrmFacts | undefined {
  return ormRewriters.find(({ modules }) => modules.includes(module));
}

/** A service without a known ORM is one of Node. */
export function platformOf({ orm }: { readonly orm?: OrmId | null }): OrmProjectFacts['platform'] {
  return factsOf(orm).platform ?? 'node';
}
