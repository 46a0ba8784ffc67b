import type { TablesConfig } from '../../../core/config.js';
import type { Problem } from '../../../core/problem.js';
import type { SchemaCheck } from '../check.js';
import { toProblem, type Fault } from '../rule.js';
import type { TableRole } from '../../../sql/tables.js';
import type { Index, MongodbConnection } from './connection.js';

interface CollectionRule {
  /** The id of the rule for tables that says the same. */
  readonly id: string;
  readonly role: TableRole;
  readonly find: (indexes: readonly Index[], collection: string) => readonly Fault[];
}

/** The rules that tables do not have, for `explain`. */
export const mongodbRules = {
  'no-transactions':
    'The MongoDB server is neither a replica set nor a sharded cluster, so a write and its event cannot commit together.',
  'outbox-expires-unsent':
    "A TTL index of the outbox collection deletes events that were never published. Expire documents by 'sent_at'.",
} as const;

const fieldsOf = ({ key }: Index): readonly string[] => Object.keys(key);
const isOnDelivery = (index: Index): boolean => fieldsOf(index).toSorted().join() === 'consumer,event_id';
const dropping = (collection: string, { name }: Index, message: string): Fault => ({
  index: name,
  message,
  help: [`${collection}.dropIndex(${JSON.stringify(name)})`],
});

const rules: readonly CollectionRule[] = [
  {
    id: 'outbox-index',
    role: 'outbox',
    find: (indexes, collection) =>
      indexes.some(
        (index) =>
          fieldsOf(index).slice(0, 2).join() === 'status,occurred_at' &&
          index.hidden !== true &&
          !Object.values(index.key).includes('hashed') &&
          [undefined, '{"status":"pending"}'].includes(JSON.stringify(index.partialFilterExpression)),
      )
        ? []
        : [
            {
              message:
                "No usable index begins with 'status' and 'occurred_at', so each claim of the relay reads the whole collection.",
              help: [`${collection}.createIndex({ status: 1, occurred_at: 1, available_at: 1 })`],
            },
          ],
  },
  {
    id: 'outbox-unique-too-strict',
    role: 'outbox',
    find: (indexes, collection) =>
      indexes
        .filter((index) => index.unique === true && !fieldsOf(index).includes('_id'))
        .map((index) =>
          dropping(
            collection,
            index,
            `The unique index on ${fieldsOf(index).join(', ')} refuses a second event with the same values, and with it the handler's write.`,
          ),
        ),
  },
  {
    id: 'outbox-expires-unsent',
    role: 'outbox',
    find: (indexes, collection) =>
      indexes
        .filter((index) => index.expireAfterSeconds !== undefined && !fieldsOf(index).includes('sent_at'))
        .filter(({ partialFilterExpression }) => JSON.stringify(partialFilterExpression) !== '{"status":"sent"}')
        .map((index) =>
          dropping(
            collection,
            index,
            `The TTL index on ${fieldsOf(index).join()} also deletes events that were never published. Expire documents by 'sent_at'.`,
          ),
        ),
  },
  {
    id: 'inbox-unique',
    role: 'inbox',
    find: (indexes, collection) =>
      indexes.some(
        (index) => isOnDelivery(index) && index.unique === true && index.partialFilterExpression === undefined,
      )
        ? []
        : [
            {
              message:
                "No unique index on 'event_id' and 'consumer' covers all documents, so two deliveries at once are both processed.",
              help: [
                ...indexes.filter(isOnDelivery).flatMap((index) => dropping(collection, index, '').help),
                `${collection}.createIndex({ event_id: 1, consumer: 1 }, { unique: true })`,
              ],
            },
          ],
  },
  {
    id: 'inbox-unique-too-strict',
    role: 'inbox',
    find: (indexes, collection) =>
      indexes
        .filter((index) => index.unique === true && !fieldsOf(index).includes('_id'))
        .filter((index) => !['event_id', 'consumer'].every((field) => fieldsOf(index).includes(field)))
        .map((index) =>
          dropping(
            collection,
            index,
            `The unique index on ${fieldsOf(index).join(', ')} refuses deliveries that are no duplicates.`,
          ),
        ),
  },
];

/** Checks the collections' indexes, and that the server has transactions. It reads no document. */
export async function checkCollections(
  connection: MongodbConnection,
  tables: TablesConfig,
  roles: readonly TableRole[],
): Promise<SchemaCheck> {
  const problems: Problem[] = [];
  const add = (id: string, role: TableRole, object: string, fault: Fault): number =>
    problems.push(toProblem({ id, severity: 'error' }, { role, object }, fault));
  const { setName, msg } = await connection.hello();
  if (setName === undefined && msg !== 'isdbgrid')
    add('no-transactions', roles[0] ?? 'outbox', connection.address, {
      message:
        "The server is standalone, and MongoDB has transactions only in a replica set or a sharded cluster. Start it with '--replSet rs0'; one member is enough.",
      help: ['rs.initiate()'],
    });
  for (const role of roles) {
    const name = tables[role];
    const indexes = await (await connection.find(name))?.indexes();
    if (indexes === undefined) {
      add('table-missing', role, name, {
        message: `The database '${connection.address}' has no collection '${name}'. Run its migration, or the function that creates it.`,
        help: [`outboxify migration ${role} --write`],
      });
      continue;
    }
    const collection = `db.getCollection(${JSON.stringify(name)})`;
    for (const { id, find } of rules.filter((rule) => rule.role === role))
      for (const fault of find(indexes, collection)) add(id, role, fault.index ?? name, fault);
  }
  return { problems, checked: ['no-transactions', 'table-missing', ...rules.map(({ id }) => id)] };
}
