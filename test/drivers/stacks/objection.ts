import type * as Objection from 'objection';
import type { Stack } from '../stack.js';
import { openKnex } from './knex.js';

export const objection: Stack = {
  name: 'objection',
  orm: 'knex',
  async connect(runtime, database) {
    const { enlist, load } = runtime;
    const { Model } = load<typeof Objection>('objection');
    class Part extends Model {
      static override tableName = 'parts';
      declare id: string;
    }
    class Item extends Model {
      static override tableName = 'items';
      static override relationMappings = {
        parts: { relation: Model.HasManyRelation, modelClass: Part, join: { from: 'items.id', to: 'parts.item_id' } },
      };
      declare id: string;
      declare amount: number;
      declare parts: Part[];
    }
    class Unbound extends Model {
      static override tableName = 'items';
    }
    const db = openKnex(runtime, database);
    for (const model of [Item, Part]) model.knex(db);
    const seed = (): Item => Item.fromJson({ id: 'seed' });
    return {
      insert: (id) => enlist(Item).query().insert({ id }),
      count: () => enlist(Item).query().resultSize(),
      transaction: (work) => enlist(Item).transaction((trx) => work((id) => enlist(Item).query(trx).insert({ id }))),
      async begin() {
        const trx = await enlist(Item).startTransaction();
        return {
          insert: (id) => Item.query(trx).insert({ id }),
          commit: () => trx.commit(),
          rollBack: () => trx.rollback(),
        };
      },
      forms: {
        patchAndFetchById: () => enlist(Item).query().patchAndFetchById('seed', { amount: 4 }),
        insertGraph: () =>
          enlist(Item)
            .query()
            .insertGraph({ id: 'b', parts: [{ id: 'p' }] }),
        $query: () => enlist(seed()).$query().delete().execute(),
        $relatedQuery: () => enlist(seed()).$relatedQuery('parts').insert({ id: 'p' }),
        $fetchGraph: () => enlist(seed()).$fetchGraph('parts'),
        'no transaction given': () =>
          enlist(Item)
            .query(undefined)
            .transacting(undefined as never)
            .delete(),
        'unbound model': () => enlist(Unbound).query(db).delete(),
        'write in a variable': () => enlist(Item.query().delete()),
        'read in a variable': () => enlist(Item.query().orderBy('id')).withGraphFetched('parts').first(),
        knex: () => enlist(Item).knex()('items').del(),
      },
      roots: [Item, seed(), db],
      close: () => db.destroy(),
    };
  },
};
