import type { StackAdapter } from '../adapter.js';

const [SAILS, MODEL, QUERY, DATASTORE, CONNECTION] = [
  'sails:Sails',
  'sails:Model',
  'sails:Query',
  'sails:Datastore',
  'sails:Connection',
] as const;
const WRITES = [
  'create',
  'createEach',
  'findOrCreate',
  'update',
  'updateOne',
  'destroy',
  'destroyOne',
  'archive',
  'archiveOne',
  'addToCollection',
  'removeFromCollection',
  'replaceCollection',
];
const READS = ['find', 'findOne', 'count', 'sum', 'avg', 'stream'];

/**
 * Sails and its models, of Waterline. Facts from `lib/waterline/methods` of `waterline` (a query runs when it is waited for, or by `exec`), `lib/hooks/services` of `sails`, and
 * `lib/build-registered-datastore-instance.js` of `sails-hook-orm`: a query is in the transaction whose connection `usingConnection(db)` gives it.
 * @see https://sailsjs.com/documentation/reference/waterline-orm/models
 */
const sails = {
  name: 'sails',
  enablers: ['sails', 'sails-hook-orm'],
  types: {
    [SAILS]: { members: { models: 'sails:Models', 'getDatastore()': DATASTORE } },
    'sails:Models': { members: {}, anyMember: MODEL },
    [MODEL]: {
      members: {
        ...Object.fromEntries([...WRITES, ...READS].map((name) => [`${name}()`, QUERY] as const)),
        'getDatastore()': DATASTORE,
      },
      callbacks: [...WRITES, ...READS],
    },
    [QUERY]: { members: {}, fluent: true, isQuery: true, joins: ['usingConnection'], callbacks: ['exec'] },
  },
  variables: { sails: SAILS },
  folders: { 'api/models': MODEL, 'api/services': 'exports' },
  effects: [
    { effect: 'write', on: [MODEL], call: WRITES },
    { effect: 'read', on: [MODEL], call: READS, many: ['find'], one: ['findOne'] },
    { effect: 'write', on: [SAILS, DATASTORE], call: ['sendNativeQuery'], sql: 0, rows: { property: 'rows' } },
  ],
  transactions: [{ style: 'callback', on: [DATASTORE], call: ['transaction'], handle: CONNECTION }],
} satisfies StackAdapter;

export default sails;
