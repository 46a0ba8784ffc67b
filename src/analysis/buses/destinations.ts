import { groupBy } from '../../core/group.js';
import { oncePerText } from '../../core/memo.js';

/** Whoever listens for an event by its name, or by a pattern; null: the code does not tell for which. */
interface Listening {
  readonly destination: string | null;
}

/** Finds those who listen for an event of a name, in the order given. */
export function listenerFinder<T extends Listening>(listeners: readonly T[]): (name: string) => readonly T[] {
  const byDestination = groupBy(listeners.keys(), (index) => (listeners[index] as T).destination);
  const patterns = [...byDestination.keys()].flatMap((destination) => (destination?.includes('*') === true ? [{ destination, covers: toRegExp(destination) }] : []));
  return oncePerText((name) => {
    const destinations = new Set([name, ...patterns.filter(({ covers }) => covers.test(name)).map(({ destination }) => destination)]);
    return [...destinations].flatMap((destination) => byDestination.get(destination) ?? []).sort((a, b) => a - b).map((index) => listeners[index] as T);
  });
}

/** Wildcards of EventEmitter2: `order.*` is one segment, `order.**` any number of them. */
function toRegExp(pattern: string): RegExp {
  const parts = pattern.split('.').map((part) => (part === '**' ? '.+' : part.replace(/[\\^$+?()[\]{}|]/g, '\\$&').replaceAll('*', '[^.]*')));
  return new RegExp(`^${parts.join('\\.')}$`);
}
