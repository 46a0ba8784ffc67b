import type { Expression } from '../../ir/facts.js';
import type { Value } from '../domain/values.js';
import { FACTORY_FUNCTION } from '../heuristics/control-flow.js';
import { classKey } from '../symbols/keys.js';
import type { Call } from './calls.js';
import { definitionOf } from './definitions.js';
import type { Frame } from './state.js';

/** Returns the possible classes of a receiver that is a field (`this.queue`), a factory's result (`makeSink()`) or a lookup (`handlers.get(type)`). Undefined for a single class, and for a list's item, which differs on each iteration. */
export function classesAmong(frame: Frame, receiver: Expression | null, values: readonly Value[]): Call['among'] {
  if (values.length < 2) return undefined;
  const picked = isLookup(frame, receiver);
  const field = picked
    ? LOOKUP
    : receiver?.kind === 'member' && receiver.object.kind === 'this'
      ? receiver.name
      : factoryCallOf(frame, receiver);
  if (field === null) return undefined;
  const classes = new Set(values.flatMap((value) => (value.kind === 'instance' ? [classKey(value.ref)] : [])));
  return classes.size < 2
    ? undefined
    : { field, classes: [...classes].sort().join(), ...(picked ? { isPicked: true } : {}) };
}

/** Used in place of a field name for a receiver that is looked up by key. */
const LOOKUP = '[]';

/** Returns `makeSink()` if the receiver is that factory's result, directly or through a variable. Calls with arguments are excluded: they may select another class. */
function factoryCallOf({ scope }: Frame, e: Expression | null): string | null {
  const written = e?.kind === 'name' ? definitionOf(scope, e.name) : e;
  const source = written?.kind === 'await' ? written.of : written;
  return source?.kind === 'call' &&
    source.args.length === 0 &&
    source.callee.kind === 'name' &&
    FACTORY_FUNCTION.test(source.callee.name)
    ? `${source.callee.name}()`
    : null;
}

/** Whether the expression is a lookup by key: `handlers.get(type)`, `handlers[type]`, or a variable that holds one. */
function isLookup({ scope }: Frame, e: Expression | null): boolean {
  const source = e?.kind === 'name' ? definitionOf(scope, e.name) : e;
  return (
    source?.kind === 'index' ||
    (source?.kind === 'call' &&
      source.callee.kind === 'member' &&
      source.callee.name === 'get' &&
      source.args.length === 1)
  );
}
