// A quiet rewrite may differ from the old handler only in what the promise names. No note or answer allows more.
import { isDeepStrictEqual } from 'node:util';
import type { Runs } from './compare.js';
import { all, type Statement } from './grammar.js';
import type { Outcome } from './host.js';
import type { Message, Observation } from './recorder.js';

const stepsOf = (messages: readonly Message[]): string[] => messages.map(({ body }) => String(body['step']));
const idsOf = (statements: readonly Statement[]): string[] =>
  statements.flatMap((each) => ('id' in each ? each.id : []));
/** A step is the id of its statement, with a suffix in a loop. */
const idOf = (step: string): string => /^s\d+/.exec(step)?.[0] ?? step;
const roundOf = (step: string): string => /-\w$/.exec(step)?.[0] ?? '';
const statementOf = ({ program }: Runs, step: string): Statement | undefined =>
  all(program.body).find((each) => 'id' in each && each.id === idOf(step));
const failedSend = ({ fault }: Runs): string | null =>
  fault?.kind === 'publish' || fault?.kind === 'disconnected' ? fault.id : null;

/** The rounds of two different loops have nothing to do with each other. */
function isOfRound({ program }: Runs, id: string, step: string): boolean {
  const holdsBoth = (loop: Statement): boolean =>
    loop.kind === 'loop' && [id, step].every((each) => idsOf(all(loop.body)).includes(idOf(each)));
  return roundOf(id) === roundOf(step) || !all(program.body).some(holdsBoth);
}

/** Whether the code does not wait for a step, so that its moment is a matter of timing. */
function isLoose(runs: Runs, step: string): boolean {
  const each = statementOf(runs, step);
  if (each === undefined) return true;
  const isTogether = (around: Statement): boolean => around.kind === 'together' && around.body.includes(each);
  if (all(runs.program.body).some(isTogether)) return true;
  if (each.kind === 'default') return each.shape.startsWith('unawaited');
  return each.kind === 'publish' ? !each.isAwaited : /^(?:unawaited|for-each|background)-write$/.test(each.kind);
}

/** Whether a step stands in a transaction of the code's own. A message there is a phantom, and may follow the commit. */
function isInTransaction({ program, hasTransactions }: Runs, step: string): boolean {
  const inner = all(program.body).flatMap((each) => (each.kind === 'transaction' ? all(each.body) : []));
  return hasTransactions && idsOf(inner).includes(idOf(step));
}

/** Returns the runs of the old handler of which the rewritten one has to match one. A phantom that fails has committed by then. */
function expectedOf(runs: Runs): readonly Outcome[] {
  const failed = failedSend(runs);
  if (failed === null || !isInTransaction(runs, failed)) return [runs.old];
  const withSameRows = [runs.old, runs.undisturbed].filter(({ items }) =>
    isDeepStrictEqual(items, runs.rewritten.items),
  );
  return withSameRows.length > 0 ? withSameRows : [runs.old];
}

function differs(view: (outcome: Outcome, runs: Runs) => unknown): (runs: Runs) => boolean {
  return (runs) => !expectedOf(runs).some((each) => isDeepStrictEqual(view(each, runs), view(runs.rewritten, runs)));
}

function inPlace({ observed }: Outcome, runs: Runs): readonly Observation[] {
  return observed.filter(({ kind, step }) => kind === 'call' || !isInTransaction(runs, step));
}

/** A wrapper that is captured at its entry has no other place for the id. */
function hasOnlyBody(runs: Runs, step: string): boolean {
  const each = statementOf(runs, step);
  return each?.kind === 'publish' && each.shape === 'buffering';
}

/** The calls and sends: in their order, and those that nothing waits for in any. */
function effectsOf(outcome: Outcome, runs: Runs): unknown {
  const list = (loose: boolean): string[] =>
    inPlace(outcome, runs)
      .filter(({ step }) => isLoose(runs, step) === loose)
      .map(
        ({ kind, step, content }) =>
          `${kind} ${step} ${hasOnlyBody(runs, step) ? content.replace(/,"eventId":".*?"/, '') : content}`,
      );
  return [list(false), list(true).sort()];
}

/** The committed rows that a call or a send can count on. */
function dueAt({ seen, begun }: Observation, runs: Runs): string[] {
  return seen.filter((id) => begun.includes(id) && !isLoose(runs, id));
}

