/**
 * The wording, for both languages, of a rewrite's protection: what a crash can still lose.
 * - 'all-writes': nothing, since the writes commit with their event.
 * - 'last-write': the event of the earlier writes, if the crash comes before the last one.
 * - 'conditional': also the event of a run that waits for an outside call, which not every run does.
 * - 'gap': the event, if the crash comes during an outside call between the last write and the publish.
 *
 * The user is asked whether to leave a gap. See docs/guarantees.md.
 */
import type { Edit } from '../../../core/edit.js';
import { note } from '../../../core/note.js';
import type { Choice, CodemodResult, SourceLine } from '../../../core/outcome.js';
import { questionId, type Decision, type Verdict } from '../verdict.js';

const MAX_LISTED_CALLS = 5;

const MAX_SHOWN_LINES = 24;

/** A function that the user can declare harmless: a library's, or one that is known by a file of the project. */
export type DeclarableCall =
  { readonly library: string; readonly name: string } | { readonly file: string; readonly name: string };

export const PUBLISH_FIRST = 'publish-first';
export const AFTER_FLUSH = 'after-flush';

/** `only-reads` is the earlier name of the answer. */
export function isHarmless(answer: string | undefined): answer is 'harmless' | 'only-reads' {
  return answer === 'harmless' || answer === 'only-reads';
}

/** Returns the id under which the answer `harmless` is kept for the whole project. It differs from that of a handler's gap. */
export function harmlessId(call: DeclarableCall): string {
  if ('library' in call) return questionId('gap', call.library, call.name);
  return questionId('gap', 'call', call.file, call.name);
}

/** The edits of the answer `publish-first`. `publishes` and `targets` describe what moves, and before what. */
export interface PublishMove {
  readonly edits: readonly Edit[];
  readonly publishes: readonly string[];
  readonly targets: readonly string[];
  readonly passesCacheChange: boolean;
}

/** Why `publish-first` is not offered. */
export const CANNOT_MOVE = {
  noCall: 'The gap has a cause that moving the publish does not remove.',
  sharedLine: 'The publish or the call shares its line with another statement.',
  apart: (call: string) => `${call} and the publish are not separate statements of one block of the handler.`,
  inside: (call: string, publish: string) => `${call} runs inside ${publish}, so it would move with the publish.`,
  returned: (publish: string) => `${publish} returns from the handler. Keep its result in a variable, and return that.`,
  notAlone: (publish: string) => `${publish} does more than publish.`,
  passesWork: (statement: string) => `The publish would pass ${statement}, which writes or publishes.`,
  passesExit: (statement: string) => `The publish would pass ${statement}, which can skip it.`,
  depends: (statement: string, value: string) =>
    `The publish and ${statement} both use '${value}', which one of them may change.`,
} as const;

export interface GapFacts {
  /** Describes the outside calls between the last write and the publish. */
  readonly calls: readonly string[];
  /** Explains any other cause. */
  readonly other: string | null;
  readonly lines: readonly SourceLine[];
  /** For each step in the way, the functions to declare harmless. None if that answer cannot cover the step. */
  readonly declarable: readonly (readonly DeclarableCall[])[];
  /** The move of the publish, or why there is none. */
  readonly move: PublishMove | string;
  /** In PHP, describes the publishes that precede a write and could wait for it. */
  readonly delayed?: readonly string[];
}

