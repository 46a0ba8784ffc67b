// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { ClientBase, Pool, PoolClient } from 'pg';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { commandOf, lastStep, replay, unsupported } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Session } from '../../scope/orm-transaction/driver-types.js';

/** node-postgres: a pool. Every statement counts as a write, because a SELECT can call a function that writes. */
export const driver: Driver<ClientBase> = {
  isRoot: (target) =>
    isPool(target) || (propertyOf(target, 'connectionParameters') !== undefined && !hasMethod(target, 'release')),
  ownerOf({ target }) {
    if (!isPool(target))
      throw unsupported('A single pg Client', "Other requests would run in this request's transaction. Use a Pool.");
    return target;
  },
  isEager: () => true,
  kindOf: () => 'write',
  transaction: (owner, work) => inTransaction(owner as Pool, work),
  execute: ({ steps }, client) => replay(client, steps),
  callbackValues: (result) => [result],
  control: (client, statement) => client.query(statement),
  sessionFor: (query) =>
    lastStep(query).name === 'connect' ? (session) => connect(query.target as Pool, session) : null,
};

function isPool(value: object): boolean {
  return hasMethod(value, 'connect') && typeof propertyOf(value, 'idleCount') === 'number';
}

async function inTransaction(pool: Pool, work: (client: ClientBase) => Promise<void>): Promise<void> {
  const client = await pool.connect();
  let isBroken = false;
  // Without a listener, a connection that is lost between two statements would end the process.
  const markBroken = (): void => void (isBroken = true);
  client.on('error', markBroken);
  try {
    await client.query('BEGIN');
    await work(client);
    await client.query('COMMIT');
  } catch (error) {
    await client.query('ROLLBACK').catch(markBroken);
    throw error;
  } finally {
    client.release(isBroken);
    client.off('error', markBroken);
  }
}

/** Returns a client whose statements run in the scope's transaction. After the scope it takes a connection of its own. */
async function connect(pool: Pool, session: Session<ClientBase>): Promise<unknown> {
  let own: Promise<PoolClient> | undefined;
  const query = async (...args: unknown[]): Promise<unknown> => {
    const send = async (client: ClientBase): Promise<unknown> => await replay(client, [{ name: 'query', args }]);
    if (!session.isOpen() && !session.isInTransaction()) return send(await (own ??= pool.connect()));
    const command = commandOf(args[0]);
    if (command === null) return session.run(send);
    await session[command]();
    return { command: command.toUpperCase(), rowCount: null, rows: [], fields: [] };
  };
  const release = (error?: Error | boolean): void =>
    void own?.then(
      (client) => client.release(error),
      (): undefined => undefined,
    );
  return session.run((client) => {
    const [escapeIdentifier, escapeLiteral] = [client.escapeIdentifier.bind(client), client.escapeLiteral.bind(client)];
    return Promise.resolve({ query, release, escapeIdentifier, escapeLiteral });
  });
}
