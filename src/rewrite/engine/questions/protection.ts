/**
 * The wording, for both languages, of a rewrite's protection: what a crash can still lose.
 * - 'all-writes': nothing, since the writes commit with their event.
 * - 'last-write': the event of the earlier writes, if the crash comes before the last one.
 * - 'gap': the event, if the crash comes during an outside call between the last write and the publish.
 *
 * The user is asked whether to leave a gap. See docs/rewrites.md.
 */
import { note, type Note } from '../../../core/note.js';
import type { Choice, Protection } from '../../../core/outcome.js';
import { questionId, type Decision } from '../verdict.js';

const MAX_LISTED_CALLS = 5;

/** A function of a library whose effect outboxify does not know. */
export interface LibraryCall {
  readonly library: string;
  readonly name: string;
}

export const ONLY_READS = 'only-reads';

/** Returns the id under which the answer `only-reads` is kept for the whole project. */
export function libraryReadId({ library, name }: LibraryCall): string {
  return questionId('gap', library, name);
}

/**
 * Asks whether to leave a gap. `calls` describes the outside calls between the last write and the publish, and `other`
 * explains any other cause. If only functions of unknown libraries are in the way, they are `libraryCalls`, and the
 * choice 'only-reads' is offered.
 */
export function gapQuestion(
  id: string,
  calls: readonly string[],
  other: string | null = null,
  libraryCalls: readonly LibraryCall[] = [],
): Decision {
  const rest = calls.length - MAX_LISTED_CALLS;
  const listed = `${calls.slice(0, MAX_LISTED_CALLS).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
  const before =
    calls.length > 0 || other === null ? [`The write has to commit before ${listed}, which others can observe.`] : [];
  const cause = [...before, other ?? []].flat().join(' ');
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
      ...(libraryCalls.length === 0 ? [] : [offerDeclaration(libraryCalls)]),
    ],
    recommended: { value: 'as-is', reason: 'It changes nothing that the handler does.' },
  };
}

function offerDeclaration(calls: readonly LibraryCall[]): Choice {
  const names = calls.map(({ library, name }) => `'${name}' of ${library}`).join(', ');
  return {
    value: ONLY_READS,
    text: `This only reads your database or computes, and reaches nothing else: ${names}. There is no gap then. The answer is kept for every handler of the project.`,
  };
}

/**
 * Returns the refusal of a scope that would save nothing: it has a gap, and also deletes the row of a failed send.
 * `gap` and `withdrawal` are sentences that say why, and `move` is the advice.
 */
export function describeUseless(gap: string, withdrawal: string, move: string): string {
  return `A scope would save the event neither in a crash nor in an outage. ${gap} And your code has to get the error of a failed send: ${withdrawal} ${move}`;
}

/** Lists the writes of which any may be the last one. */
export function listAlternatives(writes: readonly string[]): string {
  const all = [...new Set(writes)];
  const rest = all.length - MAX_LISTED_CALLS;
  return [...all.slice(0, MAX_LISTED_CALLS), ...(rest > 0 ? [`one of ${rest} more`] : [])].join(' or ');
}

/** `place` describes the writes that can be the last one for `last-write`, or the first call in a `gap`. */
export function describeProtection(protection: Protection, place: string): Note {
  const meanings = {
    'all-writes': 'A crash leaves all writes up to the publish with their event, or none.',
    'last-write': `The event commits together with the last write that runs before it${place === '' ? '' : `: ${place}`}. A crash before that leaves the earlier writes without an event, as today.`,
    gap: `A crash between the write and its publish, where ${place} runs, loses the event, as today.`,
  };
  return note('protection', `Protection: ${protection}. ${meanings[protection]}`);
}

/** For a gap that no outside call of the scope makes. `cause` names what does. */
export function describeOtherGap(cause: string | null): Note {
  const loss = 'Protection: gap. A crash between the write and its publish loses the event, as today.';
  return note('protection', cause === null ? loss : `${loss} ${cause}`);
}

/** The first thing to know about a scope with `recover`. */
export const OUTAGE_FAILS_NO_REQUEST = note(
  'outage',
  'An outage of the broker does not fail this request or job: the error is logged, the handler goes on, and recovery sends the event later. It comes twice if the failed send arrives after all.',
);
