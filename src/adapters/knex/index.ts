import type { StackAdapter } from '../adapter.js';

const BUILDER = 'knex:Knex.QueryBuilder';
/** What a client, a transaction or a builder starts a query with. */
const STARTS = Object.fromEntries(
  [
    '',
    'table',
    'from',
    'into',
    'queryBuilder',
    'withSchema',
    'with',
    'withRecursive',
    'select',
    'distinct',
    'count',
    'insert',
    'upsert',
    'update',
    'delete',
    'del',
    'where',
    'andWhere',
    'whereNot',
    'whereIn',
    'whereNotIn',
    'whereNull',
    'whereNotNull',
    'whereBetween',
    'whereRaw',
    'whereExists',
    'join',
    'leftJoin',
    'innerJoin',
    'orderBy',
    'limit',
    'returning',
    'transacting',
  ].map((member) => [`${member}()`, BUILDER] as const),
);
const PRINTS = ['toString', 'toQuery', 'toSQL'];
const CLIENT = {
  members: {
    ...STARTS,
    schema: 'knex:Knex.SchemaBuilder',
    'withUserParams()': 'this',
    'transactionProvider()': 'knex:TransactionProvider',
    'raw()': 'knex:Knex.Raw',
  },
  targetOf: ['', 'table', 'from', 'into', 'batchInsert'],
  identityOf: ['transactionProvider'],
} as const;

/**
 * Knex 0.9x to 3. Facts from its typings (`types/index.d.ts`): clients and transactions are functions, builders run when they are waited for.
 * @see https://knexjs.org/guide/
 */
const knex = {
  name: 'knex',
  enablers: ['knex', 'nest-knexjs', 'nestjs-knex'],
  types: {
    'knex:Knex': CLIENT,
    'knex:Knex.Transaction': { ...CLIENT, members: { ...CLIENT.members, executionPromise: 'knex:ExecutionPromise' } },
    'knex:ExecutionPromise': { members: {} },
    [BUILDER]: {
      members: { 'first()': 'this' },
      fluent: true,
      targetOf: ['table', 'from', 'into'],
      joins: ['transacting'],
      gives: { modify: BUILDER },
      isQuery: true,
      printedBy: PRINTS,
    },
    'knex:Knex.Raw': { members: {}, fluent: true, joins: ['transacting'], isQuery: true, printedBy: PRINTS },
    'knex:Knex.Sql': { members: { 'toNative()': 'this' } },
    'knex:TransactionProvider': { members: { '()': 'knex:Knex.Transaction' } },
    'knex:Knex.SchemaBuilder': { members: {}, fluent: true },
  },
  aliases: {
    'knex:knex': 'knex:Knex',
    'knex:default': 'knex:Knex',
    'knex:Transaction': 'knex:Knex.Transaction',
    'knex:QueryBuilder': BUILDER,
  },
  functions: { 'knex:default': 'knex:Knex', 'knex:knex': 'knex:Knex', 'knex:*': 'knex:Knex', 'knex:Knex': 'knex:Knex' },
  effects: [
    { effect: 'read', on: [BUILDER], call: ['first'], one: ['first'] },
    {
      effect: 'write',
      on: [BUILDER, 'knex:Knex', 'knex:Knex.Transaction'],
      call: ['insert', 'upsert', 'update', 'delete', 'del'],
    },
    { effect: 'write', on: [BUILDER], call: ['increment', 'decrement', 'truncate'] },
    { effect: 'write', on: ['knex:Knex', 'knex:Knex.Transaction'], call: ['batchInsert'] },
    { effect: 'write', on: ['knex:Knex', 'knex:Knex.Transaction', BUILDER], call: ['raw'], sql: 0 },
  ],
  transactions: [
    {
      style: 'callback',
      on: ['knex:Knex', 'knex:Knex.Transaction'],
      call: ['transaction', 'savepoint'],
      handle: 'knex:Knex.Transaction',
      opens: true,
    },
    { style: 'callback', on: ['knex:TransactionProvider'], call: [''], handle: 'knex:Knex.Transaction', opens: true },
    { style: 'imperative', on: ['knex:Knex.Transaction'], commit: 'commit', rollback: 'rollback' },
    { style: 'after-commit', on: ['knex:ExecutionPromise'], call: ['then'] },
  ],
} satisfies StackAdapter;

export default knex;
