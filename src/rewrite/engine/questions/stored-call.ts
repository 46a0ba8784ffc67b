/** The wording of the question whether the call of a publisher may be stored and repeated. */
import { adviseAnswer, type Note } from '../../../core/note.js';
import type { CodemodResult, Question, SourceLine } from '../../../core/outcome.js';
import type { Decision } from '../verdict.js';
import { PUBLISH_FIRST } from './protection.js';

const MAX_LISTED_CALLS = 5;

export interface StoredCallFacts {
  readonly name: string;
  readonly lines: readonly SourceLine[];
  /** Describes what else the function does: reads and connects, removals from the broker, and other effects. */
  readonly harmless: readonly string[];
  readonly removals: readonly string[];
  readonly effects: readonly string[];
  readonly writes: readonly string[];
  /** Describes the code in it that was not followed. */
  readonly unfollowed: readonly string[];
  /** The runtime sees the answer of the client inside. */
  readonly isWatched: boolean;
  readonly hasFallback: boolean;
  /** It may return without a send, also after a failure, or because it remembers its first run. */
  readonly maySkipSilently: boolean;
  /** It changes an argument, a list or a variable outside itself, or asks the broker whether to send. */
  readonly mayRemember: boolean;
}

export function storedCallQuestion(id: string, facts: StoredCallFacts): Decision {
  const { name, lines, harmless, removals, effects, writes, unfollowed } = facts;
  const work = [...removals, ...effects, ...harmless];
  const sentences = [
    `The call of '${name}' can be stored with the write, so that recovery can repeat it.`,
    work.length > 0 ? `Besides its send, it runs ${listCalls(work)}.` : '',
    writes.length > 0 ? `Each repeat writes again: ${listCalls(writes)}.` : '',
    removals.length > 0 ? 'It removes or replaces something, so a late run can undo a later request.' : '',
    facts.mayRemember ? 'It may depend on state that it changes, so a repeat may send something else.' : '',
    unfollowed.length > 0 ? `Not followed: ${listCalls(unfollowed)}.` : '',
    'May it run twice, late, and outside the request?',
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

/** Adds the choice `publish-first` to the usual question about the gap, if it can move a stored call. */
export function withMoveOf(stored: CodemodResult, usual: CodemodResult, gapId: string): CodemodResult {
  if (stored.kind !== 'blocked' || usual.kind !== 'blocked') return usual;
  const isMoveChoice = ({ value }: { readonly value: string }): boolean => value === PUBLISH_FIRST;
  const move = stored.questions.find(({ id }) => id === gapId)?.choices.find(isMoveChoice);
  const questions = usual.questions.map((each) => {
    if (move === undefined || each.id !== gapId || each.choices.some(isMoveChoice)) return each;
    const choice = { ...move, text: `${move.text} Its call is then stored, which takes one more answer.` };
    const notOffered = (each.notOffered ?? []).filter((other) => !isMoveChoice(other));
    return { ...each, choices: each.choices.toSpliced(-1, 0, choice), notOffered };
  });
  return { ...usual, questions };
}

/** Names the answer for a conditional protection, about which nothing is asked. */
export function describeOffer(id: string, call: string): Note {
  const text = `To lose less in a crash, store the call ${call}, if it may run twice and late`;
  return { ...adviseAnswer('task', text, id, 'yes'), questionId: id };
}

function listCalls(calls: readonly string[]): string {
  const rest = calls.length - MAX_LISTED_CALLS;
  return `${calls.slice(0, MAX_LISTED_CALLS).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
}

function describeOutcome({ isWatched, hasFallback, maySkipSilently }: StoredCallFacts): string {
  if (!isWatched)
    return 'The call is done once it has returned, so an error that it hides loses the event, as today. Its message carries no event id.';
  if (hasFallback) return 'It handles a failed send itself, so the call is done once it has returned.';
  const limit = maySkipSilently ? ' If it returns without having tried to send, the call is done too.' : '';
  return `The call is done once its client has confirmed the send.${limit}`;
}

function recommend({
  removals,
  effects,
  writes,
  unfollowed,
  mayRemember,
}: StoredCallFacts): Pick<Question, 'recommended'> {
  if (mayRemember || [...removals, ...effects, ...writes, ...unfollowed].length > 0) return {};
  return { recommended: { value: 'yes', reason: 'Apart from its send, a second run changes nothing.' } };
}
