// The background process of `./lab start`. It runs the servers until their address file is deleted, and then removes their data.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { Server } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { stopChildrenAtEnd } from '../demo/children.mjs';
import { query, startPostgres } from '../demo/postgres.mjs';
import { clear, makeDirectory } from '../demo/stage.mjs';
import { findExecutable, freePort } from '../services/system.mjs';
import { addressFile, writeAddresses } from './addresses.mjs';

/** Returns the URL of a new queue. The package has no option for its host, and would otherwise listen on every interface. */
async function startQueue() {
  const { createRedisMock } = createRequire(addressFile)('js-redis-server');
  const { listen } = Server.prototype;
  Server.prototype.listen = function (port) {
    return listen.call(this, port, '127.0.0.1');
  };
  const { url } = await createRedisMock().finally(() => (Server.prototype.listen = listen));
  return url;
}

try {
  const directory = makeDirectory();
  stopChildrenAtEnd();
  const { urlOf } = await startPostgres(directory);
  for (const name of ['tickets', 'tickets_test']) await query(urlOf('postgres'), `CREATE DATABASE ${name}`);
  writeAddresses({
    DATABASE_URL: urlOf('tickets'),
    REDIS_URL: await startQueue(),
    TEST_DATABASE_URL: urlOf('tickets_test'),
    TEST_REDIS_URL: await startQueue(),
    PORT: String(await freePort()),
    // These keep `prisma generate` from downloading an engine that it does not use, and from checking for updates.
    PRISMA_SCHEMA_ENGINE_BINARY: findExecutable('false'),
    CHECKPOINT_DISABLE: '1',
  });
  process.send({}, () => undefined);
  while (existsSync(addressFile)) await sleep(200);
} catch (error) {
  await new Promise((resolve) => process.send({ error: error.message }, resolve));
} finally {
  await clear();
  process.exit();
}
