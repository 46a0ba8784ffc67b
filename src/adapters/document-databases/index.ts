import type { ExternalName, StackAdapter } from '../adapter.js';

const [CLUSTER, BUCKET, COLLECTION, ATTEMPT] = [
  'couchbase:Cluster',
  'couchbase:Bucket',
  'couchbase:Collection',
  'couchbase:TransactionAttemptContext',
] as const;
const [OTTOMAN, MODEL] = ['ottoman:Ottoman', 'ottoman:Model'] as const;
const [SERVER, COUCHDB, POUCHDB] = ['nano:ServerScope', 'nano:DocumentScope', 'pouchdb:Database'] as const;
const [ARANGO, ARANGO_COLLECTION] = ['arangojs:Database', 'arangojs:DocumentCollection'] as const;
const [RETHINK, TABLE] = ['rethinkdb:R', 'rethinkdb:Table'] as const;
const [MONK, MONK_COLLECTION] = ['monk:IMonkManager', 'monk:ICollection'] as const;
const NEDB = 'nedb:Datastore';
const FILES = ['nedb', 'nedb-promises', '@seald-io/nedb'] as const;
const POUCHES = ['pouchdb', 'pouchdb-core', 'pouchdb-node'] as const;

const COUCHBASE_WRITES = ['insert', 'upsert', 'replace', 'remove', 'mutateIn'];
const COUCHDB_WRITES = ['insert', 'destroy', 'bulk', 'atomic', 'updateWithHandler'];
const POUCHDB_WRITES = ['put', 'post', 'remove', 'bulkDocs', 'putAttachment', 'removeAttachment'];
const NEDB_WRITES = [
  'insert',
  'insertOne',
  'insertMany',
  'update',
  'updateOne',
  'updateMany',
  'remove',
  'removeOne',
  'removeMany',
  'deleteOne',
  'deleteMany',
];
const MONK_WRITES = ['insert', 'update', 'remove', 'findOneAndUpdate', 'findOneAndDelete', 'bulkWrite'];

const named = (
  modules: readonly string[],
  names: readonly string[],
  type: ExternalName,
): Readonly<Record<ExternalName, ExternalName>> =>
  Object.fromEntries(modules.flatMap((module) => names.map((name) => [`${module}:${name}`, type] as const)));

/**
 * Databases of documents. Facts from the typings of `couchbase` (`collection.d.ts`, `transactions.d.ts`; `openBucket` is that of its second version), `ottoman`, `nano`,
 * `@types/pouchdb-core`, `arangojs`, `@types/rethinkdb`, `monk` and `nedb-promises`. A query of RethinkDB runs when it is told to: `r.table('orders').insert(order).run(connection)`.
 * @see https://docs.couchbase.com/nodejs-sdk/current/howtos/kv-operations.html
 */
