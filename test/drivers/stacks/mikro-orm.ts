import { AsyncLocalStorage } from 'node:async_hooks';
import type * as Library from '@mikro-orm/postgresql';
import type * as Core from '@mikro-orm/core';
import type { Stack } from '../stack.js';

export function mikroOrm(major: 5 | 6 | 7): Stack {
  return {
    name: `mikro-orm ${major}`,
    orm: 'mikro-orm',
    tool: `mikro-orm-${major}`,
    async connect({ enlist, join, load }, { engine, url }) {
      const { MikroORM } = load<typeof Library>(`@mikro-orm/${engine}`);
      const { EntitySchema } = load<typeof Core>('@mikro-orm/core');
      const properties = { id: { type: 'string', primary: true }, amount: { type: 'number' } } as const;
      const Item = new EntitySchema<{ id: string; amount: number }>({ name: 'Item', tableName: 'items', properties });
      const requests = new AsyncLocalStorage<Core.EntityManager>();
      const dbName = new URL(url).pathname.slice(1);
      const orm = await MikroORM.init({
        entities: [Item],
        clientUrl: url,
        dbName,
        pool: { min: 0, max: 1 },
        context: () => requests.getStore(),
      });
      join(orm);
      const fork = (): Library.EntityManager => orm.em.fork();
      const add = (em: Library.EntityManager, id: string): Promise<void> =>
        enlist(em)
          .persist(em.create(Item, { id, amount: 0 }))
          .flush();
      const inRequest = (work: () => Promise<unknown>) => (): unknown => requests.run(fork(), work);
      return {
        insert: (id) => add(fork(), id),
        count: () => enlist(fork()).count(Item),
        transaction: (work) => enlist(fork()).transactional((em) => work((id) => add(em, id))),
        truncate: () => enlist(fork()).execute('TRUNCATE parts'),
        forms: {
          flush: inRequest(async () => {
            (await enlist(orm.em).findOneOrFail(Item, 'seed')).amount = 4;
            await enlist(orm.em).flush();
          }),
          'flush by a read': inRequest(async () => {
            orm.em.persist(orm.em.create(Item, { id: 'b', amount: 0 }));
            return enlist(orm.em).find(Item, {}, { orderBy: { id: 'asc' } });
          }),
          'parallel queries': inRequest(() =>
            Promise.all([enlist(orm.em).nativeDelete(Item, 'seed'), enlist(orm.em).count(Item, { id: 'a' })]),
          ),
          repository: inRequest(() => enlist(orm.em.getRepository(Item)).nativeUpdate({ id: 'seed' }, { amount: 2 })),
          getRepository: () => enlist(fork()).getRepository(Item).nativeDelete({}),
          builder: () =>
            enlist(fork())
              .createQueryBuilder(Item)
              .delete()
              .execute()
              .then(() => null),
          execute: () =>
            enlist(fork())
              .execute('DELETE FROM items')
              .then(() => null),
        },
        refused: {
          'begin()': () => enlist(fork()).begin(),
          'The global entity manager': () => enlist(orm.em).nativeDelete(Item, {}),
        },
        roots: [orm, orm.em, fork(), orm.em.getRepository(Item)],
        close: () => orm.close(true),
      };
    },
  };
}
