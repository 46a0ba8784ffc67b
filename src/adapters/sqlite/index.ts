import type { StackAdapter } from '../adapter.js';

const DATABASE = 'better-sqlite3:Database';
const [LIBSQL, LIBSQL_TRANSACTION] = ['@libsql/client:Client', '@libsql/client:Transaction'] as const;

/**
 * better-sqlite3, sqlite3 (also through `sqlite`) and the module of Node. Facts from the typings of `@types/better-sqlite3`, and `lib/sqlite3.d.ts` of `sqlite3`: one connection, statements that are
 * prepared, functions wrapped in a transaction. libSQL by `@libsql/core` (`api.d.ts`): each statement commits.
 * @see https://github.com/WiseLibs/better-sqlite3/blob/master/docs/api.md
 */
const sqlite = {
  name: 'sqlite',
  enablers: ['better-sqlite3', 'sqlite3', 'sqlite', '@libsql/client'],
  database: 'sqlite',
  types: {
    [DATABASE]: { members: { 'prepare()': 'better-sqlite3:Statement' }, sqlOf: ['prepare'], isShared: true },
    'better-sqlite3:Statement': { members: {}, fluent: true, isShared: true },
    'sqlite3:Statement': { members: {}, fluent: true, callbacks: ['run', 'get', 'all', 'each'], isShared: true },
    'sqlite3:Database': {
      members: { 'prepare()': 'sqlite3:Statement' },
      sqlOf: ['prepare'],
      callbacks: ['run', 'get', 'all', 'each', 'exec'],
      isShared: true,
    },
    [LIBSQL]: { members: {} },
  },
  aliases: {
    'sqlite:DatabaseSync': DATABASE,
    'sqlite:StatementSync': 'better-sqlite3:Statement',
    'sqlite:Database': 'sqlite3:Database',
    'better-sqlite3:default': DATABASE,
    'better-sqlite3:*': DATABASE,
    'better-sqlite3:default.Database': DATABASE,
    'better-sqlite3:*.Database': DATABASE,
    'better-sqlite3:Database.Database': DATABASE,
    'better-sqlite3:default.Statement': 'better-sqlite3:Statement',
    'sqlite3:default.Database': 'sqlite3:Database',
    'sqlite3:*.Database': 'sqlite3:Database',
  },
  functions: {
    'better-sqlite3:default': DATABASE,
    'better-sqlite3:*': DATABASE,
    'sqlite:open': 'sqlite3:Database',
    '@libsql/client:createClient': LIBSQL,
  },
  effects: [
    { effect: 'write', on: ['better-sqlite3:Statement'], call: ['run', 'get'], sql: 'receiver', isSync: true },
    {
      effect: 'write',
      on: ['better-sqlite3:Statement'],
      call: ['all', 'iterate'],
      sql: 'receiver',
      rows: 'itself',
      isSync: true,
    },
    { effect: 'write', on: [DATABASE], call: ['exec'], sql: 0, isSync: true },
    { effect: 'write', on: ['sqlite3:Statement'], call: ['run', 'get', 'all', 'each'], sql: 'receiver' },
    { effect: 'write', on: ['sqlite3:Database'], call: ['run', 'get', 'all', 'each', 'exec'], sql: 0 },
    {
      effect: 'write',
      on: [LIBSQL, LIBSQL_TRANSACTION],
      call: ['execute', 'executeMultiple', 'batch'],
      sql: [0, { argument: 0, property: 'sql' }],
      rows: { property: 'rows' },
    },
  ],
  transactions: [
    { style: 'wrapper', on: [DATABASE], call: ['transaction'] },
    { style: 'statement', on: [DATABASE], call: ['exec'], sql: [0] },
    { style: 'statement', on: ['sqlite3:Database'], call: ['run', 'exec'], sql: [0] },
    { style: 'callback', on: [LIBSQL], call: ['transaction'], handle: LIBSQL_TRANSACTION, opens: true },
    { style: 'imperative', on: [LIBSQL_TRANSACTION], commit: 'commit', rollback: 'rollback' },
  ],
} satisfies StackAdapter;

export default sqlite;
