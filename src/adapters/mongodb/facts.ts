import type { OrmFacts } from '../orm-facts.js';

export const mongodb: OrmFacts = {
  id: 'mongodb',
  platform: 'node',
  packages: ['mongodb'],
  database: 'mongodb',
  modules: ['mongodb'],
  roots: /^(?:Collection|Db)$/,
  lazy: /^FindCursor$/,
  modelMethods:
    /^(?:(?:insert|update|delete)(?:One|Many)|replaceOne|bulkWrite|countDocuments|findOne(?:And(?:Update|Replace|Delete))?)$/,
  local: /^(?:collection|db)$/,
  unsupported:
    /^(?:stream|watch|forEach|next|hasNext|startSession|withSession|withTransaction|createIndex\w*|drop\w*)$/,
  connection: /\bnew MongoClient\(/,
  pool: /\bnew MongoClient\(|\bMongoClient\.connect\(/g,
  makers: { mention: /mongodb/, value: /^mongodb:MongoClient$/, promise: /^mongodb:connect$/ },
  reachesClientSince: 4,
  transactionOption: 'session',
  hasCursors: true,
};
