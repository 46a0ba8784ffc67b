import type { ArgumentPath, StackAdapter } from '../adapter.js';

const DATABASE = 'pg-promise:IDatabase';
const SQL: readonly ArgumentPath[] = [0, { argument: 0, property: 'text' }, { argument: 0, property: 'query' }];

/**
 * pg-promise. Facts from its typings (`typescript/pg-promise.d.ts`): tasks share a connection, transactions are given to a callback, helpers make SQL.
 * @see https://vitaly-t.github.io/pg-promise/
 */
const pgPromise = {
  name: 'pg-promise',
  enablers: ['pg-promise'],
  database: 'postgres',
  types: {
    'pg-promise:IMain': { members: { '()': DATABASE, helpers: 'pg-promise:IHelpers', as: 'pg-promise:IFormatting' } },
    [DATABASE]: { members: { 'connect()': 'this' }, gives: { task: DATABASE, taskIf: DATABASE } },
    'pg-promise:IHelpers': {
      members: { 'insert()': 'text:INSERT INTO ${}', 'update()': 'text:UPDATE ${} SET ${}', 'concat()': 'text:${}' },
    },
    'pg-promise:IFormatting': { members: { 'format()': 'argument:0' } },
  },
  aliases: {
    'pg-promise:ITask': DATABASE,
    'pg-promise:IConnected': DATABASE,
    'pg-promise:IBaseProtocol': DATABASE,
    'pg-promise:default.IDatabase': DATABASE,
    'pg-promise:default.ITask': DATABASE,
    'pg-promise:*.IDatabase': DATABASE,
    'pg-promise:*.ITask': DATABASE,
    'pg-promise:default.IMain': 'pg-promise:IMain',
    'pg-promise:*.IMain': 'pg-promise:IMain',
  },
  functions: {
    'pg-promise:default': 'pg-promise:IMain',
    'pg-promise:*': 'pg-promise:IMain',
    'pg-promise:pgPromise': 'pg-promise:IMain',
  },
  effects: [
    {
      effect: 'write',
      on: [DATABASE],
      call: ['query', 'any', 'many', 'manyOrNone', 'map', 'each'],
      sql: SQL,
      rows: 'itself',
    },
    { effect: 'write', on: [DATABASE], call: ['none', 'one', 'oneOrNone', 'multi', 'multiResult'], sql: SQL },
    { effect: 'write', on: [DATABASE], call: ['result'], sql: SQL, rows: { property: 'rows' } },
  ],
  transactions: [{ style: 'callback', on: [DATABASE], call: ['tx', 'txIf'], handle: DATABASE }],
} satisfies StackAdapter;

export default pgPromise;
