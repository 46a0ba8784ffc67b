// Lazy computations, as in the Effect library: an argument describes work that the callee runs.
import type { CallFact, Expression } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';
import { hasKind, kindsIn, type Node } from '../domain/effects.js';
import { TRANSACTION_METHOD } from '../heuristics/databases.js';
import { spanOf } from '../symbols/keys.js';
import { transactionAt, type Frame, type InterpreterState } from './state.js';

/** Start indexes in `frame.nodes` of the arguments' effects, and of the call's own, which follow. */
interface EffectIndexes {
  readonly args: number;
  readonly call: number;
}

/**
 * `client.transaction(Effect.gen(function* () { … }))`: the callee runs the lazy argument,
 * so this moves the effects of the arguments into the transaction that the call opens.
 */
export function runLazyArguments(
  state: InterpreterState,
  frame: Frame,
  fact: CallFact,
  { args, call }: EffectIndexes,
): void {
  const { nodes } = frame;
  if (args === call || !fact.args.some((arg) => isLazyComputation(state, frame.file, arg))) return;
  const isOpened =
    hasKind(kindsIn(nodes, call), 'transaction') ||
    (fact.callee.kind === 'member' && TRANSACTION_METHOD.test(fact.callee.name));
  if (!isOpened) return;
  const transaction = transactionAt(
    state,
    { style: 'ambient', span: spanOf(frame.file, fact), function: frame.home.name },
    null,
  );
  const scope: Node = {
    kind: 'scope',
    transaction,
    ambient: 'all', // queries join it without a handle
    holdsOthers: true, // transactions opened inside are part of it
    body: nodes.slice(args, call),
    line: fact.line,
  };
  nodes.splice(args, call - args, scope);
}

/** True for a call that builds a lazy computation: `Effect.gen(…)`, `Effect.tryPromise(…).pipe(…)`. */
function isLazyComputation(state: InterpreterState, file: string, e: Expression): boolean {
  if (e.kind !== 'call') return false;
  if (e.callee.kind === 'member' && e.callee.object.kind === 'call')
    return isLazyComputation(state, file, e.callee.object);
  const symbol = state.program.lookup(file, dotted(e.callee) ?? '');
  return symbol?.kind === 'external' && state.catalog.isDescriber(symbol.module);
}
