import type * as TypeOrm from 'typeorm';
import type { Stack } from '../stack.js';

/** `name` is the package: there is one for each major version. */
export function typeorm(name = 'typeorm'): Stack {
  return {
    name,
    orm: 'typeorm',
    async connect({ enlist, join, load }, { engine, url }) {
      const { BaseEntity, Connection, DataSource, EntitySchema, Repository } = load<typeof TypeOrm>(name);
      class Item extends BaseEntity {
        declare id: string;
        declare amount: number;
      }
      const columns = { id: { type: String, primary: true }, amount: { type: Number, default: 0 } };
      const entities = [new EntitySchema<Item>({ name: 'Item', target: Item, tableName: 'items', columns })];
      const isOld = DataSource === undefined;
      // With 'mariadb', 0.2 never releases the connection on which it asks for the version.
      const type = engine === 'postgresql' ? 'postgres' : isOld ? 'mysql' : (engine as 'mysql');
      const options = { type, url, entities, poolSize: 1 } as TypeOrm.DataSourceOptions;
      const source = isOld
        ? join(
            await new Connection({
              ...options,
              extra: type === 'postgres' ? { max: 1 } : { connectionLimit: 1 },
            }).connect(),
          )
        : await join(new DataSource(options)).initialize();
      if (isOld) Reflect.set(Item, 'usedConnection', source);
      const items = source.getRepository(Item);
      class Items extends Repository<Item> {
        constructor(dataSource: TypeOrm.DataSource) {
          super(Item, dataSource.createEntityManager());
          if (isOld) Object.assign(this, { manager: dataSource.manager, metadata: items.metadata });
        }

        async findOrAdd(id: string): Promise<unknown> {
          return (await enlist(this).findOne({ where: { id } })) ?? enlist(this).save({ id });
        }
      }
      const runnerForm = async (work: (runner: TypeOrm.QueryRunner) => Promise<unknown>): Promise<void> => {
        const runner = enlist(source).createQueryRunner();
        await runner.connect();
        await work(runner).finally(() => runner.release());
      };
      return {
        insert: (id) => enlist(items).insert({ id }),
        save: (id) => enlist(items).save({ id }),
        count: () => enlist(items).count(),
        transaction: (work) => enlist(source).transaction((manager) => work((id) => manager.insert(Item, { id }))),
        async begin() {
          const runner = enlist(source).createQueryRunner();
          await runner.startTransaction();
          return {
            insert: (id) => enlist(runner.manager).insert(Item, { id }),
            commit: () => runner.commitTransaction().then(() => runner.release()),
            rollBack: () => runner.rollbackTransaction().then(() => runner.release()),
          };
        },
        truncate: () => enlist(source).query('TRUNCATE parts'),
        forms: {
          save: () => enlist(items).save({ id: 'b' }),
          'custom repository': () => new Items(source).findOrAdd('b'),
          'custom method': () => enlist(new Items(source)).findOrAdd('b'),
          manager: () => enlist(source.manager).increment(Item, { id: 'seed' }, 'amount', 2),
          "repository's manager": () => enlist(items).manager.transaction((manager) => manager.save(Item, { id: 'b' })),
          getRepository: () => enlist(source).getRepository(Item).save({ id: 'b' }),
          "source's manager": () => enlist(source).manager.save(Item, { id: 'b' }),
          query: () =>
            enlist(source)
              .query('DELETE FROM items')
              .then(() => null),
          builder: () => enlist(source).createQueryBuilder().update(Item).set({ amount: 5 }).execute(),
          'builder in a variable': async () => {
            const builder = items.createQueryBuilder('item').orderBy('item.id');
            return [await enlist(builder).getMany(), await enlist(builder).limit(1).getManyAndCount()];
          },
          'active record class': () => enlist(Item).update({ id: 'seed' }, { amount: 3 }),
          'active record': async () => {
            const item = await enlist(Item.create({ id: 'b' })).save();
            await enlist(item).reload();
            return [item, await enlist(await enlist(Item).findOneOrFail({ where: { id: 'seed' } })).remove()];
          },
          'runner without a transaction': () => runnerForm((runner) => runner.manager.save(Item, { id: 'b' })),
          "caller's runner": () =>
            runnerForm((runner) => enlist(items).createQueryBuilder('item', runner).delete().execute()),
          'runner with statements': () =>
            runnerForm(async (runner) => {
              for (const statement of ['BEGIN', 'DELETE FROM items', 'COMMIT']) await runner.query(statement);
            }),
        },
        refused: { 'COMMIT or ROLLBACK on a pool': () => enlist(source).query('COMMIT') },
        roots: [source, source.manager, items, Item],
        close: () => (isOld ? source.close() : source.destroy()),
      };
    },
  };
}
