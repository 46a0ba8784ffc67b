import { HANDLE_TRAIT } from './calls.js';
import { BROKER_METHODS } from './brokers.js';
import { libraryTypeOf } from './library-types.js';

/** Returns the names of the methods that can publish, in a project that names these classes. */
export function publishingMethods(imported: ReadonlySet<string>): readonly string[] {
  const types = [...imported].flatMap((name) => libraryTypeOf(name) ?? []);
  return [
    'dispatch',
    'dispatchMessage',
    'store',
    'publishThrough',
    ...(imported.has(HANDLE_TRAIT) ? ['handle'] : []),
    ...(types.includes('transport') ? ['send'] : []),
    ...(types.some((type) => /^(?:amqp|enqueue)/.test(type)) ? BROKER_METHODS : []),
  ];
}
