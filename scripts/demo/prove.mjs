// `outboxify prove` on a rewritten handler. It gets a database and a broker of its own, as a team's tests would.
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { startBroker } from './broker.mjs';
import { runProve } from './outboxify.mjs';
import { query } from './postgres.mjs';

const requests = fileURLToPath(new URL('requests.mjs', import.meta.url));

/** Nothing may be connected to the database of orders meanwhile. */
export async function createTestDatabase({ urlOf }) {
  await query(urlOf('postgres'), 'CREATE DATABASE orders_test TEMPLATE orders');
}

/** Returns what `prove` prints. Throws unless the handler is proved. */
export async function prove({ app, urlOf }, handler) {
  const env = { DATABASE_URL: urlOf('orders_test'), BROKER_URL: (await startBroker()).url, TMPDIR: path.dirname(app) };
  return runProve(app, handler, [process.execPath, requests], env);
}
