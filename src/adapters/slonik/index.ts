import type { ExternalName, StackAdapter } from '../adapter.js';

const POOL = 'slonik:DatabasePool';
const TAG = 'slonik:SqlTag';
const same = (...names: readonly string[]): Readonly<Record<ExternalName, ExternalName>> =>
  Object.fromEntries(
    names.flatMap(
      (name) =>
        [
          [`slonik:${name}`, POOL],
          [`slonik:${name}Type`, POOL],
        ] as const,
    ),
  );

/**
 * Slonik 20 to 48. Facts from its typings (`dist/types.d.ts`) and those of `@slonik/sql-tag`: a tag makes the SQL, a pool or what its callback is given runs it.
 * @see https://github.com/gajus/slonik
 */
const slonik = {
  name: 'slonik',
  enablers: ['slonik', 'nestjs-slonik'],
  database: 'postgres',
  types: {
    [POOL]: { members: {}, gives: { connect: POOL } },
    [TAG]: {
      members: {
        '()': 'argument:0',
        'unsafe()': 'argument:0',
        'fragment()': 'argument:0',
        'type()': 'slonik:TypedTag',
        'typeAlias()': 'slonik:TypedTag',
      },
    },
    'slonik:TypedTag': { members: { '()': 'argument:0' } },
  },
  aliases: {
    ...same(
      'DatabasePool',
      'DatabaseConnection',
      'DatabasePoolConnection',
      'DatabaseTransactionConnection',
      'CommonQueryMethods',
      'Connection',
    ),
    'slonik:SqlTaggedTemplate': TAG,
  },
  functions: {
    'slonik:createPool': POOL,
    'slonik:createSqlTag': TAG,
    'slonik:sql': 'argument:0',
    'slonik:sql.unsafe': 'argument:0',
    'slonik:sql.fragment': 'argument:0',
    'slonik:sql.type': 'slonik:TypedTag',
    'slonik:sql.typeAlias': 'slonik:TypedTag',
  },
  effects: [
    { effect: 'write', on: [POOL], call: ['query'], sql: 0, rows: { property: 'rows' } },
    { effect: 'write', on: [POOL], call: ['any', 'many'], sql: 0, rows: 'itself' },
    {
      effect: 'write',
      on: [POOL],
      call: ['one', 'maybeOne', 'exists', 'anyFirst', 'manyFirst', 'oneFirst', 'maybeOneFirst', 'stream'],
      sql: 0,
    },
  ],
  transactions: [{ style: 'callback', on: [POOL], call: ['transaction'], handle: POOL }],
  injectors: ['nestjs-slonik:InjectPool'],
} satisfies StackAdapter;

export default slonik;
