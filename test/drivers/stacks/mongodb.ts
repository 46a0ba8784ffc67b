import type { mongo as Library } from 'mongoose';
import type { Stack } from '../stack.js';

export function mongodb(major: 6 | 7): Stack {
  return {
    name: `mongodb ${major}`,
    orm: 'mongodb',
    tool: `mongodb-${major}`,
    async connect({ enlist, join, load }, { url }) {
      const client = await join(new (load<typeof Library>('mongodb').MongoClient)(url, { maxPoolSize: 1 })).connect();
      const items = client.db().collection<{ _id: string; amount?: number }>('items');
      const seed = { _id: 'seed' };
      return {
        insert: (_id) => enlist(items).insertOne({ _id }),
        count: () => enlist(items).countDocuments(),
        inSession: (work) =>
          client.withSession((session) =>
            session.withTransaction(() => work((_id) => items.insertOne({ _id }, { session }))),
          ),
        forms: {
          updateOne: () => enlist(items).updateOne(seed, { $inc: { amount: 1 } }, { session: undefined }),
          findOneAndUpdate: () =>
            enlist(items).findOneAndUpdate(seed, { $set: { amount: 2 } }, { returnDocument: 'after' }),
          bulkWrite: () => enlist(items).bulkWrite([{ insertOne: { document: { _id: 'b' } } }]),
          find: () => enlist(items).find().sort({ _id: 1 }).toArray(),
          aggregate: () =>
            enlist(items)
              .aggregate([{ $count: 'all' }])
              .toArray(),
          distinct: () => enlist(items).distinct('_id'),
          'read that prefers a secondary': () => enlist(items).findOne(seed, { readPreference: 'secondaryPreferred' }),
          database: () => enlist(client.db()).collection('items').deleteMany(),
          client: () => enlist(client).db().collection('items').deleteMany({}),
        },
        refused: { "'withSession'": () => enlist(client).withSession(async () => undefined) },
        roots: [client, client.db(), items],
        close: () => client.close(),
      };
    },
  };
}
