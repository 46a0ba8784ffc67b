import type { Builder } from './builder.js';
import { knexBuilder, laravelBuilder } from './knex.js';
import { kyselyBuilder } from './kysely.js';
import { nodePgMigrateBuilder } from './node-pg-migrate.js';
import { phpSchemaBuilder } from './php-schema.js';
import { sequelizeBuilder } from './sequelize.js';
import { typeormBuilder } from './typeorm.js';

/** By what a migration has in its text. The first one counts: a migration is for one tool. */
const builders: readonly { readonly isOne: RegExp; readonly builder: Builder }[] = [
  { isOne: /^<\?php[^]*\b(?:Illuminate\\|Schema::|Blueprint\b)/, builder: laravelBuilder },
  { isOne: /^<\?php/, builder: phpSchemaBuilder },
  { isOne: /\bpgm\b|node-pg-migrate/, builder: nodePgMigrateBuilder },
  {
    isOne: /\bQueryRunner\b|\bMigrationInterface\b|\bnew\s+Table(?:Index|Column|Unique)?\s*\(/,
    builder: typeormBuilder,
  },
  {
    isOne:
      /query_?interface|\bSequelize\b|\bDataTypes?\b|db-migrate|\bdbm\b|\b_meta\b|\bdb\.(?:runSql|(?:add|remove|change)(?:Column|Index))\b/i,
    builder: sequelizeBuilder,
  },
  { isOne: /\bkysely\b|\bdb\s*\.\s*schema\b|\.execute\(\s*\)/i, builder: kyselyBuilder },
  { isOne: /\bknex\b/i, builder: knexBuilder },
];

/** `helpers`: the texts of what it imports, for a migration that says nothing itself. */
export function builderFor(text: string, helpers = ''): Builder {
  const find = (where: string): Builder | undefined => builders.find(({ isOne }) => isOne.test(where))?.builder;
  return find(text) ?? find(helpers) ?? knexBuilder;
}
