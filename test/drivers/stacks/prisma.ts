import { createAdapter, generateClient } from '../prisma-client.js';
import type { Stack } from '../stack.js';

type Method = (...args: unknown[]) => Promise<unknown> & { parts(): Promise<unknown> };
type Delegate = Record<'create' | 'update' | 'count' | 'findUnique' | 'findMany' | 'deleteMany', Method>;

/** The part of a generated client that these tests use. */
interface Client {
  readonly item: Delegate;
  readonly $executeRaw: Method;
  readonly $queryRaw: Method;
  $transaction(work: readonly unknown[] | ((client: Client) => unknown)): Promise<unknown>;
  $extends(extension: object): Client;
  $disconnect(): Promise<void>;
}

/** `folder` is that of `service('prisma')`. */
export function prisma(folder: string): Stack {
  return {
    name: 'prisma',
    orm: 'prisma',
    async connect({ enlist, isJoined, join, load }, { engine, url }) {
      const { PrismaClient } = load<{ PrismaClient: new (options: object) => Client }>(generateClient(folder, engine));
      // Only its identity shows that MariaDB's adapter leads to the same database.
      const shared = engine === 'postgresql' ? null : createAdapter(folder, url, 1);
      class PrismaService extends PrismaClient {
        constructor() {
          super({ adapter: shared ?? createAdapter(folder, url, 1) });
        }
      }
      const client = join(new PrismaService());
      // Only `enlist` moves a query to another client.
      const second = isJoined ? client : new PrismaService();
      const create = ({ args, query }: { args: { data: object }; query: Method }): unknown =>
        query({ data: { ...args.data, amount: 7 } });
      const extended = client.$extends({ query: { item: { create } } });
      const data = { id: 'b' };
      const name = 'item';
      return {
        insert: (id) => enlist(client).item.create({ data: { id } }),
        count: async () => Number(await enlist(client).item.count()),
        transaction: (work) =>
          enlist(client).$transaction((tx) => work((id) => enlist(tx.item).create({ data: { id } }))),
        truncate: () => enlist(client).$executeRaw`TRUNCATE parts`,
        forms: {
          'nested write': () => enlist(client)[name].create({ data: { id: 'b', parts: { create: [{ id: 'p' }] } } }),
          fluent: () =>
            enlist(client)
              .item.findUnique({ where: { id: 'a' } })
              .parts(),
          $executeRaw: () => enlist(client).$executeRaw`DELETE FROM items WHERE id = ${'seed'}`,
          $queryRaw: () => enlist(client).$queryRaw`SELECT id FROM items ORDER BY id`,
          batch: () => enlist(client).$transaction([enlist(client).item.create({ data }), enlist(client).item.count()]),
          'batch that was built elsewhere': () =>
            enlist(client).$transaction([client.item.create({ data }), client.item.count()]),
          model: () => enlist(client.item).create({ data }),
          extension: () => enlist(extended).item.create({ data }),
          "extension's model": () => enlist(extended.item).create({ data }),
          'second client': () => enlist(second).item.deleteMany(),
        },
        roots: [client, client.item, extended, second],
        close: () => Promise.all([client.$disconnect(), second.$disconnect()]),
      };
    },
  };
}
