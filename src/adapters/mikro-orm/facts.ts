import { nestModule, provided, SQL_DRIVERS, type OrmFacts } from '../orm-facts.js';

export const mikroOrm: OrmFacts = {
  id: 'mikro-orm',
  platform: 'node',
  packages: [
    '@mikro-orm/core',
    '@mikro-orm/nestjs',
    '@mikro-orm/postgresql',
    '@mikro-orm/mysql',
    '@mikro-orm/mariadb',
    '@mikro-orm/sqlite',
  ],
  standsOn: [...SQL_DRIVERS, 'mongodb', 'knex', 'kysely'],
  declaresTables: true,
  modules: ['@mikro-orm/core'],
  roots: /^(?:EntityManager|EntityRepository)$/,
  local: /^(?:create|assign|merge|map|getReference|getRepository|persist|remove|clear)$/,
  unsupported: /^(?:fork|begin|commit|rollback|stream|getConnection|getKnex)$/,
  hooks: /^(?:after|before|on)(?:Create|Update|Delete|Upsert|Flush)$/i,
  readHooks: /^onLoad$/i,
  provider: provided(/@mikro-orm\/nestjs/, 'MikroORM', '@mikro-orm/core'),
  pool: /\bMikroORM\.init(?:Sync)?\b|\bnew MikroORM\b|MikroOrmModule\.forRoot/g,
  ambient: /@Transactional\(/,
  injectors: { InjectRepository: 1, InjectEntityManager: 0 },
  makers: {
    mention: /MikroO/,
    value: /^@mikro-orm\/\w+:(?:initSync|MikroORM)$/,
    promise: /^@mikro-orm\/\w+:init$/,
    modules: [nestModule('MikroOrmModule', 'MikroORM', '@mikro-orm/core')],
  },
  hasUnitOfWork: true,
  hasSubscribers: true,
};
