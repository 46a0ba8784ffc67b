import type Library from 'mongoose';
import type { Stack } from '../stack.js';

export function mongoose(major: 8 | 9): Stack {
  return {
    name: `mongoose ${major}`,
    orm: 'mongoose',
    tool: major === 8 ? 'mongodb-6' : 'mongodb-7',
    async connect({ enlist, join, load }, { url }) {
      const library = load<typeof Library>('mongoose');
      const connection = await join(library.createConnection(url, { maxPoolSize: 1 })).asPromise();
      const options = { versionKey: false, autoCreate: false } as const;
      const Item = connection.model(
        'Item',
        new library.Schema({ _id: String, amount: { type: Number, min: 0 } }, options),
      );
      const Part = connection.model(
        'Part',
        new library.Schema({ _id: String, item: { type: String, ref: 'Item' } }, options),
      );
      const lagging = { ...options, read: 'secondaryPreferred' } as const;
      const Copy = connection.model('Copy', new library.Schema({ _id: String, amount: Number }, lagging), 'items');
      const CopiedPart = connection.model(
        'CopiedPart',
        new library.Schema({ _id: String, item: { type: String, ref: 'Copy' } }, lagging),
        'parts',
      );
      return {
        insert: (_id) => enlist(Item).create({ _id }),
        count: async () => enlist(Item).countDocuments(),
        inSession: (work) => connection.transaction((session) => work((_id) => Item.create([{ _id }], { session }))),
        forms: {
          'create many': () => enlist(Item).create([{ _id: 'b' }, { _id: 'c' }], { session: undefined }),
          'create spread': () => enlist(Item).create({ _id: 'b' }, { _id: 'c' }),
          insertMany: () => enlist(Item).insertMany([{ _id: 'b' }]),
          bulkWrite: () => enlist(Item).bulkWrite([{ deleteMany: { filter: {} } }]),
          findByIdAndUpdate: () => enlist(Item).findByIdAndUpdate('seed', { amount: 3 }).session(null).lean().exec(),
          'read that becomes a write': () => enlist(Item).find({ _id: 'seed' }).updateOne({ amount: 3 }),
          find: () => enlist(Item).find().sort('_id'),
          aggregate: () => enlist(Item).aggregate().count('all'),
          'query in a variable': () => enlist(Item.deleteMany({})),
          'aggregate in a variable': () => enlist(Item.aggregate().count('all')).exec(),
          save: () => enlist(new Item({ _id: 'b' })).save({ session: undefined }),
          document: async () => {
            const item = await enlist(Item).findById('seed').orFail();
            await enlist(item).updateOne({ amount: 2 });
            await enlist(item).set({ amount: 3 }).save();
            return enlist(item).deleteOne();
          },
          populate: async () => enlist(await enlist(Part).create({ _id: 'p', item: 'a' })).populate('item'),
          'schema that prefers a secondary': async () => {
            const part = await enlist(CopiedPart).create({ _id: 'p', item: 'a' });
            return [
              await enlist(Copy).findById('a'),
              await enlist(Copy).aggregate().count('all'),
              await enlist(CopiedPart).find().populate('item', 'amount'),
              await enlist(CopiedPart).find().populate({ path: 'item' }),
              await enlist(part).populate('item'),
            ];
          },
          'query that prefers a secondary': () => enlist(Item).find().read('secondaryPreferred').sort('_id'),
          'caught validation error': () => enlist(Item).create({ _id: 'b', amount: -1 }).catch(String),
        },
        refused: { "'startSession'": () => enlist(connection).startSession() },
        roots: [
          Item,
          connection,
          new Item({ _id: 'b' }),
          Item.find(),
          Object.create(library, { connection: { value: connection } }) as object,
        ],
        close: () => connection.close(),
      };
    },
  };
}
