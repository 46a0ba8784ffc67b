import type { ArgumentPath, StackAdapter } from '../adapter.js';

const SQL: readonly ArgumentPath[] = [0, { argument: 0, property: 'text' }];
const TEMPLATES = [
  'pg-copy-streams:from',
  'pg-copy-streams:to',
  'pg-format:*',
  'pg-format:default',
  'sql-template-strings:default',
  'sql-template-strings:SQL',
  'sql-template-strings:*',
  '@nearform/sql:default',
  '@nearform/sql:*',
] as const;

/**
 * node-postgres. Facts from the typings of `@types/pg`: a pool commits each statement, a client has the transaction that its statements open.
 * @see https://node-postgres.com/features/transactions
 */
const pg = {
  name: 'pg',
  enablers: ['pg', 'pg-pool', 'pg-format', 'sql-template-strings', '@neondatabase/serverless', '@vercel/postgres'],
  database: 'postgres',
  types: {
    'pg:Pool': {
      members: { 'connect()': 'pg:PoolClient', pool: 'this' },
      identityOf: ['connect'],
      callbacks: ['connect', 'query'],
    },
    'pg:PoolClient': { members: { 'connect()': 'this' }, callbacks: ['connect', 'query'] },
    '@vercel/postgres:Sql': { members: { 'connect()': 'pg:PoolClient' }, identityOf: ['connect'] },
  },
  aliases: {
    'pg:Client': 'pg:PoolClient',
    'pg:ClientBase': 'pg:PoolClient',
    'pg:default.Pool': 'pg:Pool',
    'pg:default.Client': 'pg:PoolClient',
    'pg:*.Pool': 'pg:Pool',
    'pg:*.Client': 'pg:PoolClient',
    'pg:native.Pool': 'pg:Pool',
    'pg:native.Client': 'pg:PoolClient',
    'pg-pool:default': 'pg:Pool',
    'pg-pool:*': 'pg:Pool',
    '@neondatabase/serverless:Pool': 'pg:Pool',
    '@neondatabase/serverless:Client': 'pg:PoolClient',
    '@neondatabase/serverless:PoolClient': 'pg:PoolClient',
    '@vercel/postgres:VercelPool': 'pg:Pool',
    '@vercel/postgres:VercelClient': 'pg:PoolClient',
    '@vercel/postgres:VercelPoolClient': 'pg:PoolClient',
  },
  exported: { '@vercel/postgres:sql': '@vercel/postgres:Sql', '@vercel/postgres:db': '@vercel/postgres:Sql' },
  functions: {
    '@vercel/postgres:createPool': 'pg:Pool',
    '@vercel/postgres:createClient': 'pg:PoolClient',
    ...Object.fromEntries(TEMPLATES.map((name) => [name, 'argument:0'] as const)),
  },
  effects: [
    {
      effect: 'write',
      on: ['pg:Pool', 'pg:PoolClient', '@vercel/postgres:Sql'],
      call: ['query'],
      sql: SQL,
      rows: { property: 'rows' },
    },
    // Of Vercel: `` sql`INSERT …` ``, and the same on a client.
    { effect: 'write', on: ['@vercel/postgres:Sql'], call: [''], sql: 0, isTag: true, rows: { property: 'rows' } },
    {
      effect: 'write',
      on: ['pg:Pool', 'pg:PoolClient'],
      call: ['sql'],
      sql: 0,
      isTag: true,
      rows: { property: 'rows' },
    },
  ],
  transactions: [
    // What @fastify/postgres makes of a pool.
    { style: 'callback', on: ['pg:Pool'], call: ['transact'], handle: 'pg:PoolClient' },
    { style: 'statement', on: ['pg:PoolClient'], call: ['query', 'sql'], sql: SQL },
  ],
} satisfies StackAdapter;

export default pg;
