import { hasMethod } from './driver-types.js';
import { clientOf, joinClients } from './pool/mongodb-client.js';
import { isJoinable, requireMember } from './pool/pool.js';

/** Makes every query of a MongoClient part of the `withOutbox` or `withInbox` that it runs in. Returns its argument. */
export function joinPool<Client>(client: Client): Client {
  const { db } = Object(client) as { db?(name: string): { collection?(name: string): object | undefined } | undefined };
  const collection = hasMethod(client, 'startSession') ? db?.call(client, 'outbox')?.collection?.('outbox') : undefined;
  if (!isJoinable(collection?.constructor.name === 'Collection', 'a MongoClient') || collection === undefined)
    return client;
  requireMember(clientOf(collection) === client, 'the client of a collection');
  const prototypeOf = (each: unknown): object => Object.getPrototypeOf(each) as object;
  joinClients({ collection: prototypeOf(collection), client: prototypeOf(client) }, (each) => each === client);
  return client;
}
