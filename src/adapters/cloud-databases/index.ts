import type { ExternalName, StackAdapter } from '../adapter.js';

const FIRESTORE = '@google-cloud/firestore:Firestore';
const COLLECTION = '@google-cloud/firestore:CollectionReference';
const DOCUMENT = '@google-cloud/firestore:DocumentReference';
const BATCH = '@google-cloud/firestore:WriteBatch';
const TRANSACTION = '@google-cloud/firestore:Transaction';
const SUPABASE = '@supabase/supabase-js:SupabaseClient';
const QUERY = '@supabase/supabase-js:PostgrestQueryBuilder';
const [SPANNER, TABLE, SPANNER_TRANSACTION] = [
  '@google-cloud/spanner:Database',
  '@google-cloud/spanner:Table',
  '@google-cloud/spanner:Transaction',
] as const;
const [TABLES, TABLE_SERVICE] = ['@azure/data-tables:TableClient', 'azure-storage:TableService'] as const;
const MUTATIONS = ['insert', 'update', 'upsert', 'replace', 'deleteRows'];
const ENTITY_WRITES = [
  'insertEntity',
  'insertOrReplaceEntity',
  'replaceEntity',
  'mergeEntity',
  'insertOrMergeEntity',
  'deleteEntity',
  'executeBatch',
];
const CHANGES = ['set', 'create', 'update', 'delete'];

/**
 * Databases that come as a service: Firestore (also through the Firebase Admin SDK), Datastore, Spanner, Cosmos DB, the tables of Azure Storage, and Supabase. Facts from the typings of their
 * clients, and `lib/services/table/tableservice.js` of `azure-storage`.
 * @see https://cloud.google.com/nodejs/docs/reference/firestore/latest
 */
const cloudDatabases = {
  name: 'cloud-databases',
  enablers: [
    '@google-cloud/firestore',
    'firebase-admin',
    '@google-cloud/datastore',
    '@google-cloud/spanner',
    '@azure/cosmos',
    '@azure/data-tables',
    'azure-storage',
    'azure',
    '@supabase/supabase-js',
    '@supabase/ssr',
  ],
  types: {
    [FIRESTORE]: {
      members: {
        'collection()': COLLECTION,
        'collectionGroup()': COLLECTION,
        'doc()': DOCUMENT,
        'batch()': BATCH,
        'bulkWriter()': BATCH,
      },
      targetOf: ['collection', 'doc'],
    },
    [COLLECTION]: { members: { 'doc()': DOCUMENT }, fluent: true },
    [DOCUMENT]: { members: { 'collection()': COLLECTION, 'withConverter()': 'this' }, targetOf: ['collection'] },
    [BATCH]: { members: {}, fluent: true },
    [TRANSACTION]: { members: {}, fluent: true },
    'firebase-admin:App': { members: { 'firestore()': FIRESTORE } },
    '@azure/cosmos:CosmosClient': { members: { 'database()': '@azure/cosmos:Database' } },
    '@azure/cosmos:Database': { members: { 'container()': '@azure/cosmos:Container' }, targetOf: ['container'] },
    '@azure/cosmos:Container': { members: { items: '@azure/cosmos:Items', 'item()': '@azure/cosmos:Item' } },
    '@google-cloud/spanner:Spanner': { members: { 'instance()': '@google-cloud/spanner:Instance' } },
    '@google-cloud/spanner:Instance': { members: { 'database()': SPANNER } },
    [SPANNER]: { members: { 'table()': TABLE }, targetOf: ['table'] },
    [SPANNER_TRANSACTION]: { members: {}, targetAt: Object.fromEntries(MUTATIONS.map((name) => [name, [0]])) },
    [TABLE_SERVICE]: {
      members: {},
      targetAt: Object.fromEntries(ENTITY_WRITES.map((name) => [name, [0]])),
      callbacks: ENTITY_WRITES,
    },
    [SUPABASE]: { members: { 'from()': QUERY, 'schema()': 'this' }, targetOf: ['from'] },
    [QUERY]: { members: {}, fluent: true, isQuery: true },
  },
  functions: {
    ...Object.fromEntries(
      ['firestore', 'default.firestore', '*.firestore', 'getFirestore'].map((name): [ExternalName, ExternalName] => [
        `firebase-admin:${name}`,
        FIRESTORE,
      ]),
    ),
    ...Object.fromEntries(
      ['initializeApp', 'default.initializeApp', '*.initializeApp'].map((name): [ExternalName, ExternalName] => [
        `firebase-admin:${name}`,
        'firebase-admin:App',
      ]),
    ),
    '@supabase/supabase-js:createClient': SUPABASE,
    '@supabase/ssr:createServerClient': SUPABASE,
    '@azure/data-tables:TableClient.fromConnectionString': TABLES,
    'azure-storage:createTableService': TABLE_SERVICE,
    'azure:createTableService': TABLE_SERVICE,
  },
  madeFor: {
    [TABLES]: [1],
    [`${TABLES}.fromConnectionString`]: [1],
    'azure-storage:createTableService': [],
    'azure:createTableService': [],
  },
  effects: [
    { effect: 'write', on: [COLLECTION], call: ['add'] },
    { effect: 'write', on: [DOCUMENT, TRANSACTION], call: CHANGES },
    { effect: 'write', on: [BATCH], call: ['commit', 'flush', 'close'] },
    {
      effect: 'write',
      on: ['@google-cloud/datastore:Datastore'],
      call: ['save', 'insert', 'update', 'upsert', 'merge', 'delete'],
    },
    {
      effect: 'write',
      on: ['@azure/cosmos:Items'],
      call: ['create', 'upsert', 'bulk', 'batch', 'executeBulkOperations'],
    },
    { effect: 'write', on: ['@azure/cosmos:Item'], call: ['replace', 'patch', 'delete'] },
    { effect: 'write', on: [TABLE, SPANNER_TRANSACTION], call: MUTATIONS },
    {
      effect: 'write',
      on: [SPANNER_TRANSACTION],
      call: ['runUpdate', 'batchUpdate', 'run'],
      sql: [0, { argument: 0, property: 'sql' }],
    },
    {
      effect: 'write',
      on: [TABLES],
      call: ['createEntity', 'updateEntity', 'upsertEntity', 'deleteEntity', 'submitTransaction'],
    },
    { effect: 'write', on: [TABLE_SERVICE], call: ENTITY_WRITES },
    { effect: 'write', on: [QUERY], call: ['insert', 'upsert', 'update', 'delete'] },
  ],
  transactions: [
    { style: 'callback', on: [FIRESTORE], call: ['runTransaction'], handle: TRANSACTION },
    { style: 'callback', on: [SPANNER], call: ['runTransactionAsync'], handle: SPANNER_TRANSACTION },
    { style: 'imperative', on: [SPANNER_TRANSACTION], commit: 'commit', rollback: 'rollback' },
  ],
} satisfies StackAdapter;

export default cloudDatabases;
