import type * as Library from 'sequelize';
import { expect } from 'vitest';
import type { Stack } from '../stack.js';

/** The methods that `hasMany` and `belongsTo` add. */
type Mixins = Record<
  'getParts' | 'setParts' | 'addPart' | 'createPart' | 'countParts' | 'getItem' | 'setItem',
  (value?: unknown) => Promise<unknown>
>;

export const sequelize: Stack = {
  name: 'sequelize',
  orm: 'sequelize',
  async connect({ enlist, join, load }, database) {
    const { DataTypes, Sequelize } = load<typeof Library>('sequelize');
    const db = join(new Sequelize(database.url, { logging: false, pool: { max: 1 }, define: { timestamps: false } }));
    const id = (): Library.ModelAttributeColumnOptions => ({ type: DataTypes.STRING, primaryKey: true });
    const amount = { type: DataTypes.INTEGER, defaultValue: 0 };
    const Item = db.define<Library.Model & Mixins>(
      'item',
      { id: id(), amount },
      { scopes: { stocked: { where: { amount: 1 } } } },
    );
    const Part = db.define<Library.Model & Mixins>('part', { id: id() });
    Item.hasMany(Part, { foreignKey: 'item_id' });
    Part.belongsTo(Item, { foreignKey: 'item_id' });
    const seed = (): Promise<Library.Model & Mixins> => enlist(Item).findByPk('seed', { rejectOnEmpty: true });
    const where = { id: 'seed' };
    return {
      insert: (id) => enlist(Item).create({ id }),
      count: () => enlist(Item).count(),
      transaction: (work) =>
        enlist(db).transaction((transaction) => work((id) => enlist(Item).create({ id }, { transaction }))),
      async begin() {
        const transaction = await enlist(db).transaction();
        return {
          insert: (id) => Item.create({ id }, { transaction }),
          commit: () => transaction.commit(),
          rollBack: () => transaction.rollback(),
        };
      },
      truncate: () => enlist(Part).destroy({ truncate: true }),
      forms: {
        bulkCreate: () => enlist(Item).bulkCreate([{ id: 'b' }, { id: 'c' }]),
        update: () => enlist(Item).update({ amount: 3 }, { where, transaction: undefined }),
        upsert: () => enlist(Item).upsert({ id: 'seed', amount: 3 }, { transaction: null }),
        increment: () => enlist(Item).increment('amount', { where }),
        findOrCreate: () => enlist(Item).findOrCreate({ where: { id: 'b' } }),
        aggregates: async () => [
          await enlist(Item).sum('amount'),
          await enlist(Item).findAndCountAll({ order: ['id'] }),
        ],
        scope: () => enlist(Item).scope('stocked').destroy({ where: {} }),
        models: () => enlist(db).models['item']?.create({ id: 'b' }),
        query: () =>
          enlist(db)
            .query('DELETE FROM items')
            .then(() => null),
        "model's query": () =>
          enlist(Item)
            .sequelize?.query('DELETE FROM items')
            .then(() => null),
        build: () => enlist(Item).build({ id: 'b' }).save(),
        instance: async () => {
          const item = await seed();
          await enlist(item).update({ amount: 5 });
          await enlist(item).increment('amount');
          await enlist(item).reload();
          await enlist(item.set({ amount: Number(item.get('amount')) + 1 })).save();
          return item;
        },
        destroy: async () => enlist(await seed()).destroy(),
        associations: async () => {
          const item = await seed();
          const part = await enlist(Part).create({ id: 'q' });
          await enlist(item).createPart({ id: 'p' });
          await enlist(item).addPart(part);
          await enlist(item).setParts([part]);
          await enlist(part).setItem(item);
          return [await enlist(item).getParts(), await enlist(item).countParts(), await enlist(part).getItem()];
        },
        afterCommit: () =>
          enlist(db).transaction(async (transaction) => {
            await Item.create({ id: 'b' }, { transaction });
            transaction.afterCommit(async () =>
              expect(await database.rows('items')).toContainEqual({ id: 'b', amount: 0 }),
            );
          }),
      },
      roots: [db, Item, Item.build({ id: 'b' })],
      close: () => db.close(),
    };
  },
};
