// Promise chains. A link is one call such as `.then(…)` or `.catch(…)`.
import type { CallFact, Expression } from '../../ir/facts.js';
import type { Node } from '../domain/effects.js';
import { alternatives, UNDEFINED, union, type Value } from '../domain/values.js';
import { spanKey, spanOf } from '../symbols/keys.js';
import { runInPlace } from './callbacks.js';
import { callDetachedMethod, type Call } from './calls.js';
import { definitionOf } from './definitions.js';
import { pushWithAwaitState } from './push-calls.js';
import { awaitedValue } from './queries.js';
import type { Frame, InterpreterState } from './state.js';
import { collect } from './steps.js';
import { pushUnreadValue } from './unread-calls.js';

/** Methods that continue a promise. */
const LINKS = new Set(['then', 'catch', 'finally', 'mapErr', 'orElse']);
/** Links whose callback runs on failure, for promises and neverthrow results. */
const FAILURE_LINKS = new Set(['catch', 'tapCatch', 'mapErr', 'orElse']);
/** Bluebird's additional links. ORMs and drivers long returned its promises. */
const BLUEBIRD_LINKS = new Set(['tap', 'tapCatch', 'spread', 'asCallback', 'nodeify']);

/** True if the method continues a promise. Bluebird's names do not count on an import (`symbol`), as in `_.tap(…)`. */
export function isLink(method: string | null, object: Value): boolean {
  return (
    method !== null &&
    (LINKS.has(method) || (BLUEBIRD_LINKS.has(method) && !alternatives(object).some(({ kind }) => kind === 'symbol')))
  );
}

/** True for `stream.subscribe({ next, error })`, which is treated like `.then(next, error)`. */
export function isObserver({ args: [observer, ...others] }: CallFact, method: string | null): boolean {
  return (
    method === 'subscribe' &&
    others.length === 0 &&
    observer?.kind === 'object' &&
    observer.properties.some(({ name }) => name === 'next' || name === 'error')
  );
}

/** Returns a link's success and failure callbacks. */
function callbacksOf({ method, args }: Call): readonly (Value | undefined)[] {
  const [first] = args;
  if (method === 'subscribe' && first?.kind === 'object')
    return [first.fields.get('next') ?? first.fields.get('complete'), first.fields.get('error')];
  // In Bluebird's `.catch(TypeError, recover)`, filters come first.
  return method !== null && FAILURE_LINKS.has(method) ? [undefined, args.at(-1)] : args;
}

/** Returns the arguments for a link's success callback, given the resolved value. `asCallback` and `nodeify` pass `(error, value)`. */
function callbackArguments(method: string | null, resolved: Value): readonly Value[] {
  if (method === 'spread') return resolved.kind === 'array' ? resolved.items : [];
  if (method === 'then' || method === 'tap' || method === 'subscribe') return [resolved];
  return method === 'catch' || method === 'finally' ? [] : [UNDEFINED, resolved];
}

/** Adds the effects of `first.then(…)`, `.catch(…)` or `.finally(…)`, and returns the value that the chain resolves to. */
export function runChain(
  state: InterpreterState,
  frame: Frame,
  call: Call,
  first: { readonly nodes: readonly Node[]; readonly value: Value },
): Value {
  const [onDone, onFailed] = callbacksOf(call);
  const resolved = awaitedValue(state, first.value);
  const callbackArgs = callbackArguments(call.method, resolved);
  const [fulfilled, value] = runCallback(state, frame, call, onDone, callbackArgs);
  const [rejected, recovered] = runCallback(state, frame, call, call.method === 'finally' ? undefined : onFailed, []);
  const waited = [...settledBy(frame, call.receiver), ...first.nodes];
  if (call.method === 'finally') {
    if (waited.length + fulfilled.length > 0)
      pushWithAwaitState(frame, call.fact, { kind: 'try', block: waited, handler: null, finalizer: fulfilled });
    return resolved;
  }
  const hasHandler = onFailed !== undefined && onFailed.kind !== 'undefined';
  if (waited.length + fulfilled.length + rejected.length > 0)
    pushWithAwaitState(frame, call.fact, {
      kind: 'chain',
      first: waited,
      fulfilled,
      rejected: hasHandler ? rejected : null,
    });
  return call.method === 'then' || call.method === 'spread' ? union(value, recovered) : resolved;
}

function runCallback(
  state: InterpreterState,
  frame: Frame,
  call: Call,
  callback: Value | undefined,
  values: readonly Value[],
): [nodes: readonly Node[], value: Value] {
  const results: Value[] = [];
  const nodes = collect(frame, () => {
    for (const fn of callback === undefined ? [] : alternatives(callback))
      if (fn.kind === 'function') results.push(runInPlace(state, frame, fn, call, values));
      else if (fn.kind === 'method' && call.method === 'then' && callback === call.args[0])
        results.push(callDetachedMethod(state, frame, fn, toCallOfArgument(call, values)));
      else if (fn.kind === 'symbol') pushUnreadValue(state, frame, { call, value: fn });
  });
  return [nodes, union(...results)];
}

/** Returns the call that `then` makes of a library's method, as in `.then(Order.create.bind(Order))`. Its place is that argument. */
function toCallOfArgument(call: Call, args: readonly Value[]): Call {
  const { start, end } = call.fact.args[0] ?? call.fact;
  return { ...call, args, fact: { ...call.fact, start, end, args: [], awaited: true, waited: true, discarded: false } };
}

/** Records that promises held in variables are awaited: `saving`, `Promise.all([saving, sending])`. */
export function pushSettled(frame: Frame, e: Expression): void {
  frame.nodes.push(...settledBy(frame, e));
}

/** Returns a `settled` node for each promise variable in `e`. `until` identifies it by its initializer (`kept`): `const saving = save()`. */
function settledBy(frame: Frame, e: Expression | null): Node[] {
  if (e === null) return [];
  if (e.kind === 'array') return e.items.flatMap((item) => settledBy(frame, item));
  if (
    e.kind === 'call' &&
    e.callee.kind === 'member' &&
    e.callee.object.kind === 'name' &&
    e.callee.object.name === 'Promise'
  )
    return e.args.flatMap((arg) => settledBy(frame, arg));
  if (e.kind !== 'name') return [];
  const declared = definitionOf(frame.scope, e.name);
  return declared?.kind === 'call' && declared.kept !== null
    ? [{ kind: 'settled', until: spanKey(spanOf(frame.file, declared.kept)) }]
    : [];
}
