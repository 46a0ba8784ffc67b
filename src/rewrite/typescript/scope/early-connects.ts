/** Finds a connect that stays between a write and its publish, because it cannot move behind the commit with the send. */
import { note, type Note } from '../../../core/note.js';
import { describe, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { indexOf } from '../reading/trace/step-index.js';
import { precedes } from './order.js';
import type { Send } from './sends.js';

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
  const outcome = sends.some((send) => send.isInTransaction)
    ? 'your transaction fails, as today'
    : 'the write stays and the event is lost, as today; move it before the write to prevent that';
  return note(
    'outage',
    `${describe(connect.node)} runs before the message is stored. If an outage of the broker makes it fail, ${outcome}. If only the send fails, the handler goes on, and recovery sends the event later. A client that only queues it is waited for, as today.`,
  );
}
