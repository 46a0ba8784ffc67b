import type { Protection } from '../core/outcome.js';
import type { Observed, ProofVerdict } from '../core/proof.js';
import { canLoseEvent, CRASH_LEAVES } from '../core/protection.js';
import { count } from '../report/figures.js';
import { findCause, type Cite } from './causes.js';
import { compareCalls, type Difference } from './compare.js';
import { hasRow, hasWritten, isWithheld, messagesOf, type TraceRecord, type TracedStub } from './record.js';
import { findRepeatFault } from './repeats.js';
import type { ProofRuleId } from './rules.js';
import { findAllowedApart, findStoredApart } from './stored-apart.js';

/** The records of one handler in each pass. */
export interface Calls {
  readonly off: readonly TraceRecord[];
  readonly on: readonly TraceRecord[];
  /** Null if nothing differed, so that the pass was not needed. */
  readonly offAgain: readonly TraceRecord[] | null;
  readonly crash: readonly TraceRecord[];
}

export interface Judgement {
  readonly verdict: ProofVerdict;
  /** Null if the handler is proved. */
  readonly rule: ProofRuleId | null;
  readonly summary: string;
  /** What to do, where that is more exact than the rule's solution. */
  readonly remedy?: string | undefined;
  /** Further differences. */
  readonly details: readonly string[];
}

export interface Surroundings {
  readonly cite: Cite;
  /** Message types that the relay has no route for. */
  readonly unrouted: readonly string[];
  /** What the handler's scope states, if that is a scope of one write. */
  readonly protection?: Protection | undefined;
  /** The handler has an `outboxEvent` in place of a scope. */
  readonly hasEvent?: boolean;
}

const nothingStored = 'no outbox row could be stored: has the migration run on this database?';

const publishSooner =
  "Publish before that commit. If the handler cannot, state it with `protection: 'gap'` in its scope's options.";

const rowFaults: Readonly<Record<string, string>> = {
  missing: 'has no row after the commit',
  refused: 'is not allowed by its route',
  changed: 'reads back from its row as another message',
};

export function notProved(reason: string, remedy?: string, rule: ProofRuleId = 'not-proved'): Judgement {
  return { verdict: 'not-proved', rule, summary: `not proved: ${reason}`, remedy, details: [] };
}

export function judge(calls: Calls, surroundings: Surroundings): Judgement {
  const { off, on } = calls;
  if (off.length + on.length === 0)
    return notProved(
      'its scope was not entered: no test calls it, or each call takes another path',
      "Add a test that gets as far as the handler's rewritten lines.",
    );
  if (off.some(({ scope }) => scope !== 'off') || on.some(({ scope }) => scope !== 'on'))
    return notProved('the command sets OUTBOX_SCOPES itself', 'Remove that variable from it.', 'command-unreliable');
  return findDifference(calls, surroundings) ?? findOwnLoss(calls, surroundings) ?? judgeCrash(calls, surroundings);
}

/** A stub that waits delays the real function, which the handler is not to blame for. */
function findOwnLoss(calls: Calls, surroundings: Surroundings): Judgement | null {
  const findIn = (on: readonly TraceRecord[]): Judgement | null =>
    (surroundings.hasEvent === true ? findLossOfEvent(on, surroundings) : null) ??
    findLoss({ ...calls, on }, surroundings);
  const loss = findIn(calls.on);
  const [stub] = calls.on.flatMap((call) => findSlowStub(call) ?? []);
  if (loss === null || stub === undefined) return loss;
  const reason = `the stub of '${stub.name}'${surroundings.cite(stub.site)} waits, so the real one ran after the commit`;
  return (
    findIn(calls.on.filter((call) => findSlowStub(call) === undefined)) ??
    notProved(reason, 'Let that stub resolve at once.')
  );
}

function findSlowStub({ store, earlyCommits, stubs }: TraceRecord): TracedStub | undefined {
  const isLate = store === 'late' || earlyCommits.includes('idle');
  return isLate ? stubs?.find(({ hasWaited, obstacle }) => hasWaited === true && obstacle === undefined) : undefined;
}

