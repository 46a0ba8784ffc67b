import type { ExternalName, StackAdapter } from '../adapter.js';

const WRITES = [
  'insertOne',
  'insertMany',
  'insert',
  'updateOne',
  'updateMany',
  'update',
  'replaceOne',
  'deleteOne',
  'deleteMany',
  'remove',
  'bulkWrite',
  'findOneAndUpdate',
  'findOneAndReplace',
  'findOneAndDelete',
  'findAndModify',
  'save',
  'upsert',
];
const READS = ['find', 'findOne', 'countDocuments', 'estimatedDocumentCount', 'count', 'distinct'];

const COLLECTION: readonly ExternalName[] = ['mongodb:Collection'];
/** Of mongojs and Mongoist: a collection is a member. */
const BY_NAME = 'mongojs:Database';

/**
 * The MongoDB driver, 3 to 7. Facts from its typings: an operation takes part in a transaction when it is given the session. Also mongojs, Mongoist and Papr, whose collections and models have the
 * same calls (`lib/collection.js` of the first two, `esm/model.d.ts` of the third).
 * @see https://www.mongodb.com/docs/drivers/node/current/
 */
const mongodb = {
  name: 'mongodb',
  enablers: ['mongodb', 'mongodb-legacy', 'mongojs', 'mongoist', 'papr'],
  database: 'mongodb',
  unmistakable: [
    'insertOne',
    'updateOne',
    'replaceOne',
    'deleteOne',
    'findOneAndUpdate',
    'findOneAndReplace',
    'findOneAndDelete',
    'bulkWrite',
    'insertMany',
    'deleteMany',
    'updateMany',
  ],
  types: {
    'mongodb:MongoClient': {
      members: { 'connect()': 'this', 'db()': 'mongodb:Db', 'startSession()': 'mongodb:ClientSession' },
      identityOf: ['startSession'],
      callbacks: ['connect'],
      gives: { withSession: 'mongodb:ClientSession' },
    },
    'mongodb:Db': {
      members: { 'collection()': 'mongodb:Collection', 'createCollection()': 'mongodb:Collection' },
      targetOf: ['collection', 'createCollection'],
      callbacks: ['collection', 'createCollection'],
    },
    'mongodb:Collection': {
      members: {
        'find()': 'mongodb:FindCursor',
        'initializeOrderedBulkOp()': 'mongodb:BulkOperation',
        'initializeUnorderedBulkOp()': 'mongodb:BulkOperation',
      },
      callbacks: [...WRITES, ...READS],
    },
    [BY_NAME]: {
      members: { 'collection()': 'mongodb:Collection' },
      targetOf: ['collection'],
      anyMember: 'mongodb:Collection',
    },
    'papr:Papr': { members: { 'model()': 'mongodb:Collection' }, targetOf: ['model'] },
    'mongodb:FindCursor': { members: {}, fluent: true, isQuery: true },
    'mongodb:BulkOperation': { members: {}, fluent: true },
  },
  aliases: {
    'mongodb:MongoClient.default': 'mongodb:MongoClient',
    'papr:Model': 'mongodb:Collection',
    'papr:default': 'papr:Papr',
    'papr:*': 'papr:Papr',
    ...Object.fromEntries(
      ['MongoClient', 'Db', 'Collection', 'ClientSession'].map(
        (name) => [`mongodb-legacy:${name}`, `mongodb:${name}`] as const,
      ),
    ),
  },
  functions: {
    'mongodb:MongoClient.connect': 'mongodb:MongoClient',
    'mongodb-legacy:MongoClient.connect': 'mongodb:MongoClient',
    ...Object.fromEntries(
      ['mongojs', 'mongoist']
        .flatMap((module) => [`${module}:default`, `${module}:*`])
        .map((name) => [name, BY_NAME] as const),
    ),
  },
  // A name or an address of a database, and no collection.
  madeFor: Object.fromEntries(
    ['mongojs', 'mongoist']
      .flatMap((module) => [`${module}:default`, `${module}:*`])
      .map((name) => [name, []] as const),
  ),
  effects: [
    {
      effect: 'write',
      on: COLLECTION,
      joins: 'session',
      call: WRITES,
    },
    { effect: 'write', on: ['mongodb:BulkOperation'], call: ['execute'], joins: 'session' },
    { effect: 'read', on: COLLECTION, call: READS, many: ['find'], one: ['findOne'] },
    { effect: 'write', on: COLLECTION, call: ['aggregate'], stages: ['$out', '$merge'], joins: 'session' },
    { effect: 'write', on: ['mongodb:MongoClient'], call: ['bulkWrite'], joins: 'session' },
    {
      effect: 'write',
      on: ['mongodb:Db'],
      call: ['command'],
      stages: ['insert', 'update', 'delete', 'findAndModify', 'findandmodify', 'bulkWrite'],
      joins: 'session',
    },
  ],
  transactions: [
    { style: 'session', on: ['mongodb:ClientSession'], call: ['withTransaction'] },
    {
      style: 'imperative',
      on: ['mongodb:ClientSession'],
      open: 'startTransaction',
      commit: 'commitTransaction',
      rollback: 'abortTransaction',
    },
  ],
} satisfies StackAdapter;

export default mongodb;
