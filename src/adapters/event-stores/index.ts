import type { ExternalName, StackAdapter } from '../adapter.js';

const [CLIENT, NEWER] = [
  '@eventstore/db-client:EventStoreDBClient',
  '@kurrent/kurrentdb-client:KurrentDBClient',
] as const;
const OLDER: ExternalName = 'node-eventstore-client:createConnection';
const BY_ADDRESS: readonly ExternalName[] = [`${CLIENT}.connectionString`, `${NEWER}.connectionString`];

/**
 * EventStoreDB, which is called KurrentDB by now: what a service appends to a stream is its state. https://docs.kurrent.io/clients/node/latest/appending-events. The client over TCP by the typings of `node-eventstore-client`.
 * @see https://docs.kurrent.io/clients/node/latest/appending-events
 */
const eventStores = {
  name: 'event-stores',
  enablers: ['@eventstore/db-client', '@kurrent/kurrentdb-client', 'node-eventstore-client'],
  types: { [CLIENT]: { members: {}, targetAt: { appendToStream: [0], deleteStream: [0], tombstoneStream: [0] } } },
  aliases: { [NEWER]: CLIENT, 'node-eventstore-client:EventStoreNodeConnection': CLIENT },
  functions: Object.fromEntries([...BY_ADDRESS, OLDER].map((name) => [name, CLIENT])),
  madeFor: Object.fromEntries([...BY_ADDRESS, OLDER].map((name) => [name, []])),
  effects: [{ effect: 'write', on: [CLIENT], call: ['appendToStream', 'deleteStream', 'tombstoneStream'] }],
} satisfies StackAdapter;

export default eventStores;
