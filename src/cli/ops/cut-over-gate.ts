import type { Reason } from '../../core/outcome.js';
import { serviceFacts, type ProjectFacts } from '../../plan/facts.js';
import { inboxes, relaySubscribers } from '../../plan/gates.js';
import { printable } from '../../report/text.js';
import type { OpsRun } from './index.js';

/**
 * Returns whether the cut-over may go ahead, and prints why not. A subscriber of this repository only causes a warning:
 * the cut-over runs beside the database, where the checkout may be older than what is deployed.
 */
export function passesCutOverGate({ context: { out }, options, service }: OpsRun, facts: ProjectFacts): boolean {
  const known = serviceFacts(facts, service);
  const subscribers = known === null ? [] : relaySubscribers(known, facts);
  const reasonsOf = (isExternal: boolean): readonly Reason[] =>
    inboxes({ subscribers: subscribers.filter(({ scanFile }) => (scanFile !== undefined) === isExternal) }, facts)
      .reasons;
  const blocking = reasonsOf(true);
  const isRefused = blocking.length > 0 && options.force === undefined;
  for (const { message } of [...reasonsOf(false), ...(isRefused ? [] : blocking)])
    out.note(`Warning: ${printable(message)}`);
  if (!isRefused) return true;
  out.print(
    options.format === 'json'
      ? JSON.stringify({ action: 'cut-over', outcome: 'refused', reasons: blocking }, null, 2)
      : [
          'The cut-over is refused, and no row was changed: every subscriber needs an inbox first.',
          ...blocking.map(({ code, message }) => `  ${printable(message)} (${code})`),
          "To override this, add '--force <why>'.",
        ].join('\n'),
  );
  return false;
}
