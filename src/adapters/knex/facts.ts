import { nestModule, SQL_DRIVERS, type OrmFacts } from '../orm-facts.js';

export const knex: OrmFacts = {
  id: 'knex',
  platform: 'node',
  packages: ['knex', 'objection', 'nest-knexjs'],
  importedAs: /knex(?!file)|objection|bookshelf/,
  standsOn: SQL_DRIVERS,
  hasOnlySearchPath: true,
  modules: ['knex', 'objection'],
  roots: /^(?:Knex|Knex\.QueryBuilder|Model|QueryBuilder)$/,
  sessions: /^Knex\.Transaction$/,
  lazy: /^(?:Knex\.QueryBuilder|QueryBuilder|Knex\.Raw)$/,
  reads: /^(?:\$?query|\$?relatedQuery|\$fetchGraph|raw|batchInsert)$/,
  local: /^(?:fromJson|toJSON|\$toJson|\$set|toSQL|toString|toQuery|ref|now)$/,
  unsupported: /^(?:stream|pipe|asCallback|truncate|destroy|transactionProvider|connection)$/,
  hooks: /^\$?(?:after|before)(?:Insert|Update|Delete)$/,
  readHooks: /^\$?(?:after|before)Find$/,
  connection: /\b[kK]nex\(|require\(['"]knex['"]\)\(/,
  pool: /\b[kK]nex\(\s*(?:\{|\w*[cC]onfig)|require\(['"]knex['"]\)\(/g,
  ambient: /@nestjs-cls\/transactional/,
  makers: {
    mention: /knex|nestjs-objection/,
    value: /^knex:(?:[kK]nex|default)$/,
    modules: [
      nestModule('KnexModule', 'getConnectionToken()', 'nest-knexjs'),
      nestModule('KnexModule', "getKnexConnectionToken('')", 'nestjs-knex'),
      nestModule('ObjectionModule', 'KNEX_CONNECTION', '@willsoto/nestjs-objection'),
    ],
  },
  probe: [/^(?:[(<]|\.(?:raw|table|from|batchInsert)\b|\.insert\b[^]*\.into\()/, ".raw('SELECT 1')"],
  isCallable: true,
  rebinding: /^(?:modify|connection|withUserParams)$/,
  passesTransactions: true,
  // These are Objection's.
  compound: /AndFetch|^\$?relatedQuery$/,
  buildsRawSql: true,
};