function findDifference({ off, on, offAgain }: Calls, { cite }: Surroundings): Judgement | null {
  const noise = offAgain === null ? [] : compareCalls(off, offAgain);
  const differences = compareCalls(off, on);
  if (differences.length === 0) return null;
  const describe = ({ what, counts, site }: Difference, first: string, second: string): string =>
    `${shorten(what)} ${times(counts[0])} ${first}, ${times(counts[1])} ${second}${cite(site)}`;
  const [summary, ...details] = differences
    .filter(({ what }) => !noise.some((each) => each.what === what))
    // Text with a random part is new in each run, so what only the scope's pass has may be noise too.
    .filter(
      ({ what, counts }) => counts[0] > 0 || what.startsWith('it threw') || !noise.some((each) => each.counts[0] === 0),
    )
    .map((each) => describe(each, 'without the scope', 'with it'));
  if (on.some(hasFailedToStore) && !messagesOf(on).some(({ isStored }) => isStored)) details.unshift(nothingStored);
  if (summary !== undefined)
    return { verdict: 'differs', rule: 'behaviour-differs', summary: `DIFFERS: ${summary}`, details };
  const [example = ''] = noise.map((each) => describe(each, 'in one run without scopes', 'in another'));
  const remedy = 'Restore its data with --reset, or leave out the tests that vary.';
  return notProved(`the command differs from itself: ${example}`, remedy, 'command-unreliable');
}

function findLossOfEvent(on: readonly TraceRecord[], { protection }: Surroundings): Judgement | null {
  const [late] = messagesOf(on.filter(({ store }) => store === 'late'));
  const [message] = messagesOf(on);
  if (message === undefined || (late === undefined && protection !== 'gap')) return null;
  const cause =
    late === undefined
      ? 'does not share the transaction of its write'
      : 'was stored after the commit, since its publisher waits before its send';
  const remedy =
    late === undefined
      ? "'outboxify check' names that write."
      : "Move that wait before the transaction, or store the publisher's call.";
  return {
    verdict: 'loses',
    rule: 'event-unprotected',
    summary: `LOSES: '${(late ?? message).type}' ${cause}`,
    remedy,
    details: [],
  };
}

function findLoss({ on, crash }: Calls, { cite, unrouted, protection }: Surroundings): Judgement | null {
  const writing = on.filter((call) => protection === 'gap' || hasWritten(call));
  const unstored = writing.flatMap(({ messages, earlyCommits: [early] }) =>
    messages
      .filter(({ isSent, isStored, isMocked }) => isSent && !isStored && !isMocked)
      .map(({ type, isLate }) => {
        const late = isLate === true ? ', after its scope had ended' : '';
        return `'${type}' was sent without a row${early === undefined ? late : `, after an early commit (${early})`}`;
      }),
  );
  const checked = messagesOf(crash).filter(({ row }) => row !== undefined);
  const undeliverable = checked.flatMap((message) => {
    const { type, destination, row = '' } = message;
    const fault =
      rowFaults[row] ?? (unrouted.includes(type) ? "is not among the relay's routes" : findRepeatFault(message, on));
    return fault === null ? [] : [`'${type}' to '${destination}' ${fault}`];
  });
  const apart = on.flatMap((call) => findStoredApart(call, cite, protection));
  const [first, ...details] = new Set([...unstored, ...undeliverable, ...apart]);
  if (first === undefined) return null;
  // A scope of one write sends a message that it cannot store.
  if (protection !== undefined && messagesOf(on).every(({ isStored, isLate }) => !isStored && isLate !== true))
    details.push(nothingStored);
  const lost = unstored.length + undeliverable.length + apart.length;
  const losses = `a crash can lose ${lost} of ${count(Math.max(lost, checked.length + unstored.length), 'message')}`;
  const remedy = lost === apart.length ? publishSooner : undefined;
  return { verdict: 'loses', rule: 'event-unprotected', summary: `LOSES: ${first}; ${losses}`, remedy, details };
}

function judgeCrash({ on, crash }: Calls, { cite, protection, hasEvent = false }: Surroundings): Judgement {
  const cause = findCause(on, cite, protection, hasEvent);
  if (cause !== null) return notProved(cause.reason, cause.remedy);
  const rows = messagesOf(crash).flatMap(({ row }) => row ?? []);
  if (rows.length === 0)
    return notProved(
      'the pass that drops sends did not get as far as its message',
      'Run only the tests of this handler, and restore their data with --reset.',
    );
  if (rows.includes('unreadable'))
    return notProved('its outbox rows could not be read back', "Let the tests' database user read the outbox.");
  const apart = on.flatMap((call) => findAllowedApart(call, cite));
  const stored = messagesOf(on).filter(hasRow).length;
  const early = `${apart.length} of ${count(stored, 'message')}`;
  const how = apart.length === stored ? 'committed early in each of these runs, as with a gap' : 'may commit early';
  const repeats = messagesOf(crash).filter(({ repeatedSends }) => repeatedSends !== undefined).length;
  const parts = [
    `${describeCompared(on)}, values not compared`,
    `${rows.length} of ${count(rows.length, 'outbox row')} deliverable`,
    ...(repeats > 0 ? [`${count(repeats, 'call')} repeated`] : []),
    ...describeConditions(on, cite),
    ...(protection === 'gap' ? [`its stated gap remains: ${CRASH_LEAVES.gap}`] : []),
    ...(protection === 'conditional' && !hasEvent ? [`its write ${how}: a crash could have lost ${early}`] : []),
  ];
  return { verdict: 'proved', rule: null, summary: parts.join('; '), details: [...new Set(apart)] };
}

