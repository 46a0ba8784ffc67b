/** Records whether each Symfony Messenger `$bus->dispatch(…)` sends its message to a transport or handles it in the process. */
import type { CallFact, Expression, FileFacts, FunctionFact } from '../../../ir/facts.js';
import { expressionsBelow } from '../../../ir/visit.js';
import type { Node } from '../../domain/effects.js';
import type { Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import type { SeenDispatch } from '../../interpreter/model.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { libraryTypeOf } from './library-types.js';

type Outcome = SeenDispatch['outcome'];

const outcomesByCall = modelState(
  () => new Map<CallFact, { readonly file: string; readonly outcomes: Set<Outcome> }>(),
);

/** Classifies a dispatch by its effects: `handled` has no publish, `untyped` only publishes to an unknown transport, else `sent`. */
export function outcomeOf(nodes: readonly Node[]): Outcome {
  const sends = nodes.filter((node) => node.kind === 'publish');
  if (sends.length === 0) return 'handled';
  return sends.every(({ transport }) => transport === 'unknown') ? 'untyped' : 'sent';
}

/** Records the outcome of a dispatch in one calling context. */
export function noteDispatch(state: InterpreterState, { file }: Frame, { fact }: Call, outcome: Outcome): void {
  outcomesByCall(state)
    .getOrInsertComputed(fact, () => ({ file, outcomes: new Set<Outcome>() }))
    .outcomes.add(outcome);
}

/** Returns every Messenger dispatch, with the outcome `not-run` if the interpreter never reached it. */
export function dispatchesOf(state: InterpreterState): readonly SeenDispatch[] {
  const toSeen = (file: string, fact: CallFact, outcome: Outcome): SeenDispatch => ({
    span: spanOf(file, fact),
    line: fact.line,
    bus: 'messenger',
    outcome,
  });
  // A wrapper is also analysed as an entry, with an unknown message, so outcomes from its callers take priority.
  const reached = [...outcomesByCall(state)].map(([fact, { file, outcomes }]) =>
    toSeen(file, fact, outcomes.has('sent') ? 'sent' : outcomes.has('handled') ? 'handled' : 'untyped'),
  );
  // `state.slice` holds the functions that may reach a publish. Outside it, only closures are searched.
  const unreached = [...state.program.files.values()].flatMap((facts) =>
    state.isGenerated(facts.file)
      ? []
      : facts.functions
          .filter((fact) => state.slice?.has(fact) !== false || fact.parent !== null)
          .flatMap(({ body }) => expressionsBelow(body))
          .flatMap((e) =>
            e.kind === 'call' && !outcomesByCall(state).has(e) && isBusDispatch(facts, e)
              ? toSeen(facts.file, e, 'not-run')
              : [],
          ),
  );
  return [...reached, ...unreached];
}

function isBusDispatch(facts: FileFacts, { callee }: CallFact): boolean {
  if (callee.kind !== 'member' || callee.name !== 'dispatch') return false;
  return declaredTypes(facts, callee.object).some((name) => libraryTypeOf(name) === 'bus');
}

/** Returns the declared type names of a receiver: the property for `$this->bus`, or an enclosing function's parameter for `$bus`. */
function declaredTypes({ classes, functions }: FileFacts, receiver: Expression): readonly string[] {
  if (receiver.kind !== 'name' && receiver.kind !== 'member') return [];
  const isAround = ({ start, end }: Pick<FunctionFact, 'start' | 'end'>): boolean =>
    start <= receiver.start && receiver.end <= end;
  const owners = classes.filter(isAround);
  const isDeclaring = (fact: FunctionFact): boolean =>
    receiver.kind === 'name' ? isAround(fact) : owners.some(({ constructorId }) => constructorId === fact.id);
  const fields = receiver.kind === 'name' ? [] : owners.flatMap((each) => each.fields);
  return [
    ...fields.filter(({ name }) => name === receiver.name),
    ...functions
      .filter(isDeclaring)
      .flatMap(({ parameters }) => parameters)
      .filter(({ binding }) => binding.kind === 'name' && binding.name === receiver.name),
  ].flatMap(({ type }) => type?.name ?? []);
}
