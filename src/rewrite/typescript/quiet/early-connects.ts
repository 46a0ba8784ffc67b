/** Finds a connect that stays between a write and its publish, because it cannot move behind the commit with the send. */
import { note, type Note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { describe, type ExternalStep, type TraceStep } from '../shared/code/steps.js';
import { useOf } from '../shared/code/uses.js';
import type { ScopeState } from '../shared/edits/scope-edits.js';
import { isUndoneWith } from '../shared/rules/own-transactions.js';
import { readForeignCall } from '../shared/trace/actions.js';
import { indexOf } from '../shared/trace/step-index.js';
import { isFirstUse } from './first-use.js';
import { precedes } from './order.js';
import type { Send } from './sends.js';

/**
 * Returns the connects that the code waits for while a write is held. They need no commit before them, as most runs find
 * the client connected. But the runtime commits in a run that does wait, so each is a gap.
 */
export function listWaitingConnects(
  state: ScopeState,
  sends: readonly Send[],
  writes: readonly TraceStep[],
): readonly ExternalStep[] {
  const { code, steps } = state;
  const callsBroker = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && readForeignCall(code, node).usual === 'broker';
  return indexOf(steps).externals.all.filter((step) => {
    if (step.role !== 'broker' || sends.some(({ parts }) => parts.has(step))) return false;
    const { kind, isStarted } = useOf(step.node);
    if (kind !== 'awaited' && kind !== 'returned' && !isStarted) return false;
    const onlyMakesClient = !(step.parts ?? [step.node]).some(callsBroker) && isFirstUse(code, steps, step);
    return (
      !onlyMakesClient && writes.some((write) => precedes(steps, write, step) && !isUndoneWith(state, write, step))
    );
  });
}

/** Returns what an outage does to such a handler, or null if every connect belongs to a send. */
export function describeEarlyConnect({ steps }: ScopeState, sends: readonly Send[]): Note | null {
  const precedesMessage = (step: TraceStep): boolean =>
    step.kind === 'external' &&
    step.role === 'broker' &&
    indexOf(steps).writes.before(step).length > 0 &&
    !sends.some(({ parts }) => parts.has(step)) &&
    !sends.some((send) => precedes(steps, send.step, step)) &&
    sends.some((send) => precedes(steps, step, send.step));
  const connect = steps.find(precedesMessage);
  if (connect === undefined) return null;
  return note(
    'outage',
    `${describe(connect.node)} runs before the message is stored. If an outage of the broker makes it fail, the write stays and the event is lost, as today; move it before the write to prevent that. If only the send fails, the handler goes on, and recovery sends the event later.`,
  );
}
