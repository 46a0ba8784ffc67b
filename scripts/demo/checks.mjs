// `outboxify crash` and `prove` on the orders service. Each gets a database and a broker of its own, as a team's tests would.
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../services/system.mjs';
import { startBroker } from './broker.mjs';
import { outboxifyAlone } from './outboxify.mjs';
import { query } from './postgres.mjs';
import { excerpt, say } from './screen.mjs';

const requests = fileURLToPath(new URL('requests.mjs', import.meta.url));
const order = fileURLToPath(new URL('order.mjs', import.meta.url));
const startOrders = 'node services/orders/dist/main.js';

/** Returns the variables of new test servers. Nothing may be connected to the database of orders meanwhile. */
export async function createTestServers({ app, urlOf }, database) {
  await query(urlOf('postgres'), `CREATE DATABASE ${database} TEMPLATE orders`);
  return { DATABASE_URL: urlOf(database), BROKER_URL: (await startBroker()).url, TMPDIR: path.dirname(app) };
}

/** Returns the flags and the report of `crash`, and its verdict for the event of an order. */
export async function crashOrders({ app }, env, flags = []) {
  const args = ['crash', '--start', startOrders, ...flags, '--', process.execPath, order];
  // Recovery does not start if NODE_ENV is 'test'.
  const report = await outboxifyAlone(app, args, { accept: [0, 1], env: { ...env, NODE_ENV: undefined, PORT: String(await freePort()) } });
  return { flags, report, verdict: /^(\w+) +POST \/orders → .* → order\.placed$/m.exec(report)?.[1] ?? 'not judged' };
}

/** Prints the command and its report, without the handlers that one order does not reach. */
export function showCrash({ flags, report }) {
  say(`${['outboxify crash --start', `'${startOrders}'`, ...flags].join(' ')} -- node order.mjs, on test servers:`);
  excerpt(report.trimEnd().replace(/^(No message was seen from .*)(?:\n .*)+/m, '$1 …'));
}

/** Returns what `prove` prints. Throws unless the handler is proved. */
export function prove({ app }, env, handler) {
  return outboxifyAlone(app, ['prove', handler, '--', process.execPath, requests], { env });
}
