import type { StackAdapter } from '../adapter.js';

const SQL = 'postgres:Sql';

/**
 * Postgres.js, and what Neon's driver makes of it for HTTP. Facts from its typings (`types/index.d.ts`): a client is the tag of a template, and a function that helps to make one.
 * @see https://github.com/porsager/postgres
 */
const postgres = {
  name: 'postgres',
  enablers: ['postgres', '@neondatabase/serverless'],
  database: 'postgres',
  types: { [SQL]: { members: { 'reserve()': SQL } } },
  aliases: {
    'postgres:TransactionSql': SQL,
    'postgres:ReservedSql': SQL,
    'postgres:ISql': SQL,
    'postgres:default.Sql': SQL,
    'postgres:*.Sql': SQL,
    'postgres:postgres.Sql': SQL,
    'postgres:default.TransactionSql': SQL,
    'postgres:*.TransactionSql': SQL,
    'postgres:postgres.TransactionSql': SQL,
  },
  functions: {
    '@neondatabase/serverless:neon': SQL,
    'postgres:default': SQL,
    'postgres:*': SQL,
    'postgres:postgres': SQL,
  },
  effects: [
    { effect: 'write', on: [SQL], call: [''], sql: 0, isTag: true, rows: 'itself' },
    { effect: 'write', on: [SQL], call: ['unsafe'], sql: 0, rows: 'itself' },
    // The SQL is in a file, so it may write.
    { effect: 'write', on: [SQL], call: ['file'] },
  ],
  transactions: [{ style: 'callback', on: [SQL], call: ['begin', 'savepoint'], handle: SQL }],
} satisfies StackAdapter;

export default postgres;
