// A quiet rewrite may differ from the old handler only in what the promise names. No note or answer allows more.
import { isDeepStrictEqual } from 'node:util';
import type { Runs } from './compare.js';
import { all } from './grammar.js';
import type { Message, Outcome, Snapshot } from './host.js';

const stepOf = ({ fault }: Runs, kind: string): string | undefined =>
  fault?.startsWith(`${kind} `) === true ? fault.slice(kind.length + 1) : undefined;
const statementOf = (step: string): string => step.replace(/-\d.*/, '');
const roundOf = (label: string): number => Number(/-(\d)/.exec(label)?.[1] ?? Infinity);
const stepsOf = (messages: readonly Message[]): string[] => messages.map(({ step }) => step);
const accepted = ({ sent }: Outcome): Message[] => sent.filter(({ isRefused }) => !isRefused);
const isCommitted = ({ about }: Message, { items }: Outcome): boolean => about !== null && items.includes(about);
const isStored = ({ rewritten, undisturbedRewritten }: Runs, step: string): boolean =>
  [...undisturbedRewritten.relayed, ...rewritten.relayed].some((each) => each.step === step);

/** Whether the old handler sends a message before its write has committed. It may then follow the commit. */
function isPhantom({ old, undisturbed }: Runs, step: string): boolean {
  return [...undisturbed.sent, ...old.sent].some(
    ({ step: other, about, isInTransaction, seen }) =>
      statementOf(other) === statementOf(step) &&
      (isInTransaction || (about === null ? seen.length === 0 : !seen.includes(about))),
  );
}

/** Messenger sends such a message after the handler, and a scope stores it at its dispatch. */
function isPostponed({ program }: Runs, step: string): boolean {
  return all(program.body).some(
    (each) => each.kind === 'publish' && each.id === statementOf(step) && each.stamp === 'after-current-bus',
  );
}

/** Only a failure of the write that it announces drops a message. A notice announces none. */
function mustBeSent({ program }: Runs, { step, meetsFailedWrite }: Message): boolean {
  return !meetsFailedWrite || all(program.body).some(({ kind, id }) => kind === 'notice' && id === statementOf(step));
}

/** No row outlives a transaction that is never ended. */
function isInAbandonedTransaction({ old }: Runs, { step }: Message): boolean {
  return old.openTransactions > 0 && old.sent.some((each) => each.step === step && each.isInTransaction);
}

/** Whether the patch states a gap, and names the message's class as one that gets no row. */
function isLeftUnstored({ protection, unstored }: Runs, { content }: Message): boolean {
  return protection === 'gap' && unstored.some((name) => content.classes.includes(name));
}

/** Returns the send that the broker has refused to the rewritten handler, and whether its event follows. */
function refusalOf({ rewritten }: Runs): { readonly message: Message; readonly follows: boolean } | undefined {
  const message = rewritten.sent.find(({ isRefused }) => isRefused);
  return message && { message, follows: stepsOf(rewritten.relayed).includes(message.step) };
}

/** Whether a message was stored behind a failed send, and left to recovery. */
function isBehindBacklog(runs: Runs, step: string): boolean {
  const { sent, relayed } = runs.rewritten;
  return refusalOf(runs)?.follows === true && stepsOf(relayed).includes(step) && !stepsOf(sent).includes(step);
}

/** Whether the handler reads the result of a send that stays in its place, or undoes its work when that fails. */
function needsError(runs: Runs, step: string): boolean {
  const isRead = all(runs.program.body).some(
    (each) =>
      each.kind === 'publish' &&
      each.id === statementOf(step) &&
      each.path === 'direct' &&
      each.style === 'result-used',
  );
  const isUndone = runs.old.items.some((label) => /^undo s.* publish$/.test(label));
  return (isRead || isUndone) && !isPhantom(runs, step) && !isPostponed(runs, step);
}

/** Whether anything in a handler could justify a scope that withdraws. A caller's `catch` does not. */
function mayNeedError({ program }: Runs): boolean {
  return all(program.body).some(
    (each) =>
      (each.kind === 'publish' && each.style === 'result-used') ||
      (each.kind === 'try' && (each.ending === 'compensate' || each.ending === 'swallow')),
  );
}

/** Returns the runs of the old handler of which the rewritten one has to match one. */
function expectedOf(runs: Runs): readonly Outcome[] {
  const { stage, old, undisturbed } = runs;
  const send = stepOf(runs, 'send');
  if (send !== undefined && stage === 'outbox-only' && isStored(runs, send)) return [undisturbed];
  // A failed send has one outcome: the event and no error, or the error and no event.
  const refusal = refusalOf(runs);
  if (refusal !== undefined) return [refusal.follows ? undisturbed : old];
  // A message that cannot be stored is still sent, at both stages.
  return send !== undefined && isPhantom(runs, send) ? [old, undisturbed] : [old];
}

