import type { ExternalName, StackAdapter } from '../adapter.js';

const [QUERYABLE, MASSIVE, TABLE, PLANETSCALE] = [
  '@databases/pg:Queryable',
  'massive:Database',
  'massive:Writable',
  '@planetscale/database:Connection',
] as const;
const [TAGGED, PREPARED, FRAGMENT, CHANGE] = [
  '@pgtyped/runtime:TaggedQuery',
  '@pgtyped/runtime:PreparedQuery',
  'zapatos:SQLFragment',
  'zapatos:Change',
] as const;
const MODULES = ['@databases/pg', '@databases/mysql', '@databases/sqlite'] as const;
const named = (names: readonly string[], type: ExternalName): Readonly<Record<ExternalName, ExternalName>> =>
  Object.fromEntries(MODULES.flatMap((module) => names.map((name) => [`${module}:${name}`, type] as const)));

/**
 * Clients that stand on a driver. Facts from the typings of `@databases/pg`, `@databases/mysql` and `@databases/sqlite` (queries are templates, `` db.query(sql`…`) ``), from
 * `lib/writable.js` and `lib/database.js` of Massive (a member for each table, or for a schema that has them), and from the typings of `@planetscale/database`,
 * `@pgtyped/runtime` (`lib/tag.d.ts`) and `zapatos` (`dist/db/shortcuts.d.ts`, `transaction.d.ts`), whose queries run on the client that they are given: `insert('orders', order).run(client)`.
 * @see https://www.atdatabases.org/docs/pg-guide-transactions
 */
const sqlClients = {
  name: 'sql-clients',
  enablers: [...MODULES, 'massive', '@planetscale/database', '@pgtyped/runtime', 'zapatos'],
  types: {
    [QUERYABLE]: { members: {}, gives: { task: QUERYABLE } },
    [MASSIVE]: {
      members: { instance: 'pg-promise:IDatabase', 'reload()': 'this' },
      anyMember: TABLE,
      gives: { withConnection: MASSIVE },
    },
    [TABLE]: { members: {}, anyMember: TABLE },
    [PREPARED]: { members: {}, sqlAt: { argument: 0, property: 'statement' } },
    [PLANETSCALE]: { members: { 'connection()': 'this' } },
  },
  aliases: {
    ...named(
      ['ConnectionPool', 'Connection', 'Transaction', 'Queryable', 'DatabaseConnection', 'DatabaseTransaction'],
      QUERYABLE,
    ),
    '@planetscale/database:Client': PLANETSCALE,
    '@planetscale/database:Transaction': PLANETSCALE,
  },
  functions: {
    ...named(['default', '*'], QUERYABLE),
    ...Object.fromEntries(
      [...MODULES.map((module) => `${module}:sql` as const), '@databases/sql:default', '@databases/sql:*'].map(
        (name) => [name, 'argument:0'] as const,
      ),
    ),
    'massive:default': MASSIVE,
    'massive:*': MASSIVE,
    '@planetscale/database:connect': PLANETSCALE,
    '@pgtyped/runtime:sql': TAGGED,
    'zapatos:sql': FRAGMENT,
    ...Object.fromEntries(
      ['insert', 'update', 'upsert', 'deletes', 'truncate'].map((name) => [`zapatos:${name}`, CHANGE] as const),
    ),
  },
  effects: [
    { effect: 'write', on: [QUERYABLE], call: ['query'], sql: 0, rows: 'itself' },
    { effect: 'write', on: [MASSIVE], call: ['query'], sql: 0, rows: 'itself' },
    { effect: 'write', on: [MASSIVE], call: ['saveDoc', 'saveDocs'] },
    { effect: 'write', on: [TABLE], call: ['insert', 'update', 'save', 'destroy', 'saveDoc', 'saveDocs', 'updateDoc'] },
    {
      effect: 'read',
      on: [TABLE],
      call: ['find', 'findOne', 'findDoc', 'count', 'countDoc', 'search', 'searchDoc', 'where'],
      many: ['find', 'search', 'where'],
    },
    {
      effect: 'write',
      on: [TAGGED, PREPARED, FRAGMENT],
      call: ['run', 'runWithCounts'],
      sql: 'receiver',
      joins: 1,
      rows: 'itself',
    },
    { effect: 'write', on: [CHANGE], call: ['run'], joins: 0 },
    { effect: 'write', on: [PLANETSCALE], call: ['execute'], sql: 0, rows: { property: 'rows' } },
  ],
  transactions: [
    { style: 'callback', on: [QUERYABLE], call: ['tx'], handle: QUERYABLE },
    { style: 'callback', on: [MASSIVE], call: ['withTransaction'], handle: MASSIVE },
    {
      style: 'callback',
      on: ['zapatos:*'],
      call: ['transaction', 'serializable', 'repeatableRead', 'readCommitted'],
      handle: 'pg:PoolClient',
    },
    { style: 'callback', on: [PLANETSCALE], call: ['transaction'], handle: PLANETSCALE },
  ],
} satisfies StackAdapter;

export default sqlClients;