function describeCompared(on: readonly TraceRecord[]): string {
  const stores = on.flatMap(({ store }) => store ?? []);
  if (stores.includes('written')) return 'stored in a transaction that had a write; same message fields';
  if (stores.length > 0) return 'stored in a transaction whose writes the database does not show; same message fields';
  return on.some(({ statements }) => statements.length > 0)
    ? 'same statements and message fields'
    : 'no statement in its scope, same message fields';
}

/** Returns where the calls that prove a handler were unlike those of production. */
function describeConditions(on: readonly TraceRecord[], cite: Cite): readonly string[] {
  const messages = messagesOf(on);
  const stored = messages.filter(hasRow);
  const withheld = messages.filter((each) => isWithheld(each) && !hasRow(each)).length;
  const stub = on
    .filter((call) => call.messages.some(({ isReplayed }) => isReplayed))
    .flatMap(({ stubs }) => stubs ?? [])
    .find(({ obstacle }) => obstacle === undefined);
  const isMocked = stored.every(({ isMocked }) => isMocked) && stored.some(({ isReplayed }) => isReplayed !== true);
  return [
    stored.every(({ isUncommitted }) => isUncommitted) && 'read inside a transaction that never committed',
    withheld > 0 && `${count(withheld, 'message')} rolled back, not published`,
    stub !== undefined && `the real '${stub.name}' ran after its stub${cite(stub.site)}, with the send dropped`,
    isMocked && 'the client is a mock',
    stored.every(({ isNamedByRoute }) => isNamedByRoute) && 'the destination was taken from the route',
  ].filter((each) => each !== false);
}

export function observe(on: readonly TraceRecord[]): Observed {
  const durations = on.flatMap(({ transactionMs }) => transactionMs ?? []);
  const calls = on.flatMap(({ outsideCalls }) => outsideCalls ?? []).filter(({ isInTransaction }) => isInTransaction);
  return {
    calls: on.length,
    maxTransactionMs: durations.length === 0 ? null : durations.reduce((a, b) => Math.max(a, b)),
    outsideCalls: on.some((each) => each.outsideCalls === null) ? null : [...new Set(calls.map(({ text }) => text))],
    earlyCommits: on.filter(({ earlyCommits }) => earlyCommits.length > 0).length,
  };
}

/** Returns what the scope changed by design, but its owner may not expect. */
export function findSideEffects(on: readonly TraceRecord[], { cite, protection }: Surroundings): readonly string[] {
  const withheld = messagesOf(on).filter(isWithheld).length;
  const effects = on.flatMap(({ outsideCalls, earlyCommits }) => [
    ...(outsideCalls ?? [])
      .filter(({ isInTransaction }) => isInTransaction)
      .map(({ text, site = '' }) => `'${text}' left the process while the transaction was open${cite(site)}`),
    ...(canLoseEvent(protection) ? [] : earlyCommits).map((reason) => `the scope committed early (${reason})`),
  ]);
  if (withheld > 0) effects.push(`a rollback withheld ${count(withheld, 'message')} that the original code sends`);
  if (messagesOf(on).some((each) => isWithheld(each) && each.isUncommitted === true))
    effects.push('its send now waits for the commit, so a test that rolls back does not see the message');
  return [...new Set(effects)];
}

/** True if a call failed after it had written and published, although none of its own statements did. */
function hasFailedToStore(call: TraceRecord): boolean {
  const hasOwnFault = call.statements.some(({ hasFailed }) => hasFailed === true);
  return call.outcome === 'threw' && !hasOwnFault && hasWritten(call) && call.messages.some(isWithheld);
}

function times(number: number): string {
  return number === 1 ? 'once' : `${number} times`;
}

function shorten(text: string): string {
  return text.length <= 200 ? text : `${text.slice(0, 110)} … ${text.slice(-85)}`;
}