const documentDatabases = {
  name: 'document-databases',
  enablers: [
    'couchbase',
    'ottoman',
    'nano',
    ...POUCHES,
    'arangojs',
    'rethinkdb',
    'rethinkdb-ts',
    'rethinkdbdash',
    'monk',
    ...FILES,
  ],
  types: {
    [CLUSTER]: {
      members: { 'bucket()': BUCKET, 'openBucket()': BUCKET, 'transactions()': 'couchbase:Transactions' },
      callbacks: ['query'],
    },
    [BUCKET]: {
      members: { 'scope()': 'this', 'collection()': COLLECTION, 'defaultCollection()': COLLECTION },
      targetOf: ['collection'],
      callbacks: [...COUCHBASE_WRITES, 'query'],
    },
    [COLLECTION]: { members: {}, callbacks: COUCHBASE_WRITES },
    [OTTOMAN]: {
      members: { 'model()': MODEL, 'getModel()': MODEL, cluster: CLUSTER },
      targetOf: ['model', 'getModel'],
    },
    [MODEL]: { members: {}, isEntity: true, collects: { '': MODEL } },
    [SERVER]: { members: { db: 'this', 'use()': COUCHDB, 'scope()': COUCHDB }, targetOf: ['use', 'scope'] },
    [COUCHDB]: { members: { attachment: 'this', multipart: 'this' }, callbacks: COUCHDB_WRITES },
    [POUCHDB]: { members: {}, callbacks: POUCHDB_WRITES },
    [ARANGO]: {
      members: {
        'database()': 'this',
        ...Object.fromEntries(
          ['collection', 'edgeCollection', 'createCollection', 'createEdgeCollection'].map(
            (name) => [`${name}()`, ARANGO_COLLECTION] as const,
          ),
        ),
      },
      targetOf: ['collection', 'edgeCollection', 'createCollection', 'createEdgeCollection'],
    },
    [RETHINK]: { members: { 'db()': 'this', 'table()': TABLE }, targetOf: ['table'] },
    [TABLE]: { members: {}, fluent: true, isQuery: true, callbacks: ['run'] },
    [NEDB]: { members: {}, callbacks: NEDB_WRITES },
    [MONK]: { members: { 'get()': MONK_COLLECTION, 'create()': MONK_COLLECTION }, targetOf: ['get', 'create'] },
    [MONK_COLLECTION]: { members: {}, callbacks: MONK_WRITES },
  },
  aliases: {
    'couchbase:Scope': BUCKET,
    'ottoman:IModel': MODEL,
    'ottoman:ModelTypes': MODEL,
    'ottoman:Document': MODEL,
    'ottoman:IDocument': MODEL,
    ...named(POUCHES, ['default', '*', 'Database', 'default.Database'], POUCHDB),
    'arangojs:Collection': ARANGO_COLLECTION,
    'arangojs:EdgeCollection': ARANGO_COLLECTION,
    ...named(FILES, ['default', '*', 'Datastore'], NEDB),
    'rethinkdb:Db': RETHINK,
    'rethinkdb-ts:R': RETHINK,
    'rethinkdb-ts:RTable': TABLE,
  },
  exported: { 'rethinkdb-ts:r': RETHINK, 'rethinkdb:r': RETHINK },
  functions: {
    'couchbase:connect': CLUSTER,
    'couchbase:Cluster.connect': CLUSTER,
    'ottoman:model': MODEL,
    'ottoman:getModel': MODEL,
    'ottoman:getDefaultInstance': OTTOMAN,
    ...named(['nano'], ['default', '*'], SERVER),
    ...named(['arangojs'], ['default', '*', 'arangojs'], ARANGO),
    'arangojs:aql': 'argument:0',
    ...named(['monk'], ['default', '*'], MONK),
    ...named(['rethinkdbdash'], ['default', '*'], RETHINK),
    'rethinkdb:table': TABLE,
    'rethinkdb:db': RETHINK,
    'nedb-promises:create': NEDB,
  },
  madeFor: { 'nedb-promises:create': [] },
  effects: [
    { effect: 'write', on: [COLLECTION, BUCKET, ATTEMPT], call: COUCHBASE_WRITES },
    { effect: 'write', on: [CLUSTER, BUCKET, ATTEMPT], call: ['query'], sql: 0, rows: { property: 'rows' } },
    {
      effect: 'write',
      on: [MODEL],
      call: [
        'create',
        'createMany',
        'save',
        'remove',
        'updateById',
        'replaceById',
        'removeById',
        'updateMany',
        'removeMany',
        'findOneAndUpdate',
      ],
      joins: 'transactionContext',
      one: ['create', 'save', 'findOneAndUpdate'],
    },
    { effect: 'read', on: [MODEL], call: ['findById', 'findOne', 'find', 'count'], one: ['findById', 'findOne'] },
    { effect: 'write', on: [COUCHDB], call: COUCHDB_WRITES },
    { effect: 'write', on: [POUCHDB], call: POUCHDB_WRITES },
    { effect: 'write', on: [ARANGO], call: ['query'], sql: [0, { argument: 0, property: 'query' }], language: 'aql' },
    {
      effect: 'write',
      on: [ARANGO_COLLECTION],
      call: [
        'save',
        'saveAll',
        'insert',
        'update',
        'updateAll',
        'updateByExample',
        'replace',
        'replaceAll',
        'replaceByExample',
        'remove',
        'removeAll',
        'removeByExample',
        'removeByKeys',
        'import',
      ],
    },
    { effect: 'write', on: [TABLE], call: ['insert', 'update', 'replace', 'delete'] },
    { effect: 'write', on: [NEDB], call: NEDB_WRITES },
    { effect: 'write', on: [MONK_COLLECTION], call: MONK_WRITES },
  ],
  transactions: [
    { style: 'callback', on: ['couchbase:Transactions'], call: ['run'], handle: ATTEMPT },
    { style: 'callback', on: [OTTOMAN, 'ottoman:*'], call: ['$transactions'], handle: ATTEMPT },
    // What its steps write, `step(() => orders.save(order))`, and there is nothing else in it.
    { style: 'ambient-callback', on: [ARANGO], call: ['withTransaction'], joins: 'all' },
  ],
} satisfies StackAdapter;

export default documentDatabases;