function differs(view: (outcome: Outcome, runs: Runs) => unknown): (runs: Runs) => boolean {
  return (runs) => {
    const expected = expectedOf(runs);
    return !expected.some((each) => isDeepStrictEqual(view(each, runs), view(runs.rewritten, runs)));
  };
}

/** The calls and sends in their order, each with the rows that another connection saw meanwhile. */
function observations({ observed }: Outcome, runs: Runs): unknown {
  return observed.filter(
    ({ kind, step }) =>
      kind === 'call' ||
      !(isPhantom(runs, step) || isBehindBacklog(runs, step) || (runs.stage === 'outbox-only' && isStored(runs, step))),
  );
}

function deliveredBy(outcome: Outcome): Message[] {
  return [...accepted(outcome), ...outcome.relayed];
}

/** Whether what a kill at one moment leaves breaks the stated protection. */
function breaksProtection(runs: Runs, { items, rows }: Snapshot): boolean {
  const { protection, old, rewritten } = runs;
  return old.sent.some((message, at) => {
    const { step, about, seen, isInTransaction } = message;
    const isSentAfterHandler = runs.caller === 'worker' && isPostponed(runs, step);
    const followsWrite = about !== null && seen.includes(about);
    // Even with a gap, a kill must not announce a write that the old handler committed before its send.
    if (followsWrite && rows.includes(step) && !items.includes(about)) return true;
    if (protection === 'gap' || !stepsOf(rewritten.relayed).includes(step)) return false;
    const isAhead = isInTransaction || (about !== null && !seen.includes(about));
    // Its send has seen the handler's later writes too, which it is not about.
    if (isSentAfterHandler && protection === 'last-write')
      return followsWrite && !rows.includes(step) && seen.every((label) => items.includes(label));
    if (isAhead || isSentAfterHandler)
      return isCommitted(message, old) && rows.includes(step) !== items.includes(about ?? '');
    if (rows.includes(step)) return !seen.every((label) => items.includes(label));
    // The other rows have messages of their own: those that followed them, or that waited for them.
    const announced = old.sent.slice(0, at).flatMap((earlier) => {
      if (earlier.seen.length === seen.length && earlier.about === about) return [];
      const waited = rewritten.snapshots.find((each) => each.rows.includes(earlier.step) && !each.rows.includes(step));
      return [...earlier.seen, ...(isPhantom(runs, earlier.step) ? (waited?.items ?? []) : [])];
    });
    // What a round of a loop writes after its publish is not what the next round announces.
    const isRepeated = old.sent.slice(0, at).some((each) => statementOf(each.step) === statementOf(step));
    const isOfEarlierRound = (label: string): boolean => isRepeated && roundOf(label) < roundOf(step);
    // A protection covers the writes that the tool can see.
    const own = seen.filter(
      (label) => !label.startsWith('unseen') && !announced.includes(label) && !isOfEarlierRound(label),
    );
    const isThere = (label: string): boolean => items.includes(label);
    return own.length > 0 && (protection === 'all-writes' ? own.some(isThere) : seen.every(isThere));
  });
}

