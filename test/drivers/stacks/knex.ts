import type { Knex } from 'knex';
import type { Runtime } from '../runtime.js';
import type { TestDatabase } from '../server.js';
import type { Stack } from '../stack.js';

export function openKnex({ join, load }: Runtime, { engine, url }: TestDatabase): Knex {
  const client = engine === 'postgresql' ? 'pg' : 'mysql2';
  return join(load<(config: Knex.Config) => Knex>('knex')({ client, connection: url, pool: { min: 0, max: 1 } }));
}

export const knex: Stack = {
  name: 'knex',
  orm: 'knex',
  async connect(runtime, database) {
    const { enlist } = runtime;
    const db = openKnex(runtime, database);
    const shared = db('items').orderBy('id');
    return {
      insert: (id) => enlist(db)('items').insert({ id }),
      count: async () => (await enlist(db).select('id').from('items')).length,
      transaction: (work) => enlist(db).transaction((trx) => work((id) => trx('items').insert({ id }))),
      async begin() {
        const trx = await enlist(db).transaction();
        const insert = (id: string): PromiseLike<unknown> => enlist(db)('items').transacting(trx).insert({ id });
        return { insert, commit: () => trx.commit(), rollBack: () => trx.rollback() };
      },
      truncate: () => enlist(db).raw('TRUNCATE parts'),
      forms: {
        update: () => enlist(db)('items').where({ id: 'seed' }).increment('amount', 2),
        into: () =>
          enlist(db)
            .insert({ id: 'b' })
            .into('items')
            .then(() => 'then'),
        raw: () =>
          enlist(db)
            .raw('DELETE FROM items')
            .then(() => null),
        'raw in a variable': () => enlist(db.raw('DELETE FROM items')).then(() => null),
        'write in a variable': () => enlist(db('items').del()),
        'read that is used again': () => enlist(shared),
        first: () => enlist(db('items').orderBy('id')).first(),
        modify: () => enlist(db)('items').modify((builder) => void builder.del()),
        batchInsert: () =>
          enlist(db)
            .batchInsert('items', [{ id: 'b' }, { id: 'c' }], 1)
            .then(() => null),
        'commit by callback': () =>
          enlist(db).transaction((trx) => void trx('items').del().then(trx.commit, trx.rollback)),
        'other parameters': () => enlist(db.withUserParams({ user: 1 }))('items').del(),
      },
      roots: [db, db('items')],
      close: () => db.destroy(),
    };
  },
};
