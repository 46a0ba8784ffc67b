import type { OutboxModel } from './model.js';
import type { Statement } from './statement.js';

type Orm = 'sql' | 'typeorm' | 'prisma' | 'mongoose' | 'sequelize' | 'knex' | 'drizzle' | 'kysely' | 'mikro-orm';

const ORMS: readonly { readonly module: RegExp; readonly orm: Orm }[] = [
  { module: /^(?:@nestjs\/)?typeorm$/, orm: 'typeorm' },
  { module: /prisma/, orm: 'prisma' },
  { module: /mongoose$|^mongodb$/, orm: 'mongoose' },
  { module: /^(?:@nestjs\/)?sequelize(?:-typescript)?$/, orm: 'sequelize' },
  { module: /^knex$/, orm: 'knex' },
  { module: /^drizzle-orm/, orm: 'drizzle' },
  { module: /^kysely$/, orm: 'kysely' },
  { module: /^@mikro-orm\//, orm: 'mikro-orm' },
];

/** How each of them says it; `time` is the column that tells when the event happened. */
const WORDS: Readonly<Record<'order' | 'claim', Readonly<Record<Orm, string>>>> = {
  order: {
    sql: 'ORDER BY {time}, id',
    typeorm: "order: { {Time}: 'ASC', id: 'ASC' }",
    prisma: "orderBy: [{ {Time}: 'asc' }, { id: 'asc' }]",
    mongoose: '.sort({ {Time}: 1, _id: 1 })',
    sequelize: "order: [['{Time}', 'ASC'], ['id', 'ASC']]",
    knex: ".orderBy(['{time}', 'id'])",
    drizzle: '.orderBy(asc(table.{Time}), asc(table.id))',
    kysely: ".orderBy('{time}').orderBy('id')",
    'mikro-orm': "orderBy: { {Time}: 'asc', id: 'asc' }",
  },
  claim: {
    sql: 'FOR UPDATE SKIP LOCKED, in the transaction that marks them',
    typeorm: "lock: { mode: 'pessimistic_partial_write' }, in the transaction that marks them",
    prisma: '$queryRaw with FOR UPDATE SKIP LOCKED, in the $transaction that marks them',
    mongoose: "findOneAndUpdate({ … }, { $set: { status: 'processing' } }, { sort }), one row at a time",
    sequelize: 'lock: transaction.LOCK.UPDATE, skipLocked: true, in the transaction that marks them',
    knex: '.forUpdate().skipLocked(), in the transaction that marks them',
    drizzle: ".for('update', { skipLocked: true }), in the transaction that marks them",
    kysely: '.forUpdate().skipLocked(), in the transaction that marks them',
    'mikro-orm': 'lockMode: LockMode.PESSIMISTIC_PARTIAL_WRITE, in the transaction that marks them',
  },
};

/** What to write, in the words of what the statement is written with. */
export function wordsFor(
  what: keyof typeof WORDS,
  statement: Statement,
  model: Pick<OutboxModel, 'facts' | 'dependencies' | 'tables'>,
): string {
  const columns = [...(model.tables.find(({ name }) => name === statement.table)?.columns ?? [])];
  const time =
    ['occurred_at', 'created_at', 'inserted_at', 'timestamp', 'created'].find((column) => columns.includes(column)) ??
    'created_at';
  return WORDS[what][ormOf(statement, model)].replaceAll('{time}', time).replaceAll(
    '{Time}',
    time.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
  );
}

function ormOf({ sql, at }: Statement, { facts, dependencies }: Pick<OutboxModel, 'facts' | 'dependencies'>): Orm {
  if (sql !== null) return 'sql';
  const find = (modules: readonly string[]): Orm | undefined =>
    ORMS.find(({ module }) => modules.some((name) => module.test(name)))?.orm;
  return find((facts.get(at.file)?.imports ?? []).map(({ module }) => module)) ?? find([...dependencies]) ?? 'sql';
}
