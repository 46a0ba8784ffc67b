import type { CallFact, Expression } from '../facts.js';
import { methodOf } from '../values/members.js';
import { alternatives, mapAlternatives, UNKNOWN, type Value } from '../values/values.js';
import { callMember } from './calls.js';
import { lineAt, type Frame, type Machine } from './machine.js';
import { resolvedBy, untilResolved } from './promises.js';
import { collect } from './steps.js';

/** The operand of an `await`, and what it evaluates to. */
interface Operand {
  readonly operand: Expression;
  readonly value: Value;
}

function isThenable(machine: Machine, value: Value): boolean {
  if (value.kind === 'instance') return methodOf(machine, value.ref, 'then') !== null;
  return value.kind === 'object' && value.fields.get('then')?.kind === 'function';
}

/** Calls the `then` method of an awaited object of the project, also inside `Promise.all([…])`. Returns the result of the `await`. */
export function awaitThenables(machine: Machine, frame: Frame, { operand, value }: Operand): Value {
  const settle = (each: Value): Value =>
    isThenable(machine, each) ? callThen(machine, frame, { operand, value: each }) : each;
  const hasThenable = (each: Value): boolean => alternatives(each).some((one) => isThenable(machine, one));
  if (value.kind === 'array' && isPromiseCall(operand) && value.items.some(hasThenable))
    return { ...value, items: value.items.map((item) => mapAlternatives(item, settle)) };
  return hasThenable(value) ? mapAlternatives(value, settle) : value;
}

function isPromiseCall(e: Expression): boolean {
  const receiver = e.kind === 'call' && e.callee.kind === 'member' ? e.callee.object : null;
  return receiver?.kind === 'name' && receiver.name === 'Promise';
}

function callThen(machine: Machine, frame: Frame, { operand, value: thenable }: Operand): Value {
  const { start, end } = operand;
  const fact: CallFact = {
    kind: 'call',
    start,
    end,
    line: lineAt(machine, frame.file, start),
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
      callMember(machine, frame, thenable, { fact, args: [resolver, UNKNOWN], receiver: operand, method: 'then' }),
    );
    // The `await` ends when the work that `then` starts has called back.
    frame.nodes.push(
      ...nodes.map((node) => (node.kind === 'call' ? { ...node, body: untilResolved(node.body) } : node)),
    );
  });
}
