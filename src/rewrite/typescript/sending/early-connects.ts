/** Finds a connect that stays between a write and its publish, because it cannot move behind the commit with the send. */
import { note, type Note } from '../../../core/note.js';
import { isWithin } from '../../../core/place.js';
import type { ts } from '../../../core/typescript.js';
import { callsIn } from '../../../editing/ast.js';
import { externalRole } from '../reading/calls/external-calls.js';
import { describe, levelsOf, rangeOf, type TraceStep } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { indexOf } from '../reading/trace/step-index.js';
import { precedes } from '../rules/order.js';
import type { Send } from './sends.js';

/** Returns what an outage does to such a handler, or null if every connect belongs to a send. */
export function describeEarlyConnect(state: ScopeState, sends: readonly Send[]): Note | null {
  const { steps } = state;
  const precedesMessage = (step: TraceStep): boolean =>
    step.kind === 'external' &&
    step.role === 'broker' &&
    indexOf(steps).writes.before(step).length > 0 &&
    !sends.some(({ parts }) => parts.has(step)) &&
    !sends.some((send) => precedes(steps, send.step, step)) &&
    sends.some((send) => precedes(steps, step, send.step));
  const connect = steps.find(precedesMessage)?.node ?? findConnectInGap(state);
  if (connect === undefined) return null;
  const outcome = sends.some((send) => send.isInTransaction)
    ? 'your transaction fails, as today'
    : 'the write stays and the event is lost, as today; move it before the write to prevent that';
  return note(
    'outage',
    `${describe(connect)} runs before the message is stored. If an outage of the broker makes it fail, ${outcome}. If only the send fails, the handler goes on, and recovery sends the event later. A client that only queues it is waited for, as today.`,
  );
}

/** A scope with a gap begins behind the write, so its own steps and findings lack that and the calls in between. */
function findConnectInGap({ code, region, findings, steps }: ScopeState): ts.Node | undefined {
  const start = Math.min(...steps.flatMap((step) => levelsOf(step).at(-1)?.node.pos ?? []));
  const writes = code.context.analysis.result.findings
    .filter(({ id }) => findings.some((each) => each.id === id))
    .flatMap((finding) => finding.writes)
    .flatMap((write) => [write, ...write.path])
    .filter(({ span }) => isWithin(span, rangeOf(region.fn)));
  return callsIn(region.fn).find(
    (call) =>
      call.end <= start && writes.some(({ span }) => span.end <= call.pos) && externalRole(code, call) === 'broker',
  );
}
