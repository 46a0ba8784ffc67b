import type { StackAdapter } from '../adapter.js';

const EXECUTE = ['execute', 'executeTakeFirst', 'executeTakeFirstOrThrow', 'stream'];
const STARTS = ['insertInto', 'replaceInto', 'updateTable', 'deleteFrom', 'mergeInto'];
const CLIENT = {
  members: {
    'insertInto()': 'kysely:InsertQueryBuilder',
    'replaceInto()': 'kysely:InsertQueryBuilder',
    'updateTable()': 'kysely:UpdateQueryBuilder',
    'deleteFrom()': 'kysely:DeleteQueryBuilder',
    'mergeInto()': 'kysely:MergeQueryBuilder',
    'selectFrom()': 'kysely:SelectQueryBuilder',
    'selectNoFrom()': 'kysely:SelectQueryBuilder',
    'transaction()': 'kysely:TransactionBuilder',
    'connection()': 'kysely:ConnectionBuilder',
    'startTransaction()': 'kysely:ControlledTransactionBuilder',
    schema: 'kysely:SchemaModule',
    'with()': 'this',
    'withRecursive()': 'this',
    'withSchema()': 'this',
    'withPlugin()': 'this',
    'withoutPlugins()': 'this',
    'withTables()': 'this',
  },
  targetOf: [...STARTS, 'selectFrom'],
} as const;
const BUILDER = { members: {}, fluent: true } as const;

/**
 * Kysely. Facts from its typings (`kysely.d.ts`, `query-creator.d.ts`, `raw-builder/raw-builder.d.ts`): builders are executed by a call, raw SQL by one that is given the database.
 * @see https://kysely.dev/docs/intro
 */
const kysely = {
  name: 'kysely',
  enablers: ['kysely', 'nestjs-kysely'],
  types: {
    'kysely:Kysely': CLIENT,
    'kysely:ControlledTransaction': CLIENT,
    'kysely:InsertQueryBuilder': BUILDER,
    'kysely:UpdateQueryBuilder': BUILDER,
    'kysely:DeleteQueryBuilder': BUILDER,
    'kysely:MergeQueryBuilder': BUILDER,
    'kysely:SelectQueryBuilder': BUILDER,
    'kysely:SchemaModule': BUILDER,
    'kysely:TransactionBuilder': BUILDER,
    'kysely:ControlledTransactionBuilder': BUILDER,
    'kysely:ConnectionBuilder': { members: {}, gives: { execute: 'kysely:Kysely' } },
    'kysely:RawBuilder': BUILDER,
  },
  aliases: {
    'kysely:Transaction': 'kysely:Kysely',
    'kysely:QueryCreator': 'kysely:Kysely',
    'kysely:WheneableMergeQueryBuilder': 'kysely:MergeQueryBuilder',
  },
  functions: { 'kysely:sql': 'kysely:RawBuilder', 'kysely:sql.raw': 'kysely:RawBuilder' },
  effects: [
    {
      effect: 'write',
      on: [
        'kysely:InsertQueryBuilder',
        'kysely:UpdateQueryBuilder',
        'kysely:DeleteQueryBuilder',
        'kysely:MergeQueryBuilder',
      ],
      call: EXECUTE,
    },
    { effect: 'read', on: ['kysely:SelectQueryBuilder'], call: EXECUTE, many: ['execute'] },
    { effect: 'write', on: ['kysely:RawBuilder'], call: ['execute'], sql: 'receiver', joins: 0 },
  ],
  transactions: [
    { style: 'callback', on: ['kysely:TransactionBuilder'], call: ['execute'], handle: 'kysely:Kysely' },
    {
      style: 'callback',
      on: ['kysely:ControlledTransactionBuilder'],
      call: ['execute'],
      handle: 'kysely:ControlledTransaction',
      opens: true,
    },
    { style: 'imperative', on: ['kysely:ControlledTransaction'], commit: 'commit', rollback: 'rollback' },
  ],
} satisfies StackAdapter;

export default kysely;
