/**
 * What the owner hears of a gap: a question, or a refusal if no scope would save an event. A handler has a gap if its
 * write has to commit before its message is stored, as in `$em->flush(); $http->request(…); $bus->dispatch(…);`. A
 * crash in between loses the event. The answer `as-is` accepts that, `harmless` and `publish-first` take the call out
 * of the way, and `close` puts all of it into one transaction.
 */
import { note, type Note } from '../../../core/note.js';
import type { SourceLine } from '../../../core/outcome.js';
import { shortName } from '../../../ir/php.js';
import {
  AFTER_FLUSH,
  describeUseless,
  gapQuestion,
  listLines,
  type GapFacts,
} from '../../engine/questions/protection.js';
import type { Decision } from '../../engine/verdict.js';
import { findDeclarableCall } from '../rules/harmless-calls.js';
import { isToOwnDatabase, needsOnlyTransaction } from '../rules/own-database.js';
import { describeSubject, idOf, type ScopePlan } from '../rules/plan-state.js';
import { describe } from '../reading/source/nodes.js';
import { rootOf, viaText, type TraceStep } from '../reading/trace/steps.js';
import { findCallsInMiddleware } from '../rules/barriers.js';
import { isIn, type Commits } from './commits.js';
import type { SendOutcome } from '../rules/failed-sends.js';
import { findFlushObserver } from '../reading/trace/observing-bundles.js';
import type { MessageProtection } from './protection.js';
import type { Pairing } from './pairings.js';

const ONLY_CLOSE_HELPS = {
  value: 'close',
  reason: "A message for 'doctrine://' is safe only in the transaction of its write.",
};

const NEVER_AHEAD =
  'A message is never stored ahead of its write, so with the gap left as it is nothing would be stored.';
const WAITING_STORES = {
  value: AFTER_FLUSH,
  reason: 'It rolls nothing back. Check that the message is about that write.',
};
const CLOSE_STORES = { value: 'close', reason: 'No other answer stores the message.' };

interface PlannedScope {
  readonly commits: Commits;
  readonly outcome: SendOutcome | undefined;
  readonly isInTransaction: boolean;
  readonly messages: readonly string[];
  readonly beforeFlush: readonly string[];
}

/** Returns, for each step that forces a commit, the methods that the owner may declare harmless. */
export function listDeclarable(plan: ScopePlan, places: readonly TraceStep[]): GapFacts['declarable'] {
  const hasCall = places.some(({ kind }) => kind !== 'publish');
  return [...new Set(places)].flatMap((place) => {
    const isOfMiddleware = place.kind === 'external' && !Number.isInteger(place.index);
    const steps = isOfMiddleware ? findCallsInMiddleware(plan) : [place];
    const calls = steps.flatMap((step) => findDeclarableCall(plan, step) ?? []);
    // An earlier send is in the way only while it cannot wait across one of the calls.
    return place.kind === 'publish' && hasCall ? [] : [calls];
  });
}

/** Returns the handler's lines from the last write before a gap to the last publish behind one. */
function listGapLines({ region: { file } }: ScopePlan, messages: readonly MessageProtection[]): readonly SourceLine[] {
  const nodes = messages.flatMap(({ pairing: { publish, earlier, later } }) =>
    [publish, earlier.at(-1) ?? later[0] ?? publish].map((step) => rootOf(step).node),
  );
  const [start, end] = [Math.min(...nodes.map((node) => node.start)), Math.max(...nodes.map((node) => node.end))];
  return listLines(file.path, file.text, start, end);
}

/** Asks what to do about a gap, and returns the question. */
export function askAboutGap(
  plan: ScopePlan,
  planned: readonly PlannedScope[],
  messages: readonly MessageProtection[],
  remedies: Pick<GapFacts, 'declarable' | 'move' | 'delayed'>,
): Decision {
  const scopes = planned.map(({ commits }) => commits);
  const withGap = messages.filter(({ protection }) => protection === 'gap');
  const calls = [...new Set(withGap.flatMap(({ places }) => places).map(describeWithWay))];
  const observer = findFlushObserver(plan.code);
  const question = gapQuestion(idOf(plan, 'gap'), {
    calls,
    other: observer && `A listener of ${observer} tells other systems of each flush, with 'close' before the commit.`,
    lines: listGapLines(plan, withGap),
    ...remedies,
  });
  // Such a publish stands before a write that it may or may not be about.
  const between = scopes.flatMap(({ pairings }) => pairings).find(({ position }) => position === 'between');
  const [flush] = between?.later ?? [];
  let text = question.text;
  if (between !== undefined && flush !== undefined)
    text = `${describe(between.publish)} is sent before ${describeFlush(between.publish, flush)}, and may be about that write or about another. If that write fails, the message has left, as today. Leave it so?`;
  // A message for `doctrine://` gains nothing from a scope that holds none of its writes.
  const gainsNothing = scopes.some(({ region, pairings, obstacle }) =>
    pairings.some(
      ({ publish, earlier, position }) =>
        isToOwnDatabase(plan, publish) &&
        (position === 'behind' ||
          (position === 'inside' && withGap.some(({ pairing }) => pairing.publish === publish)) ||
          (position === 'between' && obstacle !== undefined)) &&
        (obstacle !== undefined || !earlier.some((write) => isIn(region, write))),
    ),
  );
  // Without an outage to protect against, a scope that holds nothing only turns a phantom event into a lost one.
  const gainsLittle =
    plan.findings.every(needsOnlyTransaction) && scopes.every(({ obstacle }) => obstacle !== undefined);
  const asked = { ...question, text, ...(gainsLittle && { recommended: ONLY_CLOSE_HELPS }) };
  const keepsGap = plan.verdict.answerTo(question.id) === 'as-is';
  if (gainsNothing) {
    plan.verdict.decide(withoutAsIs(asked, ONLY_CLOSE_HELPS.reason, ONLY_CLOSE_HELPS));
    if (keepsGap)
      plan.verdict.refuse(
        'own-outbox',
        `${describeSubject(plan)} queues its message in the database of its write, so with the gap left as it is there is nothing to rewrite. Answer 'close' to put both into one transaction.`,
      );
  } else if (planned.every(storesNothing)) {
    plan.verdict.decide(
      withoutAsIs(asked, NEVER_AHEAD, remedies.delayed?.length === 0 ? CLOSE_STORES : WAITING_STORES),
    );
    if (keepsGap)
      plan.verdict.refuse(
        'nothing-to-protect',
        `${describeSubject(plan)} publishes before its write. ${NEVER_AHEAD} Move the publish behind the write, or put both into one transaction: --answer ${question.id}=close`,
      );
  } else plan.verdict.decide(asked);
  return question;
}