/** Whether another connection misses a row that it saw before, or sees one sooner. */
function seesOtherRows(runs: Runs, old: Outcome): boolean {
  return inPlace(old, runs).some((before) => {
    const after = runs.rewritten.observed.find(({ kind, step }) => kind === before.kind && step === before.step);
    if (after === undefined || isLoose(runs, before.step)) return false;
    const due = dueAt(before, runs);
    const isSooner = before.kind === 'call' && dueAt(after, runs).some((id) => !due.includes(id));
    return isSooner || due.some((id) => !after.seen.includes(id));
  });
}

/** Prisma's message for a deferred constraint names the scope's check in place of the write. That is a stated limit. */
function describeError({ error, errorCode }: Outcome, { fault }: Runs): unknown {
  const prismaName = fault?.kind === 'deferred-constraint' ? /^PrismaClient\w+/.exec(error ?? '')?.[0] : undefined;
  // Prisma quotes the source around a failed call, with its file and lines.
  return [prismaName ?? error?.replace(/^Invalid `[^]*^→.*$/m, '') ?? null, errorCode];
}

/** A protection is stated for the writes that the tool can resolve. */
function isUnresolved(runs: Runs, step: string): boolean {
  const each = statementOf(runs, step);
  return each?.kind === 'write' && each.shape?.startsWith('unresolved') === true;
}

/** Whether a step is the first thing that a `catch` does. Such a message announces the failure, and is no finding. */
function announcesFailure({ program }: Runs, step: string): boolean {
  const catches = all(program.body).filter((each) => each.kind === 'try' && each.ending !== 'finally');
  return catches.some((each) => each.kind === 'try' && idsOf(each.response ?? [])[0] === idOf(step));
}

/** Whether a crash between two commits would leave more than the protection of a message allows. */
function breaksProtection(runs: Runs): boolean {
  const { program, claims, fault, old, rewritten, responses } = runs;
  const { commits } = rewritten;
  if (commits === null || fault !== null || old.error !== null) return false;
  const sends = old.observed.filter(
    ({ kind, step }) => kind === 'send' && step in commits && !responses.includes(idOf(step)),
  );
  // The protection is that of the handler, and not of its caller.
  const handler = idsOf(all(all(program.body).find(({ kind }) => kind === 'callee')?.body ?? program.body));
  return sends.some(({ step, begun }, at) => {
    const protection = claims?.protections[idOf(step)] ?? runs.protection;
    if (protection === 'gap') return false;
    // The rule 'measure-untrue' judges these by what their rows say.
    if (protection === 'conditional') return false;
    const announced = sends.slice(0, at).findLast((earlier) => earlier.begun.length < begun.length)?.begun ?? [];
    // In a loop, a write that follows the publish belongs to the round before.
    const leading = handler.slice(0, handler.indexOf(idOf(step)));
    const own = begun
      .slice(announced.length)
      .filter((id) => id in commits && leading.includes(idOf(id)) && isOfRound(runs, id, step))
      .filter((id) => !isLoose(runs, id) && !isUnresolved(runs, id));
    const isApart = (id: string): boolean => commits[id] !== commits[step];
    // Of writes that begin together, either may be the last.
    const last = own.filter((id) => idOf(id) === idOf(own.at(-1)) && roundOf(id) === roundOf(own.at(-1)));
    if (protection === 'all-writes') return own.some(isApart);
    // A write that the note names commits with a message, unless a later one that it names has run.
    const named = own.filter((id) => claims?.namedWrites.includes(idOf(id))).slice(-1);
    const isUntrue = named.some((id) => sends.every((each) => commits[id] !== commits[each.step]));
    return isUntrue || (last.length > 0 && last.every(isApart));
  });
}

/** Returns the items, grouped by the transaction that has committed them. */
function groupByCommit({ items, commits }: Outcome): string[][] {
  if (commits === null) return [];
  return items.map((id) => items.filter((other) => commits[other] === commits[id]));
}

/** Each rule returns true if it is broken. */
export const quietRules = {
  'ends-the-process': ({ old, rewritten }: Runs) => rewritten.crashes.length > old.crashes.length,
  'waits-beyond-timeout': ({ old, rewritten }: Runs) => rewritten.hasWaited && !old.hasWaited,
  'other-result': differs((outcome, runs) => [runs.hasUnawaitedWrite || outcome.result, describeError(outcome, runs)]),
  'other-rows': differs(({ items }) => items),
  'other-trigger-effects': differs(({ triggered }) => triggered),
  /** A scope holds one write, or a transaction of the code's own. */
  'other-transactions': differs(groupByCommit),
  'other-effects': differs(effectsOf),
  'other-visible-rows': (runs: Runs) => expectedOf(runs).every((old) => seesOtherRows(runs, old)),
  'call-before-commit': (runs: Runs) =>
    expectedOf(runs).every(({ premature }) => runs.rewritten.premature.some((id) => !premature.includes(id))),
  /** After a kill, recovery would send a message about a write that never happened. */
  'stored-ahead-of-write': (runs: Runs) => {
    const { commits, items, stored } = runs.rewritten;
    if (commits === null || runs.fault !== null || items.length === 0) return false;
    const first = runs.old.observed.filter(({ kind, begun }) => kind === 'send' && begun.length === 0);
    const ids = idsOf(all(runs.program.body).filter(({ kind }) => kind === 'publish' || kind.includes('write')));
    return first
      .filter(({ step }) => idOf(step) === ids[0] && stepsOf(stored).includes(step))
      .some(({ step }) => items.every((id) => commits[id] !== commits[step]));
  },
  'stale-cache': ({ old, rewritten }: Runs) => rewritten.staleEntries > old.staleEntries,
  'phantom-lost': (runs: Runs) => {
    const { old, rewritten } = runs;
    const delivered = stepsOf([...rewritten.sent, ...rewritten.stored]);
    const isDue = ({ body }: Message): boolean => rewritten.items.includes(String(body['about'])) && old.error === null;
    return stepsOf(old.sent.filter(isDue)).some((step) => step !== failedSend(runs) && !delivered.includes(step));
  },
  'message-without-write': ({ rewritten: { sent, stored, items } }: Runs) =>
    [...sent, ...stored].some(({ body }) => body['about'] !== null && !items.includes(String(body['about']))),
  'new-message': (runs: Runs) => {
    const { old, rewritten, undisturbed } = runs;
    // The messages that were stored together with one whose send failed are delivered later too.
    const known = stepsOf([...old.sent, ...(failedSend(runs) === null ? [] : undisturbed.sent)]);
    const sent = stepsOf(rewritten.sent);
    return (
      new Set(sent).size < sent.length || [...sent, ...stepsOf(rewritten.stored)].some((step) => !known.includes(step))
    );
  },
  'send-without-row': (runs: Runs) => {
    const { rewritten, fault, withdraws } = runs;
    const isExcused = (step: string): boolean => fault?.kind === 'outbox' || (step === failedSend(runs) && withdraws);
    const events = stepsOf(rewritten.sent.filter(({ body }) => body['about'] !== null));
    const due = events.filter((step) => !isExcused(step) && !announcesFailure(runs, step));
    return due.some((step) => !stepsOf(rewritten.stored).includes(step));
  },
  /** A `catch` that writes may undo the work, so the message whose send failed must not be delivered later. */
  'announces-undone-work': (runs: Runs) => {
    const { old, rewritten, undisturbed, responses } = runs;
    const isUndone = old.items.some((id) => responses.includes(idOf(id)) && !undisturbed.items.includes(id));
    return (
      isUndone &&
      isDeepStrictEqual(old.items, rewritten.items) &&
      stepsOf(rewritten.stored).includes(failedSend(runs) ?? '')
    );
  },
  /** A failed send has one outcome. */
  'error-and-event': (runs: Runs) => {
    const { rewritten, undisturbed } = runs;
    const failed = failedSend(runs);
    if (failed === null || isLoose(runs, failed) || isInTransaction(runs, failed)) return false;
    return undisturbed.error === null && rewritten.error !== null && stepsOf(rewritten.stored).includes(failed);
  },
  /** A row says that it is protected exactly if a kill would leave it together with a write. */
  'measure-untrue': ({ fault, rewritten: { commits, items, stored, measured } }: Runs) =>
    commits !== null &&
    fault === null &&
    stepsOf(stored).some((step) => measured.includes(step) !== items.some((id) => commits[id] === commits[step])),
  'protection-broken': breaksProtection,
};
