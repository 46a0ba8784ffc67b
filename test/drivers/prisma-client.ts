import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import type { Engine } from './server.js';

export const itemModels = `model Item {
  id     String @id
  amount Int    @default(0)
  parts  Part[]

  @@map("items")
}

model Part {
  id     String  @id
  itemId String? @map("item_id")
  item   Item?   @relation(fields: [itemId], references: [id])

  @@map("parts")
}
`;

/** Returns the folder of a client for some models. It is generated once, in the folder of `service('prisma')`. */
export function generateClient(prisma: string, engine: Engine, models = itemModels, major = 7): string {
  const provider = engine === 'postgresql' ? 'postgresql' : 'mysql';
  // With these, version 6 needs no native engine, which it would download.
  const [engineType, url] = major === 6 ? ['  engineType = "client"\n', '  url = env("DATABASE_URL")\n'] : ['', ''];
  const generator = `generator client {\n  provider = "prisma-client-js"\n  output = "./client"\n${engineType}}`;
  const schema = `${generator}\n\ndatasource db {\n  provider = "${provider}"\n${url}}\n\n${models}`;
  const folder = path.join(prisma, `client-${createHash('sha256').update(schema).digest('hex').slice(0, 12)}`);
  if (!existsSync(folder)) {
    const unfinished = mkdtempSync(path.join(prisma, 'unfinished-'));
    writeFileSync(path.join(unfinished, 'schema.prisma'), schema);
    execFileSync(process.execPath, [path.join(prisma, 'node_modules/prisma/build/index.js'), 'generate'], {
      cwd: unfinished,
      stdio: 'pipe',
      // The command downloads each engine unless it is given a path. Generating runs neither.
      env: {
        ...process.env,
        CHECKPOINT_DISABLE: '1',
        PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
        PRISMA_QUERY_ENGINE_LIBRARY: process.execPath,
      },
    });
    if (existsSync(folder)) rmSync(unfinished, { recursive: true });
    else renameSync(unfinished, folder);
  }
  return path.join(folder, 'client');
}

/** Returns the driver adapter for a database, with a pool of `size` connections. */
export function createAdapter(prisma: string, url: string, size: number): unknown {
  const load = createRequire(path.join(prisma, 'package.json'));
  type Adapters = Record<'PrismaPg' | 'PrismaMariaDb', new (options: object) => unknown>;
  const { protocol, hostname: host, port, username: user, password, pathname } = new URL(url);
  if (protocol.startsWith('postgres'))
    return new (load('@prisma/adapter-pg') as Adapters).PrismaPg({ connectionString: url, max: size });
  const options = { host, port: Number(port), user, password, database: pathname.slice(1), connectionLimit: size };
  return new (load('@prisma/adapter-mariadb') as Adapters).PrismaMariaDb({ ...options, allowPublicKeyRetrieval: true });
}
