/** What the owner is asked and told about the protection of a handler, in both languages. */
import type { Protection } from '../../../core/outcome.js';
import type { Decision } from '../verdict.js';

const MAX_LISTED_CALLS = 5;

/** `calls` describes the outside calls that stand between the last write and the publish. `other` explains any other cause. */
export function gapQuestion(id: string, calls: readonly string[], other: string | null = null): Decision {
  const rest = calls.length - MAX_LISTED_CALLS;
  const listed = `${calls.slice(0, MAX_LISTED_CALLS).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
  const cause =
    calls.length > 0 || other === null ? `The write has to commit before ${listed}, which others can observe.` : other;
  return {
    id,
    text: `${cause} Leave that gap?`,
    choices: [
      {
        value: 'as-is',
        text: 'The handler does what it did before. A crash in the gap loses the event, as today.',
      },
      {
        value: 'close',
        text: 'All writes and messages share one transaction, and you say for each call whether it runs inside that or after the commit. This changes what the handler does.',
      },
    ],
    recommended: { value: 'as-is', reason: 'It changes nothing that the handler does.' },
  };
}

/** `place` describes the first protected write of `last-write`, or the first call in a `gap`. */
export function describeProtection(protection: Protection, place: string): string {
  if (protection === 'all-writes')
    return 'Protection: all-writes. A crash leaves all writes with their event, or none.';
  if (protection === 'last-write')
    return `Protection: last-write. The handler is protected from ${place} on. A crash before that leaves the earlier writes without an event, as today.`;
  return `Protection: gap. A crash during ${place} loses the event, as today.`;
}

/** For a gap that no outside call of the scope makes. `cause` names what does. */
export function describeOtherGap(cause: string | null): string {
  return `Protection: gap. A crash between the write and its publish loses the event, as today. ${cause ?? ''}`.trim();
}

/** The first thing to know about a scope with `recover`. */
export const OUTAGE_FAILS_NO_REQUEST =
  'An outage of the broker no longer fails this request: the error is logged, and recovery sends the event later. A recovered event can be late, and comes twice if the failed send arrives after all.';
