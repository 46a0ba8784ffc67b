import type { CallFact, Expression } from '../../../ir/facts.js';
import { alternatives, mapAlternatives, UNKNOWN, type Value } from '../../domain/values.js';
import { callMember } from '../../interpreter/calls.js';
import { methodOf } from '../../interpreter/members.js';
import { resolvedBy, untilResolved } from '../../interpreter/promises.js';
import { lineAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';

/** The operand of an `await`, and what it evaluates to. */
interface Operand {
  readonly operand: Expression;
  readonly value: Value;
}

function isThenable(state: InterpreterState, value: Value): boolean {
  if (value.kind === 'instance') return methodOf(state, value.ref, 'then') !== null;
  return value.kind === 'object' && value.fields.get('then')?.kind === 'function';
}

/** Calls the `then` method of an awaited object of the project, also inside `Promise.all([…])`. Returns the result of the `await`, or null if there is no such object. */
export function awaitThenables(state: InterpreterState, frame: Frame, { operand, value }: Operand): Value | null {
  const settle = (each: Value): Value =>
    isThenable(state, each) ? callThen(state, frame, { operand, value: each }) : each;
  const hasThenable = (each: Value): boolean => alternatives(each).some((one) => isThenable(state, one));
  if (value.kind === 'array' && isPromiseCall(operand) && value.items.some(hasThenable))
    return { ...value, items: value.items.map((item) => mapAlternatives(item, settle)) };
  return hasThenable(value) ? mapAlternatives(value, settle) : null;
}

function isPromiseCall(e: Expression): boolean {
  const receiver = e.kind === 'call' && e.callee.kind === 'member' ? e.callee.object : null;
  return receiver?.kind === 'name' && receiver.name === 'Promise';
}

/** Interprets the implicit `thenable.then(resolve, reject)` of an `await`, and returns the value passed to `resolve`. */
function callThen(state: InterpreterState, frame: Frame, { operand, value: thenable }: Operand): Value {
  const { start, end } = operand;
  const fact: CallFact = {
    kind: 'call',
    start,
    end,
    line: lineAt(state, frame.file, start),
    callee: { kind: 'member', start, end, object: operand, name: 'then' },
    args: [],
    typeArgs: [],
    awaited: true,
    waited: true,
    discarded: false,
    kept: null,
    tagged: false,
  };
  return resolvedBy((resolver) => {
    const nodes = collect(frame, () =>
      callMember(state, frame, thenable, { fact, args: [resolver, UNKNOWN], receiver: operand, method: 'then' }),
    );
    // The `await` ends when the work that `then` starts has called back.
    frame.nodes.push(
      ...nodes.map((node) => (node.kind === 'call' ? { ...node, body: untilResolved(node.body) } : node)),
    );
  });
}
