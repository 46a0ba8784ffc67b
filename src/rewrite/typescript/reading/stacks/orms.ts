/** What the rewrite knows about each ORM and database driver. `seams.ts` explains the fields. */
import type { OrmRewriter } from './seams.js';

/**
 * Builds the `provider` of an ORM whose Nest module offers its connection under `token`, which the package `from`
 * exports.
 */
function provided(module: RegExp, token: string, from: string): NonNullable<OrmRewriter['provider']> {
  return { module, source: { text: `find(${token})`, imports: [{ name: token.replace('()', ''), package: from }] } };
}

const typeorm: OrmRewriter = {
  id: 'typeorm',
  modules: ['typeorm'],
  roots: /^(?:Repository|EntityManager|DataSource|BaseEntity|\w+QueryBuilder)$/,
  sessions: /^QueryRunner$/,
  opensSession: /^createQueryRunner$/,
  local: /^(?:create|merge|hasId|getId|get\w*Repository|withRepository)$/,
  unsupported: /^(?:stream|clear|synchronize|initialize|destroy|useTransaction|cache)$/,
  hooks: /^(?:after|before)(?:Insert|Update|Remove|SoftRemove|Recover)$/i,
  readHooks: /^afterLoad$/i,
  connection: /\bnew DataSource\(/,
  provider: provided(/TypeOrmModule\.forRoot|@nestjs\/typeorm/, 'getDataSourceToken()', '@nestjs/typeorm'),
  pool: /\bnew DataSource\(|\bcreateConnection\(|TypeOrmModule\.forRoot/g,
  withoutTransactions: /\btype:\s*['"]mongodb['"]/,
  ambient: /typeorm-transactional|@nestjs-cls\/transactional/,
  injectors: { InjectRepository: 1, InjectDataSource: 0, InjectEntityManager: 0, InjectConnection: 0 },
};

const prisma: OrmRewriter = {
  id: 'prisma',
  modules: ['@prisma/client'],
  roots: /^(?:PrismaClient|Delegate)$/,
  lazy: /^(?:Delegate|PrismaClient)$/,
  local: /^\$on$/,
  unsupported: /^\$(?:connect|disconnect|extends|runCommandRaw)$/,
  lacksSavepointsOn: 'mysql',
  hooks: /^\$(?:use|allOperations)$/,
  connection: /\b(?:new|extends) PrismaClient\b/,
  pool: /\bdatasources\s*:|\bdatasourceUrl\b|\.\$extends\(/g,
  clientClass: 'PrismaClient',
  httpDriver: /^@prisma\/adapter-neon:PrismaNeonHttp$/i,
  ambient: /@nestjs-cls\/transactional/,
};

const sequelize: OrmRewriter = {
  id: 'sequelize',
  modules: ['sequelize'],
  roots: /^(?:Model|Sequelize)$/,
  sessions: /^Transaction$/,
  reads:
    /^(?:\$(?:get|count|has|set|add|remove|create)$|(?:get|count|has)(?!OwnProperty|Time$|DataValue|Attributes|TableName|Dialect)[A-Z])/,
  modelMethods:
    /^(?:find(?:All|One|ByPk|AndCountAll|OrCreate)|count|create|bulkCreate|upsert|update|destroy|restore|save|reload|(?:in|de)crement)$/,
  local: /^(?:build|set|get|toJSON|changed|previous|setDataValue|getDataValue|validate)$/,
  unsupported: /^(?:truncate|sync|drop|afterCommit|close)$/,
  hooks: /^(?:after|before)(?:Bulk)?(?:Create|Update|Save|Upsert|Destroy|Restore|Validate)$/i,
  readHooks: /^(?:after|before)Find$/i,
  connection: /\bnew Sequelize\(/,
  provider: provided(/@nestjs\/sequelize/, 'getConnectionToken()', '@nestjs/sequelize'),
  pool: /\bnew Sequelize\(|SequelizeModule\.forRoot/g,
  ambient: /\.useCLS\(/,
  injectors: { InjectModel: 1, InjectConnection: 0 },
};

const knex: OrmRewriter = {
  id: 'knex',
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
};

/** Bookshelf runs on Knex. `enlist` does not know its models, so its queries need a joined pool. */
const bookshelf: OrmRewriter = {
  ...knex,
  modules: ['bookshelf'],
  roots: /^Knex$/,
  reads: /^(?:fetch\w*|count|load|refresh)$/,
  local:
    /^(?:forge|get|set|unset|has|pick|omit|related|toJSON|serialize|previous\w*|hasChanged|isNew|clone|where|query)$/,
  unsupported: /^(?:stream|asCallback|nodeify)$/,
};

const drizzle: OrmRewriter = {
  id: 'drizzle',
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
};

const kysely: OrmRewriter = {
  id: 'kysely',
  modules: ['kysely'],
  roots: /^Kysely$/,
  reads: /^execute\w*$/,
  local: /^(?:compile|as)$/,
  unsupported: /^(?:stream|startTransaction|connection|destroy|setIsolationLevel|setAccessMode)$/,
  connection: /\b(?:new|extends) Kysely\b/,
  pool: /\bnew Kysely\b/g,
  httpDriver: /^kysely-neon:Neon(?:HTTP)?Dialect$/,
  ambient: /@nestjs-cls\/transactional/,
};

const mikroOrm: OrmRewriter = {
  id: 'mikro-orm',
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
};

const mongoose: OrmRewriter = {
  id: 'mongoose',
  modules: ['mongoose'],
  roots: /^(?:Model|Query)$/,
  lazy: /^Query$/,
  reads: /^populate$/,
  modelMethods:
    /^(?:save|create|insertMany|countDocuments|find(?:One|ById)(?:And(?:Update|Delete))?|(?:update|delete)(?:One|Many))$/,
  local: /^(?:set|get|toJSON|toObject|markModified|isModified|validate|validateSync)$/,
  unsupported: /^(?:cursor|watch|session|\$session|startSession|transaction|syncIndexes|createCollection)$/,
  joinable: /^\$?session$/,
  hooks: /^(?:pre|post):\w+$/,
  readHooks: /^(?:pre|post):(?:find|findOne|init)$/,
  provider: provided(/@nestjs\/mongoose/, 'getConnectionToken()', '@nestjs/mongoose'),
  global: {
    connects: /\bmongoose\)?\s*\.connect\(|\bconnect\b[^{}]*\}\s*(?:from |= require\()['"]mongoose['"]/,
    source: { text: 'mongoose.connection', imports: [{ name: 'mongoose', exported: 'default', package: 'mongoose' }] },
  },
  pool: /\bcreateConnection\(|\bmongoose\)?\.connect\(|MongooseModule\.forRoot|\.useDb\(/g,
  ambient: /transactionAsyncLocalStorage|@nestjs-cls\/transactional/,
  injectors: { InjectModel: 1, InjectConnection: 0 },
};

const mongodb: OrmRewriter = {
  id: 'mongodb',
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
};

const pg: OrmRewriter = {
  id: 'pg',
  modules: ['pg'],
  roots: /^Pool$/,
  sessions: /^PoolClient$/,
  opensSession: /^connect$/,
  reads: /^query$/,
  local: /^escape\w+$/,
  unsupported: /^(?:end|transact)$/,
  connection: /\bnew (?:pg\.)?Pool\(/,
  pool: /\bnew (?:pg\.)?Pool\(/g,
};

/** pg-promise runs on a pool of pg. `enlist` takes none of its objects, so its queries need a joined pool. */
const pgPromise: OrmRewriter = {
  ...pg,
  modules: ['pg-promise'],
  opensSession: /^(?:connect|task|taskIf)$/,
  tasks: /^task(?:If)?$/,
  reads: /^(?:query|none|one|oneOrNone|many|manyOrNone|any|result|multi|multiResult|map|each|func)$/,
  local: /^(?:done|insert|update|concat|sets|values|format)$/,
  unsupported: /^(?:end|stream|proc|sequence|page)$/,
};

const mysql2: OrmRewriter = {
  id: 'mysql2',
  modules: ['mysql2', 'mysql', 'mariadb'],
  roots: /^Pool$/,
  sessions: /^(?:Connection|PreparedStatementInfo)$/,
  opensSession: /^getConnection$/,
  reads: /^(?:query|execute)$/,
  local: /^(?:escape\w*|format|prepare|unprepare|close)$/,
  unsupported: /^(?:end|promise|stream|queryStream|importFile|destroy)$/,
  joinable: /^promise$/,
  connection: /\bcreatePool\(/,
  pool: /\bcreatePool\(/g,
};

export const ormRewriters: readonly OrmRewriter[] = [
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

export function findOrmRewriter(module: string): OrmRewriter | undefined {
  return ormRewriters.find(({ modules }) => modules.includes(module));
}
