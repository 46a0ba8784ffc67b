import type { ExternalName, StackAdapter } from '../adapter.js';

const DATABASE = 'drizzle-orm:Database';
/** The classes of databases and transactions, by dialect and driver. */
const DATABASES = [
  'PgDatabase',
  'PgTransaction',
  'NodePgDatabase',
  'NodePgTransaction',
  'PostgresJsDatabase',
  'PostgresJsTransaction',
  'NeonDatabase',
  'NeonHttpDatabase',
  'NeonTransaction',
  'VercelPgDatabase',
  'XataHttpDatabase',
  'AwsDataApiPgDatabase',
  'PgRemoteDatabase',
  'PgliteDatabase',
  'BunSQLDatabase',
  'MySqlDatabase',
  'MySqlTransaction',
  'MySql2Database',
  'MySql2Transaction',
  'PlanetScaleDatabase',
  'TiDBServerlessDatabase',
  'MySqlRemoteDatabase',
  'SingleStoreDatabase',
  'SingleStoreDriverDatabase',
  'BaseSQLiteDatabase',
  'SQLiteTransaction',
  'BetterSQLite3Database',
  'LibSQLDatabase',
  'DrizzleD1Database',
  'BunSQLiteDatabase',
  'SqliteRemoteDatabase',
  'ExpoSQLiteDatabase',
  'OPSQLiteDatabase',
  'DrizzleSqliteDODatabase',
  'GelDatabase',
  'GelJsDatabase',
];
const TABLES = ['pgTable', 'mysqlTable', 'sqliteTable', 'singlestoreTable', 'gelTable', 'pgView', 'pgMaterializedView'];

/**
 * Drizzle. Facts from the typings of `drizzle-orm` (`pg-core/db.d.ts`, `mysql-core/db.d.ts`, `sqlite-core/db.d.ts`, `sql/sql.d.ts`): queries run when they are waited for.
 * @see https://orm.drizzle.team/docs/overview
 */
const drizzle = {
  name: 'drizzle',
  enablers: ['drizzle-orm', '@knaadh/nestjs-drizzle-pg', '@knaadh/nestjs-drizzle-postgres'],
  types: {
    [DATABASE]: {
      members: {
        'insert()': 'drizzle-orm:Query',
        'update()': 'drizzle-orm:Query',
        'delete()': 'drizzle-orm:Query',
        'select()': 'drizzle-orm:Select',
        'selectDistinct()': 'drizzle-orm:Select',
        'selectDistinctOn()': 'drizzle-orm:Select',
        'with()': 'this',
        '$count()': 'drizzle-orm:Select',
        query: 'drizzle-orm:Queries',
        _query: 'drizzle-orm:Queries',
        $primary: 'this',
      },
      targetOf: ['insert', 'update', 'delete'],
    },
    // Drivers for SQLite within the process run them at once: whoever has another one waits.
    'drizzle-orm:Query': {
      members: {},
      fluent: true,
      isQuery: true,
      runs: ['run', 'all', 'get', 'values'],
      preparedBy: 'prepare',
    },
    'drizzle-orm:Select': { members: {}, fluent: true, isQuery: true, targetOf: ['from'] },
    'drizzle-orm:Queries': { members: {}, anyMember: 'drizzle-orm:RelationalQuery' },
    'drizzle-orm:RelationalQuery': { members: {}, memberOf: { client: DATABASE, depth: 2 } },
    'drizzle-orm:Schema': { members: { 'table()': 'drizzle-orm:Table' }, targetOf: ['table'] },
  },
  aliases: Object.fromEntries(DATABASES.map((name): [ExternalName, ExternalName] => [`drizzle-orm:${name}`, DATABASE])),
  functions: {
    'drizzle-orm:drizzle': DATABASE,
    'drizzle-orm:withReplicas': 'argument:0',
    'drizzle-orm:sql': 'argument:0',
    'drizzle-orm:sql.raw': 'argument:0',
    'drizzle-orm:pgSchema': 'drizzle-orm:Schema',
    'drizzle-orm:mysqlSchema': 'drizzle-orm:Schema',
    ...Object.fromEntries(
      TABLES.map((name): [ExternalName, ExternalName] => [`drizzle-orm:${name}`, 'drizzle-orm:Table']),
    ),
  },
  effects: [
    { effect: 'write', on: [DATABASE], call: ['insert', 'update', 'delete'] },
    { effect: 'write', on: [DATABASE], call: ['execute', 'run', 'all', 'get', 'values'], sql: 0 },
    { effect: 'read', on: ['drizzle-orm:RelationalQuery'], call: ['findMany', 'findFirst'], many: ['findMany'] },
  ],
  transactions: [
    { style: 'callback', on: [DATABASE], call: ['transaction'], handle: DATABASE },
    { style: 'callback', on: [DATABASE], call: ['batch'], handle: DATABASE, batch: true },
  ],
} satisfies StackAdapter;

export default drizzle;