/** In a caller's transaction, a scope also stores the messages that precede their flush. */
function storesNothing({ messages, beforeFlush, isInTransaction }: PlannedScope): boolean {
  return !isInTransaction && messages.length > 0 && beforeFlush.length === messages.length;
}

/** Returns the note on the classes that a scope sends before their write. */
export function describeUnstored(classes: readonly string[]): readonly Note[] {
  if (classes.length === 0) return [];
  const names = classes.map((name) => `'${shortName(name)}'`).join(', ');
  const text = `Sent as today, without a row in the outbox: ${names}. Such a message may precede its write, and recovery must not announce a write that never followed. If its send fails, your code gets the error.`;
  return [note('limit', text)];
}

/** Takes away the choice that would be refused. */
function withoutAsIs(question: Decision, reason: string, recommended: NonNullable<Decision['recommended']>): Decision {
  const [first = question.choices[0], ...rest] = question.choices.filter(({ value }) => value !== 'as-is');
  return {
    ...question,
    text: question.text.replace(/(?:Keep that gap|Leave it so)\?$/, 'How should that gap be closed?'),
    choices: [first, ...rest],
    recommended,
    notOffered: [{ value: 'as-is', reason }, ...(question.notOffered ?? [])],
  };
}

/** Returns what a reviewer has to know first of a patch in which every message has a gap. */
export function describeLimit(
  scopes: readonly PlannedScope[],
  messages: readonly MessageProtection[],
): readonly Note[] {
  if (messages.length === 0 || messages.some(({ protection }) => protection !== 'gap')) return [];
  if (scopes.every(({ outcome }) => outcome?.option !== 'recover')) return [];
  return [note('limit', 'This patch protects only against an outage of the broker, not against a crash.')];
}

/**
 * Refuses scopes that would save no event: with a gap a crash loses it, and with `withdraw` an outage does. In a
 * caller's transaction, the scope still saves it.
 */
export function refuseUseless(
  plan: ScopePlan,
  scopes: readonly PlannedScope[],
  messages: readonly MessageProtection[],
): void {
  const [first] = messages;
  if (first === undefined || messages.some(({ protection }) => protection !== 'gap')) return;
  // The question about the gap deals with these.
  if (scopes.every(storesNothing)) return;
  // Only `withdraw`, which drops the stored message when its send fails, has a cause.
  const causes = scopes.map(({ outcome, isInTransaction }) => (isInTransaction ? undefined : outcome?.cause));
  const [cause] = causes;
  if (cause === undefined || causes.includes(undefined)) return;
  const [gap, move] = explainGap(first.pairing, first.places);
  const close = `Or put the writes and the publish into one transaction: --answer ${idOf(plan, 'gap')}=close`;
  plan.verdict.refuse('nothing-to-protect', describeUseless(gap, `${cause}.`, `${move} ${close}`));
}

/** Returns two sentences for the refusal: what causes the gap, and which line to move to close it. */
function explainGap(
  { publish, later: [flush], position }: Pairing,
  places: readonly TraceStep[],
): [gap: string, move: string] {
  const send = describe(rootOf(publish));
  if (position === 'between' && flush !== undefined)
    return [
      `${send} is sent before ${describeFlush(publish, flush)}.`,
      'Move the publish to directly after its write.',
    ];
  const call = places.find((step) => step !== publish);
  if (call === undefined)
    return [`${send} runs in a loop after its write has committed.`, 'Move the write into that loop.'];
  return [
    `The write has to commit before ${describeWithWay(call)}.`,
    `Move ${describe(rootOf(call))} before the write, or after ${send}.`,
  ];
}

function describeFlush(publish: TraceStep, flush: TraceStep): string {
  return flush.node === publish.node ? "the flush of its bus's 'doctrine_transaction'" : describe(flush);
}

function describeWithWay(step: TraceStep): string {
  return `${describe(step)}${viaText(step).replace(/,$/, '')}`;
}
