import { propertyOf } from '../../common/reflection.js';
import { joined } from '../../core/connection/pool.js';
import { isWriting } from '../../scope/join/current-scope.js';

const reads = ['select', 'selectDistinct', 'selectDistinctOn', '$count', 'with', '$with', 'query', '_query', 'execute'];

/** Makes the result of Drizzle's `withReplicas` read from the primary once the scope has written. Ignores anything else. */
export function joinReplicas(given: unknown): void {
  const primary = propertyOf(given, '$primary');
  const router = given as object;
  if (primary === undefined || joined.has(router)) return;
  joined.add(router);
  const original: unknown = Object.create(null, Object.getOwnPropertyDescriptors(router));
  const target = (): unknown => (isWriting() ? primary : original);
  for (const name of reads.filter((each) => each in router)) {
    const get = (): unknown => propertyOf(target(), name);
    const value = (...args: unknown[]): unknown => Reflect.apply(get() as () => unknown, target(), args);
    Object.defineProperty(router, name, name.endsWith('query') ? { get } : { value });
  }
}
