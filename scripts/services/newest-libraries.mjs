// The newest major version of each database library, and of the broker's client. Prisma has its own folder.
import path from 'node:path';
import { installKept } from './npm-packages.mjs';

const packages = [
  '@mikro-orm/core@7.2.16',
  '@mikro-orm/postgresql@7.2.16',
  'bullmq@6.9.0',
  'drizzle-orm@0.45.4',
  'ioredis@6.2.0',
  'knex@3.3.0',
  'kysely@0.29.10',
  'mariadb@3.5.5',
  'mongodb@8.0.0',
  'mongoose@9.14.2',
  'mysql2@3.27.0',
  'objection@4.4.3',
  'pg@8.23.1',
  'postgres@4.4.0',
  'sequelize@6.37.8',
  'typeorm@1.1.4',
];

/** Returns the folder of the packages. */
export async function findNewestLibraries() {
  return { url: path.join(await installKept(packages), 'node_modules'), stop: async () => {} };
}
