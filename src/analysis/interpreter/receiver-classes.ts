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
  const picked = isPicked(frame, receiver);
  const field = picked
    ? PICKED
    : receiver?.kind === 'member' && receiver.object.kind === 'this'
      ? receiver.name
      : makerOf(frame, receiver);
  if (field === null) return undefined;
  const classes = new Set(values.flatMap((value) => (value.kind === 'instance' ? [classKey(value.ref)] : [])));
  return classes.size < 2
    ? undefined
    : { field, classes: [...classes].sort().join(), ...(picked ? { isPicked: true } : {}) };
}

/** Used in place of a field name for a receiver that is looked up by key. */
const PICKED = '[]';

/** Returns `makeSink()` if the receiver is that factory's result, directly or through a variable. Calls with arguments are excluded: they may select another class. */
function makerOf({ scope }: Frame, e: Expression | null): string | null {
  const written = e?.kind === 'name' ? definitionOf(scope, e.name) : e;
  const made = written?.kind === 'await' ? written.of : written;
  return made?.kind === 'call' &&
    made.args.length === 0 &&
    made.callee.kind === 'name' &&
    FACTORY_FUNCTION.test(made.callee.name)
    ? `${made.callee.name}()`
    : null;
}

/** Whether the expression is a lookup by key: `handlers.get(type)`, `handlers[type]`, or a variable that holds one. */
function isPicked({ scope }: Frame, e: Expression | null): boolean {
  const made = e?.kind === 'name' ? definitionOf(scope, e.name) : e;
  return (
    made?.kind === 'index' ||
    (made?.kind === 'call' && made.callee.kind === 'member' && made.callee.name === 'get' && made.args.length === 1)
  );
}
