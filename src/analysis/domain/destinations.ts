import { oncePerText } from '../../core/memo.js';

/** Whoever listens for an event by its name, or by a pattern; null: the code does not tell for which. */
interface Listening {
  readonly destination: string | null;
}

/** Finds those who listen for an event of a name, in the order given. */
export function listenerFinder<T extends Listening>(listeners: readonly T[]): (name: string) => readonly T[] {
  const byDestination = Map.groupBy(listeners.keys(), (index) => (listeners[index] as T).destination);
  const patterns = [...byDestination.keys()].filter(
    (destination): destination is string => destination?.includes('*') === true,
  );
  return oncePerText((name) => {
    const destinations = new Set([name, ...patterns.filter((pattern) => covers(pattern, name))]);
    return [...destinations]
      .flatMap((destination) => byDestination.get(destination) ?? [])
      .sort((a, b) => a - b)
      .map((index) => listeners[index] as T);
  });
}

/** Wildcards of EventEmitter2: `order.*` is one segment, `order.**` any number of them. */
export function covers(pattern: string, name: string): boolean {
  return toRegExp(pattern).test(name);
}

const toRegExp = oncePerText((pattern) => {
  const parts = pattern
    .split('.')
    .map((part) => (part === '**' ? '.+' : part.split('*').map(RegExp.escape).join('[^.]*')));
  return new RegExp(`^${parts.join('\\.')}$`);
});
