// Opens the database for `self-test/main`, which runs without the application.

import { resolve } from 'path';
import { find, load } from '../../common/optional-imports.js';
import type { Join, Opened } from '../shared/open-database.js';
import type { Database } from './database.js';

type Client = Database & { $disconnect(): Promise<unknown> };
type Adapter = new (...settings: unknown[]) => object;

async function findAdapter(url: string): Promise<object | null> {
  if (!url.startsWith('postgres')) {
    const found = await find<{ PrismaMariaDb: Adapter }>('@prisma/adapter-mariadb');
    return found && new found.PrismaMariaDb(url.replace(/^mysql:/, 'mariadb:'));
  }
  const found = await find<{ PrismaPg: Adapter }>('@prisma/adapter-pg');
  return found && new found.PrismaPg({ connectionString: url });
}

export async function openDatabase(url: string, join: Join): Promise<Opened<Database>> {
  const file = process.env['OUTBOX_TEST_PRISMA_CLIENT'];
  const { PrismaClient } = await load<{ PrismaClient: new (options: object) => Client }>(
    file ? resolve(file) : '@prisma/client',
  ).catch((error: unknown) => {
    throw new Error(
      `Set OUTBOX_TEST_PRISMA_CLIENT to the file that exports the generated PrismaClient. ${String(error)}`,
    );
  });
  const adapter = await findAdapter(url);
  const database = join(new PrismaClient(adapter === null ? { datasourceUrl: url } : { adapter }));
  return { database, close: () => database.$disconnect() };
}
