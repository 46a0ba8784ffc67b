import type { ArgumentPath, ExternalName, StackAdapter } from '../adapter.js';

const [POOL, REQUEST, TRANSACTION] = ['mssql:ConnectionPool', 'mssql:Request', 'mssql:Transaction'] as const;
const [ORACLE_POOL, ORACLE] = ['oracledb:Pool', 'oracledb:Connection'] as const;
const [CASSANDRA, MAPPER] = ['cassandra-driver:Client', 'cassandra-driver:mapping.ModelMapper'] as const;
const CLICKHOUSE = '@clickhouse/client:ClickHouseClient';
/** The same by other names: `createClient` gives those that `dist/client` exports. */
const CLICKHOUSES: readonly ExternalName[] = [
  '@clickhouse/client:NodeClickHouseClient',
  '@clickhouse/client-web:ClickHouseClient',
  '@clickhouse/client-web:WebClickHouseClient',
  '@clickhouse/client-common:ClickHouseClient',
];
/** What a procedure does, its name doesn't tell: no argument has the SQL. */
const UNTOLD: ArgumentPath = { argument: 0, property: 'sql' };

/**
 * SQL Server, Oracle Database, Cassandra and ClickHouse. Facts from `@types/mssql` (a request is in the transaction that gave it), `@types/oracledb` and the typings of
 * `cassandra-driver` (`index.d.ts`, `lib/mapping/index.d.ts`); a batch of Cassandra is for writes alone. Of ClickHouse, `dist/client.d.ts` of `@clickhouse/client-common`.
 * @see https://tediousjs.github.io/node-mssql/
 */
const databaseServers = {
  name: 'database-servers',
  enablers: ['mssql', 'oracledb', 'cassandra-driver', '@clickhouse/client', '@clickhouse/client-web'],
  types: {
    [POOL]: {
      members: { 'connect()': 'this', 'request()': REQUEST, 'transaction()': TRANSACTION },
      identityOf: ['transaction'],
      callbacks: ['query', 'batch'],
    },
    [REQUEST]: { members: {}, fluent: true, callbacks: ['query', 'batch', 'execute', 'bulk'] },
    [TRANSACTION]: { members: { 'request()': REQUEST } },
    [ORACLE_POOL]: { members: { 'getConnection()': ORACLE }, callbacks: ['getConnection'] },
    [ORACLE]: { members: {}, callbacks: ['execute', 'executeMany'] },
    [CASSANDRA]: { members: {}, callbacks: ['execute', 'batch'] },
    [CLICKHOUSE]: { members: {}, targetAt: { insert: [{ argument: 0, property: 'table' }] } },
    'cassandra-driver:mapping.Mapper': { members: { 'forModel()': MAPPER }, targetOf: ['forModel'] },
  },
  aliases: Object.fromEntries(CLICKHOUSES.map((name): [ExternalName, ExternalName] => [name, CLICKHOUSE])),
  exported: { 'mssql:query': 'mssql:Query' },
  functions: {
    'mssql:connect': POOL,
    'oracledb:createPool': ORACLE_POOL,
    'oracledb:getPool': ORACLE_POOL,
    'oracledb:getConnection': ORACLE,
    '@clickhouse/client:createClient': CLICKHOUSE,
    '@clickhouse/client-web:createClient': CLICKHOUSE,
  },
  effects: [
    { effect: 'write', on: [POOL, REQUEST], call: ['query', 'batch'], sql: 0, rows: { property: 'recordset' } },
    { effect: 'write', on: ['mssql:Query'], call: [''], sql: 0, rows: { property: 'recordset' } },
    { effect: 'write', on: [REQUEST, 'mssql:PreparedStatement'], call: ['execute'], sql: UNTOLD },
    { effect: 'write', on: [REQUEST], call: ['bulk'] },
    { effect: 'write', on: [ORACLE], call: ['execute', 'executeMany'], sql: 0, rows: { property: 'rows' } },
    { effect: 'write', on: [CASSANDRA], call: ['execute'], sql: 0, rows: { property: 'rows' } },
    { effect: 'write', on: [CASSANDRA, 'cassandra-driver:mapping.Mapper'], call: ['batch'] },
    { effect: 'write', on: [CLICKHOUSE], call: ['insert'] },
    { effect: 'write', on: [CLICKHOUSE], call: ['command', 'exec'], sql: { argument: 0, property: 'query' } },
    { effect: 'write', on: [MAPPER], call: ['insert', 'update', 'remove'] },
  ],
  transactions: [{ style: 'imperative', on: [TRANSACTION], open: 'begin', commit: 'commit', rollback: 'rollback' }],
} satisfies StackAdapter;

export default databaseServers;
