import type { HookMatcher, StackAdapter } from '../adapter.js';

const WRITES = [
  'insert',
  'insertAndFetch',
  'insertGraph',
  'insertGraphAndFetch',
  'insertWithRelated',
  'insertWithRelatedAndFetch',
  'upsertGraph',
  'upsertGraphAndFetch',
  'update',
  'updateAndFetch',
  'updateAndFetchById',
  'patch',
  'patchAndFetch',
  'patchAndFetchById',
  'delete',
  'deleteById',
  'relate',
  'unrelate',
  'increment',
  'decrement',
  'truncate',
];
const QUERIES = ['query', '$query', 'relatedQuery', '$relatedQuery'];

const FIRED_BY: Readonly<Record<string, readonly string[]>> = {
  Insert: WRITES.filter((name) => /^(?:insert|upsert)/.test(name)),
  Update: WRITES.filter((name) => /^(?:update|patch|upsert|increment|decrement)/.test(name)),
  Delete: WRITES.filter((name) => /^(?:delete|upsert)/.test(name)),
};

/** Methods of a model that run around its writes, those of instances and the static ones: `$afterInsert`, `static afterInsert`. They get the transaction of the query, if it has one. */
const HOOKS: readonly HookMatcher[] = Object.entries(FIRED_BY).flatMap(([event, firedBy]) =>
  ['$', ''].flatMap((sign): HookMatcher[] => [
    { by: 'objection:Model', method: `${sign}before${event}`, name: `${sign}before${event}`, isInside: true },
    {
      by: 'objection:Model',
      method: `${sign}after${event}`,
      name: `${sign}after${event}`,
      isInside: 'as-written',
      firedBy,
    },
  ]),
);

/**
 * Objection 1 to 3. Facts from its typings (`typings/objection/index.d.ts`): queries of models and of their instances, which take the transaction as an argument. What
 * `mixin(Model, …)` and `compose(…)(Model)` give extends the model that they are given.
 * @see https://vincit.github.io/objection.js/
 */
const objection = {
  name: 'objection',
  enablers: ['objection'],
  types: {
    'objection:Model': {
      members: {
        ...Object.fromEntries(QUERIES.map((name) => [`${name}()`, 'objection:QueryBuilder'] as const)),
        'knex()': 'knex:Knex',
        '$knex()': 'knex:Knex',
        'knexQuery()': 'knex:Knex.QueryBuilder',
        'bindTransaction()': 'this',
        'bindKnex()': 'this',
      },
      joins: [...QUERIES, 'bindTransaction', 'bindKnex'],
      isEntity: true,
    },
    'objection:QueryBuilder': { members: {}, fluent: true, joins: ['transacting'], isQuery: true },
    'objection:Mixins': { members: { '()': 'argument:0' } },
  },
  functions: { 'objection:mixin': 'argument:0', 'objection:compose': 'objection:Mixins' },
  aliases: { 'objection:Transaction': 'knex:Knex.Transaction', 'objection:TransactionOrKnex': 'knex:Knex.Transaction' },
  effects: [{ effect: 'write', on: ['objection:QueryBuilder'], call: WRITES }],
  hooks: HOOKS,
  transactions: [
    {
      style: 'callback',
      on: ['objection:Model'],
      call: ['transaction', 'startTransaction'],
      handle: 'knex:Knex.Transaction',
      opens: true,
    },
    {
      style: 'callback',
      on: ['objection:*'],
      call: ['transaction', 'transaction.start'],
      handle: 'knex:Knex.Transaction',
      opens: true,
      bindsModels: true,
    },
  ],
} satisfies StackAdapter;

export default objection;
