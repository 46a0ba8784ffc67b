// Plain transactions with Prisma. `scope/explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { toDialect } from '../../scope/explicit/library-types.js';
import type { Library } from '../../scope/explicit/library-types.js';
import { throughOrm } from '../shared/orm-handle.js';

interface Client {
  $transaction(work: (transaction: unknown) => Promise<void>, options: object): Promise<unknown>;
  /** From the extension for read replicas. */
  $primary?(): Client;
}

/** The longest delay of a timer. */
const unlimitedMs = 2 ** 31 - 1;

const prisma: Library<Client> = {
  dialectOf: (given) => (hasMethod(given, '$queryRawUnsafe') ? toDialect(propertyOf(given, '_activeProvider')) : null),
  // Only its native engine tells. That counts as idle after `$disconnect` too, since it keeps no process running.
  stateOf: (client) => (propertyOf(propertyOf(client, '_engine'), 'libraryStarted') === false ? 'idle' : 'connected'),
  transact: (client, body) =>
    isTransaction(client) ? body(client, false) : client.$transaction((each) => body(each, true), optionsOf(client)),
  withoutTransaction: (client) => client,
  enter: (given) =>
    isTransaction(given) ? { handle: throughOrm(given), attempt: given, takesOneStatement: true } : null,
  borrow: (client) => ({ handle: throughOrm(client.$primary?.() ?? client) }),
};

function isTransaction(client: Client): boolean {
  return propertyOf(client, '$connect') === undefined;
}

/** A write that had no transaction gets neither Prisma's time limits nor the client's default level. */
function optionsOf(client: Client): object {
  const config = propertyOf(client, '_engineConfig');
  const hasLevel = propertyOf(propertyOf(config, 'transactionOptions'), 'isolationLevel') !== undefined;
  const isolationLevel = prisma.dialectOf(client) === 'mysql' ? 'RepeatableRead' : 'ReadCommitted';
  // Accelerate rejects a limit above its own.
  const limits =
    propertyOf(config, 'accelerateUrl') === undefined ? { maxWait: unlimitedMs, timeout: unlimitedMs } : {};
  return hasLevel ? { ...limits, isolationLevel } : limits;
}

export const libraries = [prisma] as readonly Library[];
