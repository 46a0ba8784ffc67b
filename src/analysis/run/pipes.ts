import { runInPlace } from './callbacks.js';
import type { Call } from './calls.js';
import { kindsIn } from '../effects/effects.js';
import { evaluate } from './evaluate.js';
import type { CallFact, Expression } from '../facts.js';
import { lineAt, MODULE, type Frame, type Machine } from './machine.js';
import { dotted, symbolKey } from '../program/program.js';
import { recordCall } from './record-call.js';
import { collect } from './steps.js';
import { alternatives, union, UNKNOWN, type FunctionValue, type Value } from '../values/values.js';

/** Operators whose functions run when what comes before has failed: `TE.orElse(undo)`, `Effect.catchTag('NotFound', tell)`. */
const OF_FAILURES = /^(?:orElse|mapLeft|getOrElse|catch|tapError|mapError)(?![a-z])/;

/** `pipe(order, save, TE.chain(tell))`: each step is done behind the one before it, and given what that gives. Null: the call is another. */
export function callPipe(machine: Machine, frame: Frame, fact: CallFact): Value | null {
  if (!isPipe(machine, frame, fact.callee)) return null;
  const before = frame.nodes.length;
  let value: Value = UNKNOWN;
  for (const [index, step] of fact.args.entries()) {
    if (step.kind === 'call' && step.callee.kind === 'member' && OF_FAILURES.test(step.callee.name)) {
      const rejected = collect(frame, () => evaluate(machine, frame, step));
      const first = frame.nodes.splice(before);
      if (first.length + rejected.length > 0) frame.nodes.push({ kind: 'chain', first, fulfilled: [], rejected });
      continue;
    }
    const given = evaluate(machine, frame, step);
    const functions = alternatives(given).filter((each): each is FunctionValue => each.kind === 'function');
    // What the first one, or an operator of the library, gives is what is to be done, `(tools) => …`; what else is a function is given the value.
    const args = index === 0 || (step.kind === 'call' && isOfPackage(machine, frame.file, step.callee)) ? [] : [value];
    const at =
      index === 0 ? fact : { ...fact, start: step.start, end: step.end, line: lineAt(machine, frame.file, step.start) };
    const call: Call = { fact: at, args, receiver: null, method: null };
    value =
      functions.length === 0 ? given : union(...functions.map((fn) => runInPlace(machine, frame, fn, call, args)));
  }
  recordCall(machine, frame, fact, {
    outcomes: [{ value, callee: { kind: 'unknown', text: 'pipe' }, receiver: null }],
    kinds: kindsIn(frame.nodes, before),
  });
  return value;
}

/** `flow` at the top of a module makes a function, which others call. */
function isPipe(machine: Machine, frame: Frame, callee: Expression): boolean {
  if (
    (callee.kind !== 'name' && callee.kind !== 'member') ||
    (callee.name !== 'pipe' && (callee.name !== 'flow' || frame.ref.name === MODULE))
  )
    return false;
  const symbol = machine.program.lookup(frame.file, dotted(callee) ?? '');
  return symbol?.kind === 'external' && machine.catalog.isPipe(symbolKey(symbol));
}

function isOfPackage({ program }: Machine, file: string, callee: Expression): boolean {
  return program.lookup(file, dotted(callee) ?? '')?.kind === 'external';
}
