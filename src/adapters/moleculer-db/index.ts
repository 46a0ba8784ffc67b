import type { ExternalName, StackAdapter } from '../adapter.js';

const [SERVICE, STORE, MONGOOSE, SEQUELIZE] = [
  'moleculer:Service',
  'moleculer-db:Adapter',
  'moleculer-db-adapter-mongoose:default',
  'moleculer-db-adapter-sequelize:default',
] as const;
const STORES: readonly ExternalName[] = [STORE, MONGOOSE, SEQUELIZE];

/**
 * What services of Moleculer store by: the methods that moleculer-db (`src/index.js`) and @moleculer/database (`src/methods.js`) give them as mixins, and their
 * adapters (`memory-adapter.js`; those for MongoDB, Mongoose and Sequelize).
 * @see https://moleculer.services/docs/0.14/moleculer-db
 */
const moleculerDb = {
  name: 'moleculer-db',
  enablers: [
    'moleculer-db',
    '@moleculer/database',
    'moleculer-db-adapter-mongo',
    'moleculer-db-adapter-mongoose',
    'moleculer-db-adapter-mongoose-action',
    'moleculer-db-adapter-sequelize',
  ],
  functions: {
    '@moleculer/database:Service': '@moleculer/database:Actions',
    ...Object.fromEntries(
      ['*', 'default'].map((name) => [
        `moleculer-db-adapter-mongoose-action:${name}`,
        'moleculer-db-adapter-mongoose-action:Actions',
      ]),
    ),
  },
  types: {
    [STORE]: { members: { collection: 'mongodb:Collection', client: 'mongodb:MongoClient' }, isOpen: true },
    [MONGOOSE]: { members: { model: 'mongoose:Model', conn: 'mongoose:Connection' } },
    [SEQUELIZE]: { members: { model: 'sequelize:Model', db: 'sequelize:Sequelize' } },
  },
  aliases: {
    'moleculer-db-adapter-mongo:default': STORE,
    'moleculer-db-adapter-mongo:*': STORE,
    'moleculer-db:MemoryAdapter': STORE,
    'moleculer-db:default.MemoryAdapter': STORE,
    'moleculer-db-adapter-mongoose:*': MONGOOSE,
    'moleculer-db-adapter-sequelize:*': SEQUELIZE,
  },
  effects: [
    {
      effect: 'write',
      on: ['moleculer:Actions'],
      call: [
        'create',
        'createMany',
        'insert',
        'update',
        'updateOne',
        'updateMany',
        'findOneAndUpdate',
        'replace',
        'remove',
        'delete',
        'deleteMany',
      ],
    },
    {
      effect: 'write',
      on: [SERVICE],
      call: [
        '_create',
        '_insert',
        '_update',
        '_remove',
        'createEntity',
        'createEntities',
        'updateEntity',
        'updateEntities',
        'replaceEntity',
        'removeEntity',
        'removeEntities',
        'clearEntities',
      ],
    },
    {
      effect: 'read',
      on: [SERVICE],
      call: [
        '_find',
        '_list',
        '_count',
        '_get',
        'getById',
        'findEntities',
        'findEntity',
        'streamEntities',
        'countEntities',
        'resolveEntities',
      ],
    },
    {
      effect: 'write',
      on: STORES,
      call: ['insert', 'insertMany', 'updateMany', 'updateById', 'replaceById', 'removeMany', 'removeById', 'clear'],
    },
    { effect: 'read', on: STORES, call: ['find', 'findOne', 'findById', 'findByIds', 'count'] },
  ],
} satisfies StackAdapter;

export default moleculerDb;
