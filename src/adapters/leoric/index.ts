import type { StackAdapter } from '../adapter.js';

const BONE = 'leoric:Bone';

/**
 * Leoric, the ORM of Egg. Models save themselves. Facts from its typings (`types/index.d.ts`, `src/bone.d.ts`).
 * @see https://leoric.js.org/
 */
const leoric = {
  name: 'leoric',
  enablers: ['leoric'],
  types: {
    [BONE]: { members: {}, isEntity: true },
    'leoric:Realm': { members: { Bone: BONE, 'define()': BONE }, targetOf: ['define'] },
    'leoric:Transaction': { members: { connection: 'leoric:Transaction' } },
  },
  aliases: {
    'leoric:default': 'leoric:Realm',
    'leoric:AbstractBone': BONE,
    'leoric:SequelizeBone': BONE,
    'egg-orm:Bone': BONE,
  },
  effects: [
    {
      effect: 'write',
      on: [BONE],
      joins: 'connection',
      call: [
        'create',
        'upsert',
        'bulkCreate',
        'update',
        'jsonMerge',
        'jsonMergePreserve',
        'jsonSet',
        'remove',
        'restore',
        'save',
        'truncate',
      ],
      one: ['create', 'save'],
      many: ['bulkCreate'],
    },
    {
      effect: 'read',
      on: [BONE],
      joins: 'connection',
      call: ['find', 'findOne', 'first', 'last', 'all', 'count', 'sum', 'reload'],
      one: ['findOne', 'first', 'last'],
      many: ['find', 'all'],
    },
    { effect: 'write', on: [BONE, 'leoric:Realm'], call: ['query'], sql: 0, joins: 'connection' },
  ],
  transactions: [
    { style: 'callback', on: [BONE, 'leoric:Realm'], call: ['transaction'], handle: 'leoric:Transaction' },
    { style: 'decorator', decorator: '@eggjs/transaction-decorator:Transactional', joins: 'all' },
    { style: 'decorator', decorator: '@eggjs/tegg-transaction-decorator:Transactional', joins: 'all' },
  ],
} satisfies StackAdapter;

export default leoric;
