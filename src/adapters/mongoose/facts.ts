import { nestModule, provided, type OrmFacts } from '../orm-facts.js';

export const mongoose: OrmFacts = {
  id: 'mongoose',
  platform: 'node',
  packages: ['mongoose', '@nestjs/mongoose', '@typegoose/typegoose'],
  standsOn: ['mongodb'],
  database: 'mongodb',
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
  makers: {
    mention: /[mM]ongoose/,
    value: /^mongoose:(?:createConnection|connect)$/,
    modules: [nestModule('MongooseModule', 'getConnectionToken()', '@nestjs/mongoose')],
  },
  transactionOption: 'session',
  hasActiveModels: true,
  hasCursors: true,
  hasUnfitHooks: true,
};
