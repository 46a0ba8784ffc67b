import { alternatives, mapAlternatives, union, UNKNOWN, type Value } from '../../domain/values.js';
import { callMember, type Call } from '../../interpreter/calls.js';
import { anyOf } from '../../interpreter/collections.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect, pushChoice } from '../../interpreter/steps.js';
import { noteComputed } from '../../interpreter/unresolved-calls.js';

/** Helpers that call a method by its path, and whether they do so on each item of a list. */
const INVOKERS: ReadonlyMap<string, boolean> = new Map([
  ['invoke', false],
  ['result', false],
  ['invokeMap', true],
]);

/** Runs `_.invoke(store, 'orders.save', order)` as `store.orders.save(order)`. Returns null for other helpers. */
export function invokeByPath(
  state: InterpreterState,
  frame: Frame,
  { name, call }: { readonly name: string; readonly call: Call },
): Value | null {
  // The default export of `lodash/invoke` is known by its local name.
  const helper =
    (name === 'default' || name === '*') && call.fact.callee.kind === 'name' ? call.fact.callee.name : name;
  const [subject, path, ...args] = call.args;
  if (!INVOKERS.has(helper) || subject === undefined || path === undefined || path.kind === 'function') return null;
  // Underscore's `invoke` is Lodash's `invokeMap`.
  const isForEach = INVOKERS.get(helper) === true || subject.kind === 'array';
  const root = isForEach ? anyOf(subject) : subject;
  const names = namesOf(path);
  const method = names?.at(-1);
  if (names === null || method === undefined) {
    noteComputed(state, frame, root, call);
    return UNKNOWN;
  }
  const object = names
    .slice(0, -1)
    .reduce((owner, name) => mapAlternatives(owner, (each) => memberValue(state, frame, each, name)), root);
  const inner: Call = {
    fact: { ...call.fact, args: call.fact.args.slice(2) },
    args,
    receiver: call.fact.args[0] ?? null,
    method,
  };
  const results: Value[] = [];
  const arms = alternatives(object).map((each) =>
    collect(frame, () => results.push(callMember(state, frame, each, inner).value)),
  );
  if (arms.length === 1) frame.nodes.push(...arms.flat());
  else pushChoice(frame, arms);
  return isForEach ? { kind: 'array', items: results } : union(...results);
}

/** Returns the property names in `'a.b'` or `['a', 'b']`; null if one is not known. */
function namesOf(path: Value): readonly string[] | null {
  if (path.kind === 'string') return path.value.split('.');
  if (path.kind !== 'array') return null;
  const names = path.items.flatMap((item) => (item.kind === 'string' ? item.value : []));
  return names.length === path.items.length ? names : null;
}
