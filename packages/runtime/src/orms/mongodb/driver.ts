// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { ClientSession, MongoClient } from 'mongodb';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { allArguments, lastStep, replay, unsupported, withOptions } from '../../scope/orm-transaction/driver-types.js';
import type { Driver } from '../../scope/orm-transaction/driver-types.js';
import { findOlderClient } from './versions.js';

/** The position of the options argument of each method of a collection. */
const optionsIndexes: Readonly<Record<string, number>> = {
  find: 1,
  findOne: 1,
  countDocuments: 1,
  distinct: 2,
  aggregate: 1,
  insertOne: 1,
  insertMany: 1,
  bulkWrite: 1,
  updateOne: 2,
  updateMany: 2,
  replaceOne: 2,
  deleteOne: 1,
  deleteMany: 1,
  findOneAndUpdate: 2,
  findOneAndReplace: 2,
  findOneAndDelete: 1,
};
const cursors = /^(?:find|aggregate)$/;
const cursorEnds = /^(?:toArray|next|tryNext|hasNext|forEach)$/;

/** MongoDB's driver: a client, a database or a collection. */
export const driver: Driver<ClientSession> = {
  isRoot: (target) => clientOf(target) !== null,
  ownerOf(query) {
    const { target, steps } = query;
    if (allArguments(query).some((each) => hasMethod(propertyOf(each, 'session'), 'inTransaction'))) return null;
    // MongoDB does not allow this command in a transaction.
    if (lastStep(query).name === 'estimatedDocumentCount') return null;
    if (!steps.some(({ name }) => name in optionsIndexes))
      throw unsupported(`MongoDB's '${lastStep(query).name}'`, 'Call it outside, or use a method of a collection.');
    return clientOf(target);
  },
  poolOf: (target) => clientOf(target) ?? clientBelowTypeorm(target),
  isEager(query) {
    const { name } = lastStep(query);
    return query.steps.some((step) => cursors.test(step.name))
      ? cursorEnds.test(name)
      : name !== 'db' && name !== 'collection';
  },
  kindOf: ({ steps }) =>
    steps.some(({ name }) => /^(?:find|findOne|countDocuments|distinct)$/.test(name)) ? 'read' : 'write',
  transaction: (owner, work) => inTransaction(owner as MongoClient, work),
  execute({ target, steps }, session) {
    const at = steps.findIndex(({ name }) => name in optionsIndexes);
    return replay(
      target,
      steps.map((step, index) => {
        if (index !== at) return step;
        // A transaction reads only from the primary, whatever the call prefers.
        const args = withOptions(step.args ?? [], optionsIndexes[step.name] ?? 0, {
          session,
          readPreference: 'primary',
        });
        // A filter or a pipeline that was left out has to be spelled out before the options.
        return { name: step.name, args: args.map((each) => each ?? (step.name === 'aggregate' ? [] : {})) };
      }),
    );
  },
  survives: (error) =>
    !/^(?:Mongo(?:Server|BulkWrite|Network|Error$)|BulkWriteError$)/.test(String(propertyOf(error, 'name'))),
};

function clientOf(target: object): MongoClient | null {
  if (!hasMethod(target, 'db') && !hasMethod(target, 'collection') && !hasMethod(target, 'insertOne')) return null;
  const database = propertyOf(propertyOf(target, 's'), 'db') ?? target;
  const client =
    propertyOf(database, 'client') ??
    propertyOf(propertyOf(database, 's'), 'client') ??
    findOlderClient(target) ??
    target;
  return hasMethod(client, 'startSession') ? (client as MongoClient) : null;
}

/** Takes a data source, an entity manager, a repository or an active record's class. */
function clientBelowTypeorm(target: object): MongoClient | null {
  const isEntity = typeof target === 'function' && hasMethod(target, 'getRepository');
  const holder = isEntity ? replay(target, [{ name: 'getRepository', args: [] }]) : target;
  const runner = propertyOf(propertyOf(holder, 'manager') ?? holder, 'mongoQueryRunner');
  return (propertyOf(runner, 'databaseConnection') as MongoClient | undefined) ?? null;
}

/** Not `withTransaction`, which may call `work` again. */
async function inTransaction(client: MongoClient, work: (session: ClientSession) => Promise<void>): Promise<void> {
  const session = client.startSession();
  try {
    const options: object = { readPreference: 'primary' }; // the typings of version 4 do not list the string
    session.startTransaction(options);
    await work(session);
    await session.commitTransaction();
  } finally {
    // This aborts a transaction that is still open.
    await session.endSession();
  }
}
