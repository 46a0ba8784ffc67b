// Keeps a scope's reads away from Prisma's read replicas, which cannot see its uncommitted write. `join` calls it.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { joined } from '../../core/connection/pool.js';
import { isWriting } from '../../scope/join/current-scope.js';

interface Operation {
  readonly args: unknown;
  query(args: unknown): unknown;
}

/** What `@prisma/extension-read-replicas` adds to a client. */
interface ReplicaExtension {
  readonly client: Record<'$primary' | '$replica', (this: unknown) => unknown>;
  readonly query: { $allOperations: (operation: Operation) => unknown };
}

/** Makes the replica extension read from the primary once the scope has written. `base` is `client` without its extensions. */
export function joinReplicas(client: unknown, base: object): void {
  for (let node = propertyOf(propertyOf(client, '_extensions'), 'head'); node; node = propertyOf(node, 'previous'))
    redirect(propertyOf(node, 'extension'));
  const extend = propertyOf(base, '$extends') as (extension: unknown) => unknown;
  if (joined.has(extend)) return;
  const extendJoined = function (this: unknown, extension: unknown): unknown {
    redirect(extension);
    return extend.call(this, extension);
  };
  joined.add(extendJoined);
  Reflect.set(base, '$extends', extendJoined);
}

function redirect(given: unknown): void {
  const isForReplicas =
    hasMethod(propertyOf(given, 'client'), '$replica') && hasMethod(propertyOf(given, 'query'), '$allOperations');
  if (!isForReplicas || joined.has(given as object)) return;
  joined.add(given as object);
  const { client, query } = given as ReplicaExtension;
  const [{ $primary, $replica }, { $allOperations }] = [client, query];
  query.$allOperations = (operation) => (isWriting() ? operation.query(operation.args) : $allOperations(operation));
  client.$replica = function () {
    return (isWriting() ? $primary : $replica).call(this);
  };
}
