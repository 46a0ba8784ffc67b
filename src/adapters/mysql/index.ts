import type { ArgumentPath, ExternalName, StackAdapter } from '../adapter.js';

const SQL: readonly ArgumentPath[] = [0, { argument: 0, property: 'sql' }];
const MODULES = ['mysql2', 'mysql', 'mariadb', 'promise-mysql'] as const;
const CONNECTION = 'mysql2:Connection';
const STATEMENT = 'mysql2:PreparedStatementInfo';
const ANY: readonly ExternalName[] = ['mysql2:Pool', CONNECTION];
const [SERVERLESS, SERVERLESS_TRANSACTION] = [
  'serverless-mysql:ServerlessMysql',
  'serverless-mysql:Transaction',
] as const;
const DONE = ['query', 'execute', 'beginTransaction', 'commit', 'rollback', 'getConnection'];
const named = (names: readonly string[], type: ExternalName): readonly (readonly [ExternalName, ExternalName])[] =>
  MODULES.flatMap((module) => names.map((name) => [`${module}:${name}` as const, type] as const));

/**
 * mysql, mysql2 and mariadb, with callbacks and with promises. Facts from the typings of `mysql2` (`promise.d.ts`, `typings/mysql/lib/*`) and of
 * `@types/mysql`: a pool commits each statement, a connection has the transaction that it begins. serverless-mysql by its README: `transaction().query(…).query(…).commit()`.
 * @see https://sidorares.github.io/node-mysql2/docs
 */
const mysql = {
  name: 'mysql',
  enablers: ['mysql2', 'mysql', 'mariadb', 'promise-mysql', 'serverless-mysql'],
  database: 'mysql',
  types: {
    'mysql2:Pool': {
      members: { 'getConnection()': CONNECTION, 'promise()': 'this', pool: 'this' },
      identityOf: ['getConnection'],
      callbacks: DONE,
    },
    'mysql2:PoolCluster': {
      members: { 'getConnection()': CONNECTION, 'of()': 'mysql2:Pool' },
      identityOf: ['getConnection'],
      callbacks: DONE,
    },
    [CONNECTION]: {
      members: { 'promise()': 'this', 'prepare()': STATEMENT },
      sqlOf: ['prepare'],
      callbacks: [...DONE, 'prepare'],
    },
    [STATEMENT]: { members: {}, callbacks: ['execute'] },
    [SERVERLESS_TRANSACTION]: { members: { 'query()': 'this' } },
  },
  aliases: Object.fromEntries([
    ...named(['PoolConnection', 'Connection'], CONNECTION),
    ...named(['Pool', 'PoolNamespace'], 'mysql2:Pool'),
    ...named(['PoolCluster'], 'mysql2:PoolCluster'),
  ]),
  functions: Object.fromEntries([
    ...named(['createPool', 'createPoolPromise'], 'mysql2:Pool'),
    ...named(['createConnection', 'createConnectionPromise'], CONNECTION),
    ...named(['createPoolCluster'], 'mysql2:PoolCluster'),
    ...MODULES.map((module) => [`${module}:format`, 'argument:0'] as const),
    ['serverless-mysql:default', SERVERLESS],
    ['serverless-mysql:*', SERVERLESS],
  ]),
  effects: [
    { effect: 'write', on: ANY, call: ['query', 'execute', 'batch'], sql: SQL, rows: 'first' },
    { effect: 'write', on: [STATEMENT], call: ['execute'], sql: 'receiver', rows: 'first' },
    { effect: 'write', on: [SERVERLESS, SERVERLESS_TRANSACTION], call: ['query'], sql: SQL, rows: 'itself' },
  ],
  transactions: [
    { style: 'callback', on: [SERVERLESS], call: ['transaction'], handle: SERVERLESS_TRANSACTION, opens: true },
    { style: 'imperative', on: [SERVERLESS_TRANSACTION], commit: 'commit', rollback: 'rollback' },
    { style: 'imperative', on: [CONNECTION], open: 'beginTransaction', commit: 'commit', rollback: 'rollback' },
    { style: 'statement', on: [CONNECTION], call: ['query', 'execute'], sql: SQL },
  ],
} satisfies StackAdapter;

export default mysql;
