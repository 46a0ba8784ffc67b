// Runs in a compiled service on Mongoose 5. Its arguments are the database's address, and whether the topology is unified.
const assert = require('node:assert/strict');
const { randomUUID } = require('node:crypto');
const mongoose = require('mongoose');
const { connect, Order } = require('./dist/db');
const { createInbox } = require('./dist/outbox/create-inbox');
const { withInbox, withOutbox } = require('./dist/outbox');

const scope = (work) => withOutbox({ stage: 'dual-publish', events: [] }, work);
const undone = (work) =>
  assert.rejects(
    scope(() => work().then(() => Promise.reject(new Error('undone')))),
    /undone/,
  );
const all = () => Order.find().read('secondaryPreferred').sort('_id').lean();

const writes = {
  save: async () => (await Order.findById('a')).set({ amount: 9 }).save(),
  create: () => Order.create([{ _id: 'b' }, { _id: 'c' }]),
  insertMany: () => Order.insertMany([{ _id: 'b' }]),
  bulkWrite: () => Order.bulkWrite([{ deleteMany: { filter: {} } }]),
  builder: () => Order.collection.initializeOrderedBulkOp().insert({ _id: 'b' }).execute(),
  update: () => Order.update({}, { amount: 9 }),
  updateMany: () => Order.updateMany({}, { amount: 9 }),
  findOneAndUpdate: () => Order.findOneAndUpdate({}, { amount: 9 }),
  findOneAndRemove: () => Order.findOneAndRemove({}),
  findOneAndDelete: () => Order.findOneAndDelete({}),
  remove: () => Order.remove({}),
  callbacks: () => new Promise((resolve) => Order.find({}, (_, [order]) => order.remove(resolve))),
};

async function checkQueries() {
  await Order.create({ _id: 'a', amount: 0 });
  const before = await all();
  for (const [name, write] of Object.entries(writes)) {
    await undone(async () => {
      await write();
      assert.notDeepEqual(await all(), before, name);
    });
    assert.deepEqual(await all(), before, name);
  }
  await undone(async () => {
    await Order.create([{ _id: 'b' }, { _id: 'c', parent: 'b' }]);
    const counts = [
      Order.count(),
      Order.countDocuments(),
      Order.aggregate()
        .count('n')
        .then(([{ n }]) => n),
    ];
    assert.deepEqual(await Promise.all(counts), [3, 3, 3]);
    assert.equal((await Order.find({ _id: 'c' }).populate('parent'))[0].parent.id, 'b');
    assert.equal((await Order.find({ _id: 'c' }).cursor().next()).id, 'c');
  });
  await assert.rejects(scope(() => Order.create({ _id: 'b' }).then(() => Order.create({ _id: 'a' }).catch(String))));
  assert.deepEqual(await all(), before);
}

/** The pool grows inside scopes, so its sockets have their async contexts. */
async function checkRequestsAtOnce() {
  const add = (_id) =>
    new Promise((resolve, reject) =>
      Order.findOne({}, () =>
        Order.find({}, () => Order.insertMany([{ _id }], (error) => (error ? reject(error) : resolve()))),
      ),
    );
  const ids = Array.from({ length: 15 }, (_, at) => at);
  await Promise.all(
    ids.flatMap((at) => [undone(() => add(`lost${at}`)), scope(() => add(`kept${at}`)), add(`kept-alone${at}`)]),
  );
  assert.deepEqual([await Order.countDocuments({ _id: /lost/ }), await Order.countDocuments({ _id: /kept/ })], [0, 30]);
  await Order.deleteMany({});
}

async function checkInbox() {
  await createInbox(mongoose.connection);
  const increment = async () => await Order.findByIdAndUpdate('a', { $inc: { amount: 1 } });
  const message = { eventId: randomUUID() };
  const deliver = (work) => withInbox({ consumer: 'billing', message, database: () => Order, retry: true }, work);
  await assert.rejects(
    deliver(() => increment().then(() => Promise.reject(new Error('undone')))),
    /undone/,
  );
  await Promise.all([1, 2, 3].flatMap(() => [deliver(increment), scope(increment)]));
  assert.equal((await Order.findById('a')).amount, 4);
}

async function main() {
  await connect(process.argv[2], process.argv[3] === 'true');
  try {
    await Order.createCollection();
    await checkRequestsAtOnce();
    await checkQueries();
    await checkInbox();
  } finally {
    await mongoose.connection.dropDatabase();
    await mongoose.disconnect();
  }
}

void main();
