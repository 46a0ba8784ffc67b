import { nestModule, SQL_DRIVERS, type OrmFacts } from '../orm-facts.js';

export const drizzle: OrmFacts = {
  id: 'drizzle',
  platform: 'node',
  packages: ['drizzle-orm'],
  standsOn: SQL_DRIVERS,
  modules: ['drizzle-orm'],
  roots: /^Database$/,
  lazy: /^(?:Query|Select|RelationalQuery|Database)$/,
  reads: /^(?:select\w*|\$count)$/,
  local: /^(?:toSQL|getSQL|as|\$with|rollback)$/,
  unsupported: /^(?:batch|prepare|iterator|refreshMaterializedView)$/,
  connection: /\bdrizzle\(/,
  pool: /\bdrizzle\(/g,
  httpDriver: /^drizzle-orm\/(?:(?:neon|xata)-http|(?:pg|mysql|singlestore)-proxy):drizzle$/,
  ambient: /@nestjs-cls\/transactional/,
  makers: {
    mention: /drizzle-orm\/|nestjs-drizzle/,
    value: /^drizzle-orm\/(?:node-postgres|postgres-js|mysql2):drizzle$/,
    modules: [
      nestModule('DrizzlePGModule', null, '@knaadh/nestjs-drizzle-pg'),
      nestModule('DrizzlePostgresModule', null, '@knaadh/nestjs-drizzle-postgres'),
      nestModule('DrizzleMySqlModule', null, '@knaadh/nestjs-drizzle-mysql2'),
    ],
  },
  rollbackThrows: true,
};