/** Each rule returns true if it is broken. */
export const quietRules = {
  'error-withheld': (runs: Runs) => {
    const refusal = refusalOf(runs);
    return refusal?.follows === true && needsError(runs, refusal.message.step);
  },
  'outage-fails-request': (runs: Runs) => {
    const refusal = refusalOf(runs);
    if (refusal === undefined || refusal.follows || refusal.message.isInTransaction) return false;
    return isStored(runs, refusal.message.step) && !(runs.withdraws && mayNeedError(runs));
  },
  'overtakes-backlog': (runs: Runs) => {
    const refusal = refusalOf(runs);
    if (refusal?.follows !== true || runs.withdraws) return false;
    const { sent } = runs.rewritten;
    return sent
      .slice(sent.indexOf(refusal.message) + 1)
      .some((each) => isStored(runs, each.step) && !each.isInTransaction);
  },
  'other-result': differs(({ result, error }) => [result, error]),
  'other-rows': differs(({ items }) => items),
  'other-trigger-effects': differs(({ triggerEffects }) => triggerEffects),
  'other-observations': differs(observations),
  'message-lost': (runs: Runs) => {
    const { rewritten } = runs;
    const isDue = (each: Message): boolean =>
      !isPhantom(runs, each.step) || mustBeSent(runs, each) || (!each.isRolledBack && isCommitted(each, rewritten));
    const isMissing = (each: Message): boolean => isDue(each) && !stepsOf(deliveredBy(rewritten)).includes(each.step);
    const expected = expectedOf(runs);
    return expected.every((outcome) => accepted(outcome).some(isMissing));
  },
  'new-message': (runs: Runs) => {
    const { sent, relayed } = runs.rewritten;
    const expected = expectedOf(runs);
    const known = expected.flatMap((outcome) => stepsOf(outcome.sent));
    return [...sent, ...relayed].some(({ step }) => !known.includes(step));
  },
  'sent-twice': ({ rewritten }: Runs) => new Set(stepsOf(rewritten.sent)).size < rewritten.sent.length,
  'other-content': (runs: Runs) => {
    const { sent } = expectedOf(runs)[0] ?? runs.old;
    return deliveredBy(runs.rewritten).some((each) =>
      sent.some(({ step, content }) => step === each.step && !isDeepStrictEqual(content, each.content)),
    );
  },
  'message-without-write': ({ old, rewritten, undisturbed, protection }: Runs) =>
    deliveredBy(rewritten).some(
      (each) =>
        isCommitted(each, undisturbed) &&
        !isCommitted(each, rewritten) &&
        // A throw before the write is no rollback, so 'message-lost' demands this one.
        !old.sent.some(({ step, meetsFailedWrite }) => step === each.step && !meetsFailedWrite) &&
        // The question about a gap names a phantom that stays one.
        !(protection === 'gap' && stepsOf(old.sent).includes(each.step)),
    ),
  'send-without-row': (runs: Runs) =>
    runs.rewritten.sent.some(
      (each) =>
        isCommitted(each, runs.rewritten) &&
        !each.isRolledBack &&
        !isLeftUnstored(runs, each) &&
        !isInAbandonedTransaction(runs, each) &&
        each.step !== stepOf(runs, 'outbox') &&
        !(each.isRefused && (runs.withdraws || each.isInTransaction)) &&
        !stepsOf(runs.rewritten.relayed).includes(each.step),
    ),
  // Even with a gap, neither a kill nor a failure leaves a row whose write has not happened.
  'stored-ahead': ({ stage, undisturbed, rewritten }: Runs) => {
    const left = { items: rewritten.items, rows: stepsOf(rewritten.relayed) };
    return [...rewritten.snapshots, ...(stage === 'dual-publish' ? [left] : [])].some(({ items, rows }) =>
      undisturbed.sent.some(
        (each) => isCommitted(each, undisturbed) && rows.includes(each.step) && !items.includes(each.about ?? ''),
      ),
    );
  },
  // The old handler has sent such a message by the time that its write commits, so no kill loses it.
  'phantom-becomes-loss': ({ undisturbed, rewritten }: Runs) =>
    undisturbed.sent.some(({ step, about, seen, isInTransaction }) => {
      const waits = about !== null && !seen.includes(about) && !isInTransaction;
      const follows = rewritten.sent.every((each) => each.step !== step || each.seen.includes(about ?? ''));
      return (
        waits && follows && rewritten.snapshots.some(({ items, rows }) => items.includes(about) && !rows.includes(step))
      );
    }),
  'announces-undone-work': ({ rewritten }: Runs) =>
    rewritten.items.some((label) => label.startsWith('undo') && label.endsWith('publish')) &&
    rewritten.sent.some(({ step, isRefused }) => isRefused && stepsOf(rewritten.relayed).includes(step)),
  'protection-broken': (runs: Runs) => runs.rewritten.snapshots.some((each) => breaksProtection(runs, each)),
};

/** A run of a rewritten handler whose connection breaks, with the old handler's runs for a break at each of its statements. */
export interface BrokenRuns extends Runs {
  readonly oldWithBreaks: readonly Outcome[];
}

/** A row that makes up for an error runs both triggers, and repeats nothing. */
function countOwnRuns({ triggerEffects, items }: Outcome): number {
  return triggerEffects.runs - 2 * items.filter((label) => label.startsWith('undo')).length;
}

/** The two handlers have other statements, so the rewritten one may end as the old one does for any of its breaks. */
export const breakRules = {
  'loss-without-error': (runs: BrokenRuns) => {
    const { rewritten, undisturbed, oldWithBreaks } = runs;
    const view = (outcome: Outcome): unknown => [outcome.error, outcome.items, observations(outcome, runs)];
    const isAsBefore = [undisturbed, ...oldWithBreaks].some((each) => isDeepStrictEqual(view(each), view(rewritten)));
    return rewritten.error === null && !isAsBefore;
  },
  'announces-lost-write': ({ rewritten, undisturbed, oldWithBreaks }: BrokenRuns) => {
    const lacksWrite = (message: Message, outcome: Outcome): boolean =>
      isCommitted(message, undisturbed) && !isCommitted(message, outcome);
    const isAsBefore = ({ step }: Message): boolean =>
      oldWithBreaks.some((old) => old.sent.some((each) => each.step === step && lacksWrite(each, old)));
    return deliveredBy(rewritten).some((each) => lacksWrite(each, rewritten) && !isAsBefore(each));
  },
  'statement-repeated': ({ rewritten, undisturbed, oldWithBreaks }: BrokenRuns) =>
    [undisturbed, ...oldWithBreaks].every((old) => countOwnRuns(old) < countOwnRuns(rewritten)),
};
