import type { CallFact, Expression } from '../../../ir/facts.js';
import { dotted } from '../../../ir/visit.js';
import { kindsIn } from '../../domain/effects.js';
import { alternatives, union, UNKNOWN, type FunctionValue, type Value } from '../../domain/values.js';
import { runInPlace } from '../../interpreter/callbacks.js';
import type { Call } from '../../interpreter/calls.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { recordCall } from '../../interpreter/record-call.js';
import { lineAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { MODULE } from '../../symbols/keys.js';
import { symbolKey } from '../../symbols/program.js';

/** Operators whose callbacks run when an earlier step fails: `TE.orElse(undo)`, `Effect.catchTag('NotFound', tell)`. */
const FAILURE_OPERATOR = /^(?:orElse|mapLeft|getOrElse|catch|tapError|mapError)(?![a-z])/;

/** Evaluates `pipe(order, save, TE.chain(tell))`, passing each step's result to the next. Returns null for any other call. */
export function callPipe(state: InterpreterState, frame: Frame, fact: CallFact): Value | null {
  if (!isPipe(state, frame, fact.callee)) return null;
  const before = frame.nodes.length;
  let value: Value = UNKNOWN;
  for (const [index, step] of fact.args.entries()) {
    if (step.kind === 'call' && step.callee.kind === 'member' && FAILURE_OPERATOR.test(step.callee.name)) {
      const rejected = collect(frame, () => evaluate(state, frame, step));
      const first = frame.nodes.splice(before);
      if (first.length + rejected.length > 0) frame.nodes.push({ kind: 'chain', first, fulfilled: [], rejected });
      continue;
    }
    const stepValue = evaluate(state, frame, step);
    const functions = alternatives(stepValue).filter((each): each is FunctionValue => each.kind === 'function');
    // The first step and library operators yield tasks, `(tools) => …`, which run without arguments. Other functions receive the piped value.
    const args = index === 0 || (step.kind === 'call' && isOfPackage(state, frame.file, step.callee)) ? [] : [value];
    const at =
      index === 0 ? fact : { ...fact, start: step.start, end: step.end, line: lineAt(state, frame.file, step.start) };
    const call: Call = { fact: at, args, receiver: null, method: null };
    value =
      functions.length === 0 ? stepValue : union(...functions.map((fn) => runInPlace(state, frame, fn, call, args)));
  }
  recordCall(state, frame, fact, {
    outcomes: [{ value, callee: { kind: 'unknown', text: 'pipe' }, receiver: null }],
    kinds: kindsIn(frame.nodes, before),
  });
  return value;
}

/** Whether the callee is a library's `pipe` or `flow`. A top-level `flow` is not, as it only defines a function. */
function isPipe(state: InterpreterState, frame: Frame, callee: Expression): boolean {
  if (
    (callee.kind !== 'name' && callee.kind !== 'member') ||
    (callee.name !== 'pipe' && (callee.name !== 'flow' || frame.ref.name === MODULE))
  )
    return false;
  const symbol = state.program.lookup(frame.file, dotted(callee) ?? '');
  return symbol?.kind === 'external' && state.catalog.isPipe(symbolKey(symbol));
}

function isOfPackage({ program }: InterpreterState, file: string, callee: Expression): boolean {
  return program.lookup(file, dotted(callee) ?? '')?.kind === 'external';
}
