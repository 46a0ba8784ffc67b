// Finds or starts one replica set of MongoDB, which transactions and change streams need.
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { hasCompose } from './compose.mjs';
import { fromCondaForge } from './conda-forge.mjs';
import { startContainer, startProgram } from './program.mjs';
import { findExecutable, freePort } from './system.mjs';

/** The server that tests share. */
export async function startMongodb(directory) {
  const given = process.env.OUTBOXIFY_TEST_MONGODB_URL;
  if (given) return { url: given, stop: async () => {} };
  const server = await find();
  if (server !== null) return startServer(server, directory);
  if (await hasCompose()) return withReplicaSet(await startContainer({ name: 'mongodb', scheme: 'mongodb', ready: initiate }));
  throw new Error('MongoDB is not here: install mongod, micromamba or Docker Compose, or set OUTBOXIFY_TEST_MONGODB_URL');
}

async function find() {
  const installed = findExecutable('mongod', '/usr/bin/mongod', '/opt/homebrew/bin/mongod', '/usr/local/bin/mongod');
  if (installed !== null) return installed;
  const folder = await fromCondaForge('mongodb-8', 'mongodb=8');
  return folder === null ? null : path.join(folder, 'bin/mongod');
}

async function startServer(server, directory) {
  const home = path.join(directory, 'mongodb');
  mkdirSync(home);
  const port = await freePort();
  // MongoDB aborts a transaction that fills much of its cache, and a test stores 18 MB in one.
  const command = [server, '--replSet', 'tests', '--port', String(port), '--bind_ip', '127.0.0.1', '--dbpath', home, '--nounixsocket', '--wiredTigerCacheSizeGB', '1', '--setParameter', 'enableTestCommands=1'];
  return withReplicaSet(await startProgram({ name: 'MongoDB', url: `mongodb://127.0.0.1:${port}`, home, command, ready: () => initiate(port) }));
}

const withReplicaSet = (server) => ({ ...server, url: `${server.url}/?replicaSet=tests` });

/** Makes a replica set of the one server; rejects until it takes writes. */
async function initiate(port) {
  // Loaded here: `npm test` runs without the packages of test/tools.
  const { MongoClient } = createRequire(new URL('../../test/tools/mongodb-7/package.json', import.meta.url))('mongodb');
  const client = new MongoClient(`mongodb://127.0.0.1:${port}/?directConnection=true`, { serverSelectionTimeoutMS: 1000 });
  try {
    const admin = client.db('admin');
    const { isWritablePrimary, setName } = await admin.command({ hello: 1 });
    if (isWritablePrimary) return;
    if (setName === undefined) await admin.command({ replSetInitiate: { _id: 'tests', members: [{ _id: 0, host: `127.0.0.1:${port}` }] } });
    throw new Error('it is not the primary yet');
  } finally {
    await client.close();
  }
}
