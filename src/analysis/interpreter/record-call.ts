import type { FunctionRef, Receiver, ResolvedCall } from '../../core/finding.js';
import type { CallFact } from '../../ir/facts.js';
import { isUnread } from '../../ir/modules.js';
import { hasKind, type Kinds } from '../domain/effects.js';
import type { Value } from '../domain/values.js';
import { spanOf } from '../symbols/keys.js';
import type { Frame, InterpreterState } from './state.js';

type Callee = ResolvedCall['callee'];

/** The resolved callee and the result of one alternative of a call. */
export interface Outcome {
  readonly value: Value;
  readonly callee: Callee;
  readonly receiver: Receiver | null;
}

/** Records a call's callee and effects for the codemods, merged over all calling contexts. */
export function recordCall(
  state: InterpreterState,
  frame: Frame,
  fact: CallFact,
  { outcomes: all, kinds }: { outcomes: readonly Outcome[]; kinds: Kinds },
): void {
  const previous = state.calls.get(fact);
  // A context that knows the receiver's origin outranks one that has only its use.
  const isTraced = previous?.receiver != null && previous.receiver.usedAs === undefined;
  const outcomes = all.filter(({ receiver }) => !isTraced || receiver?.usedAs === undefined).map(unreadAsUnknown);
  const effects = addEffects(previous?.effects, kinds, frame.reads);
  const callee = joinCallees(outcomes, previous?.callee);
  if (previous !== undefined && previous.callee === callee && previous.effects === effects) return;
  state.calls.set(fact, {
    span: spanOf(frame.file, fact),
    awaited: fact.awaited,
    callee,
    receiver: outcomes[0]?.receiver ?? previous?.receiver ?? null,
    effects,
  });
}

/** Treats a call into an unreadable project module as unknown, not as a call into a package. */
function unreadAsUnknown(outcome: Outcome): Outcome {
  const { callee } = outcome;
  return callee.kind === 'external' && isUnread(callee.module)
    ? { ...outcome, callee: { kind: 'unknown', text: callee.member ?? '' }, receiver: null }
    : outcome;
}

/** Interned effect records, indexed by their bits. */
const sharedEffects: ResolvedCall['effects'][] = [];

/** Adds a call's effect kinds to those seen before. `write` is a business write; `store` saves an event in the generated outbox. */
function addEffects(
  before: ResolvedCall['effects'] | undefined,
  kinds: Kinds,
  reads: boolean,
): ResolvedCall['effects'] {
  const write = hasKind(kinds, 'write') || before?.write === true;
  const read = reads || before?.read === true;
  const publish = hasKind(kinds, 'publish') || before?.publish === true;
  const store = hasKind(kinds, 'store') || before?.store === true;
  const transaction = hasKind(kinds, 'transaction') || before?.transaction === true;
  const doubt = hasKind(kinds, 'doubt') || before?.doubt === true;
  const bits = Number(write) + 2 * Number(read) + 4 * Number(publish) + 8 * Number(store) + 16 * Number(transaction);
  return (sharedEffects[bits + 32 * Number(doubt)] ??= {
    write,
    read,
    publish,
    store,
    transaction,
    ...(doubt && { doubt }),
  });
}

/** Joins the callee with that of earlier contexts. Project functions accumulate, and take precedence over other callees. */
function joinCallees(outcomes: readonly Outcome[], before: Callee | undefined): Callee {
  const functions: FunctionRef[] = [];
  for (const { callee } of outcomes) if (callee.kind === 'project') functions.push(...callee.functions);
  if (before?.kind === 'project') {
    const more = functions.filter((fn) => !before.functions.includes(fn));
    return more.length === 0 ? before : { kind: 'project', functions: unique([...before.functions, ...more]) };
  }
  if (functions.length > 0) return { kind: 'project', functions: unique(functions) };
  const first = outcomes[0]?.callee ?? { kind: 'unknown', text: '' };
  return before !== undefined && first.kind !== 'external' ? before : first;
}

function unique(functions: readonly FunctionRef[]): FunctionRef[] {
  return [...new Set(functions)];
}
