// Opens the database for `self-test/main`, which runs without the application.

import { load } from '../../common/optional-imports.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

interface Orm {
  readonly em: Database;
  close(): Promise<unknown>;
}

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const drivers = url.startsWith('postgres') ? ['@mikro-orm/postgresql'] : ['@mikro-orm/mysql', '@mikro-orm/mariadb'];
  const { MikroORM } = await load<{ MikroORM: { init(options: object): Promise<Orm> } }>(...drivers);
  const orm = join(await MikroORM.init({ clientUrl: url, entities: [], discovery: { warnWhenNoEntities: false } }));
  return { database: orm.em.fork(), close: () => orm.close() };
}
