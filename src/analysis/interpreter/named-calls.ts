import type { CallFact } from '../../ir/facts.js';
import { alternatives } from '../domain/values.js';
import { evaluate } from './evaluate.js';
import type { Frame, InterpreterState } from './state.js';

/** Maximum number of possible method names for which a computed call is expanded. */
const MAX_NAMES = 3;

/** Route methods, which are exempt from that limit: `for (const { method, path, handle } of routes) app[method](path, handle)`. */
export const ROUTE_METHODS: ReadonlySet<string> = new Set([
  'get',
  'post',
  'put',
  'patch',
  'delete',
  'del',
  'head',
  'options',
  'all',
  'use',
]);

/** Expands `orders[isNew ? 'add' : 'save'](order)` to `orders.add(order)` and `orders.save(order)`. Other calls are returned as they are. */
export function expandComputedCall(state: InterpreterState, frame: Frame, fact: CallFact): readonly CallFact[] {
  const { callee } = fact;
  if (callee.kind !== 'index') return [fact];
  const names = alternatives(evaluate(state, frame, callee.index));
  if (names.length > MAX_NAMES && !names.every((name) => name.kind === 'string' && ROUTE_METHODS.has(name.value)))
    return [fact];
  const calls = names.flatMap((name): CallFact[] =>
    name.kind === 'string'
      ? [
          {
            ...fact,
            callee: { start: callee.start, end: callee.end, kind: 'member', object: callee.object, name: name.value },
          },
        ]
      : [],
  );
  return calls.length === names.length ? calls : [fact];
}
