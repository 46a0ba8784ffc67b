/** Tells whether the runtime can hold a bundle's flush until one of its hooks has run. It does so only if no other code lies between. */
import { EASY_ADMIN_AFTER, SONATA_ADMIN } from '../../../adapters/symfony-bundles.js';
import type { FunctionFact } from '../../../ir/facts.js';
import type { FunctionValue } from '../../domain/values.js';
import { functionRef, type InterpreterState } from '../../interpreter/state.js';
import { ancestorsOf } from '../php/classes.js';
import { isViewEvent, orderToApiWrite, SERIALIZE_LISTENER } from './api-platform.js';
import { eventListenersOf, priorityOf, type Listener } from './listeners.js';

export function isBeforeCommit({ decorators }: FunctionFact): boolean {
  return decorators.some(({ name }) => name.endsWith('\\BeforeCommit'));
}

/**
 * Returns the listeners without `#[BeforeCommit]` that run between the flush and a hook, whose registrations are `own`.
 * Returns undefined if the runtime cannot tell that this hook follows a flush.
 */
export function findListenersBefore(
  state: InterpreterState,
  hook: FunctionValue,
  own: readonly Listener[],
): readonly string[] | undefined {
  const factOf = ({ file, id }: FunctionValue): FunctionFact => state.program.functionFact(file, id);
  if (own.length === 0) {
    const types = hook.self.kind === 'instance' ? [...ancestorsOf(state, hook.self.ref).keys()] : [];
    return types.some((type) => SONATA_ADMIN.test(type)) ? [] : undefined;
  }
  const followsApiWrite = (each: Listener): boolean =>
    isViewEvent(each.subject) && orderToApiWrite(state, each) === 'after' && priorityOf(each) > SERIALIZE_LISTENER;
  if (!own.every((each) => followsApiWrite(each) || EASY_ADMIN_AFTER.test(each.subject))) return undefined;
  // Symfony registers the services of a folder in the order of their paths.
  const all = [...eventListenersOf(state).values()]
    .flat()
    .toSorted((a, b) => priorityOf(b) - priorityOf(a) || Number(a.file > b.file) - Number(a.file < b.file));
  const earlier = own.flatMap((listener) =>
    all
      .slice(0, all.indexOf(listener))
      .filter((other) => (followsApiWrite(listener) ? followsApiWrite(other) : other.subject === listener.subject)),
  );
  const unmarked = earlier.filter((each) => !own.includes(each) && !isBeforeCommit(factOf(each.value)));
  return [...new Set(unmarked.map(({ value }) => functionRef(state, value.file, factOf(value)).name))];
}
