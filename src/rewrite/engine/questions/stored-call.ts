/** The wording of the question whether the call of a publisher may be stored and repeated. */
import type { Question, SourceLine } from '../../../core/outcome.js';
import type { Decision } from '../verdict.js';

const MAX_LISTED_CALLS = 5;

export interface StoredCallFacts {
  readonly name: string;
  readonly lines: readonly SourceLine[];
  /** Describes what else the function does: reads and connects, removals from the broker, and other effects. */
  readonly harmless: readonly string[];
  readonly removals: readonly string[];
  readonly effects: readonly string[];
  /** The runtime sees the answer of the client inside. */
  readonly isWatched: boolean;
  readonly hasFallback: boolean;
  /** A failure before the send looks like a decision not to send. */
  readonly maySkipSilently: boolean;
}

export function storedCallQuestion(id: string, facts: StoredCallFacts): Decision {
  const { name, lines, harmless, removals, effects } = facts;
  const work = [...removals, ...effects, ...harmless];
  const rest = work.length - MAX_LISTED_CALLS;
  const listed = `${work.slice(0, MAX_LISTED_CALLS).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
  const sentences = [
    `The call of '${name}' can be stored with the write, so that recovery can repeat it.`,
    work.length > 0 ? `Besides its send, it runs ${listed}.` : '',
    removals.length > 0 ? 'It removes or replaces something, so a late run can undo a later request.' : '',
    'Are its arguments plain data, and may it run twice, late, and outside the request?',
  ];
  return {
    id,
    text: sentences.filter((each) => each !== '').join(' '),
    lines,
    choices: [
      { value: 'yes', text: `The outbox stores its arguments. ${describeOutcome(facts)}` },
      { value: 'no', text: 'Only the message can be stored, which leaves a gap or a refusal.' },
    ],
    ...recommend(facts),
  };
}

function describeOutcome({ isWatched, hasFallback, maySkipSilently }: StoredCallFacts): string {
  if (!isWatched)
    return 'The call is done once it has returned, so an error that it hides loses the event, as today. Its message carries no event id.';
  if (hasFallback) return 'It handles a failed send itself, so the call is done once it has returned.';
  const limit = maySkipSilently ? ' If it returns without having tried to send, the call is done too.' : '';
  return `The call is done once its client has confirmed the send.${limit}`;
}

function recommend({ removals, effects }: StoredCallFacts): Pick<Question, 'recommended'> {
  if (removals.length > 0 || effects.length > 0) return {};
  return { recommended: { value: 'yes', reason: 'Apart from its send, a second run changes nothing.' } };
}
