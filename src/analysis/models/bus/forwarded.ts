import type { Span } from '../../../core/place.js';
import { visitSteps } from '../../../ir/visit.js';
import { alternatives, type FunctionValue, type Scope, type Value } from '../../domain/values.js';
import { isParameter } from '../../interpreter/constants.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';

/** A callback passed to a wrapper such as `subscribe(queue, handle)`, and the call site that passes it the message. */
export interface Forwarded {
  readonly value: FunctionValue;
  readonly call: Span;
}

/** Returns the captured parameters that a bus's callback calls: `handle` in `(queue, handle) => channel.consume(queue, (m) => handle(m))`. */
export function forwardedBy({ program }: InterpreterState, { file, id, scope }: FunctionValue): readonly Forwarded[] {
  const found: Forwarded[] = [];
  if (scope === null) return found;
  visitSteps(program.functionFact(file, id).body, (call) => {
    if (call.kind !== 'call' || call.callee.kind !== 'name' || call.args.length === 0) return;
    if (!isParameter(scope, call.callee.name)) return;
    for (const value of valuesOf(scope, call.callee.name))
      if (value.kind === 'function') found.push({ value, call: spanOf(file, call) });
  });
  return found;
}

function valuesOf(scope: Scope | null, name: string): readonly Value[] {
  if (scope === null) return [];
  const value = scope.names.get(name);
  return value === undefined ? valuesOf(scope.parent, name) : alternatives(value);
}
