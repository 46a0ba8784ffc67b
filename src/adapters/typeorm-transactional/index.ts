import type { StackAdapter } from '../adapter.js';

/**
 * typeorm-transactional: patches the data source, so that every repository joins the ambient transaction (README, "Usage").
 * @see https://github.com/Aliheym/typeorm-transactional
 */
const typeormTransactional = {
  name: 'typeorm-transactional',
  enablers: ['typeorm-transactional', 'typeorm-transactional-cls-hooked'],
  aliases: Object.fromEntries(
    ['Repository', 'TreeRepository', 'MongoRepository'].map((name) => [
      `typeorm-transactional-cls-hooked:Base${name}`,
      'typeorm:Repository',
    ]),
  ),
  transactions: [
    { style: 'decorator', decorator: 'typeorm-transactional:Transactional', joins: 'all' },
    { style: 'decorator', decorator: 'typeorm-transactional-cls-hooked:Transactional', joins: 'all' },
    {
      style: 'ambient-callback',
      joins: 'all',
      call: ['runInTransaction', 'wrapInTransaction'],
      on: ['typeorm-transactional:*', 'typeorm-transactional-cls-hooked:*'],
    },
    {
      style: 'after-commit',
      on: ['typeorm-transactional:*', 'typeorm-transactional-cls-hooked:*'],
      call: ['runOnTransactionCommit', 'runOnTransactionComplete'],
    },
  ],
} satisfies StackAdapter;

export default typeormTransactional;