/** Asks whether to leave a gap. */
export function gapQuestion(id: string, { calls, other, lines, declarable, move, delayed = [] }: GapFacts): Decision {
  const rest = calls.length - MAX_LISTED_CALLS;
  const listed = `${calls.slice(0, MAX_LISTED_CALLS).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
  const before =
    calls.length > 0 || other === null ? [`The write has to commit before ${listed}, which others can observe.`] : [];
  const cause = [...before, other ?? []].flat().join(' ');
  const canDeclare = declarable.flat().length > 0;
  return {
    id,
    text: `${cause} Keep that gap?`,
    lines,
    choices: [
      {
        value: 'as-is',
        text: 'A crash in the gap still loses the event.',
      },
      ...(delayed.length > 0 ? [offerWaiting(delayed)] : []),
      ...(canDeclare ? [offerHarmless(declarable)] : []),
      ...(typeof move === 'string' ? [] : [{ value: PUBLISH_FIRST, text: describeMove(move) }]),
      {
        value: 'close',
        text: 'All writes and messages share one transaction, which an error rolls back. Further questions ask whether each call runs before or after its commit.',
      },
    ],
    recommended: { value: 'as-is', reason: 'It changes nothing that the handler does.' },
    notOffered: [
      ...(canDeclare ? [] : [{ value: 'harmless', reason: NOT_DECLARABLE }]),
      ...(typeof move === 'string' ? [{ value: PUBLISH_FIRST, reason: move }] : []),
    ],
  };
}

const NOT_DECLARABLE =
  'The cause of the gap is not an outside call, or it is one that writes or publishes, or that cannot move into a callback.';

function listNames(calls: readonly DeclarableCall[]): string {
  const names = calls.map((call) => {
    const owner = 'library' in call ? call.library : call.file;
    return owner === call.name ? `'${owner}'` : `'${call.name}' of ${owner}`;
  });
  return [...new Set(names)].join(', ');
}

const HARMLESS_IN_INBOX: Choice = {
  value: 'harmless',
  text: 'It does not matter that the function runs before the commit, and again when a message is retried after a rollback. It stays where it is, and the written rows stay locked meanwhile. The answer also serves every subscriber and handler rewritten later.',
};

/** Adds the choice `harmless` to an inbox's question. The text names the functions, since `--all` groups by choices. */
export function withHarmlessChoice(question: Decision, calls: readonly DeclarableCall[]): Decision {
  if (calls.length === 0) return question;
  const text = `${question.text} ('harmless' covers ${listNames(calls)}.)`;
  return { ...question, text, choices: [...question.choices, HARMLESS_IN_INBOX] };
}

function offerHarmless(declarable: GapFacts['declarable']): Choice {
  const remains = declarable.some((calls) => calls.length === 0) ? ', but the gap has another cause too' : '';
  return {
    value: 'harmless',
    text: `The write stays uncommitted during ${listNames(declarable.flat())}, here and in every handler and subscriber rewritten later, which is right only if nobody can tell${remains}.`,
  };
}

function offerWaiting(publishes: readonly string[]): Choice {
  return {
    value: AFTER_FLUSH,
    text: `The message of ${listAlternatives(publishes)} is about the write that follows it. It is stored with the next flush, sent after that has committed, and dropped if it fails. Other messages and calls may overtake it.`,
  };
}

function describeMove({ publishes, targets, passesCacheChange }: PublishMove): string {
  const stale = passesCacheChange ? ', and a subscriber could then read a stale cache' : '';
  const verb = publishes.length === 1 ? 'moves' : 'move';
  return `${publishes.join(' and ')} ${verb} before ${targets.join(' and ')}, so the event goes out first, even if what it passes then fails${stale}.`;
}

/** Returns the first half of a rewrite with `publish-first`. `planRewrite` plans the scope on its result. */
export function toMoveResult(id: string, move: PublishMove): CodemodResult {
  const answer = { id, question: '', choice: describeMove(move) };
  const followUps = [{ ...note('answer', `Answer ${id}=${PUBLISH_FIRST}: ${answer.choice}`), answer }];
  return { kind: 'edits', edits: move.edits, followUps, answers: { [id]: PUBLISH_FIRST }, isMoveOnly: true };
}

/** No question is shown beside a refusal, so `nothing-to-protect` itself names the answers that would lift it. */
export function adviseAnswers({ reasons }: Verdict, { id, choices }: Decision): void {
  const offered = choices.filter(({ value }) => isHarmless(value) || value === PUBLISH_FIRST || value === AFTER_FLUSH);
  const advice = offered.map(({ value, text }) => ` Or --answer ${id}=${value}: ${text}`).join('');
  reasons.forEach((reason, at) => {
    if (reason.code === 'nothing-to-protect') reasons[at] = { ...reason, message: reason.message + advice };
  });
}

/** Returns the lines of a file from the offset `start` to `end`. Of a long range, the middle is left out. */
export function listLines(file: string, text: string, start: number, end: number): readonly SourceLine[] {
  const first = text.slice(0, start).split('\n').length;
  const lines = text
    .split(/\r?\n/, text.slice(0, end).split('\n').length)
    .slice(first - 1)
    .map((each, at) => ({ file, line: first + at, text: each }));
  const half = MAX_SHOWN_LINES / 2;
  return lines.length > MAX_SHOWN_LINES ? [...lines.slice(0, half), ...lines.slice(-half)] : lines;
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

/** What `recover` changes for a handler. The set-up says how recovery behaves in general. */
export const OUTAGE_FAILS_NO_REQUEST = note('general', 'A send that fails in an outage does not fail the handler.');
